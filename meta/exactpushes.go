package meta

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"
)

// Tags record repeated pushes from a day after the first upgrade to release 1.1 or later. upgradedSecret has the time
// of that upgrade only until the next one. A later time would give more tags a [LastPush].Perhaps, and these would
// displace tags that retention has kept so far.

const exactPushesKind, exactPushesName = "ExactPushes", "cluster"

// exactPushes is the record that outlasts upgradedSecret.
type exactPushes struct {
	// Upgraded is zero if the registry has always recorded repeated pushes. Because of its JSON key, a step of the clock
	// moves it in every release (I13).
	Upgraded time.Time `json:"creationTimestamp,omitzero"`
}

// pushesExactFrom returns since when tags record repeated pushes. known is false if they may not do so yet.
func (db *DB) pushesExactFrom() (from time.Time, known bool, err error) {
	from, known = db.goBackEnd() // first, because an upgrade deletes this time after it has written the record
	stored, err := db.Resource(exactPushesKind, "", exactPushesName)
	if errors.Is(err, ErrNotFound) {
		return from, known, nil
	}
	var rec exactPushes
	if err == nil {
		err = json.Unmarshal(stored.Doc, &rec)
	}
	if err != nil {
		return from, false, fmt.Errorf("read the record %s: %w", exactPushesKind, err)
	}
	return rec.Upgraded.Add(goBackTime), true, nil
}

// saveExactPushes keeps the result of pushesExactFrom across the upgrade of a node from a level.
func (s *Store) saveExactPushes(ctx context.Context, from uint16) error {
	end, known := s.goBackEnd()
	if !known || from < typeOf(putManifest{}).revised().level {
		return nil
	}
	if _, err := s.Resource(exactPushesKind, "", exactPushesName); !errors.Is(err, ErrNotFound) {
		return err
	}
	var rec exactPushes
	if upgraded := end.Add(-goBackTime); upgraded.UnixMilli() != 0 { // see [Store.Founded]
		rec.Upgraded = upgraded.UTC()
	}
	doc, err := json.Marshal(rec)
	if err == nil {
		_, err = s.PutResource(ctx, Resource{Kind: exactPushesKind, Name: exactPushesName, Doc: doc})
	}
	return err
}
