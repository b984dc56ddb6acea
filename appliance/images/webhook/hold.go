package webhook

import (
	"errors"
	"net/http"
	"strconv"
	"time"

	"github.com/opencontainers/go-digest"
)

// pauseMax is the longest pause that a program can ask for.
const pauseMax = 24 * time.Hour

// A deliveryHold is the request of a program to get no requests, for a time or for good. See section 2.2 of "HTTP 1.1
// Web Hooks for Event Delivery" of CloudEvents. The zero value holds nothing back.
type deliveryHold struct {
	URL   digest.Digest `json:"url"` // not the URL itself, which can contain a password
	Since time.Time     `json:"since"`
	Pause time.Duration `json:"pause,omitempty"`
	Gone  bool          `json:"gone,omitempty"`
}

// holdOf returns the hold that the program at url asks for with a failure.
func holdOf(failure error, url string, now time.Time) deliveryHold {
	var status *statusError
	if !errors.As(failure, &status) || status.code != http.StatusGone && status.pause == 0 {
		return deliveryHold{}
	}
	return deliveryHold{URL: digest.FromString(url), Since: now, Pause: status.pause, Gone: status.code == http.StatusGone}
}

// remaining returns how long no request may go to url, or 0.
func (h deliveryHold) remaining(url string, now time.Time) time.Duration {
	switch {
	case h.URL != digest.FromString(url):
		return 0
	case h.Gone:
		return pauseMax
	case h.Since.Sub(now) > h.Pause: // a clock was far ahead, and must not prolong the pause
		return 0
	}
	return max(h.Since.Add(h.Pause).Sub(now), 0)
}

// advice returns the end of the problem in the status: the effect of the hold, and how to end it.
func (h deliveryHold) advice() string {
	switch {
	case h.Gone:
		return "; the URL is gone, so it gets no more requests until you change spec.url or spec.sendAgain"
	case h.Pause > 0:
		return "; it asks for a pause of " + h.Pause.String()
	}
	return ""
}

// pauseOf returns the pause that a busy program asks for in the header Retry-After, or 0.
func pauseOf(answer *http.Response) time.Duration {
	if answer.StatusCode != http.StatusTooManyRequests && answer.StatusCode != http.StatusServiceUnavailable {
		return 0
	}
	value := answer.Header.Get("Retry-After")
	if seconds, err := strconv.ParseUint(value, 10, 32); err == nil || errors.Is(err, strconv.ErrRange) {
		return min(time.Duration(seconds)*time.Second, pauseMax)
	}
	until, err := http.ParseTime(value)
	if err != nil {
		return 0
	}
	now, err := http.ParseTime(answer.Header.Get("Date")) // the clock of the program may differ
	if err != nil {
		now = time.Now().Truncate(time.Second)
	}
	return min(max(until.Sub(now), 0), pauseMax)
}
