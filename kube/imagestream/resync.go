package imagestream

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	imagev1 "github.com/openshift/api/image/v1"

	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/record"
	"skerry.dev/skerry/meta/tagmove"
)

// A resync fills the outbox with a repeated message for every tag. Such a message restores a tag that its stream lacks.
// It changes no tag that the stream has, unless an overflow has dropped the message of a push. A gap in the watch
// alone starts no resync, because a user may have deleted the missing tags; see marker.go.

const (
	resyncKind record.Kind[resyncState] = "ImageStreamResync"
	// retryKind is the kind of the record by which any node requests a resync.
	retryKind record.Kind[retryRequest] = "ImageStreamRetry"

	recordName = "cluster"
	// onlyMax is how many namespaces a resync can be limited to, because a record is small.
	onlyMax = 1000
)

// A resyncState tells the next leader why the outbox has repeated messages.
type resyncState struct {
	// Filling is set while a leader fills the outbox. Otherwise, an outbox that is not filled has overflowed.
	Filling bool `json:"filling,omitempty"`
	// Overflowed is set while a repeated message may stand for an undelivered push.
	Overflowed bool `json:"overflowed,omitempty"`
	// All is set while a resync of all namespaces is under way.
	All bool `json:"all,omitempty"`
	// Only has the namespaces to which the resync is limited. The outbox can only be filled for all, so the sender drops
	// the repeated messages of the others.
	Only []string `json:"only,omitempty"`
}

// active reports whether a resync has begun, and was not seen to end.
func (r *resyncState) active() bool { return r.Filling || r.Overflowed || r.All || len(r.Only) > 0 }

// add extends a resync to some namespaces, or to all if only is empty.
func (r *resyncState) add(only []string) {
	r.Only = slices.Compact(slices.Sorted(slices.Values(slices.Concat(r.Only, only))))
	if r.All || len(only) == 0 || len(r.Only) > onlyMax {
		r.All, r.Only = true, nil
	}
}

// A retryRequest asks for a resync. It outlasts a change of the leader.
type retryRequest struct {
	Done bool     `json:"done,omitempty"`
	Only []string `json:"only,omitempty"` // namespaces; empty for all
}

// Retry has the leader compare all repositories with their streams again, and send the tags that these lack. With a
// namespace, it sends only the tags of that namespace. Any node may call it.
func Retry(ctx context.Context, store *meta.Store, namespace string) error {
	for ctx.Err() == nil {
		last, stored, err := readRequest(store.DB)
		if err != nil {
			return err
		}
		var next retryRequest
		if namespace != "" && (last.Done || len(last.Only) > 0) && len(last.Only) < onlyMax {
			next.Only = append(slices.Clip(last.Only), namespace)
		}
		if err := retryKind.Replace(ctx, store, stored, next); !errors.Is(err, meta.ErrConflict) {
			return err
		}
		wait.For(ctx, lookAgain) // this node may not have the other change yet
	}
	return ctx.Err()
}

// readRequest returns the last request, and the record to replace.
func readRequest(db *meta.DB) (retryRequest, meta.Resource, error) {
	stored, err := retryKind.Stored(db, "", recordName)
	if errors.Is(err, meta.ErrNotFound) {
		return retryRequest{Done: true}, meta.Resource{Name: recordName}, nil
	}
	if err != nil {
		return retryRequest{}, stored, err
	}
	request, err := retryKind.Decode(stored)
	return request, stored, err
}

// open opens the outbox for this cluster and fills it with the existing tags, unless it is open already.
func (s *Syncer) open(ctx context.Context) error {
	id, err := s.Cluster.ID(ctx)
	if err != nil {
		return fmt.Errorf("read the ID of the cluster: %w", err)
	}
	box, err := s.Meta.Outbox()
	if err != nil || box.To == id && box.Filled {
		return err
	}
	return s.fill(ctx, id, nil)
}

// resync starts a resync of some namespaces, or of all if only is empty.
func (s *Syncer) resync(ctx context.Context, only []string) error {
	id, err := s.Cluster.ID(ctx)
	if err != nil {
		return fmt.Errorf("read the ID of the cluster: %w", err)
	}
	if err := s.fill(ctx, id, only); err != nil {
		return err
	}
	for name := range s.streams.All() {
		s.markStream(meta.RepoName(name.String()))
	}
	return nil
}

// fill fills the outbox anew for a cluster. If cluster is "", it only completes an outbox that is not filled.
func (s *Syncer) fill(ctx context.Context, cluster string, only []string) error {
	var state resyncState
	box, err := s.Meta.Outbox()
	if err = errors.Join(err, resyncKind.Load(s.Meta.DB, "", recordName, &state)); err != nil {
		return err
	}
	unfilled := box.To != "" && !box.Filled
	if cluster == "" && !unfilled {
		s.resyncing.Store(&state)
		return nil
	}
	// An outbox that is half full may overflow while it is filled, which would leave no trace.
	state.Overflowed = state.Overflowed || unfilled && !state.Filling || box.Size > meta.OutboxMax/2
	state.Filling = true
	if state.Overflowed || cluster != "" && cluster != box.To {
		state.add(nil)
	} else if cluster != "" {
		state.add(only)
	}
	if err = s.storeResync(ctx, state); err == nil && cluster != "" {
		err = s.Meta.OpenOutbox(ctx, cluster)
	}
	for err == nil {
		err = s.Meta.FillOutbox(ctx)
	}
	if !errors.Is(err, meta.ErrNotFound) {
		return err
	}
	state.Filling = false
	return s.storeResync(ctx, state)
}

func (s *Syncer) storeResync(ctx context.Context, state resyncState) error {
	err := resyncKind.Put(ctx, s.Meta, "", recordName, state)
	if err == nil {
		s.resyncing.Store(&state)
	}
	return err
}

// resyncIfDue starts a resync after an overflow or [Retry].
func (t *sender) resyncIfDue(ctx context.Context) error {
	box, err := t.Meta.Outbox()
	if err == nil && box.To == "" {
		err = t.open(ctx)
	} else if err == nil && !box.Filled {
		err = t.fill(ctx, "", nil)
	}
	if err != nil {
		return err
	}
	request, stored, err := readRequest(t.Meta.DB)
	if err != nil || request.Done {
		return err
	}
	if err := t.resync(ctx, request.Only); err != nil {
		return err
	}
	err = retryKind.Replace(ctx, t.Meta, stored, retryRequest{Done: true})
	if errors.Is(err, meta.ErrConflict) { // the next pass finds the new request
		return nil
	}
	return err
}

// needless reports whether a message can be dropped without asking the cluster.
func (t *sender) needless(m meta.Message) bool {
	if !CanBe(m.Repo) {
		return true
	}
	if !m.Again {
		return m.Tag == "" && meta.ProvenanceOf(m.Actor).Way == meta.WayStreamsLoad // the cluster has these images
	}
	known, _ := t.streams.Get(nameOf(m.Repo))
	state := t.resyncing.Load()
	if state.Overflowed {
		return known.tags[m.Tag] == m.Digest
	}
	unasked := len(state.Only) > 0 && m.Problem == "" && !slices.Contains(state.Only, m.Repo.Namespace())
	return unasked || known.has(m.Tag) || t.deletedThere(tagKey{m.Repo, m.Tag})
}

// wanted reports whether a repeated message must be sent. It reads the stream, because the watch may be late.
func (t *sender) wanted(ctx context.Context, m meta.Message) (bool, error) {
	if t.needless(m) {
		return false, nil
	}
	live, err := readOrEmpty(ctx, t.Cluster, m.Repo)
	if err != nil {
		return false, err
	}
	there, has := summaryOf(live).tags[m.Tag]
	if !has || there == m.Digest || !t.resyncing.Load().Overflowed || tagmove.FollowsStream(m.Actor) {
		return !has, nil
	}
	ours, err := t.Meta.StreamPart(m.Repo, meta.TagSelection{Only: []meta.Tag{m.Tag}})
	if meta.Absent(err) || err == nil && len(ours.Tags) == 0 {
		return false, nil
	}
	return err == nil && !delivered(m, ours.Tags[0].Events, history(live, string(m.Tag))), err
}

// delivered reports whether the history of a stream's tag shows a push. The stream must have got the image as often as
// the tag here, and once after the push. In doubt, the push is sent again.
func delivered(push meta.Message, ours []meta.TagEvent, theirs []imagev1.TagEvent) bool {
	ours = slices.DeleteFunc(ours, func(e meta.TagEvent) bool { return e.Digest != push.Digest })
	theirs = slices.DeleteFunc(theirs, func(e imagev1.TagEvent) bool { return e.Image != push.Digest.String() })
	return len(theirs) >= max(len(ours), 1) && !theirs[0].Created.Time.Before(push.Time.Truncate(time.Second))
}
