package trigger

import (
	"context"
	"strings"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"skerry.dev/skerry/kube"
)

const (
	workers = 5
	// callMax is how long a change of a workload may take, because admission webhooks may have to approve it.
	callMax = 15 * time.Second

	// After each check of the named tags there is a pause, so that checks take 1/restShare of the time. The pause is at
	// least restLeast and at most restMost.
	restShare = 20
	restLeast = 100 * time.Millisecond
	restMost  = 2 * time.Second
)

// A controllerRun is one run of the Controller. It starts with the current state of the cluster and the registry, and
// leaves no state behind.
type controllerRun struct {
	Config
	kinds      []*workloadKind
	queue      *kube.Queue[workloadKey]
	conflicts  conflictTracker
	rejections rejections

	mu    sync.Mutex // guards named; held while the named tags are checked
	named map[tag]*followedTag
}

// A workloadKey identifies a workload.
type workloadKey struct {
	*workloadKind
	object kube.Name
}

// followedTag is a tag that workloads follow.
type followedTag struct {
	digest string // as of the last check
	by     map[workloadKey]struct{}
}

// newControllerRun returns a controllerRun that has not started yet.
func newControllerRun(cfg Config) *controllerRun {
	r := &controllerRun{
		Config: cfg, kinds: kinds(), named: map[tag]*followedTag{},
		conflicts: conflictTracker{given: map[workloadKey]appliedImages{}},
	}
	r.rejections.all = map[workloadKey]rejection{}
	r.queue = kube.NewQueue(cfg.Cluster, r.update)
	for _, k := range r.kinds {
		k.known = kube.NewInformer(cfg.Cluster, k.Resource, k.read, func(c kube.Change[workload]) {
			r.changed(workloadKey{k, c.Name}, c.Before, c.Now)
		}).Only(workload.triggered)
	}
	return r
}

// run updates workloads until ctx ends.
func (r *controllerRun) run(ctx context.Context) {
	var all sync.WaitGroup
	for _, k := range r.kinds {
		all.Go(func() { _ = k.known.Run(ctx) }) // returns when ctx ends, always without an error
	}
	all.Go(func() { _ = r.queue.Run(ctx, workers) }) // likewise
	r.watchTags(ctx)
	all.Wait()
}

// changed records which tags a workload follows, and queues the workload.
func (r *controllerRun) changed(k workloadKey, before, now *workload) {
	if before != nil && now != nil && before.same(*now) {
		return // in most cases, only the status has changed
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if before != nil {
		for _, c := range before.containers {
			if f := r.named[c.tag]; f != nil {
				delete(f.by, k)
				if len(f.by) == 0 {
					delete(r.named, c.tag)
				}
			}
		}
	}
	if now == nil {
		r.conflicts.forget(k)
		r.queue.Add(k) // update forgets the rejection, because a running update may still record one
		return
	}
	for _, c := range now.containers {
		f := r.named[c.tag]
		if f == nil {
			f = &followedTag{by: map[workloadKey]struct{}{}}
			r.named[c.tag] = f
		}
		f.by[k] = struct{}{}
	}
	r.queue.Add(k)
}

// watchTags queues workloads whose tags change, until ctx ends.
func (r *controllerRun) watchTags(ctx context.Context) {
	for ctx.Err() == nil {
		changed, began := r.Tags.Changed(), time.Now() // before the check, so that no change is missed in between
		r.queueOutdated()
		rest := time.NewTimer(min(max(restShare*time.Since(began), restLeast), restMost))
		select {
		case <-ctx.Done():
		case <-rest.C:
		}
		rest.Stop()
		select {
		case <-ctx.Done():
		case <-changed:
		}
	}
}

// queueOutdated queues the workloads whose tags have changed since the last check.
func (r *controllerRun) queueOutdated() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for t, f := range r.named {
		digest, err := r.Tags.Digest(t.repo, t.name)
		if err == nil && digest == f.digest {
			continue
		}
		f.digest = digest
		for k := range f.by {
			r.queue.Add(k) // after an error, too, because update reports it
		}
	}
}

// update sets the images of a workload to those that its tags name.
func (r *controllerRun) update(ctx context.Context, k workloadKey) error {
	w, ok := k.known.Get(k.object)
	if !ok {
		r.rejections.forget(k)
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, callMax)
	defer cancel()
	if w.wrong != "" {
		r.rejections.forget(k)
		return r.reportProblem(ctx, k, w, "annotation "+annotationKey+": "+w.wrong)
	}
	old, err := r.outdated(w)
	if err != nil {
		return err
	}
	if len(old) == 0 {
		r.rejections.forget(k)
		return nil
	}
	if last := r.rejections.get(k); last.denied && r.lacksPermission(ctx, k) {
		r.recordRejection(ctx, k, w, last)
		return nil
	}
	if wait := r.conflicts.wait(k, old, time.Now()); wait > 0 {
		r.queue.AddAfter(k, wait)
		return nil
	}
	patch, err := k.patch(w, old)
	if err != nil {
		return err
	}
	err = r.Cluster.Merge(ctx, k.Resource, k.object, patch)
	switch {
	case err == nil:
		r.rejections.forget(k)
		for _, c := range old {
			r.Log.InfoContext(ctx, "workload updated to new image of its tag",
				"kind", k.name, "workload", k.object.String(), "container", c.name, "image", c.image)
		}
		if r.conflicts.recordImages(k, old, time.Now()) {
			_ = r.reportProblem(ctx, k, w, contested) // if this fails, the log still has it
		}
	case apierrors.IsNotFound(err):
		return nil
	case apierrors.IsConflict(err), apierrors.ReasonForError(err) == metav1.StatusReasonUnknown:
		// The workload has changed, or the cluster is unavailable. The queue tries again.
	default:
		return r.rejected(ctx, k, w, err)
	}
	return err
}

// contested is the problem if something else changes the images of a workload back.
const contested = "something else keeps changing its images back, so they are set less and less often: " +
	"take the image out of what that applies, or set paused in annotation " + annotationKey

// outdated returns the containers whose images are not those that their tags name, with the new images.
func (r *controllerRun) outdated(w workload) (all []container, err error) {
	hosts, err := r.Hosts()
	if err != nil || len(hosts) == 0 {
		return nil, err
	}
	for _, c := range w.containers {
		digest, err := r.Tags.Digest(c.tag.repo, c.tag.name)
		if err != nil {
			return nil, err
		}
		image := "/" + c.tag.repo + "@" + digest
		if digest == "" || among(hosts, c.image, image) {
			continue
		}
		c.image = hosts[0] + image
		all = append(all, c)
	}
	return all, nil
}

// among reports whether an image has the given path and one of the hosts.
func among(hosts []string, image, path string) bool {
	host, ok := strings.CutSuffix(image, path)
	for _, h := range hosts {
		if ok && h == host {
			return true
		}
	}
	return false
}
