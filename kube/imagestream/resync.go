package imagestream

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	imagev1 "github.com/openshift/api/image/v1"

	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/record"
)

// A resync fills the outbox with a repeated message for every tag. Such a message restores a tag that its stream lacks.
// It changes no tag that the stream has, unless an overflow has dropped the message of a push.

const (
	resyncKind record.Kind[resyncState] = "ImageStreamResync"
	// retryKind is the kind of the record by whose version any node requests a resync.
	retryKind record.Kind[struct{}] = "ImageStreamRetry"

	recordName = "cluster"
	// importActor is the actor of tags that follow a stream by an import or a pull.
	importActor = "import"
)

// A resyncState tells the next leader why the outbox has repeated messages.
type resyncState struct {
	// Filling is set while a leader fills the outbox. Otherwise, an outbox that is not filled has overflowed.
	Filling bool `json:"filling,omitempty"`
	// Overflowed is set while a repeated message may stand for an undelivered push.
	Overflowed bool `json:"overflowed,omitempty"`
}

// Retry has the leader compare all repositories with their streams again. Any node may call it.
func Retry(ctx context.Context, store *meta.Store) error {
	return retryKind.Put(ctx, store, "", recordName, struct{}{})
}

// requestResync has the sender start a resync.
func (s *Syncer) requestResync() {
	s.missed.Store(true)
	s.sendable.Notify()
}

// open opens the outbox for this cluster, and fills it with the existing tags.
func (s *Syncer) open(ctx context.Context) error {
	id, err := s.Cluster.ID(ctx)
	if err != nil {
		return fmt.Errorf("read the ID of the cluster: %w", err)
	}
	return s.fill(ctx, id)
}

// fill fills the outbox anew for a cluster. If cluster is "", it only completes an outbox that is not filled.
func (s *Syncer) fill(ctx context.Context, cluster string) error {
	var state resyncState
	box, err := s.Meta.Outbox()
	if err = errors.Join(err, resyncKind.Load(s.Meta.DB, "", recordName, &state)); err != nil {
		return err
	}
	unfilled := box.To != "" && !box.Filled
	if cluster == "" && !unfilled {
		return nil
	}
	// An outbox that is half full may overflow while it is filled, which would leave no trace.
	state.Overflowed = state.Overflowed || unfilled && !state.Filling || box.Size > meta.OutboxMax/2
	state.Filling = true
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
	s.overflowed.Store(state.Overflowed)
	return resyncKind.Put(ctx, s.Meta, "", recordName, state)
}

// resyncIfDue starts a resync after a gap in the watch, an overflow or [Retry].
func (t *sender) resyncIfDue(ctx context.Context) error {
	request, err := retryKind.Stored(t.Meta.DB, "", recordName)
	if err != nil && !errors.Is(err, meta.ErrNotFound) {
		return err
	}
	box, err := t.Meta.Outbox()
	if err != nil {
		return err
	}
	if !t.missed.Swap(false) && box.Filled && request.Version == t.requested {
		return nil
	}
	if err := t.open(ctx); err != nil {
		t.missed.Store(true)
		return err
	}
	t.requested = request.Version
	for name := range t.streams.All() {
		t.markStream(meta.RepoName(name.String()))
	}
	return nil
}

// needless reports whether a message can be dropped without asking the cluster.
func (t *sender) needless(m meta.Message) bool {
	if !CanBe(m.Repo) {
		return true
	}
	if !m.Again {
		return m.Tag == "" && t.Migrated != nil && t.Migrated(m.Actor)
	}
	known, _ := t.streams.Get(nameOf(m.Repo))
	if t.overflowed.Load() {
		return known.tags[m.Tag] == m.Digest
	}
	_, has := known.tags[m.Tag]
	return has || t.deletedThere(tagKey{m.Repo, m.Tag})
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
	if !has || there == m.Digest || !t.overflowed.Load() || m.Actor == actor || m.Actor == importActor {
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
