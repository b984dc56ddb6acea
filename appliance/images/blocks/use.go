package blocks

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/objects"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// useTimeout limits the questions to other nodes, because a block is urgent.
const useTimeout = 20 * time.Second

// addUse adds the affected images with their use, and the sites. A failure must not prevent the block, so the result
// reports what is unknown (I15).
func (o Operator) addUse(ctx context.Context, result *api.Blocked, repos []meta.RepoName, spec resource.BlockSpec) {
	ctx, cancel := context.WithTimeout(ctx, useTimeout)
	defer cancel()
	users, unknown := o.readUsers(ctx, api.Viewer{Admin: true})
	result.Warnings = append(result.Warnings, unknown...)
	denied, copies := o.addImageIDs(result, spec)
	for _, repo := range repos {
		images, err := users.affectedIn(repo, denied, copies)
		if err != nil {
			result.Warnings = append(result.Warnings, fmt.Sprintf("the use in %s is unknown: %v", repo, err))
		}
		result.Affected = append(result.Affected, images...)
	}
	result.Sites, result.SitesError = o.siteCopies(ctx, result.Affected, slices.Concat(denied, copies))
	result.Warnings = append(result.Warnings, oldSitesWarnings(result.Sites)...)
}

// oldSitesWarnings returns a warning if sites that are too old have some of the copies, which are sorted by site.
func oldSitesWarnings(copies []api.SiteCopy) []string {
	var names []string
	for _, c := range copies {
		if c.TooOld {
			names = append(names, c.Site)
		}
	}
	if len(names) == 0 {
		return nil
	}
	return []string{api.OldSitesWarning(slices.Compact(names))}
}

// siteCopies returns the copies of images and manifests at the sites, or why they are unknown.
func (o Operator) siteCopies(
	ctx context.Context, images []api.AffectedImage, manifests []digest.Digest,
) (_ []api.SiteCopy, unknown string) {
	sought := slices.Clone(images)
	for _, d := range manifests { // sites may have an image that is no longer here
		sought = append(sought, api.AffectedImage{Digest: d})
	}
	all, err := o.AtSites(ctx, sought)
	if err != nil {
		return all, err.Error()
	}
	return all, ""
}

// addImageIDs adds the IDs to the result. It returns the manifests that a block names, and the others with these IDs.
func (o Operator) addImageIDs(result *api.Blocked, spec resource.BlockSpec) (named, copies []digest.Digest) {
	named = spec.Denied()
	for _, id := range spec.DeniedIDs() {
		images, _, err := objects.WithImageID(o.Meta.DB, id)
		if err != nil {
			result.Warnings = append(result.Warnings, "the copies are denied, but cannot be listed: "+err.Error())
		}
		if id != spec.Digest || len(images) > 0 {
			result.ImageIDs = append(result.ImageIDs, id)
		}
		if id == spec.Digest && len(images) > 0 {
			named = named[1:]
		}
		copies = append(copies, images...)
	}
	return named, slices.DeleteFunc(copies, func(d digest.Digest) bool { return slices.Contains(named, d) })
}

// imageUsers has what is known about the use of images at one moment.
type imageUsers struct {
	api.ImageUsers
	db *meta.DB
}

// readUsers also returns a warning for each source that it cannot read. Only administrators learn of rollouts, and make
// this node save its count of pulls.
func (o Operator) readUsers(ctx context.Context, v api.Viewer) (u imageUsers, unknown []string) {
	cluster, stale, err := o.InCluster(ctx)
	u = imageUsers{db: o.Meta.DB, Cluster: cluster, Unsure: stale != nil || err != nil}
	if u.Unsure {
		unknown = append(unknown, "the use in the Kubernetes cluster is unknown; run skerry status")
	}
	if !v.Admin {
		return u, nil
	}

	if u.Rollouts, err = o.InRollouts(); err != nil {
		unknown = append(unknown, "the use by rollouts is unknown: "+err.Error())
	}
	o.Meta.SavePulls(ctx)
	if since, err := o.Meta.PullsCounted(); err != nil || since.IsZero() {
		unknown = append(unknown, "recent pulls are unknown, because the registry has not counted them yet")
	}
	return u, unknown
}

// affectedIn returns the images of a repository that have one of the denied manifests or copies. denied begins with the
// blocked image. A platform without a tag is not listed beside its index; its use counts for the index.
func (u imageUsers) affectedIn(
	repo meta.RepoName, denied, copies []digest.Digest,
) (all []api.AffectedImage, err error) {
	parts := map[digest.Digest][]digest.Digest{} // the denied manifests of each image
	inIndex := map[digest.Digest]bool{}
	for _, d := range slices.Concat(denied, copies) {
		indexes, err := u.db.Containing(repo, d)
		if err != nil && !meta.Absent(err) {
			return nil, err
		}
		inIndex[d] = len(indexes) > 0
		for _, image := range append(indexes, d) {
			parts[image] = append(parts[image], d)
		}
	}
	root := cmp.Or(denied...)                                   // none for a block by image ID
	if _, err := u.db.DeletedManifest(repo, root); err == nil { // Containing ignores it; describe reports other errors
		parts[root] = denied
		for _, d := range denied[1:] {
			inIndex[d] = true
		}
	}
	for _, d := range slices.Sorted(maps.Keys(parts)) {
		image, relevant, err := u.describe(repo, d, parts[d])
		if err != nil {
			return all, err
		}
		image.Copy = !slices.ContainsFunc(parts[d], func(part digest.Digest) bool { return slices.Contains(denied, part) })
		onlyPlatform := inIndex[d] && len(image.Tags) == 0
		if relevant && !onlyPlatform {
			all = append(all, image)
		}
	}
	return all, nil
}

// describe returns an image with its use. The image is relevant if it is stored, can be undeleted, or is in use.
func (u imageUsers) describe(
	repo meta.RepoName, d digest.Digest, parts []digest.Digest,
) (image api.AffectedImage, relevant bool, err error) {
	image = api.AffectedImage{Repository: repo, Digest: d}
	_, _, err = u.db.StatManifest(repo, d)
	image.Absent = meta.Absent(err)
	if image.Absent {
		var deleted meta.StoredManifest
		deleted, err = u.db.DeletedManifest(repo, d)
		image.Tags = deleted.Tags
	} else if err == nil {
		image.Tags, err = u.db.TagsOn(repo, d)
	}
	image.Use = u.UseOf(repo, d, parts, image.Tags)
	if meta.Absent(err) {
		return image, image.Use.Level(time.Now()) == api.UseNamed, nil
	}
	if err != nil {
		return image, false, err
	}
	pulls, err := u.db.ImagePulls(repo, "", d)
	image.Use.LastPulled = pulls.Last
	return image, true, err
}
