package bundle

import (
	"cmp"
	"context"

	"skerry.dev/skerry/appliance/remote"
)

// newRetry returns the rule for a new request. No client waits for a bundle.
func (r Registries) newRetry() *remote.Retry { return &remote.Retry{Command: true, Waits: r.Waits} }

// withRetries calls ask, and repeats the call after temporary failures.
func withRetries[T any](ctx context.Context, r Registries, ask func() (T, error)) (T, error) {
	for retry := r.newRetry(); ; {
		answer, err := ask()
		if err == nil {
			return answer, nil
		}
		if !retry.Again(ctx, err) {
			return answer, cmp.Or(ctx.Err(), err)
		}
	}
}
