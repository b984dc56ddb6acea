package gc

import (
	"context"
	"errors"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/storage/keep"
	"skerry.dev/skerry/meta"
)

// A storedManifest is a manifest in one repository.
type storedManifest struct {
	repo   meta.RepoName
	digest digest.Digest
}

// Untagged lists the images without a tag that the pruner keeps with any settings: pins, the parts of releases and
// catalogs, and the referrers of kept images (ADR 204). It lists only the repositories from which v may pull.
func (g *Collector) Untagged(ctx context.Context, v api.Viewer) (api.UntaggedImages, error) {
	list := api.UntaggedImages{Images: map[string][]digest.Digest{}}
	if v.Anonymous { // the search reads all repositories
		list.Incomplete = "the registry lists them only for an account: run skerry login"
		return list, nil
	}
	if g.Cluster.Confirm(ctx) != nil {
		list.Incomplete = "this node cannot reach a quorum, so its list may be out of date"
	}
	candidates, err := g.untaggedManifests(ctx, v) // first, so that the pruner judges each of them
	if err != nil || len(candidates) == 0 {
		return list, err
	}
	report, err := g.strictestPruning(ctx)
	if err != nil && !errors.Is(err, api.ErrConflict) {
		return list, err
	}
	if err != nil { // its text may name a repository that v must not see
		list.Incomplete = "a release or catalog is unreadable: an administrator can find it with skerry prune --dry-run"
	}
	if len(report.Problems) > 0 { // the pruner has not judged all candidates
		list.Incomplete = "the metadata has unreadable records: an administrator can find them with skerry check"
		return list, nil
	}
	pruned := map[storedManifest]bool{}
	for _, m := range report.Manifests {
		pruned[storedManifest{m.Repo, m.Digest}] = true
	}
	for _, m := range candidates {
		if !pruned[m] {
			list.Images[string(m.repo)] = append(list.Images[string(m.repo)], m.digest)
		}
	}
	return list, nil
}

// UntaggedPins returns the images of a repository that were imported or loaded by their digests, and have no tag.
func UntaggedPins(db *meta.DB, repo meta.RepoName) (pins []digest.Digest, err error) {
	records, err := db.ResourcesIn(string(keep.ImportedKind), string(repo))
	if err != nil || len(records) == 0 {
		return nil, err
	}
	pinned := map[digest.Digest]bool{}
	for _, r := range records {
		pinned[digest.Digest(r.Name)] = len(r.Doc) == 0
	}
	manifests, err := db.StoredManifests(repo, false)
	if err != nil && !meta.Absent(err) {
		return nil, err
	}
	for _, m := range manifests {
		if pinned[m.Digest] && len(m.Tags) == 0 {
			pins = append(pins, m.Digest)
		}
	}
	return pins, nil
}

// strictestPruning returns what the pruner would delete if no image were young or in use, and no tag kept a history.
// If the components are unknown, it returns [api.ErrConflict], and a report in which they are not protected.
func (g *Collector) strictestPruning(ctx context.Context) (meta.PruneReport, error) {
	q := keep.Query{Job: keep.StrictestPruning}
	held, err := g.Keep.Held(q)
	if err != nil {
		return meta.PruneReport{}, err
	}
	rules := meta.Prune{DryRun: true, At: time.Now().AddDate(1, 0, 0), Held: held}
	unprotected, err := g.Meta.Prune(ctx, rules)
	if err != nil || len(unprotected.Manifests) == 0 {
		return unprotected, err
	}

	q.Search.Without = unprotected.Manifests
	rules.InUse = g.Keep.Guard(q)
	report, err := g.Meta.Prune(ctx, rules)
	if err != nil {
		return unprotected, err
	}
	return report, nil
}

// untaggedManifests returns the manifests that v may pull, and that neither a tag nor a tagged index names.
func (g *Collector) untaggedManifests(ctx context.Context, v api.Viewer) (all []storedManifest, err error) {
	const page = 1000
	for last, more := "", true; more && ctx.Err() == nil; {
		var repos []meta.RepoName
		if repos, more, err = g.Meta.Repositories(last, page); err != nil {
			return nil, err
		}
		for _, repo := range repos {
			found, err := g.untaggedIn(ctx, v, repo)
			if err != nil {
				return nil, err
			}
			all = append(all, found...)
			last = string(repo)
		}
	}
	return all, ctx.Err()
}

func (g *Collector) untaggedIn(ctx context.Context, v api.Viewer, repo meta.RepoName) ([]storedManifest, error) {
	if v.MayPull != nil {
		if may, err := v.MayPull(ctx, repo); !may || err != nil {
			return nil, err
		}
	}
	manifests, err := g.Meta.StoredManifests(repo, false)
	if err != nil && !meta.Absent(err) {
		return nil, err
	}
	inTaggedIndex := map[digest.Digest]bool{}
	for _, m := range manifests {
		for _, child := range m.Children {
			inTaggedIndex[child] = inTaggedIndex[child] || len(m.Tags) > 0
		}
	}
	var untagged []storedManifest
	for _, m := range manifests {
		if len(m.Tags) == 0 && !inTaggedIndex[m.Digest] {
			untagged = append(untagged, storedManifest{repo, m.Digest})
		}
	}
	return untagged, nil
}
