package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/lazy"
)

// unknownKindMessage is the standard response of Kubernetes to an unknown kind of object.
const unknownKindMessage = "the server could not find the requested resource"

// versionTimeout limits the requests for the version of a registry.
const versionTimeout = 10 * time.Second

// releaseNumber matches a version without its build metadata.
var releaseNumber = lazy.Regexp(`^\d+\.\d+\.\d+`)

// Unsupported reports whether the registry does not know the operation, or a field of the request.
func (f *Failure) Unsupported() bool {
	return f.Cause == problem.CauseUnknownField || f.Cause == problem.CauseUnknownOperation
}

// HasCause reports whether err is a [*Failure] with the cause.
func HasCause(err error, cause problem.Cause) bool {
	f, failed := errors.AsType[*Failure](err)
	return failed && f.Cause == cause
}

// explainVersion adds the cause that an older registry omits, and both versions if they can explain the failure.
func (c *Client) explainVersion(ctx context.Context, f *Failure) *Failure {
	if f.Cause == "" {
		f.Cause = problem.CauseIn(f.Message)
	}
	if c.Version == "" {
		return f
	}

	switch {
	case f.Cause == problem.CauseUnknownField:
		_, field, _ := f.Cause.Cut(f.Message)
		f.Message = c.UnsupportedError(ctx, "the option "+field).Error()
	case f.Cause == problem.CauseUnknownOperation:
		f.Message = c.UnsupportedError(ctx, "this operation").Error()
	case f.Code == http.StatusBadRequest, f.Message == unknownKindMessage: // a later release may accept the request
		own := releaseNumber().FindString(c.Version)
		if other := c.serverRelease(ctx); other != "" && other != own {
			f.Message += fmt.Sprintf("\nThe registry has version %s, and this command has version %s.", other, own)
		}
	}
	return f
}

// UnsupportedError returns the error for a feature that the registry lacks. It names both versions.
func (c *Client) UnsupportedError(ctx context.Context, feature string) error {
	return fmt.Errorf("the registry (version %s) does not support %s of this command (version %s); "+
		"upgrade the registry, or use the skerry program of its version",
		cmp.Or(c.serverRelease(ctx), Unmeasured), feature, releaseNumber().FindString(c.Version))
}

// serverRelease returns the release of the registry, or "". Only administrators can read the status, so it first tries
// [VersionPath].
func (c *Client) serverRelease(ctx context.Context) string {
	brief, cancel := context.WithTimeout(ctx, versionTimeout)
	defer cancel()
	if release, _ := ReleaseAt(brief, cmp.Or(c.HTTP.Transport, http.DefaultTransport), c.Base); release != "" {
		return release
	}
	return c.releaseInStatus(brief)
}

// releaseInStatus returns the release in the status of the registry, or "".
func (c *Client) releaseInStatus(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, versionTimeout)
	defer cancel()
	quiet := *c
	quiet.Version = ""             // its failures must not lead here again
	status, _ := quiet.Status(ctx) // after an error, the version is empty
	return releaseNumber().FindString(status.Version)
}
