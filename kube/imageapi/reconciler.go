package imageapi

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/opencontainers/go-digest"
	imagev1 "github.com/openshift/api/image/v1"
	"golang.org/x/sync/errgroup"

	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/kube/imagestream"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/tagmove"
)

const (
	// importEvery is the pause between two imports of a tag with a schedule, and after a failed import. OpenShift has the
	// same pause.
	importEvery = 15 * time.Minute
	// importsMax is how many streams import images at the same time.
	importsMax = 4
	// reconcilerActor is the actor of changes that follow from the spec of a stream.
	reconcilerActor = meta.ActorStream
)

// A specReconciler makes the tags of repositories follow the specs of their streams: it imports images, and moves tags
// that track another tag. Only the leader has one. It belongs to one goroutine.
type specReconciler struct {
	*API
	due  map[meta.RepoName]map[string]time.Time // when tags are to be imported
	busy map[meta.RepoName]bool                 // whose images are imported now
	done chan meta.RepoName
	// behind has the streams with a tag that the gate keeps from the tag that it tracks.
	behind map[meta.RepoName][]TagWaitsError

	mu   sync.Mutex               // guards had and held
	had  map[string]importDigests // the results of imports, by tag and source
	held map[streamTag]TagWaitsError
}

type streamTag struct {
	repo meta.RepoName
	tag  string
}

// importDigests is the result of an import: the digest in the other registry, and that of the image here.
type importDigests struct{ remote, local digest.Digest }

// reconcileSpecs runs a specReconciler until ctx ends.
func (a *API) reconcileSpecs(ctx context.Context) error {
	k := &specReconciler{
		API: a, due: map[meta.RepoName]map[string]time.Time{}, busy: map[meta.RepoName]bool{},
		done: make(chan meta.RepoName, importsMax), had: map[string]importDigests{},
		held: map[streamTag]TagWaitsError{}, behind: map[meta.RepoName][]TagWaitsError{},
	}
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(importsMax)
	for at := uint64(0); ctx.Err() == nil; {
		if a.ReadOnly() {
			at = 0 // look at all streams afterwards
			wait.For(ctx, epochEvery)
			continue
		}
		changed := a.Meta.Changed()
		repos, last, err := k.changedSince(at)
		if err != nil {
			a.Log.WarnContext(ctx, "image streams not read", "err", err)
			wait.For(ctx, epochEvery)
			continue
		}
		for repo, held := range k.behind {
			if slices.ContainsFunc(held, TagWaitsError.Outdated) {
				repos = append(repos, repo)
			}
		}
		for _, repo := range repos {
			k.syncStream(ctx, repo)
		}
		at = last
		k.releaseHeld()
		next := k.startImports(ctx, g)
		timer := time.NewTimer(next)
		select {
		case <-ctx.Done():
		case <-changed:
			wait.For(ctx, gatherFor)
		case repo := <-k.done:
			delete(k.busy, repo)
		case <-timer.C:
		}
		timer.Stop()
	}
	return g.Wait()
}

// changedSince returns the streams that have changed after a log index, or all that have a spec if that is not known.
func (r *specReconciler) changedSince(at uint64) (repos []meta.RepoName, last uint64, err error) {
	changes, last, err := r.Meta.StreamChanges(at)
	if at != 0 && err == nil {
		for _, c := range changes {
			repos = append(repos, c.Repo)
		}
		slices.Sort(repos)
		return slices.Compact(repos), last, nil
	}
	objects, err := r.Meta.Resources(meta.StreamKind)
	for _, o := range objects {
		repos = append(repos, meta.RepoName(o.Name))
	}
	return repos, last, err
}

// syncStream moves the tags of a stream that track another tag, and notes when the others are to be imported.
func (r *specReconciler) syncStream(ctx context.Context, repo meta.RepoName) {
	before := r.due[repo]
	delete(r.due, repo)
	delete(r.behind, repo)
	if _, err := r.Meta.Resource(meta.StreamKind, "", string(repo)); err != nil { // without an object, there is no spec
		return
	}
	s, _, err := r.current(repo)
	if err != nil { // look again at the next change
		r.due[repo] = before
		return
	}
	if s == nil {
		return
	}
	due := map[string]time.Time{}
	for _, t := range s.Spec.Tags {
		switch {
		case t.From == nil || t.Reference:
		case t.From.Kind == kindStreamTag:
			r.track(ctx, s, t)
		case t.From.Kind == kindDockerImage:
			if next, again := r.next(s, t, before[t.Name]); again {
				due[t.Name] = next
			}
		}
	}
	if len(due) > 0 {
		r.due[repo] = due
	}
}

// progress returns the generation up to which a tag was imported, and whether the last import failed.
func progress(s *imagev1.ImageStream, tag string) (generation int64, failed bool) {
	h := statusTag(s, tag)
	if h == nil {
		return 0, false
	}

	generation = imageGeneration(s, tag)
	for _, c := range h.Conditions {
		generation = max(generation, c.Generation)
		failed = true
	}
	return generation, failed
}

// imageGeneration returns the last generation of the spec in which a tag has got an image.
func imageGeneration(s *imagev1.ImageStream, tag string) (generation int64) {
	if h := statusTag(s, tag); h != nil {
		for _, e := range h.Items {
			generation = max(generation, e.Generation)
		}
	}
	return generation
}

// track moves a tag to the image of the tag that it tracks, if that has changed last.
func (r *specReconciler) track(ctx context.Context, s *imagev1.ImageStream, t imagev1.TagReference) {
	repo, name := sourceOf(s, &t)
	source, now := latest(s, name), latest(s, t.Name)
	if repo != repository(s.Namespace, s.Name) || source == nil ||
		now != nil && (now.Image == source.Image || !source.Created.After(now.Created.Time)) {
		return
	}
	tag, d := meta.Tag(t.Name), digest.Digest(source.Image)
	var err error
	if r.MayTag != nil {
		err = r.MayTag(ctx, repo, repo, tag, d)
	}
	if held, is := errors.AsType[TagWaitsError](err); is {
		r.behind[repo] = append(r.behind[repo], held)
	}
	if err == nil {
		err = r.Meta.FollowTag(ctx, meta.FollowTag{Repo: repo, Tag: tag, Digest: d, Actor: reconcilerActor, Limited: true})
	}
	if err != nil {
		r.Log.WarnContext(ctx, "tag does not follow another one", "repo", repo, "tag", t.Name, "source", name, "err", err)
	}
}

// next returns when a tag is to be imported. again is false if it need not be imported any more. planned is the
// result of the last call, or zero.
func (r *specReconciler) next(
	s *imagev1.ImageStream, t imagev1.TagReference, planned time.Time,
) (next time.Time, again bool) {
	reached, failed := progress(s, t.Name)
	if t.Generation != nil && *t.Generation > reached {
		return time.Now(), true
	}
	if planned.IsZero() {
		planned = time.Now().Add(importEvery)
	}
	return planned, failed || imagestream.IsScheduled(t)
}

// releaseHeld makes the held tags due whose images have new verdicts.
func (r *specReconciler) releaseHeld() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for t, held := range r.held {
		switch _, planned := r.due[t.repo][t.tag]; {
		case r.busy[t.repo]:
		case !planned:
			delete(r.held, t)
		case held.Outdated():
			delete(r.held, t)
			r.due[t.repo][t.tag] = time.Now()
		}
	}
}

// startImports starts the imports that are due. It returns how long it takes until the next one is due.
func (r *specReconciler) startImports(ctx context.Context, g *errgroup.Group) time.Duration {
	now := time.Now()
	first := now.Add(importEvery)
	for repo, tags := range r.due {
		if r.busy[repo] {
			continue
		}
		var names []string
		for name, at := range tags {
			if !at.After(now) {
				names = append(names, name)
			} else if at.Before(first) {
				first = at
			}
		}
		if len(names) == 0 {
			continue
		}
		slices.Sort(names)
		started := g.TryGo(func() error {
			r.importTags(ctx, repo, names)
			select {
			case r.done <- repo:
			case <-ctx.Done():
			}
			return nil
		})
		if !started { // the end of a running import wakes the specReconciler
			continue
		}
		r.busy[repo] = true
		for _, name := range names {
			tags[name] = now.Add(importEvery)
		}
	}
	return first.Sub(now)
}

// importTags imports tags of a stream from where its spec says.
func (r *specReconciler) importTags(ctx context.Context, repo meta.RepoName, names []string) {
	s, _, err := r.current(repo)
	if err != nil || s == nil {
		return
	}
	var all []*tagImport
	for _, name := range names {
		t := specTag(s, name)
		if t == nil || t.From == nil || t.From.Kind != kindDockerImage {
			continue
		}
		if w := r.importTag(ctx, s, t); w != nil {
			all = append(all, w)
		}
		if ctx.Err() != nil {
			return
		}
	}
	if len(all) == 0 {
		return
	}
	if _, err := r.record(ctx, repo, all); err != nil {
		r.Log.WarnContext(ctx, "results of imports not stored", "repo", repo, "err", err)
	}
}

// importTag imports one tag. It returns nil if nothing has changed since the last import, or a user has set the tag.
func (r *specReconciler) importTag(ctx context.Context, s *imagev1.ImageStream, t *imagev1.TagReference) *tagImport {
	repo := repository(s.Namespace, s.Name)
	source := string(repo) + ":" + t.Name + " " + t.From.Name
	reached, failed := progress(s, t.Name)
	there, err := r.Upstreams.Digest(ctx, t.From.Name)
	if now := latest(s, t.Name); err == nil && !failed && now != nil &&
		t.Generation != nil && reached >= *t.Generation {
		r.mu.Lock()
		last := r.had[source]
		r.mu.Unlock()
		if last == (importDigests{there, digest.Digest(now.Image)}) {
			return nil
		}
	}

	w := &tagImport{
		tag: t.Name, from: t.From.Name, policy: t.ImportPolicy, reference: t.ReferencePolicy, generation: t.Generation,
		status: new(imagev1.ImageImportStatus),
	}
	if specChanged := t.Generation != nil && *t.Generation > imageGeneration(s, t.Name); !specChanged {
		w.transfer = tagmove.Repeated
	}
	*w.status = r.fetch(ctx, repo, w, true, reconcilerActor)
	if w.kept && !failed {
		return nil
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	if i := w.status.Image; i != nil {
		r.had[source] = importDigests{there, digest.Digest(i.Name)}
	}
	if w.held != nil {
		r.held[streamTag{repo, t.Name}] = w.held
	}
	return w
}
