package keep

import (
	"context"
	"errors"
	"time"

	"skerry.dev/skerry/appliance/registry/deletion"
	"skerry.dev/skerry/meta"
)

// Keepers is like a [Guard], but returns the images of each source with the reason to keep them.
type Keepers = func(context.Context) ([]deletion.Keeper, error)

// RetentionKeepers returns the Keepers for one run of the retention rules. The caller must also keep the tags that
// Mirrors selects.
func (l *List) RetentionKeepers(young time.Duration) Keepers {
	sources := []struct {
		guard Guard
		why   error
	}{
		{l.Kubernetes.RetentionGuard(young), deletion.ErrInUse},
		{asGuard(l.Rollouts.OfRollouts), errors.New("a rollout names the image")},
		{asGuard(one(l.GraphData)), errors.New("the UpdateGraph names the image")},
		{asGuard(one(l.ScanDatabase)), errors.New("the Scanner names the image")},
		{asGuard(l.Mirrors.nextImages), errors.New("a tag waits for the image to pass the gate")},
		{l.Components(Search{}), errors.New("an operator catalog or an OpenShift release lists the image")},
	}

	return func(ctx context.Context) (keepers []deletion.Keeper, _ error) {
		for _, source := range sources {
			images, err := source.guard(ctx)
			if err != nil {
				return nil, err
			}
			if images != nil {
				keepers = append(keepers, deletion.Keeper{Images: images, Why: source.why})
			}
		}
		return keepers, nil
	}
}

func asGuard(source func() (meta.InUse, error)) Guard {
	return func(context.Context) (meta.InUse, error) { return source() }
}

// FromRetention is [List.RetentionKeepers] without the reasons.
func (l *List) FromRetention(young time.Duration) Guard {
	keepers := l.RetentionKeepers(young)
	return func(ctx context.Context) (used meta.InUse, _ error) {
		all, err := keepers(ctx)
		for _, k := range all {
			used = Union(used, k.Images)
		}
		return used, err
	}
}
