package catalog

import (
	"context"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/meta"
)

// An ageFilter applies the fields Before and Idle of a filter to tags and images.
type ageFilter struct {
	want   meta.UseFacts // what passes needs
	passes func(meta.ImageUse) bool
}

// newAgeFilter returns a filter whose results people delete. So a pull by any name counts, and an attached tag has no
// age of its own while its image exists (ADR 183).
func newAgeFilter(ctx context.Context, db *meta.DB, v api.Viewer, repo meta.RepoName, f api.Filter) (ageFilter, error) {
	idle, err := idleTest(db, f)
	byAge := !f.Before.IsZero() || !f.Idle.IsZero()
	var elsewhere map[meta.Tag]bool
	if err == nil && byAge {
		elsewhere, err = attachedElsewhere(ctx, db, v, repo)
	}
	return ageFilter{
		want: meta.UseFacts{Pulls: !f.Idle.IsZero(), Attached: byAge},
		passes: func(u meta.ImageUse) bool {
			old := f.Before.IsZero() || u.Pushed.Before(f.Before)
			attached := u.Attached || elsewhere[u.Tag]
			return old && !attached && idle(u.Pushed, u.Pulls) && idle(u.Pushed, meta.Pulls{Last: u.ImagePulled})
		},
	}, err
}

// TagsByAge returns the tags that [Catalog.Tags] lists for the fields Before and Idle of a filter.
func TagsByAge(
	ctx context.Context, db *meta.DB, v api.Viewer, repo meta.RepoName, f api.Filter,
) (map[meta.Tag]bool, error) {
	age, err := newAgeFilter(ctx, db, v, repo, f)
	if err != nil {
		return nil, err
	}
	tags := map[meta.Tag]bool{}
	return tags, db.EachTag(repo, "", age.want, func(u meta.ImageUse) bool {
		if age.passes(u) {
			tags[u.Tag] = true
		}
		return true
	})
}
