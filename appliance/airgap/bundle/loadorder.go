package bundle

import (
	"context"
	"slices"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/wait"
)

const (
	// LoadRequests is how many requests a load sends at once, for blobs and manifests together.
	LoadRequests = remote.RequestsMax
	// stepsMax is how many steps may be unfinished. Each has a manifest in memory.
	stepsMax = remote.ImagesMax
)

// requestSlots limits concurrent requests. The holder of a slot sends one request at a time. A step must free its
// slot while it waits for another step.
type requestSlots chan struct{}

func (s requestSlots) take() { s <- struct{}{} }
func (s requestSlots) free() { <-s }

// A loadStep pushes one manifest, or finishes a repository. Steps start in the order of their repository's queue, and
// overlap as far as the result remains that of one step after the other:
//
//   - A step sends nothing before the steps that it needs are done. Those have its children, its attachments, earlier
//     attachments of the same image, the same manifest, or one of its tags.
//   - A step sets an image's tag only when all earlier steps of the repository are done, because retention and rollouts
//     use the order of tags. It reads the tags earlier.
//   - Each step has its own report. The reports are joined in the order in which the steps started.
//
// A step waits only for earlier steps, so there is no deadlock. A failed step is never done, and cancels the others.
// Wherever a load stops, each tag has a complete image with its signatures, and the next load does the rest.
type loadStep struct {
	*loadJob
	repo     *repoLoad
	manifest pendingManifest // a copy, because the blobs' goroutines still use the original
	payload  []byte          // nil after the push
	unread   error           // why payload cannot be read
	needs    []*loadStep
	previous *loadStep // in the repository; nil for the first step

	done    chan struct{} // closed when the step has succeeded; other goroutines may then read its fields
	settled chan struct{} // closed when all earlier steps of the repository are also done

	result   LoadReport
	gated    []gatedTag
	blocked  error               // set if the registry has rejected the manifest, or one of its platforms, as blocked
	damage   string              // why the image is damaged or incomplete, or ""
	quiet    bool                // the manifest is attached to a damaged image, and only that image is reported
	referrer *ocispec.Descriptor // see [loadStep.noteReferrer]

	ownMoves []tagMove
}

// pushReadyManifests records that a repository has the blob d, which may be "". Then it starts the pushes of the
// manifests at the front of the queue that wait for no more blobs.
func (j *loadJob) pushReadyManifests(s *repoLoad, d digest.Digest, was blobPresence) {
	j.mu.Lock()
	defer j.mu.Unlock()
	s.markPresent(d, was)
	for len(s.queue) > 0 && s.queue[0].missingBlobs <= 0 {
		push := j.newPush(s, s.queue[0])
		j.startStep(push, push.pushOrReport)
		s.queue = s.queue[1:]
		if len(s.queue) == 0 && j.To.foreign != nil {
			last := &loadStep{loadJob: j, repo: s}
			j.startStep(last, last.listReferrers)
		}
	}
}

// newPush returns the step for a manifest. The caller must hold mu.
func (j *loadJob) newPush(s *repoLoad, w *pendingManifest) *loadStep {
	p := &loadStep{loadJob: j, repo: s, manifest: *w}
	if w.why == "" { // not in the step's goroutine, because a source with one stream cannot be read concurrently
		p.payload, p.unread = j.from.Document(w.Digest)
	}
	for _, child := range w.lists {
		p.needs = append(p.needs, s.stepsOf[child.Digest.String()]...)
	}
	names := append([]string{w.Digest.String()}, w.Tags...)
	if w.attachedTo != "" {
		names = append(names, w.attachedTo.String())
		at := slices.IndexFunc(s.queue, func(image *pendingManifest) bool { return image.Digest == w.attachedTo })
		p.quiet = at >= 0 && s.queue[at].why != ""
	}
	for _, name := range names {
		if earlier := s.stepsOf[name]; len(earlier) > 0 {
			p.needs = append(p.needs, earlier[len(earlier)-1]) // that step needs the others
		}
	}
	for _, name := range names {
		s.stepsOf[name] = append(s.stepsOf[name], p)
	}
	return p
}

// startStep runs work in the background. It blocks while stepsMax steps are unfinished. The caller must hold mu.
func (j *loadJob) startStep(p *loadStep, work func(context.Context) error) {
	p.done, p.settled = make(chan struct{}), make(chan struct{})
	p.previous, p.repo.lastStep = p.repo.lastStep, p
	j.steps = append(j.steps, p)
	j.background(func(ctx context.Context) error {
		defer func() { p.payload = nil }()
		for _, needed := range p.needs {
			if err := wait.Closed(ctx, needed.done); err != nil {
				return err
			}
		}
		j.slots.take()
		err := work(ctx)
		j.slots.free()
		if err != nil {
			return err
		}
		close(p.done)
		if err = p.awaitEarlier(ctx); err == nil {
			close(p.settled)
		}
		return err
	})
}

// awaitEarlier waits until all earlier steps of the repository are done.
func (p *loadStep) awaitEarlier(ctx context.Context) error {
	if p.previous == nil {
		return nil
	}
	return wait.Closed(ctx, p.previous.settled)
}

// awaitTurn is awaitEarlier for a step that holds a slot.
func (p *loadStep) awaitTurn(ctx context.Context) error {
	p.slots.free()
	defer p.slots.take()
	return p.awaitEarlier(ctx)
}

// whyBad returns why a child of the step's index is not loaded, or "".
func (p *loadStep) whyBad(child digest.Digest) string {
	for _, needed := range p.needs {
		if needed.manifest.Digest == child && needed.manifest.why != "" {
			return needed.manifest.why
		}
	}
	return p.repo.bad[child]
}

// addResult adds the result of a step to the report. No other goroutine may run.
func (j *loadJob) addResult(p *loadStep) {
	r := &j.report
	r.Manifests += p.result.Manifests
	r.Tags += p.result.Tags
	r.Kept = appendNew(r.Kept, p.result.Kept)
	r.OldPins = appendNew(r.OldPins, p.result.OldPins)
	r.Notes = appendNew(r.Notes, p.result.Notes)
	r.Refused = append(r.Refused, p.result.Refused...)
	r.Untagged = append(r.Untagged, p.result.Untagged...)
	r.Rejected = append(r.Rejected, p.result.Rejected...)
	r.Lacking = append(r.Lacking, p.result.Lacking...)
	j.moves = append(j.moves, p.ownMoves...)
	if p.manifest.why != "" {
		p.repo.bad[p.manifest.Digest] = p.manifest.why
	}
	if p.damage != "" {
		j.reportDamaged(p.repo.name, p.manifest.Manifest, p.damage)
	}
}

// appendNew appends the items that list lacks.
func appendNew(list, items []string) []string {
	for _, item := range items {
		if !slices.Contains(list, item) {
			list = append(list, item)
		}
	}
	return list
}
