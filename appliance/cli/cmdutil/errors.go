package cmdutil

import (
	"errors"
	"fmt"
	"net/http"

	"skerry.dev/skerry/appliance/api"
)

// ErrFound is returned by a command that did its work and found problems. The command has printed the problems already,
// so the program only exits with code 3.
var ErrFound = errors.New("problems were found")

// UsageError marks a mistake in the command line. The program exits with code 2.
type UsageError struct{ error }

// Usage marks err as a [UsageError].
func Usage(err error) error { return UsageError{err} }

// Usagef formats a [UsageError].
func Usagef(format string, args ...any) error { return UsageError{fmt.Errorf(format, args...)} }

// IsNotFound reports whether the registry knows the operation, and responded with HTTP 404.
func IsNotFound(err error) bool {
	var f *api.Failure
	return errors.As(err, &f) && f.Code == http.StatusNotFound && !f.Unsupported()
}

// IsUnsupported reports whether the registry is too old for a request.
func IsUnsupported(err error) bool {
	var f *api.Failure
	return errors.As(err, &f) && f.Unsupported()
}

// IsForbidden reports whether the registry refused a call because the account lacks the permission.
func IsForbidden(err error) bool {
	var f *api.Failure
	return errors.As(err, &f) && f.Code == http.StatusForbidden
}

// WithListHint adds a hint to a "not found" error: the command that lists the existing names. It returns other errors
// unchanged.
func WithListHint(err error, command string) error {
	if IsNotFound(err) {
		return fmt.Errorf("%w; run skerry %s to see what exists", err, command)
	}
	return err
}

// NameNotFound replaces a "not found" error with one that names the missing object, for example an account, and the
// command that lists the existing ones. It returns other errors unchanged.
func NameNotFound(err error, what, name, command string) error {
	if IsNotFound(err) {
		return fmt.Errorf("there is no %s %q; run skerry %s to see what exists", what, name, command)
	}
	return err
}
