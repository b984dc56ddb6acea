package cache

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/plain/human"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/storage/keep"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/record"
)

// A cache serves its copy of an image that an upstream Skerry has blocked, because no upstream may stop restarts here
// (I8). The status reports such images instead (I16).

// upstreamBlockKind has the cached manifests that their upstream blocks. The namespace is the repository, and the name
// is the digest.
const upstreamBlockKind record.Kind[upstreamBlock] = "UpstreamBlock"

type upstreamBlock struct {
	Seen time.Time `json:"creationTimestamp"`
}

// heldMax is how long a cached tag may be held without a warning.
const heldMax = 24 * time.Hour

// NoteTag takes the response of an origin for a tag. If the tag is cached, NoteTag ends its hold or starts a search for
// blocks, where that is due. It sends no request itself.
func (c *Cache) NoteTag(ctx context.Context, at meta.Origin, tag meta.Tag, next remote.TagState, failure error) {
	repo := at.Via
	if of, is := c.cached(repo); !is || !sameRepository(of.At, at) {
		return
	}
	blocked := blockedAtUpstream(failure)
	now, err := c.Meta.TagManifest(repo, tag)
	if err != nil || next.Digest == "" && !blocked {
		return
	}
	if next.Digest == now.Digest && c.Leadership.HasLeader() {
		_ = keep.ForgetNextImage(ctx, c.Meta, repo, tag) // the next lookup tries again
		c.adoptCopy(ctx, repo, tag, now.Digest)
	}
	if blocked || next.MayDeny && next.Digest != now.Digest {
		c.suspects.add(repoManifest{repo, now.Digest})
	}
	if next.MayDeny {
		for _, platform := range manifest.Stored(now.Payload).Manifests {
			c.suspects.add(repoManifest{repo, platform.Digest})
		}
	}
	known, _ := upstreamBlockKind.List(c.Meta.DB) // the status reports the error
	for _, r := range known {
		if r.Namespace == string(repo) { // the block may have ended
			c.suspects.add(repoManifest{repo, digest.Digest(r.Name)})
		}
	}
}

func blockedAtUpstream(err error) bool {
	said, is := errors.AsType[*remote.Error](err)
	return is && said.Verdict == string(admission.Blocked)
}

// checkUpstreamBlock brings the record of a manifest up to date. After a failure, the next lookup tries again.
func (c *Cache) checkUpstreamBlock(ctx context.Context, m repoManifest) {
	ctx, cancel := context.WithTimeout(ctx, importMax)
	defer cancel()
	var err error
	if c.servesCached(m) {
		of, _ := c.cached(m.repo)
		err = c.Ask(ctx, of.At, func(r remote.Repository) error {
			_, err := c.Client.Current(ctx, r, m.digest.String())
			return err
		})
	}
	repo, name := string(m.repo), m.digest.String()
	_, unrecorded := upstreamBlockKind.Stored(c.Meta.DB, repo, name)
	switch {
	case blockedAtUpstream(err) && unrecorded != nil:
		err = upstreamBlockKind.Put(ctx, c.Meta, repo, name, upstreamBlock{c.Now().UTC()})
	case (err == nil || remote.Missing(err)) && unrecorded == nil:
		err = upstreamBlockKind.Delete(ctx, c.Meta, repo, name)
	}
	if err != nil && !blockedAtUpstream(err) {
		c.Log.DebugContext(ctx, "cannot check for a block at the upstream", "repo", repo, "digest", name, "err", err)
	}
}

// servesCached returns false if it is known that clients do not get a manifest from a cache.
func (c *Cache) servesCached(m repoManifest) bool {
	_, cached := c.cached(m.repo)
	v, err := c.admission.Manifest(m.repo, m.digest)
	return cached && !meta.Absent(err) && v.State != admission.Blocked
}

// DenialProblems returns the cached images that are blocked at their upstream, and the tags that have been held for
// long.
func (c *Cache) DenialProblems() []problem.Problem {
	return append(c.upstreamBlockProblems(), c.heldTagProblems()...)
}

func (c *Cache) upstreamBlockProblems() []problem.Problem {
	records, err := upstreamBlockKind.List(c.Meta.DB)
	if err != nil {
		return []problem.Problem{problem.BlockedAtUpstream.New("Their list cannot be read: " + err.Error())}
	}
	var images, commands []string
	for _, r := range records {
		if c.servesCached(repoManifest{meta.RepoName(r.Namespace), digest.Digest(r.Name)}) {
			image := r.Namespace + "@" + r.Name
			images = append(images, image)
			commands = append(commands, "skerry block "+image)
		}
	}
	if len(commands) == 0 {
		return nil
	}
	remedy := "To deny them here, run: " + firstFew(commands)
	return []problem.Problem{problem.BlockedAtUpstream.New(remedy).Affecting(images...)}
}

func (c *Cache) heldTagProblems() []problem.Problem {
	held, err := keep.WaitingTags(c.Meta.DB)
	if err != nil {
		return []problem.Problem{problem.CachedTagsHeld.New("Their list cannot be read: " + err.Error())}
	}
	var lines []string
	for _, h := range held {
		if _, cached := c.cached(h.Repo); !cached || h.Since.IsZero() || c.Now().Sub(h.Since) < heldMax {
			continue
		}
		switch v, err := c.admission.Image(h.Repo, h.Next); {
		case err != nil && !meta.Absent(err):
			lines = append(lines, fmt.Sprintf("%s:%s: %v", h.Repo, h.Tag, err))
		case !v.Admitted():
			lines = append(lines, fmt.Sprintf("%s:%s: the next image %s", h.Repo, h.Tag, v.Describe()))
		}
	}
	if len(lines) == 0 {
		return nil
	}
	return []problem.Problem{problem.CachedTagsHeld.New(firstFew(lines)).Affecting(problem.NamesBefore(": ", lines)...)}
}

func firstFew(items []string) string {
	const shownMax = 5
	return strings.Join(human.First(items, shownMax), "; ")
}
