package problem

import "errors"

// A Cause tells apart failures, problems and notes that have the same reason. Code branches on a cause, and never on a
// text (ADR 308). Programs read it, so a released one never changes. "" means that no code needs the cause.
// The file frozen.go lists all causes.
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
