package declare

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta/record"
)

const (
	// syncedKind is the kind of the record about the last sync of the directory. Its name is directorySet.
	syncedKind record.Kind[syncRecord] = "DirectorySynced"
	// leftAloneMax limits the objects in syncRecord.LeftAlone.
	leftAloneMax = 100
	// partial stands for the digest of a manual sync that was interrupted, or has left other members in force.
	partial = "partial"
)

// syncRecord is the result of the last sync of the set directory.
type syncRecord struct {
	Digest    string            `json:"digest,omitempty"`    // from digestOf; "" if the same files need another sync
	LeftAlone map[string]string `json:"leftAlone,omitempty"` // why an object was kept or skipped, by its name
	Manual    string            `json:"manual,omitempty"`    // from documentsDigest, if a command made the sync
	Refused   string            `json:"refused,omitempty"`   // the error about revoked credentials
}

// digestOf does not depend on the names of the files, on comments, or on the order of the documents.
func digestOf(q api.SyncRequest) string {
	lines := slices.Clone(q.PruneKinds)
	for _, doc := range q.Documents {
		lines = append(lines, digest.FromBytes(doc.Object).Encoded())
	}
	slices.Sort(lines)
	return fingerprint(strings.Join(lines, "\n"))
}

// documentsDigest ignores the kinds to prune, because a manual sync often lacks those of objects-prune-kinds.
func documentsDigest(q api.SyncRequest) string {
	return digestOf(api.SyncRequest{Documents: q.Documents})
}

// writeDirectory is [syncRun.write] for the set directory. It records which files are in force.
func (r *syncRun) writeDirectory(ctx context.Context, steps []*planStep, manual bool) error {
	result := syncRecord{LeftAlone: map[string]string{}}
	if manual {
		result.Manual = partial
	}
	// After a crash, even the earlier files need a sync.
	if err := syncedKind.Put(ctx, r.Meta, "", directorySet, result); err != nil {
		return err
	}
	err := r.write(ctx, steps)
	if errors.Is(err, errRevoked) {
		result.Refused = fmt.Sprintf("%.2000s", textOf(err))
	} else if err != nil {
		return err
	}
	for _, s := range steps {
		if s.Incomplete() && !s.silent && len(result.LeftAlone) < leftAloneMax {
			result.LeftAlone[s.Object] = leftAloneText(s.Applied)
		}
	}
	whole := r.Prune || r.namesAllMembers()
	if whole && manual {
		result.Manual = documentsDigest(r.SyncRequest)
	}
	if whole && err == nil && r.summary.Withheld == 0 {
		result.Digest = digestOf(r.SyncRequest)
	}
	return cmp.Or(syncedKind.Put(ctx, r.Meta, "", directorySet, result), err)
}

func leftAloneText(a api.Applied) string { return a.Result + ": " + a.Warnings[0] }

func (r *syncRun) namesAllMembers() bool {
	for k, m := range r.state.members {
		if m.Set == r.Set && !r.state.planned[k] {
			return false
		}
	}
	return true
}

// activeRules returns the dropped rules that an old record of a sync has kept. These still delete images.
func (last syncRecord) activeRules() (items []item) {
	for _, object := range sortedKeys(last.LeftAlone) {
		word, name, _ := strings.Cut(object, "/")
		k, err := resource.FindKind(word)
		if err == nil && deletesImages(k.Name) && strings.Contains(last.LeftAlone[object], protectsImages) {
			items = append(items, item{kind: k, name: name})
		}
	}
	return items
}

// stopKeptRules stops the results of activeRules. It changes nothing else, and does not depend on the present files.
func (d *Directory) stopKeptRules(ctx context.Context) error {
	var seen syncRecord
	if err := syncedKind.Load(d.Meta.DB, "", directorySet, &seen); err != nil || len(seen.activeRules()) == 0 {
		return err
	}
	return d.locked(ctx, func(ctx context.Context) error {
		last, err := syncedKind.Get(d.Meta.DB, "", directorySet) // another node may have been faster
		if err != nil {
			return err
		}
		r := d.newRun(api.SyncRequest{Set: directorySet, Prune: true})
		r.done = func(a api.Applied) { last.LeftAlone[a.Object] = leftAloneText(a) }
		if r.state, err = d.readState(resource.RetentionKind, resource.PrunerKind); err != nil {
			return err
		}
		items := last.activeRules()
		for _, i := range items {
			delete(last.LeftAlone, i.key().String())
		}
		steps, err := r.planRemovals(ctx, slices.DeleteFunc(items, func(i item) bool { return !r.isDropped(i.key()) }))
		if err != nil {
			return err
		}
		if err := r.write(ctx, steps); err != nil {
			return err
		}
		return syncedKind.Put(ctx, d.Meta, "", directorySet, last)
	})
}
