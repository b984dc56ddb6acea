package imagestream

import (
	"context"
	"encoding/json"
	"strings"

	imagev1 "github.com/openshift/api/image/v1"

	"skerry.dev/skerry/meta"
)

// IsScheduled reports whether a tag is imported again and again. A digest never changes, so it is imported once.
func IsScheduled(t imagev1.TagReference) bool {
	if t.From == nil || t.Reference {
		return false
	}
	return t.ImportPolicy.Scheduled && !strings.Contains(t.From.Name, "@")
}

// ScheduledTags returns the tags of a stream in the cluster that have scheduled imports.
func (s Streams) ScheduledTags(ctx context.Context, repo meta.RepoName) ([]meta.Tag, error) {
	live, err := readOrEmpty(ctx, s.Cluster, repo)
	if err != nil {
		return nil, err
	}
	return scheduledTags(live), nil
}

// StoredScheduledTags is [Streams.ScheduledTags] for a stream that this registry stores itself.
func StoredScheduledTags(db *meta.DB, repo meta.RepoName) ([]meta.Tag, error) {
	stored, err := db.Resource(meta.StreamKind, "", string(repo))
	if meta.Absent(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}

	stream := new(imagev1.ImageStream)
	err = json.Unmarshal(stored.Doc, stream)
	return scheduledTags(stream), err
}

func scheduledTags(s *imagev1.ImageStream) (all []meta.Tag) {
	for _, t := range s.Spec.Tags {
		if IsScheduled(t) {
			all = append(all, meta.Tag(t.Name))
		}
	}
	return all
}
