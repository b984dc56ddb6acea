package remote

import (
	"errors"
	"fmt"
	"slices"
)

// ErrUnread replaces a denial or a 404 if the right login may be among those that could not be read (I15).
var ErrUnread = errors.New("the global pull secret is unreadable, or " +
	"the Kubernetes API has not returned the image stream or its pull secrets; " +
	"try again, or ask an administrator to run skerry status")

// Unread returns the [ErrUnread] that replaces a rejection. It has no status, so it is neither [Rejected] nor [Absent].
func Unread(rejection *Error) *Error {
	err := fmt.Errorf("%w; without them, the response was HTTP %d", ErrUnread, rejection.Status)
	return &Error{From: rejection.From, Err: err, general: true}
}

// WithUnread returns a copy of k which records that other logins may exist.
func (k Keyring) WithUnread() Keyring { return append(slices.Clip(k), keyringEntry{unread: true}) }

// HasUnread reports whether other logins may exist.
func (k Keyring) HasUnread() bool {
	return slices.ContainsFunc(k, func(key keyringEntry) bool { return key.unread })
}
