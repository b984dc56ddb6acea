package usage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unique"

	"golang.org/x/sync/errgroup"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"skerry.dev/skerry/kube"
)

// ErrUnknown is returned until all objects of the cluster have been listed once.
var ErrUnknown = errors.New("what the Kubernetes cluster runs is not known")

var errBegun = errors.New("its objects are being listed")

// A Watch tracks the images that the objects of a cluster refer to, while [Watch.Run] is running. It is safe for
// concurrent use.
type Watch struct {
	cluster *kube.Cluster
	now     atomic.Pointer[[]sourceWatcher] // nil unless Run is running

	mu        sync.Mutex // guards the fields below; held while images are counted
	count     int
	countNext time.Time
}

// A sourceWatcher lists and watches the objects of one source.
type sourceWatcher struct {
	source
	*kube.Informer[objectImages]
}

// objectImages is the part of an object that a Watch keeps.
type objectImages struct {
	names  unique.Handle[string] // joined by separator, and interned, so that pods of one workload share them
	needed unique.Handle[string] // the part of names that counts for [Watch.Needed]
	// over is the creation time of a pod that has ended, in Unix seconds, and 0 for all other objects. Such a pod protects
	// its images only while it is young, as with OpenShift's pruner.
	over int64
}

const separator = "\n"

// NewWatch returns a Watch for a cluster. It does nothing until [Watch.Run] is called.
func NewWatch(c *kube.Cluster) *Watch { return &Watch{cluster: c} }

// Run watches the cluster's objects until ctx ends. Each call lists all objects again, because the result of an earlier
// call is outdated.
func (w *Watch) Run(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	var all []sourceWatcher
	for _, s := range sources() {
		i := kube.NewInformer(w.cluster, s.Resource(), s.keep, nil)
		all = append(all, sourceWatcher{s, i})
		g.Go(func() error { return i.Run(ctx) })
	}
	w.now.Store(&all)
	defer w.now.Store(nil)
	return g.Wait()
}

func (s source) keep(o *unstructured.Unstructured) objectImages {
	u := objectImages{names: unique.Make(strings.Join(s.named(o), separator))}
	u.needed = u.names
	if s.resource == "imagestreams" {
		u.needed = unique.Make(strings.Join(s.collect(o, true), separator))
	}
	if phase := in(o.Object, "status")["phase"]; s.resource == "pods" && (phase == "Succeeded" || phase == "Failed") {
		u.over = max(o.GetCreationTimestamp().Unix(), 1)
	}
	return u
}

// Images returns the images that the objects refer to. It ignores pods that have ended and were created before since.
// Until all objects have been listed once, it returns [ErrUnknown] with the reason. If a watch fails later, Images
// returns the last known images, and the failure as stale. The cluster may then use more images than those.
func (w *Watch) Images(since time.Time) (all Images, stale, err error) {
	return w.images(since, func(u objectImages) unique.Handle[string] { return u.names })
}

// Needed is like [Watch.Images], but ignores the tags of image streams that have no source. Such a tag only repeats
// a tag of the registry, so it would keep each image that has a tag.
func (w *Watch) Needed(since time.Time) (all Images, stale, err error) {
	return w.images(since, func(u objectImages) unique.Handle[string] { return u.needed })
}

func (w *Watch) images(since time.Time, of func(objectImages) unique.Handle[string]) (all Images, stale, err error) {
	followers, stale, err := w.known()
	if err != nil {
		return nil, nil, err
	}
	distinct := map[unique.Handle[string]]struct{}{}
	for _, f := range followers {
		f.Each(func(_ kube.Name, u objectImages) {
			if u.over == 0 || u.over > since.Unix() {
				distinct[of(u)] = struct{}{}
			}
		})
	}
	all = Images{}
	for names := range distinct {
		for n := range strings.SplitSeq(names.Value(), separator) {
			all[n] = struct{}{}
		}
	}
	delete(all, "") // from objects without images
	return all, stale, nil
}

// Count returns the number of images that objects use now, without pods that have ended. Its errors are those of
// [Watch.Images].
//
// Count is cheap enough for frequent calls. It caches the number for a thousand times as long as counting took, which
// is a few seconds in a large cluster, and at most for a minute.
func (w *Watch) Count() (n int, stale, err error) {
	_, stale, err = w.known()
	if err != nil {
		return 0, nil, err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if began := time.Now(); !began.Before(w.countNext) {
		all, _, err := w.Images(began)
		if err != nil {
			return 0, nil, err
		}
		w.count = len(all)
		w.countNext = began.Add(min(1000*time.Since(began), time.Minute))
	}
	return w.count, stale, nil
}

// known returns the followers if each of them has listed its objects once. Otherwise it returns [ErrUnknown]. stale is
// not nil if the objects may be outdated.
func (w *Watch) known() (all []sourceWatcher, stale, err error) {
	now := w.now.Load()
	if now == nil {
		return nil, nil, fmt.Errorf("%w: %w", ErrUnknown, errBegun)
	}
	var away error
	if trouble := w.cluster.Status().Error; trouble != "" {
		away = errors.New("the Kubernetes API cannot be asked: " + trouble)
	}
	for _, f := range *now {
		known, trouble := f.Known()
		if !known {
			return nil, nil, fmt.Errorf("%w: %s: %w", ErrUnknown, f, cmp.Or(away, trouble, errBegun))
		}
		if trouble != nil {
			stale = fmt.Errorf("no news of %s: %w", f, trouble)
		}
	}
	return *now, cmp.Or(away, stale), nil
}
