package meta

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"
)

const lostPullsKind, lostPullsName = "LostPulls", "cluster"

// lostPulls is the record of [Store.RestartPullCount].
type lostPulls struct {
	Until time.Time `json:"creationTimestamp"` // because of this key, a step of the clock moves it (I13)
}

// PullsCounted returns the time since which the registry has counted all pulls, or the zero time if it has not begun.
// Earlier pulls may be unknown.
func (db *DB) PullsCounted() (since time.Time, err error) {
	err = db.view(func(tx *txn) error {
		rec, err := getPulls(tx, keyCounting())
		since = rec.pulls().Last
		return err
	})
	if err != nil || since.IsZero() {
		return since, err
	}

	stored, err := db.Resource(lostPullsKind, "", lostPullsName)
	if errors.Is(err, ErrNotFound) {
		return since, nil
	}
	var lost lostPulls
	if err == nil {
		err = json.Unmarshal(stored.Doc, &lost)
	}
	if err != nil {
		return time.Time{}, fmt.Errorf("read the record %s: %w", lostPullsKind, err)
	}

	if lost.Until.After(since) {
		return lost.Until, nil
	}
	return since, nil
}

// RestartPullCount records that pulls until now may be unknown, because the end of the log was lost. The recorded pulls
// stay. A restore needs no call, because [DB.ResetNodes] has the same effect.
func (s *Store) RestartPullCount(ctx context.Context) error {
	doc, err := json.Marshal(lostPulls{s.now().UTC()})
	if err == nil {
		_, err = s.PutResource(ctx, Resource{Kind: lostPullsKind, Name: lostPullsName, Doc: doc})
	}
	return err
}
