package edit

import (
	"context"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/meta"
)

// Overwriters are the parts that set tags without a user. Each warns of the changes that it will undo (I12).
type Overwriters struct {
	Cache interface {
		WarnAboutMove(context.Context, meta.RepoName, meta.Tag)
		WarnAboutDeletion(context.Context, meta.RepoName)
	}
	Streams interface {
		WarnAboutMove(context.Context, meta.RepoName, meta.Tag)
		WarnAboutImports(context.Context, meta.RepoName, ...meta.Tag)
	}
	Site interface {
		WarnAboutDeletion(context.Context, meta.RepoName, []meta.Tag)
	}
}

// WarnAboutMove warns a user who has set a tag, if the registry will overwrite it.
func (e *Editor) WarnAboutMove(ctx context.Context, repo meta.RepoName, tag meta.Tag) {
	if o := e.Overwriters; o != nil {
		o.Cache.WarnAboutMove(ctx, repo, tag)
		o.Streams.WarnAboutMove(ctx, repo, tag)
	}
}

// warnAboutMoves is WarnAboutMove for the first few tags, because each may cost a request to an upstream.
func (e *Editor) warnAboutMoves(ctx context.Context, repo meta.RepoName, tags []meta.Tag) {
	const checkedMax = 3
	for _, tag := range tags[:min(len(tags), checkedMax)] {
		e.WarnAboutMove(ctx, repo, tag)
	}
}

// warnAboutDeletion warns a user who has deleted images of a repository, if the registry will restore their tags.
func (e *Editor) warnAboutDeletion(ctx context.Context, repo meta.RepoName, images []api.ChangedImage) {
	var tags []meta.Tag
	for _, i := range images {
		tags = append(tags, i.Tags...)
	}

	if o := e.Overwriters; o != nil && len(tags) > 0 {
		o.Cache.WarnAboutDeletion(ctx, repo)
		o.Streams.WarnAboutImports(ctx, repo, tags...)
		o.Site.WarnAboutDeletion(ctx, repo, tags)
	}
}
