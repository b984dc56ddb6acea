package imageapi

import (
	"context"
	"errors"
	"time"

	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/meta"
)

// epochKind is the kind of the object whose version is the epoch. A stream that has not changed since then has the
// epoch as its version.
const epochKind = "ImageStreamEpoch"

// epochEvery is the pause between two checks whether a new epoch is needed.
const epochEvery = 5 * time.Second

// epoch returns the current epoch, or 0.
func (a *API) epoch() (uint64, error) {
	r, err := a.Meta.Resource(epochKind, "", "epoch")
	if errors.Is(err, meta.ErrNotFound) {
		return 0, nil
	}
	return r.Version, err
}

// keepEpoch begins a new epoch whenever this node does not know all changes of the present one, which is after each
// start. Until then, the versions of old streams differ between the nodes.
func (a *API) keepEpoch(ctx context.Context) error {
	pacer := wait.NewPacer(epochEvery, a.Meta.Changed)
	var idle bool
	for next := true; next; next = pacer.Next(ctx, idle) {
		now, err := a.epoch()
		if first, _ := a.Meta.StreamVersions(); err == nil && now < first {
			_, err = a.Meta.PutResource(ctx, meta.Resource{Kind: epochKind, Name: "epoch", Doc: []byte("{}")})
		}
		if err != nil {
			a.Log.DebugContext(ctx, "no new epoch of image streams", "err", err)
		}
		idle = err == nil
	}
	return nil
}
