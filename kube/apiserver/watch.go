package apiserver

import (
	"bufio"
	"context"
	"math"
	"math/rand/v2"
	"net/http"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
)

// watchTime is how long a watch takes at least if the client gives no timeout. A random part is added, so that clients
// do not come back all at once. Kubernetes has the same times.
const watchTime = 30 * time.Minute

// watchLimit returns how long a watch takes.
func watchLimit(o metav1.ListOptions) time.Duration {
	if o.TimeoutSeconds != nil && *o.TimeoutSeconds > 0 {
		return time.Duration(min(*o.TimeoutSeconds, math.MaxInt32)) * time.Second // more could overflow
	}
	return watchTime + rand.N(watchTime) //nolint:gosec // not a secret
}

// watch sends the changes of the objects, one event in each line, until the client goes, the timeout is over, or the
// server stops.
func (a answer) watch(namespace string) error {
	o, raw, namespace, err := listOptions(a.r.URL.Query(), namespace)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(a.r.Context(), watchLimit(raw))
	defer cancel()
	var first runtime.Object
	if raw.SendInitialEvents != nil && *raw.SendInitialEvents {
		all := ListOptions{Name: o.Name, Labels: o.Labels, Fields: o.Fields}
		if first, err = a.res.List(ctx, namespace, all); err != nil {
			return err
		}
		o.ResourceVersion = listMeta(first).ResourceVersion
	}
	changes, err := a.res.Watch(ctx, namespace, o)
	expired := apierrors.IsResourceExpired(err) || apierrors.IsGone(err)
	if err != nil && !expired {
		return err
	}

	a.w.Header().Set("Content-Type", contentJSON)
	a.w.Header().Set("X-Accel-Buffering", "no") // nginx must not keep events until it has more of them
	a.w.WriteHeader(http.StatusOK)
	s := stream{answer: a}
	if expired { // clients expect this error in the stream
		status := statusOf(err)
		_ = s.together(func() error { return s.send(watch.Event{Type: watch.Error, Object: &status}) })
		return nil
	}
	defer changes.Stop()
	if first != nil && s.together(func() error { return s.initial(first) }) != nil {
		return nil
	}
	s.follow(ctx, changes.ResultChan())
	return nil
}

// A stream sends the events of a watch. Its errors mean that the client has gone, or that an object cannot be encoded.
type stream struct {
	answer
	begun bool
	out   *bufio.Writer // during a call of together
}

// together calls f, which sends events, and transmits them with as few writes as possible.
func (s *stream) together(f func() error) error {
	s.out = s.outs.Get().(*bufio.Writer) //nolint:forcetypeassert // the pool has nothing else
	s.out.Reset(s.w)
	err := f()
	if err == nil {
		err = s.out.Flush()
	}
	s.out.Reset(nil)
	s.outs.Put(s.out)
	if err != nil {
		return err
	}
	return http.NewResponseController(s.w).Flush()
}

// follow sends events until one of them cannot be sent, or there are no more.
func (s *stream) follow(ctx context.Context, events <-chan watch.Event) {
	err := http.NewResponseController(s.w).Flush() // the header, so that the client knows that the watch has begun
	for err == nil {
		select {
		case <-ctx.Done():
			return
		case <-s.Done:
			return
		case e, more := <-events:
			if !more {
				return
			}
			err = s.together(func() error { return s.sendWaiting(e, events) })
		}
	}
}

// sendWaiting sends an event, and those that are waiting already.
func (s *stream) sendWaiting(e watch.Event, events <-chan watch.Event) error {
	for more := true; more; {
		if err := s.send(e); err != nil {
			return err
		}
		select {
		case e, more = <-events:
		default:
			more = false
		}
	}
	return nil
}

// initial sends an event for each object in a list, and a bookmark that ends them.
func (s *stream) initial(list runtime.Object) error {
	err := meta.EachListItem(list, func(item runtime.Object) error {
		return s.send(watch.Event{Type: watch.Added, Object: item})
	})
	if err != nil {
		return err
	}
	end := s.res.New()
	m, err := meta.Accessor(end)
	if err != nil {
		return err
	}
	m.SetResourceVersion(listMeta(list).ResourceVersion)
	m.SetAnnotations(map[string]string{metav1.InitialEventsAnnotationKey: "true"})
	return s.send(watch.Event{Type: watch.Bookmark, Object: end})
}

func (s *stream) send(e watch.Event) error {
	event, err := s.encode(e, !s.begun && s.format.as == asTable) // clients remember the columns of the first table
	if err != nil {
		return err
	}
	s.begun = true
	_, err = s.out.Write(event)
	return err
}
