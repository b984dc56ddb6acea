package bundle

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/remote"
)

// This file has the rules for reads that a [foreignRegistry] registry declines, although it accepts pushes (ADR 136).

// unreadable reports whether a foreign registry has accepted the login, but declines to show one object.
func (t Target) unreadable(err error) bool {
	if t.foreign == nil {
		return false
	}
	err = asRemote(err)
	return remote.Declined(err) || remote.Nonexistent(err)
}

// blocked reports whether a foreign registry has an object, but its policy forbids to read it.
func (t Target) blocked(err error) bool { return t.foreign != nil && remote.Blocked(asRemote(err)) }

// asRemote returns err in a form that package remote can interpret. A [remote.Pusher] has checked the login before it
// returned the response of a [RefusedError].
func asRemote(err error) error {
	if refused, is := errors.AsType[*RefusedError](err); is {
		return &remote.Error{Status: refused.Status}
	}
	return err
}

// unlessOptional returns err, unless it is a response to a read that only saves work, and a push may still succeed.
func (t Target) unlessOptional(err error) error {
	if t.unreadable(err) || t.foreign != nil && remote.Temporary(err) && statusOf(err) >= http.StatusBadRequest {
		return nil
	}
	return err
}

// blobIfKnown is [Target.blob] for a blob that the caller can send. A blob that the registry does not show is absent.
func (t Target) blobIfKnown(ctx context.Context, repository string, d digest.Digest) (blobPresence, error) {
	t.optional = true
	is, err := t.blob(ctx, repository, d)
	return is, t.unlessOptional(err)
}

// blobIfShown is like blobIfKnown, for a blob that the caller cannot send. It waits for a busy registry, and tries GET
// if the registry declines HEAD.
func (t Target) blobIfShown(ctx context.Context, repository string, d digest.Digest) (blobPresence, error) {
	is, err := t.blob(ctx, repository, d)
	if t.unreadable(err) && !remote.Nonexistent(err) {
		at := t.foreign.at(repository)
		is, err = withRetries(ctx, t.foreign.Registries, func() (blobPresence, error) {
			_, err := t.foreign.Client.Has(ctx, at, d, -1)
			return kept, err
		})
	}
	if t.unreadable(err) {
		return absent, nil
	}
	return is, err
}

// mayHave is like [Target.has]. Of the manifests that the registry does not show, it counts the blocked ones.
func (t Target) mayHave(ctx context.Context, repository string, d digest.Digest) (bool, error) {
	there, err := t.has(ctx, repository, d)
	if isBlockRefusal(err) {
		return false, nil
	}
	if t.unreadable(err) {
		return t.blocked(err), nil
	}
	return there, err
}

// tagIfKnown is [Target.resolveTag] for a tag that the caller can push. It returns "" if the registry does not show it.
func (t Target) tagIfKnown(ctx context.Context, repository, tag string) (digest.Digest, error) {
	t.optional = true
	d, err := t.resolveTag(ctx, repository, tag)
	return d, t.unlessOptional(err)
}

// tagExists reports whether a tag exists whose manifest is unreadable because of why. Artifactory responds with 403 for
// missing tags, so the list of tags decides. known is false if that list cannot be read either.
func (t Target) tagExists(ctx context.Context, repository, tag string, why error) (exists, known bool) {
	if t.blocked(why) {
		return true, true
	}
	tags, err := t.Tags(ctx, repository)
	exists = slices.Contains(tags, tag)
	return exists, exists || err == nil || remote.Nonexistent(err)
}
