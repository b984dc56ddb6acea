package admission

import (
	"context"
	"crypto/rand"
	"slices"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/record"
)

// waitingKind has a record for each move that waits for a scan, on any node. The namespace is the repository, and the
// name is random. The records order the moves of a tag, and keep their images from the pruner.
const waitingKind record.Kind[WaitingPush] = "WaitingPush"

const (
	// waitingLife is the age from which a record counts as the remains of a crash.
	waitingLife = 2 * WaitMax
	// leaveTime limits the deletion of a record.
	leaveTime = 5 * time.Second
)

// A WaitingPush is a [Move] that waits for a scan.
type WaitingPush struct {
	Repo   meta.RepoName `json:"-"`
	Tags   []meta.Tag    `json:"tags"`
	Digest digest.Digest `json:"digest"`
	Since  time.Time     `json:"creationTimestamp"` // because of this key, a step of the clock moves it (I13)

	name string
}

// WaitingPushes returns the moves that wait for a scan.
func WaitingPushes(db *meta.DB) ([]WaitingPush, error) {
	waiting, _, err := readWaiting(db)
	return waiting, err
}

func readWaiting(db *meta.DB) (waiting, expired []WaitingPush, err error) {
	records, err := waitingKind.List(db)
	for _, r := range records {
		w, err := waitingKind.Decode(r)
		if err != nil {
			return nil, nil, err
		}
		w.Repo, w.name = meta.RepoName(r.Namespace), r.Name
		if db.Clock().Last.Sub(w.Since) > waitingLife {
			expired = append(expired, w)
		} else {
			waiting = append(waiting, w)
		}
	}
	return waiting, expired, err
}

// enqueue records a move until leave is called, and returns the moves that were already waiting.
func (m *Mover) enqueue(ctx context.Context, q Move) (earlier []WaitingPush, leave func(), err error) {
	earlier, expired, err := readWaiting(m.store.DB)
	if err != nil {
		return nil, nil, err
	}
	own := WaitingPush{Repo: q.Repo, Tags: q.Tags, Digest: q.Digest, Since: m.store.Now().UTC(), name: rand.Text()}
	leave = func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), leaveTime) // the client may have gone
		defer cancel()
		for _, w := range append([]WaitingPush{own}, expired...) {
			_ = waitingKind.Delete(ctx, m.store, string(w.Repo), w.name) // otherwise it expires
		}
	}
	return earlier, leave, waitingKind.Put(ctx, m.store, string(q.Repo), own.name, own)
}

// checkOrder returns [ErrOvertaken] if a tag has changed during a move, unless only earlier moves have changed it. So
// the later push wins, whichever scan ends first.
func (m *Mover) checkOrder(q Move, before, now meta.TagInfo, earlier []WaitingPush) error {
	unchanged := now.Generation == before.Generation && now.Time.Equal(before.Time) // a repeated push sets the time
	if unchanged || now.Digest == q.Digest {
		return nil
	}
	if now.Generation <= before.Generation {
		return ErrOvertaken
	}
	changes, err := m.store.RecentHistory(q.Repo, now.Tag, int(now.Generation-before.Generation))
	for _, change := range changes {
		caused := func(w WaitingPush) bool {
			return w.Repo == q.Repo && w.Digest == change.Digest && slices.Contains(w.Tags, now.Tag)
		}
		if change.Generation > before.Generation && !slices.ContainsFunc(earlier, caused) {
			return ErrOvertaken
		}
	}
	return err
}
