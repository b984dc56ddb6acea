package kubernetes

import (
	"errors"

	"skerry.dev/skerry/kube/trigger"
	"skerry.dev/skerry/meta"
)

// tagReader lets package trigger read the tags in the metadata.
type tagReader struct{ db *meta.DB }

var _ trigger.Tags = tagReader{}

// Digest implements [trigger.Tags].
func (t tagReader) Digest(repo, tag string) (string, error) {
	info, err := t.db.ResolveTag(meta.RepoName(repo), meta.Tag(tag))
	if errors.Is(err, meta.ErrNotFound) || errors.Is(err, meta.ErrRepositoryUnknown) {
		return "", nil
	}
	return info.Digest.String(), err
}

// Changed implements [trigger.Tags].
func (t tagReader) Changed() <-chan struct{} { return t.db.Changed() }
