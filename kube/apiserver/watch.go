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
func (r responder) watch(namespace string) error {
	o, raw, namespace, err := listOptions(r.r.URL.Query(), namespace)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(r.r.Context(), watchLimit(raw))
	defer cancel()

	s := eventWriter{responder: r}
	err = s.run(ctx, namespace, o, raw.SendInitialEvents != nil && *raw.SendInitialEvents)
	if err != nil && s.opened {
		r.abort(err)
	}
	return err
}

// run sends the changes. If initial is set, it first sends all objects.
func (w *eventWriter) run(ctx context.Context, namespace string, o ListOptions, initial bool) (err error) {
	var rest runtime.Object
	if initial {
		all := ListOptions{Name: o.Name, Labels: o.Labels, Fields: o.Fields}
		all.Part = func(part runtime.Object) error {
			w.open()
			return w.batch(func() error { return w.sendItems(part) })
		}
		if rest, err = w.res.List(ctx, namespace, all); err != nil {
			return err
		}
		o.ResourceVersion = listMeta(rest).ResourceVersion
	}

	changes, err := w.res.Watch(ctx, namespace, o)
	expired := apierrors.IsResourceExpired(err) || apierrors.IsGone(err)
	if err != nil && !expired {
		return err
	}

	w.open()
	if expired { // clients expect this error in the stream
		status := statusOf(err)
		_ = w.batch(func() error { return w.send(watch.Event{Type: watch.Error, Object: &status}) })
		return nil
	}
	defer changes.Stop()
	if rest != nil && w.batch(func() error { return w.sendInitial(rest) }) != nil {
		return nil
	}
	w.follow(ctx, changes.ResultChan())
	return nil
}

// An eventWriter sends the events of a watch. Its errors mean that the client has gone, or that an object cannot be
// encoded.
type eventWriter struct {
	responder
	opened bool          // the header is sent
	begun  bool          // an event is sent
	out    *bufio.Writer // during a call of batch
}

// open sends the header once.
func (w *eventWriter) open() {
	if w.opened {
		return
	}

	w.opened = true
	w.w.Header().Set("Content-Type", contentJSON)
	w.w.Header().Set("X-Accel-Buffering", "no") // nginx must not keep events until it has more of them
	w.w.WriteHeader(http.StatusOK)
}

// batch calls f, which sends events, and transmits them with as few writes as possible.
func (w *eventWriter) batch(f func() error) error {
	w.out = w.outs.Get().(*bufio.Writer) //nolint:forcetypeassert // the pool has nothing else
	w.out.Reset(w.w)
	err := f()
	if err == nil {
		err = w.out.Flush()
	}
	w.out.Reset(nil)
	w.outs.Put(w.out)
	if err != nil {
		return err
	}
	return http.NewResponseController(w.w).Flush()
}

// follow sends events until one of them cannot be sent, or there are no more.
func (w *eventWriter) follow(ctx context.Context, events <-chan watch.Event) {
	err := http.NewResponseController(w.w).Flush() // the header, so that the client knows that the watch has begun
	for err == nil {
		select {
		case <-ctx.Done():
			return
		case <-w.Done:
			return
		case e, more := <-events:
			if !more {
				return
			}
			err = w.batch(func() error { return w.sendWaiting(e, events) })
		}
	}
}

// sendWaiting sends an event, and those that are waiting already.
func (w *eventWriter) sendWaiting(e watch.Event, events <-chan watch.Event) error {
	for more := true; more; {
		if err := w.send(e); err != nil {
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

// sendItems sends an event for each object in a list.
func (w *eventWriter) sendItems(list runtime.Object) error {
	return meta.EachListItem(list, func(item runtime.Object) error {
		return w.send(watch.Event{Type: watch.Added, Object: item})
	})
}

// sendInitial sends the last part of the initial objects, and a bookmark that ends them.
func (w *eventWriter) sendInitial(list runtime.Object) error {
	if err := w.sendItems(list); err != nil {
		return err
	}
	end := w.res.New()
	m, err := meta.Accessor(end)
	if err != nil {
		return err
	}
	m.SetResourceVersion(listMeta(list).ResourceVersion)
	m.SetAnnotations(map[string]string{metav1.InitialEventsAnnotationKey: "true"})
	return w.send(watch.Event{Type: watch.Bookmark, Object: end})
}

func (w *eventWriter) send(e watch.Event) error {
	event, err := w.encode(e, !w.begun && w.format.as == asTable) // clients remember the columns of the first table
	if err != nil {
		return err
	}
	w.begun = true
	_, err = w.out.Write(event)
	return err
}
