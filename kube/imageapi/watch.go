package imageapi

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"time"

	imagev1 "github.com/openshift/api/image/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"

	"skerry.dev/skerry/kube/apiserver"
	"skerry.dev/skerry/meta"
)

// bookmarkEvery is the pause between two bookmarks. With them, clients can continue a quiet watch from a new version.
const bookmarkEvery = time.Minute

// outMax is how many events can wait for a client, so that they are transmitted together.
const outMax = 32

// watchStreams sends the changes of the streams that the user may see.
func (a *API) watchStreams(
	ctx context.Context, namespace string, o apiserver.ListOptions,
) (watch.Interface, error) {
	if err := checkFields(o); err != nil {
		return nil, err
	}
	after := uint64(0)
	if o.ResourceVersion != "" {
		var err error
		if after, err = strconv.ParseUint(o.ResourceVersion, 10, 64); err != nil {
			return nil, apierrors.NewBadRequest("resourceVersion must be the version of a list or of an image stream")
		}
	}
	if err := a.checkReached(ctx, after); err != nil {
		return nil, err
	}
	_, last := a.Meta.StreamVersions()
	w := &watcher{api: a, namespace: namespace, options: o, after: last, rounds: make(chan []event, roundsMax)}
	a.broadcaster.add(w, last)
	missed, err := w.begin(ctx, after)
	if err != nil {
		a.broadcaster.remove(w)
		return nil, err
	}
	out := make(chan watch.Event, outMax)
	proxy := watch.NewProxyWatcher(out)
	go w.run(ctx, missed, out, proxy.StopChan()) // ends with ctx, or when the caller stops the watch
	return proxy, nil
}

// checkReached returns a ResourceExpired error for a version that the registry has not reached. A client has such a
// version if changes were lost, and its watch would be silent until the registry catches up.
func (a *API) checkReached(ctx context.Context, version uint64) error {
	if _, last := a.Meta.StreamVersions(); version <= last {
		return nil
	}
	a.confirm(ctx) // the version may come from a node that is ahead of this one
	if _, last := a.Meta.StreamVersions(); version <= last {
		return nil
	}
	return apierrors.NewResourceExpired("the resourceVersion is newer than the registry; list the image streams again")
}

// A watcher sends events to one client.
type watcher struct {
	api       *API
	namespace string
	options   apiserver.ListOptions
	after     uint64          // the client does not want events up to this version
	rounds    chan []event    // closed if the watcher is too slow, or if changes were lost
	known     map[string]bool // streams that match the labels; nil if the client has given none
	unread    []meta.RepoName // initial streams beyond pageBytes, which are read when they are sent
}

// begin returns the events between the version that the client knows and the first round. If the client knows no
// version, it gets all streams.
func (w *watcher) begin(ctx context.Context, version uint64) (missed []event, err error) {
	if w.options.Labels != nil {
		w.known = map[string]bool{}
	}
	if version == 0 || w.options.Labels != nil {
		o := apiserver.ListOptions{Name: w.options.Name}
		tags, size := allTags(), 0
		if version != 0 {
			tags = noTags() // only the labels matter
		}
		err = w.api.each(ctx, w.namespace, o, func(repo meta.RepoName) (goOn bool, err error) {
			if size >= pageBytes {
				w.unread = append(w.unread, repo)
				return true, nil
			}

			s, err := w.api.read(repo, tags)
			switch {
			case err != nil:
			case version == 0:
				missed = append(missed, event{kind: watch.Added, stream: s})
				size += s.Size() + itemBytes
			case w.options.Matches(s):
				w.known[string(repo)] = true
			}
			return true, err
		})
	}
	if version == 0 || err != nil {
		return missed, err
	}
	changes, last, err := w.api.Meta.StreamChanges(version)
	if errors.Is(err, meta.ErrExpired) {
		return nil, apierrors.NewResourceExpired("the resourceVersion is too old; list the image streams again")
	}
	w.after = max(last, version)
	if err != nil {
		return nil, err
	}
	return w.api.events(changes)
}

// run sends the missed events and then all new ones, until ctx ends, the client stops or the watcher is too slow.
func (w *watcher) run(ctx context.Context, missed []event, out chan<- watch.Event, stop <-chan struct{}) {
	defer close(out)
	defer w.api.broadcaster.remove(w)
	send := func(kind watch.EventType, obj runtime.Object) bool {
		select {
		case out <- watch.Event{Type: kind, Object: obj}:
			return true
		case <-ctx.Done():
		case <-stop:
		}
		return false
	}
	sendAll := func(round []event) bool {
		for _, e := range round {
			kind, wanted, err := w.wants(ctx, e)
			if err != nil || wanted && !send(kind, e.object()) {
				return false
			}
		}
		return true
	}

	if !sendAll(missed) {
		return
	}
	sent, err := w.sendUnread(sendAll)
	if err != nil { // after a plain end, the client would resume without the remaining streams (I15)
		w.api.Log.WarnContext(ctx, "cannot read an image stream for a watch", "err", err)
		send(watch.Error, &apierrors.NewResourceExpired("a stream cannot be read; list the image streams again").ErrStatus)
	}

	tick := time.NewTicker(bookmarkEvery)
	defer tick.Stop()
	for goOn := sent; goOn; {
		select {
		case <-ctx.Done():
			return
		case <-stop:
			return
		case <-tick.C:
			version, _ := w.api.broadcaster.position()
			goOn = !w.options.Bookmarks || len(w.rounds) > 0 || send(watch.Bookmark, bookmark(max(version, w.after)))
		case round, more := <-w.rounds:
			known := func(e event) bool { return e.index <= w.after }
			goOn = more && sendAll(slices.DeleteFunc(slices.Clone(round), known))
		}
	}
}

// sendUnread sends the remaining initial streams one by one, until send returns false.
func (w *watcher) sendUnread(send func([]event) bool) (sent bool, err error) {
	for _, repo := range w.unread {
		s, err := w.api.read(repo, allTags())
		if errors.Is(err, meta.ErrNotFound) {
			continue
		}
		if err != nil {
			return false, err
		}
		if !send([]event{{kind: watch.Added, stream: s}}) {
			return false, nil
		}
	}

	w.unread = nil
	return true, nil
}

func bookmark(version uint64) *imagev1.ImageStream {
	s := new(imagev1.ImageStream)
	s.ResourceVersion = strconv.FormatUint(version, 10)
	return s
}

// covers reports whether a stream has the namespace and the name of the watch.
func (w *watcher) covers(s *imagev1.ImageStream) bool {
	return (w.namespace == "" || s.Namespace == w.namespace) && (w.options.Name == "" || s.Name == w.options.Name)
}

// cost returns how much CPU a round costs for this watcher.
func (w *watcher) cost(round []event) (sum time.Duration) {
	for _, e := range round {
		if w.covers(e.stream) {
			sum = max(sum, roundCost) + eventCost + time.Duration(e.size)*byteCost
		}
	}
	return sum
}

// wants reports whether the client wants an event, and as which type. If a stream no longer matches the labels, the
// client learns that it is deleted. An error means that the permissions cannot be checked now. Then the watch must end,
// so that the client does not miss the event.
func (w *watcher) wants(ctx context.Context, e event) (kind watch.EventType, wanted bool, err error) {
	s := e.stream
	if !w.covers(s) {
		return "", false, nil
	}
	if may, err := mayPull(ctx, repository(s.Namespace, s.Name)); !may || err != nil {
		return "", false, err
	}
	if w.options.Labels == nil {
		return e.kind, true, nil
	}
	name := s.Namespace + "/" + s.Name
	was, is := w.known[name], e.kind != watch.Deleted && w.options.Matches(s)
	delete(w.known, name)
	switch {
	case is && was:
		w.known[name] = true
		return watch.Modified, true, nil
	case is:
		w.known[name] = true
		return watch.Added, true, nil
	}
	return watch.Deleted, was, nil
}
