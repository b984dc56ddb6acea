package api

import (
	"fmt"
	"strings"
	"time"
)

// Count returns the number of selected findings.
func (c ScanCounts) Count(selected func(severity string, hasFix bool) bool) (n int) {
	add := func(severity string, all, fixable int32) {
		if selected(severity, true) {
			n += int(fixable)
		}
		if selected(severity, false) {
			n += int(all - fixable)
		}
	}
	add("critical", c.Counts.Critical, c.Fixable.Critical)
	add("high", c.Counts.High, c.Fixable.High)
	add("unrated", c.Counts.Unrated, c.Fixable.Unrated)
	add("medium", c.Counts.Medium, c.Fixable.Medium)
	add("low", c.Counts.Low, c.Fixable.Low)
	return n
}

// GateStatus is the state of the gate, which denies pulls until an image passes its scan. Each platform counts as an
// image.
type GateStatus struct {
	// Repositories has the patterns that are in effect.
	Repositories []string `json:"repositories"`
	// Changing is set while Repositories differs from the patterns of the Scanner.
	Changing bool `json:"changing,omitempty"`
	// Error is why the state is unknown.
	Error   string `json:"error,omitempty"`
	Waiting int    `json:"waiting"` // the number of images that wait for their scan
	// WaitingLongest is the waiting image that was pushed first, and WaitingSince is the time of that push.
	WaitingLongest string    `json:"waitingLongest,omitempty"`
	WaitingSince   time.Time `json:"waitingSince,omitzero"`
	Failed         int       `json:"failed"` // the number of images that have failed the gate
	// DeniedTags counts the tags that had an admitted image, and now have a failed one. DeniedTagNames has the first few.
	DeniedTags     int      `json:"deniedTags,omitempty"`
	DeniedTagNames []string `json:"deniedTagNames,omitempty"`
	AllDeniedTags  []string `json:"-"`
	// WouldFail counts the passed images whose findings or gaps would fail today. It is absent if that is unknown,
	// for example while an image with a pass is being scanned.
	WouldFail *int `json:"wouldFail,omitempty"`
}

// String returns a text such as "prod/*; 0 waiting, 2 failed, 5 passed but would fail today".
func (s GateStatus) String() string {
	switch {
	case s.Error != "":
		return "unknown: " + s.Error
	case len(s.Repositories) == 0:
		return "not in effect yet"
	}
	today := "unknown how many passed images would fail today"
	if s.WouldFail != nil {
		today = fmt.Sprint(*s.WouldFail, " passed but would fail today")
	}
	return fmt.Sprintf("%s; %d waiting, %d failed, %s", strings.Join(s.Repositories, ", "), s.Waiting, s.Failed, today)
}
