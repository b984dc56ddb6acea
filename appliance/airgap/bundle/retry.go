package bundle

import (
	"cmp"
	"context"

	"skerry.dev/skerry/appliance/remote"
)

// newRetry returns the rule for a new request. No client waits for a bundle.
func (r Registries) newRetry() *remote.Retry { return &remote.Retry{Command: true, Waits: r.Waits} }

// withRetries calls ask, and repeats the call after temporary failures.
func withRetries[T any](ctx context.Context, r Registries, ask func() (T, error)) (answer T, err error) {
	err = r.newRetry().Do(ctx, func() (err error) {
		answer, err = ask()
		return err
	})
	if err != nil {
		return answer, cmp.Or(ctx.Err(), err)
	}
	return answer, nil
}
