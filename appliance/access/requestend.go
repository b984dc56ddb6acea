package access

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/record"
)

// endedKind has one record, with the requests that were dismissed or whose images have arrived, the oldest first. The
// requests themselves stay in the slots, because only their own node may write those.
const endedKind record.Kind[[]string] = "EndedRequests"

const (
	endedName = "cluster"
	endedMax  = 5000 // as many as five nodes keep
	// The search for arrivals pauses this many times as long as it has taken, within these limits.
	arrivalsIdle                       = 200
	arrivalsPauseMin, arrivalsPauseMax = 100 * time.Millisecond, time.Minute
)

// requestID identifies one request. So a later request for the same image counts, whatever the clocks show.
func requestID(pull api.Activity) string {
	const digits = 16
	text := fmt.Sprintf("%d %s %s", pull.Time.UnixMicro(), pull.Repository, pull.Reference)
	return digest.FromString(text).Encoded()[:digits]
}

func (a *Control) endedRequests() (ids []string, stored meta.Resource, err error) {
	stored, err = endedKind.Stored(a.Meta.DB, "", endedName)
	if meta.Absent(err) {
		return nil, meta.Resource{Name: endedName}, nil
	}
	if err == nil {
		ids, err = endedKind.Decode(stored)
	}
	return ids, stored, err
}

// hasEnded reports whether a request has left the list. If that is unknown, the list fails, too.
func (a *Control) hasEnded(pull api.Activity) bool {
	ended, _, _ := a.endedRequests()
	r, _ := a.examine(pull)
	return r.arrived || slices.Contains(ended, r.id)
}

// endRequests takes the open requests for which ends returns true off the list, and returns their names.
func (a *Control) endRequests(ctx context.Context, ends func(openRequest) bool) (names []string, err error) {
	open, _, err := a.openRequests()
	var ids []string
	for _, r := range open {
		if ends(r) {
			ids, names = append(ids, r.id), append(names, r.Name)
		}
	}
	if len(ids) == 0 {
		return nil, err
	}

	const attempts = 5 // all nodes see an arrival at the same time
	for range attempts {
		if err = a.addEnded(ctx, ids); !errors.Is(err, meta.ErrConflict) {
			break
		}
	}
	slices.Sort(names)
	return slices.Compact(names), err
}

// addEnded adds requests to the record. The first write of a record has no version to compare, so it needs the lock.
func (a *Control) addEnded(ctx context.Context, ids []string) error {
	a.ending.Lock()
	defer a.ending.Unlock()
	ended, stored, err := a.endedRequests()
	ids = slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return slices.Contains(ended, id) })
	if err != nil || len(ids) == 0 {
		return err
	}
	ended = append(ended, ids...)
	return endedKind.Replace(ctx, a.Meta, stored, ended[max(0, len(ended)-endedMax):])
}

// DismissRequests is [api.ReadyOperator.DismissRequests].
func (a *Control) DismissRequests(ctx context.Context, pattern string) ([]string, error) {
	names, err := a.endRequests(ctx, func(r openRequest) bool { return !r.arrived && meta.MatchGlob(pattern, r.Name) })
	if err == nil && len(names) == 0 {
		err = fmt.Errorf("%w: no requested image matches %.300q: give the name as it is listed; "+
			"dismiss the request of a site at that site", api.ErrInvalid, pattern)
	}
	return names, err
}

// EndArrivedRequests ends the requests whose images are here, or can be restored. Otherwise they would return when the
// images are evicted, or deleted for good.
func (a *Control) EndArrivedRequests(ctx context.Context) {
	if _, err := a.endRequests(ctx, func(r openRequest) bool { return r.arrived }); err != nil {
		a.Log.DebugContext(ctx, "arrivals of requested images not saved yet", "err", err)
	}
}

// arrivalsLoop calls [Control.EndArrivedRequests] after each change, until ctx ends.
func (a *Control) arrivalsLoop(ctx context.Context) error {
	for ctx.Err() == nil {
		changed, began := a.Meta.Changed(), time.Now()
		a.EndArrivedRequests(ctx)
		wait.For(ctx, min(max(arrivalsIdle*time.Since(began), arrivalsPauseMin), arrivalsPauseMax))
		_ = wait.Closed(ctx, changed) // the loop checks ctx
	}
	return nil
}
