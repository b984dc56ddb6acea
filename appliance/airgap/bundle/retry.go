package bundle

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/wait"
)

const (
	// objectMax is how long one tag, manifest or blob may fail while its registry answers. awayMax is how long the whole
	// registry may fail.
	objectMax, awayMax = 15 * time.Second, 2 * time.Minute
	// demandsMax is how often in a row a registry may demand a pause with Retry-After, and busyMax is the longest such
	// pause. Beyond that, the request fails.
	demandsMax, busyMax = 6, 15 * time.Minute
)

// A retryPolicy decides whether one request is repeated. It follows [remote.Temporary] as caches do, but waits longer,
// because no client waits for a bundle.
type retryPolicy struct {
	from    Registries
	host    string
	retry   remote.Retry
	demands int
}

// newRetryPolicy returns the policy for a new request to a repository.
func (r Registries) newRetryPolicy(at remote.Repository) *retryPolicy {
	host, _, _ := strings.Cut(at.Name, "/")
	return &retryPolicy{from: r, host: host, retry: remote.Retry{Waits: r.Waits}}
}

// waitToRetry pauses and returns true if the request must be repeated after err.
func (p *retryPolicy) waitToRetry(ctx context.Context, err error) bool {
	var e *remote.Error
	if !errors.As(err, &e) {
		return false
	}
	most := awayMax
	switch {
	case e.Demanded:
		return p.waitRetryAfter(ctx, e)
	case remote.OfOneObject(err):
		most = objectMax
	case e.Status != 0 || p.from.Client.Answered(p.host):
	case p.host == remote.ThisRegistry: // the error says how to reach the registry
		return false
	default: // the host may not be a registry
		most = remote.ShortFailure
	}
	return p.retry.Again(ctx, err, most)
}

// waitRetryAfter makes the pause that a registry demands, and returns true. It returns false if the registry demands
// too much.
func (p *retryPolicy) waitRetryAfter(ctx context.Context, e *remote.Error) bool {
	if p.demands++; p.demands > demandsMax || e.RetryAfter > busyMax {
		return false
	}
	if p.from.Waits != nil {
		p.from.Waits(e, e.RetryAfter)
	}
	return wait.For(ctx, e.RetryAfter)
}

// withRetries calls ask, which asks the repository at, and repeats the call after temporary failures.
func withRetries[T any](ctx context.Context, r Registries, at remote.Repository, ask func() (T, error)) (T, error) {
	for p := r.newRetryPolicy(at); ; {
		answer, err := ask()
		if err == nil {
			return answer, nil
		}
		if !p.waitToRetry(ctx, err) {
			return answer, cmp.Or(ctx.Err(), err)
		}
	}
}
