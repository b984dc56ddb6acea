package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"skerry.dev/skerry/appliance/remote"
)

// lookUp is Ask for something that an image need not have, and that may differ between the sources. A job waits for a
// failing source as for any request. If that is in vain while another source responds, that response stands, and the
// error is [remote.ErrUnsure]. f must keep its last result if it fails.
//
// A source that demands a long pause is not waited for, except once if it may have the only signature of an image.
func (s *Registry) lookUp(ctx context.Context, ofSignature bool, f func(remote.Repository) error) error {
	if !remote.InJob(ctx) {
		return s.Ask(ctx, f)
	}

	responses := map[string]error{} // a source that has responded is not asked again
	var last round
	dispensable := func() bool {
		mayHaveOnlySignature := ofSignature && !last.found && !last.repeated
		return (last.found || last.absent) && !mayHaveOnlySignature
	}

	err := s.Ask(remote.WithDispensable(ctx, dispensable), func(r remote.Repository) error {
		if slices.Contains(last.asked, r.Name) {
			last = round{repeated: true}
		}
		last.asked = append(last.asked, r.Name)

		withheld := &remote.Error{From: r.Name, Status: http.StatusNotFound} // so that Ask repeats the failed source
		if last.found {
			return withheld
		}

		err, known := responses[r.Name]
		if !known {
			err = f(r)
		}
		if isResponse(err) {
			responses[r.Name] = err
		}

		last.add(err, r.Name == s.Origin)
		if err == nil && last.failed != nil {
			return withheld
		}
		return err
	})
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return last.judge(err)
}

func isResponse(err error) bool {
	if err == nil {
		return true
	}
	return remote.Absent(err) && !errors.Is(err, errListed)
}

// A round has the results of asking each source once.
type round struct {
	asked         []string
	repeated      bool
	found, absent bool
	failed        error // of the first source that may have more
	other         error // the first error that needs a person, such as a rejected login
}

// add records the result of one source:
//
//	it has the object, or lacks it                   a response
//	a rule forbids to ask it                         ignored
//	it is the origin, and rejects or is unreachable  ignored, because disconnected sites use only their mirrors
//	it rejects the request                           other
//	it fails in any other way                        failed
func (r *round) add(err error, ofOrigin bool) {
	switch {
	case err == nil:
		r.found = true
	case isResponse(err):
		r.absent = true
	case errors.Is(err, remote.ErrOurs), errors.Is(err, remote.ErrBlocked), errors.Is(err, remote.ErrOffline):
	case ofOrigin && remote.Unreachable(err):
	case remote.Unreachable(err) && !errors.Is(err, remote.ErrUnread): // a proxy may respond in place of a dead mirror
		r.failed = cmp.Or(r.failed, err)
	case ofOrigin && r.absent && remote.Rejected(err):
	case remote.Rejected(err), errors.Is(err, remote.ErrUnread), !errors.As(err, new(*remote.Error)):
		r.other = cmp.Or(r.other, err)
	default:
		r.failed = cmp.Or(r.failed, err)
	}
}

// judge returns the result of a lookup for which Ask has returned err.
func (r *round) judge(err error) error {
	switch {
	case r.failed == nil:
		return err
	case r.found, r.absent && r.other == nil:
		return fmt.Errorf("%w: %w", remote.ErrUnsure, r.failed)
	case r.absent:
		return r.other
	case remote.Absent(err): // no source has said so
		return r.failed
	}
	return err
}
