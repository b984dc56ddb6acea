package keep

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api/outcome"
	"skerry.dev/skerry/appliance/registry/deletion"
	"skerry.dev/skerry/meta"
)

// claimTimeout is how long a client waits for the record of its claim.
const claimTimeout = 2 * time.Second

// IsRetired reports whether retention has deleted the tag of an image, and no client has claimed the image since.
func (l *List) IsRetired(repo meta.RepoName, d digest.Digest) bool {
	r, _ := retiredKind.Get(l.Mirrors.Meta.DB, string(repo), d.String()) // retention ignores an unreadable record, too
	return r.Tag != ""
}

// Claim is [Unretire] for a request that must also succeed without a quorum. A claim that cannot be recorded stays in
// memory for [List.SaveClaims], and further requests for that image do not wait.
func (l *List) Claim(ctx context.Context, repo meta.RepoName, d digest.Digest) {
	claimed := image{meta.RepoName(strings.Clone(string(repo))), d} // the name is a part of the request
	if _, waiting := l.claims.LoadOrStore(claimed, true); waiting {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, claimTimeout)
	defer cancel()
	_ = l.saveClaim(ctx, claimed) // SaveClaims tries again
}

// SaveClaims records the claims that have failed. Each node must call it every few minutes.
func (l *List) SaveClaims(ctx context.Context) error {
	for key := range l.claims.Range {
		claimed, _ := key.(image)
		if err := l.saveClaim(ctx, claimed); err != nil {
			return err
		}
	}
	return nil
}

func (l *List) saveClaim(ctx context.Context, claimed image) error {
	if err := Unretire(ctx, l.Mirrors.Meta, claimed.repo, claimed.digest); err != nil {
		return fmt.Errorf("record that a client needs %s@%s: %w", claimed.repo, claimed.digest, err)
	}
	l.claims.Delete(claimed)
	return nil
}

// SaveUse records the pulls and the claims of this node's clients.
func (l *List) SaveUse(ctx context.Context) error {
	l.Mirrors.Meta.SavePulls(ctx)
	return l.SaveClaims(ctx)
}

// GatherUse is [List.SaveUse] on all reachable nodes. It returns the names of the other nodes, and warns the user of
// them (I15). A preview must call it before it decides by pulls.
func (l *List) GatherUse(ctx context.Context) (unknown []string, err error) {
	if l.GatherPulls != nil {
		unknown = l.GatherPulls(ctx)
	}
	for _, node := range unknown {
		outcome.Warn(ctx, "the latest pulls on node "+node+" are unknown, because the node is unreachable; "+
			"these pulls keep no image")
	}
	return unknown, l.SaveUse(ctx)
}

// Watch is [List.GatherUse] for a job that deletes.
func (l *List) Watch(ctx context.Context) (*deletion.Watch, error) {
	return deletion.NewWatch(ctx, l.Mirrors.Meta, l.GatherUse)
}
