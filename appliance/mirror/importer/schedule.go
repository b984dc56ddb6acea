package importer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/storage/keep"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

const (
	// mirrorLook is the pause between two checks whether a mirror is due. mirrorAgain is the pause after a mirror has
	// failed.
	mirrorLook  = 5 * time.Second
	mirrorAgain = 5 * time.Minute
)

// A nextRun is when a mirrored repository is due again, unless its settings change before.
type nextRun struct {
	settings string
	at       time.Time
	failed   bool
}

// A mirrorKey identifies an entry of spec.mirror.
type mirrorKey struct {
	repo     meta.RepoName
	position int // among the entries for this repository
}

// mirrorLoop updates the mirrored repositories that are due, until ctx ends.
func (im *Importer) mirrorLoop(ctx context.Context) error {
	turns := map[mirrorKey]nextRun{}
	generation := im.Meta.ResourceGeneration()
	pacer := wait.NewPacer(mirrorLook, im.Meta.Changed)
	var idle bool
	for ok := wait.For(ctx, mirrorLook); ok; ok = pacer.Next(ctx, idle) {
		idle = true
		generation = im.retryAfterChange(turns, generation)
		for name, u := range im.Objects.Effective().Upstreams.All() {
			seen := map[meta.RepoName]int{}
			for _, m := range u.Mirror {
				idle = false
				repo := meta.RepoName(name + "/" + m.Repository)
				key := mirrorKey{repo, seen[repo]}
				seen[repo]++
				next := turns[key]
				due := next.settings != m.Settings || time.Now().After(next.at)
				if due && !u.Offline && im.Links.Wait(repo, remote.ForMirror) == 0 {
					pause, failed := im.mirror(ctx, repo, m)
					turns[key] = nextRun{m.Settings, time.Now().Add(pause), failed}
				}
			}
		}
	}
	return nil
}

// retryAfterChange shortens the pause of failed mirrors if an object that may repair them has changed since a
// generation. It returns the present generation.
func (im *Importer) retryAfterChange(turns map[mirrorKey]nextRun, since uint64) uint64 {
	generation := im.Meta.ResourceGeneration()
	changed, _ := im.Meta.ResourcesChangedSince(since) // if they are unknown, the pause stays
	if !slices.ContainsFunc(changed, affectsConnections) {
		return generation
	}
	soon := time.Now().Add(mirrorLook) // a stored object is not in force at once
	for key, next := range turns {
		if next.failed && next.at.After(soon) {
			next.at = soon
			turns[key] = next
		}
	}
	return generation
}

// affectsConnections reports whether an object may have the address, the CA or the credentials of an upstream.
func affectsConnections(k meta.ResourceKey) bool {
	return slices.Contains([]string{
		resource.UpstreamKind, resource.ImageKind, resource.ConfigKind, resource.SecretKind, resource.ConfigMapKind,
		resource.DigestMirrorKind, resource.TagMirrorKind,
	}, k.Kind)
}

// mirror copies the new images of a mirrored repository, and returns the pause until its next update.
func (im *Importer) mirror(
	asked context.Context, repo meta.RepoName, m resource.Mirror,
) (_ time.Duration, failed bool) {
	ctx, stop := context.WithCancel(asked)
	defer stop()
	go im.whileOpen(ctx, stop, repo) // ends with ctx
	at, is := im.Cache.UpstreamOf(repo)
	if !is {
		return m.Every, false
	}
	i := &transfer{
		Importer: im, repo: repo, at: meta.Origin{Name: at, Via: repo}, platforms: m.Platforms, use: remote.ForMirror,
		newest: m.Newest, scheduled: true,
	}
	mirrors := keep.Mirrors{Meta: im.Meta, Effective: im.Objects.Effective}
	i.downloading = func(d digest.Digest) error { return mirrors.BeginDownload(ctx, repo, m, d) }
	if m.Newest > 0 {
		i.selected = func(tags []string) error { return mirrors.Record(ctx, repo, m, tags) }
	}
	err := i.importTags(ctx, m.Tags)
	if err == nil && i.unfinished == nil {
		err = mirrors.EndDownloads(ctx, repo, m)
	}
	if ctx.Err() != nil || errors.Is(err, meta.ErrUnavailable) { // another node may lead now
		return mirrorLook, false
	}
	if r := i.report; err == nil && len(r.Images) == 0 && len(r.Lacking) > 0 {
		err = fmt.Errorf("none of the %d tags can be copied; the first error is: %s", len(r.Lacking), r.Lacking[0])
	}
	err = cmp.Or(err, i.unfinished)
	im.Cache.NoteMirror(ctx, repo, cmp.Or(err, i.incomplete()))
	if err != nil {
		im.failures.Inc()
		im.Log.WarnContext(ctx, "mirror not updated", "repo", repo, "err", err)
		return min(m.Every, mirrorAgain), true
	}
	if left := i.report.Lacking; len(left) > 0 {
		im.Log.WarnContext(ctx, "images left out of mirror", "repo", repo, "count", len(left), "first", left[0])
	}
	im.Log.InfoContext(ctx, "mirror updated", "repo", repo, "images", len(i.report.Images), "bytes", i.report.Bytes)
	return m.Every, false
}

// incomplete returns an error that names the first gap of the run, or nil.
func (i *transfer) incomplete() error {
	switch n := len(i.gaps); n {
	case 0:
		return nil
	case 1:
		return fmt.Errorf("a part is missing: %s", i.gaps[0])
	default:
		return fmt.Errorf("%d parts are missing; the first is %s", n, i.gaps[0])
	}
}

// whileOpen calls stop if the link to the upstream of repo is closed to mirrors for long, so that other mirrors need
// not wait. The downloaded part of a blob is kept.
func (im *Importer) whileOpen(ctx context.Context, stop context.CancelFunc, repo meta.RepoName) {
	for wait.For(ctx, mirrorLook) {
		if im.Links.Wait(repo, remote.ForMirror) > mirrorLook {
			stop()
		}
	}
}
