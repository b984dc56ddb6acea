// Package outcome tells the audit log how a request has ended if its status does not. A dry run succeeds without any
// change, and a request that reports its progress gets the status 200 before it can fail.
package outcome

import (
	"context"
	"net/http"
)

// An Outcome belongs to the goroutine that answers a request. The zero value means that the status is the whole truth.
type Outcome struct {
	DryRun bool  // nothing was to be changed
	Err    error // why the request was not carried out completely
}

type key struct{}

// Track returns r with an Outcome of its own.
func Track(r *http.Request) *http.Request {
	return r.WithContext(context.WithValue(r.Context(), key{}, new(Outcome)))
}

// Of returns the Outcome of a request, which the caller may change. Without [Track], changes have no effect.
func Of(ctx context.Context) *Outcome {
	if o, is := ctx.Value(key{}).(*Outcome); is {
		return o
	}
	return new(Outcome)
}
