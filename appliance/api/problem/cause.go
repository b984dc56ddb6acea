package problem

import "errors"

// A Cause tells apart failures, problems and notes that have the same reason. Code branches on a cause, and never on a
// text (ADR 308). Programs read it, so a released one never changes. "" means that no code needs the cause.
// The file frozen.go lists all causes and actions.
type Cause string

type causedError struct {
	error
	cause Cause
}

// Unwrap returns the error that was marked.
func (e causedError) Unwrap() error { return e.error }

// Mark returns err with the cause. The text stays the same.
func (c Cause) Mark(err error) error { return causedError{err, c} }

// CauseOf returns the cause with which err was marked, or "".
func CauseOf(err error) Cause {
	marked, _ := errors.AsType[causedError](err)
	return marked.cause
}

// An Action is a kind of [Remedy]. Programs read it, so a released one never changes.
type Action string

// A Remedy is a step that a user can take after a failure.
type Remedy struct {
	Action Action `json:"action"`           // one word for programs, such as EditUpstream
	Object string `json:"object,omitempty"` // the name of the object to act on
	Text   string `json:"text"`             // the part of the message that describes the step for the command line
}

// For returns a remedy with the action. Put it into an error with %w.
func (a Action) For(object, text string) Remedy { return Remedy{Action: a, Object: object, Text: text} }

// Error returns the text, so that a remedy can be a part of an error.
func (r Remedy) Error() string { return r.Text }
