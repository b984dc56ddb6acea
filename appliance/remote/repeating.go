package remote

import (
	"context"
	"net/http"
	"strings"
	"time"
)

// Repeating returns the transport for a long command that talks to one Skerry over a line. It applies the slots and the
// [Retry] of jobs. If a request cannot be repeated because its body is a stream, it returns a [Temporary] error, and
// the caller must resume. It changes nothing before the server has responded once, so a wrong address fails at once.
func Repeating(over http.RoundTripper, waits func(why error, pause time.Duration)) http.RoundTripper {
	return &repeatingTransport{over: over, job: Job{Waits: waits}, traffic: newTraffic()}
}

type repeatingTransport struct {
	over    http.RoundTripper
	job     Job
	traffic *traffic
}

// RoundTrip implements [http.RoundTripper].
func (t *repeatingTransport) RoundTrip(r *http.Request) (answer *http.Response, err error) {
	repeatable := r.Body == nil || r.Body == http.NoBody || r.GetBody != nil
	attempt := func(ctx context.Context) (err error) {
		answer, err = t.send(r.Clone(ctx)) //nolint:bodyclose // the caller closes it
		return err
	}
	ctx := r.Context()
	withSlot := func() error { return t.traffic.slots.use(ctx, &slot{job: &t.job, lane: blobLane}, attempt) }
	if !repeatable {
		err = withSlot()
		return answer, err
	}

	retry := Retry{Command: true, Waits: t.job.Waits}
	if err = retry.Do(ctx, withSlot); Temporary(err) {
		return nil, Lasting{err} // the caller must not wait once more
	}
	return answer, err
}

func (t *repeatingTransport) send(r *http.Request) (answer *http.Response, err error) {
	if r.GetBody != nil {
		if r.Body, err = r.GetBody(); err != nil {
			return nil, err
		}
	}
	t.traffic.watchUpload(r)
	answer, err = t.sendOnce(r)
	if err == nil && !isOfLineOrLimit(answer) {
		t.traffic.recordResponse(r, answer.StatusCode)
		return answer, nil
	}
	if !t.traffic.responded.ever() || r.Context().Err() != nil {
		return answer, err
	}
	e := &Error{From: r.URL.Host}
	switch {
	case err == nil:
		e.Status, e.Err = answer.StatusCode, reasonIn(answer.Body, nil)
		e.RetryAfter = retryAfter(answer.Header)
		e.Demanded = e.RetryAfter > 0
		_ = answer.Body.Close() // only the reason counts
	case isPermanent(err):
		return nil, err
	default:
		e.Err = transientError{err}
	}
	e.general = r.ContentLength == 0 || r.GetBody != nil
	t.traffic.describe(r, e)
	if e.overload {
		t.traffic.slots.overloaded(r, e)
	}
	return nil, e
}

// sendOnce applies [limitConnections].
func (t *repeatingTransport) sendOnce(r *http.Request) (*http.Response, error) {
	ctx, cancel := context.WithCancelCause(r.Context())
	answer, err := t.over.RoundTrip(r.WithContext(limitConnections(ctx, cancel)))
	if err != nil {
		cancel(nil)
		return nil, err
	}

	answer.Body = &cancelingBody{from: answer.Body, body: answer.Body, cancel: cancel}
	return answer, nil
}

// isOfLineOrLimit reports whether a response is a temporary failure of the way to a Skerry. Its own 5xx are JSON, and
// tell the caller what to do. The caller repeats those that are [OfElection], because they also come over the socket.
func isOfLineOrLimit(answer *http.Response) bool {
	switch answer.StatusCode {
	case http.StatusRequestTimeout, http.StatusTooManyRequests:
		return true
	case http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return !strings.Contains(answer.Header.Get("Content-Type"), "json")
	}
	return false
}
