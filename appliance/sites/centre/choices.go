package centre

import (
	"context"
	"slices"

	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/meta"
)

// A choiceCache has what the entries of rollouts have chosen from unchanged repositories. Without it, each change of
// the metadata would read all their tags.
type choiceCache struct {
	index uint64 // of the log
	rules string // see [Centre.admissionRules]
	repos map[meta.RepoName]map[choiceKey]cachedChoice
}

// unstored is the version of a Rollout in a forecast. Its choices are not cached.
const unstored = 0

type choiceKey struct {
	rollout string
	entry   int // of spec.images
}

type cachedChoice struct {
	selectedImages
	version uint64     // of the Rollout
	present []meta.Tag // of the repository in the present revision
}

// dropChanged forgets the repositories that have changed since the last call.
func (c *choiceCache) dropChanged(db *meta.DB) error {
	changes, err := db.ChangedRepositories(c.index)
	if err != nil {
		return err
	}
	c.index = changes.Index
	if changes.All {
		c.repos = map[meta.RepoName]map[choiceKey]cachedChoice{}
	}
	for _, repo := range changes.Names {
		delete(c.repos, repo)
	}
	return nil
}

// dropUnless forgets all choices if they were made under another gate or other blocks.
func (c *choiceCache) dropUnless(rules string) {
	if c.rules != rules {
		c.rules = rules
		clear(c.repos)
	}
}

// choose returns the images that spec.images[n] selects in a repository. It caches no choice that depends on
// withdrawals, the history or build dates, because these change without the tags. The caller must hold c.changing, and
// must not change the result.
func (c *Centre) choose(ctx context.Context, r *rollout, repo meta.RepoName, n int) (s selectedImages, err error) {
	if err := c.choices.dropChanged(c.Meta.DB); err != nil {
		return s, err
	}
	key, present, withdrawn := choiceKey{r.Name, n}, r.presentTags(repo), r.banned.hasRepository(repo)
	last, known := c.choices.repos[repo][key]
	if known && !withdrawn && last.version == r.version && slices.Equal(last.present, present) {
		return last.selectedImages, nil
	}
	s, stable, err := c.chooseAnew(ctx, r, repo, n)
	if err != nil {
		return s, err
	}
	if withdrawn || !stable || r.version == unstored {
		return s, nil
	}
	if c.choices.repos[repo] == nil {
		c.choices.repos[repo] = map[choiceKey]cachedChoice{}
	}
	c.choices.repos[repo][key] = cachedChoice{s, r.version, present}
	return s, nil
}

// presentTags returns the tags of a repository in the present revision.
func (r *rollout) presentTags(repo meta.RepoName) (tags []meta.Tag) {
	at, _ := slices.BinarySearchFunc(r.images, sites.Image{Repository: repo}, byName)
	for ; at < len(r.images) && r.images[at].Repository == repo; at++ {
		tags = append(tags, r.images[at].Tag)
	}
	return tags
}

func (w withdrawalIndex) hasRepository(repo meta.RepoName) bool {
	for image := range w {
		if image.Repository == repo {
			return true
		}
	}
	return false
}
