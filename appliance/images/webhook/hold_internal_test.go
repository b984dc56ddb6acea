package webhook

import (
	"net/http"
	"testing"
	"time"
)

func TestRetryAfterIsReadInBothForms(t *testing.T) {
	for _, c := range []struct {
		status int
		value  string
		want   time.Duration
	}{
		{429, "120", 2 * time.Minute},
		{503, "120", 2 * time.Minute},
		{500, "120", 0},
		{429, "Sat, 01 Jan 2000 00:05:00 GMT", 5 * time.Minute}, // by the clock of the program
		{429, "Fri, 31 Dec 1999 00:00:00 GMT", 0},
		{429, "Fri, 31 Dec 9999 00:00:00 GMT", pauseMax},
		{429, "99999999999999999999999", pauseMax},
		{429, "-1", 0},
		{429, "", 0},
	} {
		header := http.Header{"Retry-After": {c.value}, "Date": {"Sat, 01 Jan 2000 00:00:00 GMT"}}
		if got := pauseOf(&http.Response{StatusCode: c.status, Header: header}); got != c.want {
			t.Errorf("%d with %q: %s, want %s", c.status, c.value, got, c.want)
		}
	}
}

func TestAHoldEndsWithItsTimeOrItsURL(t *testing.T) {
	now := time.Date(2026, 6, 1, 0, 0, 0, 0, time.UTC)
	busy := holdOf(&statusError{code: http.StatusTooManyRequests, pause: time.Minute}, "a", now)
	gone := holdOf(&statusError{code: http.StatusGone}, "a", now)
	for _, c := range []struct {
		name        string
		hold        deliveryHold
		url         string
		after, want time.Duration
	}{
		{"during the pause", busy, "a", 20 * time.Second, 40 * time.Second},
		{"after the pause", busy, "a", time.Hour, 0},
		{"the next leader is a little behind", busy, "a", -time.Second, 61 * time.Second},
		{"the clock was far ahead", busy, "a", -time.Hour, 0},
		{"gone", gone, "a", 100 * pauseMax, pauseMax},
		{"another URL", gone, "b", 0, 0},
		{"another failure", holdOf(&statusError{code: http.StatusTooManyRequests}, "a", now), "a", 0, 0},
	} {
		if got := c.hold.remaining(c.url, now.Add(c.after)); got != c.want {
			t.Errorf("%s: %s left, want %s", c.name, got, c.want)
		}
	}
}
