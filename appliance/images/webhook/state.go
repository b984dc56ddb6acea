package webhook

import (
	"net/http"
	"time"
)

// throttledMax is how long a rate limit may stop all events before it is a problem.
const throttledMax = time.Minute

// A deliveryState has the result of the last deliveries.
type deliveryState struct {
	Problem      string       `json:"problem,omitempty"` // of the last delivery; "" if it succeeded
	FailingSince time.Time    `json:"failingSince,omitzero"`
	SendAgain    string       `json:"sendAgain,omitempty"` // the setting when dead letters were last sent again
	Degraded     string       `json:"degraded,omitempty"`  // the reason that was last reported; "" if there was none
	Hold         deliveryHold `json:"hold,omitzero"`
	Check        checkResult  `json:"check,omitzero"`
	Dead         []deadLetter `json:"dead,omitempty"` // oldest first

	Throttled bool        `json:"throttled,omitempty"` // Problem is a short rate limit, which the status omits
	GivenUp   checkResult `json:"givenUp,omitzero"`    // why an alarm was given up; zero once an event is accepted

	Reported []reportedProblem `json:"reported,omitempty"` // the problems whose end was not reported yet
}

// withoutFailure returns the state without the result of the last delivery.
func (s deliveryState) withoutFailure() deliveryState {
	s.Problem, s.Throttled = "", false
	s.FailingSince = time.Time{}
	s.Hold = deliveryHold{}
	return s
}

// withFailure returns the state after a failed delivery to url.
func (s deliveryState) withFailure(failure error, url string, now time.Time) deliveryState {
	shown := s.shownProblem() != ""
	s.Hold = holdOf(failure, url, now)
	s.Problem = failure.Error() + s.Hold.advice()
	if s.FailingSince.IsZero() || s.FailingSince.After(now) {
		s.FailingSince = now
	}

	short := now.Sub(s.FailingSince) <= throttledMax && s.Hold.Pause <= throttledMax
	s.Throttled = hasStatus(failure, http.StatusTooManyRequests) && short && !shown
	return s
}

// shownProblem returns the problem of the last delivery for the status, or "".
func (s deliveryState) shownProblem() string {
	if s.Throttled {
		return ""
	}
	return s.Problem
}

// A deadLetter is an event that was given up.
type deadLetter struct {
	event
	Problem string `json:"problem"`
}
