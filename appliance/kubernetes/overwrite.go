package kubernetes

import (
	"context"
	"fmt"
	"slices"
	"time"

	"skerry.dev/skerry/appliance/api/outcome"
	"skerry.dev/skerry/kube"
	"skerry.dev/skerry/kube/imagestream"
	"skerry.dev/skerry/meta"
)

// scheduledWithin is how long a warning waits for the cluster.
const scheduledWithin = 2 * time.Second

// WarnAboutMove warns a user who has set a tag, if the cluster's scheduled import will overwrite it. The imports of the
// streams that this registry serves itself keep such a tag.
func (i *Integration) WarnAboutMove(ctx context.Context, repo meta.RepoName, tag meta.Tag) {
	if i.clusterImports(repo) {
		i.WarnAboutImports(ctx, repo, tag)
	}
}

func (i *Integration) clusterImports(repo meta.RepoName) bool {
	return i.kube != nil && i.kube.Serves(kube.StreamsGroup) && imagestream.CanBe(repo)
}

// WarnAboutImports warns a user who has set or deleted tags, if a scheduled import will overwrite one.
func (i *Integration) WarnAboutImports(ctx context.Context, repo meta.RepoName, tags ...meta.Tag) {
	scheduled, err := i.scheduledTags(ctx, repo)
	if err != nil {
		outcome.Warn(ctx, "cannot read the image stream, whose scheduled imports may overwrite this change")
	}

	for _, tag := range scheduled {
		if slices.Contains(tags, tag) {
			outcome.Warn(ctx, fmt.Sprintf("a scheduled import will overwrite %s:%s; to prevent that, "+
				"turn off importPolicy.scheduled in the image stream, or run skerry block for the upstream's image", repo, tag))
		}
	}
}

func (i *Integration) scheduledTags(ctx context.Context, repo meta.RepoName) ([]meta.Tag, error) {
	if !i.clusterImports(repo) {
		return imagestream.StoredScheduledTags(i.Meta.DB, repo)
	}

	ctx, cancel := i.kube.Within(ctx, scheduledWithin)
	defer cancel()
	return i.streams.ScheduledTags(ctx, repo)
}
