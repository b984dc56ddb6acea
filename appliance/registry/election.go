package registry

import (
	"context"
	"net/http"
	"time"

	"skerry.dev/skerry/meta"
)

// putOnce proposes a manifest. If an election interrupts the command, putOnce looks whether it was applied. It never
// repeats the command, because a delayed first attempt could then undo a later push (I5).
func (r repository) putOnce(ctx context.Context, c meta.PutManifest) error {
	before, unreadable := r.lastPushes(c)

	err := r.meta.PutManifest(ctx, c)
	if !meta.Interrupted(err) || unreadable != nil {
		return err
	}

	after, unreadable := r.lastPushes(c)
	if unreadable != nil {
		return err
	}
	for i := range after {
		// The digest alone proves nothing, because the image may have been pushed before.
		if !after[i].After(before[i]) {
			return err
		}
	}
	return nil
}

// lastPushes returns when the actor of c has pushed its manifest to each of its tags. A time is zero if the tag's last
// push was another one. Without tags, the only time is that of the manifest.
func (r repository) lastPushes(c meta.PutManifest) ([]time.Time, error) {
	if len(c.Tags) == 0 {
		m, _, err := r.meta.StatManifest(c.Repo, c.Digest)
		_, err = known(err)
		return []time.Time{m.Pushed}, err
	}

	times := make([]time.Time, len(c.Tags))
	for i, tag := range c.Tags {
		now, err := r.meta.ResolveTag(c.Repo, tag)
		if _, err := known(err); err != nil {
			return nil, err
		}
		if now.Digest == c.Digest && now.Actor == c.Actor {
			times[i] = now.Time
		}
	}
	return times, nil
}

// outlastingElections lets a write wait for a new leader. A read keeps its short wait.
func outlastingElections(r *http.Request) *http.Request {
	if r.Method == http.MethodGet || r.Method == http.MethodHead {
		return r
	}
	return r.WithContext(meta.OutlastElections(r.Context()))
}
