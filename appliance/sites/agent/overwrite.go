package agent

import (
	"context"
	"fmt"
	"slices"

	"skerry.dev/skerry/appliance/api/outcome"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/meta"
)

// WarnAboutDeletion warns a user who has deleted tags, if a rollout will restore one. A moved tag needs no warning,
// because rollouts leave local tags in place. Any node may call it.
func (a *Agent) WarnAboutDeletion(ctx context.Context, repo meta.RepoName, tags []meta.Tag) {
	if !a.Joined() {
		return
	}

	images, err := a.wantedImages()
	if err != nil {
		outcome.Warn(ctx, "cannot check whether a rollout will restore the deleted tags: "+err.Error())
	}

	for _, i := range images {
		if i.Repository == repo && slices.Contains(tags, i.Tag) {
			outcome.Warn(ctx, fmt.Sprintf("a rollout will restore %s:%s; "+
				"to prevent that, change the rollout at the centre, or run skerry block for its image", repo, i.Tag))
		}
	}
}

// wantedImages is [Agent.namedImages] without the withdrawn ones.
func (a *Agent) wantedImages() ([]sites.Image, error) {
	l, err := a.ledger()
	if err != nil {
		return nil, err
	}

	images, err := a.namedImages(l)
	withdrawn := l.withdrawn()
	return slices.DeleteFunc(images, func(i sites.Image) bool { return withdrawn[i.Ref()] }), err
}
