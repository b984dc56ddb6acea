package remote

import (
	"context"
	"errors"
	"net/http"
	"time"
)

// HeaderRetry is in a 503 of a Skerry cluster that cannot agree now. It is "true" if a quorum responds, so that another
// attempt will probably succeed. Otherwise it is "false".
const HeaderRetry = "Skerry-Retry"

// electionMax is how long a request is repeated because of elections.
const electionMax = 30 * time.Second

var errElection = errors.New("the cluster is changing its leader, or the node is behind")

// OfElection reports whether a Skerry has rejected a request only for a moment, as during an election (ADR 233).
func OfElection(status int, head http.Header) bool {
	return status == http.StatusServiceUnavailable && head.Get(HeaderRetry) == "true"
}

// AfterElection pauses and returns true if a request must be repeated after a response that is [OfElection].
func (r *Retry) AfterElection(ctx context.Context) bool {
	failure := &Error{From: ThisRegistry, Status: http.StatusServiceUnavailable, Err: errElection}
	return r.Within(ctx, failure, electionMax)
}
