package importer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/storage/keep"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// A mirrorResult says when a mirror must run again.
type mirrorResult struct {
	pause   time.Duration
	failed  error    // nil after a success
	unsure  error    // of a source that may have more, after a run that has otherwise succeeded
	denials []denial // a change of one of them ends the pause
}

// mirror copies the new images of a mirrored repository, in the [remote.Job] of asked.
func (im *Importer) mirror(asked context.Context, repo meta.RepoName, m resource.Mirror) mirrorResult {
	ctx, stop := context.WithCancel(asked)
	defer stop()
	go im.whileOpen(ctx, stop, repo) // ends with ctx
	at, is := im.Cache.UpstreamOf(repo)
	if !is {
		return mirrorResult{pause: m.Every}
	}
	i := im.transferFrom(meta.Origin{Name: at, Via: repo})
	i.platforms, i.newest = m.Platforms, m.Newest
	i.filter = m.Filter
	i.use = remote.ForMirror
	i.scheduled, i.follows = true, true
	mirrors := keep.Mirrors{Meta: im.Meta, Effective: im.Objects.Effective}
	i.downloading = protectDownloads(ctx, mirrors, repo, m)
	var run keep.MirrorRun
	i.selected = func(tags []string) error {
		if i.cut == "" {
			run = countSelection(m, tags)
		}
		if m.Newest == 0 {
			return nil
		}
		return mirrors.Record(ctx, repo, m, tags)
	}
	err := i.importTags(ctx, m.Tags)
	if err == nil && i.unfinished == nil {
		err = mirrors.EndDownloads(ctx, repo, m)
	}
	if ctx.Err() != nil || errors.Is(err, meta.ErrUnavailable) { // another node may lead now
		return mirrorResult{pause: mirrorLook}
	}
	if i.noteHiddenTags() {
		return mirrorResult{}
	}
	if r := i.report; err == nil && len(r.Images)+len(i.denials) == 0 && len(r.Lacking) > 0 {
		err = fmt.Errorf("none of the %d tags can be copied; the first error is: %s", len(r.Lacking), r.Lacking[0])
	}
	err = cmp.Or(err, i.unfinished)
	im.Cache.NoteMirror(ctx, repo, cmp.Or(err, i.behind(), i.incomplete(), i.unsure))
	if err != nil || i.unsure != nil {
		run.Retry = min(m.Every, mirrorAgain)
	}
	if err := mirrors.RecordRun(ctx, repo, m, run); err != nil {
		im.Log.WarnContext(ctx, "result of a mirror update not saved", "repo", repo, "err", err)
	}
	if err != nil {
		im.failures.Inc()
		im.Log.WarnContext(ctx, "mirror not updated", "repo", repo, "err", err)
		return mirrorResult{pause: run.Retry, failed: err, denials: i.denials}
	}

	im.logMirrored(ctx, repo, i.report)
	if i.unsure != nil {
		im.Log.WarnContext(ctx, "attachments may be missing", "repo", repo, "err", i.unsure)
		return mirrorResult{pause: run.Retry, denials: i.denials, unsure: i.unsure}
	}
	return mirrorResult{pause: m.Every, denials: i.denials}
}

func (im *Importer) logMirrored(ctx context.Context, repo meta.RepoName, r api.ImportReport) {
	if left := r.Lacking; len(left) > 0 {
		im.Log.WarnContext(ctx, "images left out of mirror", "repo", repo, "count", len(left), "first", left[0])
	}
	im.Log.InfoContext(ctx, "mirror updated", "repo", repo, "images", len(r.Images), "bytes", r.Bytes)
}

// countSelection returns what a mirror selects among tags. Attachment tags only travel with their images.
func countSelection(m resource.Mirror, tags []string) keep.MirrorRun {
	selected := slices.DeleteFunc(slices.Clone(tags), func(tag string) bool { return !m.Tags(tag) })
	images := slices.DeleteFunc(slices.Clone(selected), func(tag string) bool { return meta.Tag(tag).AttachedTo() != "" })
	run := keep.MirrorRun{Tags: new(len(images))}
	if m.Newest > 0 { // a pattern may match only lower versions, which tags lacks
		return run
	}

	for _, pattern := range m.Filter.Tags {
		if !slices.ContainsFunc(selected, naming.TagPattern(pattern).Matches) {
			run.Unmatched = append(run.Unmatched, pattern)
		}
	}
	return run
}

// protectDownloads returns [transfer.downloading] for a mirror. It records the images that have begun last. While one
// image is on its way, fewer than [remote.ImagesMax] earlier and as many later ones can begin.
func protectDownloads(
	ctx context.Context, mirrors keep.Mirrors, repo meta.RepoName, m resource.Mirror,
) func(digest.Digest) error {
	var recording wait.Locks[meta.RepoName] // guards begun
	var begun []digest.Digest
	return func(d digest.Digest) error {
		unlock, err := recording.Lock(ctx, repo)
		if err != nil {
			return err
		}
		defer unlock()
		begun = append(begun, d)
		begun = begun[max(len(begun)-2*remote.ImagesMax, 0):]
		return mirrors.BeginDownload(ctx, repo, m, begun...)
	}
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
