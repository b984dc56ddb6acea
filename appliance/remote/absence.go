package remote

import (
	"errors"
	"net/http"
	"slices"
)

// A failureKind is what a failed request shows about the requested object. ADR 136 has the reasons.
type failureKind int

const (
	undecided failureKind = iota // the login, the connection or the registry has failed
	blocked                      // the object exists, but a policy forbids to read it
	forbidden                    // the registry accepts the login, but not the request
	concealed                    // the repository does not exist, or the accepted login may not know of it
	notFound
)

// findingOf is the only function that interprets the status of a failed read.
func findingOf(err error) failureKind {
	e, is := errors.AsType[*Error](err)
	switch {
	case !is || !Rejected(e):
		return undecided
	case e.general && !e.nameUnknown: // the request for the object was not sent, or had no valid login
		return undecided
	case e.Status == http.StatusNotFound:
		return notFound
	case e.Status == http.StatusUnauthorized && e.conceals:
		return concealed
	case e.Status == http.StatusUnauthorized:
		return undecided
	case e.Status == http.StatusPreconditionFailed: // Harbor, for vulnerable and unsigned images
		return blocked
	}
	return forbidden
}

// Nonexistent reports whether a registry has confirmed that it has no such name for this client, so that another image
// may take the name. Quay, Harbor and Docker Hub respond with 401 for repositories or projects that do not exist. A
// stale response does not count, and neither does any response beside a rejected login.
func Nonexistent(err error) bool {
	if f := findingOf(err); f != notFound && f != concealed {
		return false
	}
	e, _ := errors.AsType[*Error](err)
	return e.despite == nil && !errors.Is(e, ErrStale)
}

// Missing reports whether a registry has responded with 404 for the object itself. The response may be stale.
func Missing(err error) bool { return findingOf(err) == notFound }

// Absent reports whether err means that an optional tag or path of an image, such as its signature, does not exist.
// Most 4xx statuses count, because virtual repositories of Artifactory answer 403 for missing tags. Rejected
// credentials, a stale response and [ErrUnlisted] do not count.
func Absent(err error) bool { return Declined(err) && !Blocked(err) }

// Blocked reports whether a registry has the object, but its policy forbids to read it.
func Blocked(err error) bool { return findingOf(err) == blocked }

// Declined reports whether an object is [Absent] or [Blocked].
func Declined(err error) bool {
	f := findingOf(err)
	return (f == notFound || f == forbidden || f == blocked) && !errors.Is(err, ErrStale) && !errors.Is(err, ErrUnlisted)
}

// Despite returns err, unless err is [Nonexistent] and other is a response that leaves open whether the object exists.
// Then the result has both texts, and is not Nonexistent. An unreachable registry changes nothing, because disconnected
// sites reach only a mirror.
func Despite(err, other error) error {
	said, direct := err.(*Error) //nolint:errorlint // a wrapped error has another meaning, which must remain
	open, is := errors.AsType[*Error](other)
	if !direct || !Nonexistent(err) || !is || open.Status == 0 || Nonexistent(other) {
		return err
	}
	e := *said
	e.despite = open
	return &e
}

// DespiteDead returns the 404 of an origin together with the failure of its mirror, which may have the object. The
// result is [Missing], but not [Nonexistent]. It is nil unless the origin lacks the object, and the mirror is down.
func DespiteDead(origin, mirror error) error {
	said, direct := origin.(*Error) //nolint:errorlint // as in Despite
	dead, is := errors.AsType[*Error](mirror)
	if !direct || !Missing(origin) || !is || Rejected(mirror) {
		return nil
	}
	e := *said
	e.despite = dead
	return &e
}

// MayExistElsewhere reports whether an object is [Missing] while another source has a [Temporary] failure.
func MayExistElsewhere(err error) bool {
	if round, is := errors.AsType[*Round](err); is {
		return Missing(round.Err) || slices.ContainsFunc(round.Failures, Missing)
	}
	e, is := errors.AsType[*Error](err)
	return is && e.despite != nil && Temporary(e.despite)
}
