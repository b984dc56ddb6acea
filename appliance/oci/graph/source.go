package graph

import (
	"context"
	"errors"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/meta"
)

var (
	// ErrAbsent means that the source was asked, and does not have the manifest or the tag.
	ErrAbsent = errors.New("not found")
	// ErrBlocked means that the source has the manifest, but its policy forbids to read it.
	ErrBlocked = errors.New("blocked by a policy")
	// ErrStale comes together with a result that may be out of date.
	ErrStale = errors.New("the response may be stale")
)

// A Source is one repository. It must be safe for concurrent use.
type Source interface {
	// Manifest returns a manifest, [ErrAbsent] or [ErrBlocked].
	Manifest(ctx context.Context, d digest.Digest) (mediaType string, payload []byte, err error)
	// Resolve returns the digest of a tag, or [ErrAbsent]. With [ErrStale], the digest is empty if the tag was absent.
	Resolve(ctx context.Context, tag string) (digest.Digest, error)
	// Referrers returns the manifests whose subject is d. It need not read the fallback tag. A list that may be
	// incomplete comes with [ErrStale] or [plain.ErrLimit].
	Referrers(ctx context.Context, d digest.Digest) ([]ocispec.Descriptor, error)
}

// Absent returns an error with the text of err that also matches [ErrAbsent].
func Absent(err error) error { return markedError{err, ErrAbsent} }

// Blocked returns an error with the text of err that also matches [ErrBlocked].
func Blocked(err error) error { return markedError{err, ErrBlocked} }

// isGap reports whether a walk can continue without a manifest that has failed with err.
func isGap(err error) bool { return errors.Is(err, ErrAbsent) || errors.Is(err, ErrBlocked) }

// Stale returns an error with the text of err that also matches [ErrStale].
func Stale(err error) error { return markedError{err, ErrStale} }

type markedError struct{ cause, mark error }

func (e markedError) Error() string   { return e.cause.Error() }
func (e markedError) Unwrap() []error { return []error{e.cause, e.mark} }

// Incomplete reports whether err came with a result that is usable, but may lack something.
func Incomplete(err error) bool { return errors.Is(err, ErrStale) || errors.Is(err, plain.ErrLimit) }

// Stored is the [Source] for a repository in the metadata of this node.
type Stored struct {
	DB   *meta.DB
	Repo meta.RepoName
}

// Manifest implements [Source].
func (s Stored) Manifest(_ context.Context, d digest.Digest) (mediaType string, payload []byte, err error) {
	m, err := s.DB.Manifest(s.Repo, d)
	if meta.Absent(err) {
		return "", nil, Absent(err)
	}
	return m.MediaType, m.Payload, err
}

// Resolve implements [Source].
func (s Stored) Resolve(_ context.Context, tag string) (digest.Digest, error) {
	at, err := s.DB.ResolveTag(s.Repo, meta.Tag(tag))
	if meta.Absent(err) {
		return "", Absent(err)
	}
	return at.Digest, err
}

// Referrers implements [Source].
func (s Stored) Referrers(_ context.Context, d digest.Digest) ([]ocispec.Descriptor, error) {
	all, more, err := s.DB.Referrers(s.Repo, d, "", "", ManifestsMax)
	if err == nil && more {
		err = plain.Limitf("the list is over the limit of %d referrers", ManifestsMax)
	}
	return all, err
}
