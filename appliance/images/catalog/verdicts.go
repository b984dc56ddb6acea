package catalog

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// addVerdicts adds the verdicts of an image and of its platforms. It needs no other node.
func (c *Catalog) addVerdicts(i *api.Image) error {
	worst, err := c.checker.Image(i.Repository, i.Digest)
	if err != nil || worst.State == admission.Ungated {
		return err
	}
	i.Verdict = verdictOf(worst)
	for n, p := range i.Platforms {
		v, err := c.checker.Manifest(i.Repository, p.Digest)
		if err != nil && !meta.Absent(err) {
			return err
		}
		i.Platforms[n].Verdict = verdictOf(v)
	}
	return nil
}

func verdictOf(v admission.Verdict) api.Verdict {
	if v.State == admission.Ungated {
		return api.Verdict{}
	}
	return api.Verdict(v)
}

// Denied lists the images whose pulls are denied.
type Denied struct{ Blocked, Failed, Waiting DeniedList }

// A DeniedList has the newest images with one verdict.
type DeniedList struct {
	Items      []DeniedImage
	Total      int  // including those that Items leaves out
	Incomplete bool // not all repositories were searched, so Total may be too low
}

// A DeniedImage is an image or a platform whose pulls are denied.
type DeniedImage struct {
	Repository meta.RepoName // "" for a blocked digest that was found in no repository
	Tag        meta.Tag      // of the manifest, or of an index that lists it; "" if there is none
	Digest     digest.Digest
	Reason     string
	Since      time.Time // of the block, or else of the push
}

// Denied returns up to limit images for each verdict, from the repositories that the viewer may pull from. Only
// administrators also get the blocked digests that no repository has.
func (c *Catalog) Denied(ctx context.Context, v api.Viewer, limit int) (d Denied, err error) {
	if d.Blocked, err = c.blockedImages(ctx, v); err != nil {
		return d, err
	}
	unpassed, err := c.checker.Unpassed()
	if err != nil {
		return d, err
	}
	for _, u := range unpassed {
		may, err := mayPull(ctx, v, u.Repository)
		if err != nil {
			return d, err
		}
		if !may {
			continue
		}
		list := &d.Waiting
		if u.State == admission.Failed {
			list = &d.Failed
		}
		list.Items = append(list.Items,
			DeniedImage{Repository: u.Repository, Digest: u.Digest, Reason: u.Reason, Since: u.Pushed})
	}
	return d, errors.Join(c.keepNewest(&d.Blocked, limit), c.keepNewest(&d.Failed, limit), c.keepNewest(&d.Waiting, limit))
}

// blockedImages looks for the blocked digests in each repository, for findPatience at most.
func (c *Catalog) blockedImages(ctx context.Context, v api.Viewer) (list DeniedList, err error) {
	blocks, err := c.checker.Blocks()
	if err != nil || len(blocks) == 0 {
		return list, err
	}
	done, err := c.scan(ctx)
	if err != nil {
		return list, err
	}
	defer done()
	found := map[string]bool{}
	add := func(b resource.BlockObject, repo meta.RepoName, digests ...digest.Digest) {
		for _, d := range digests {
			found[b.Name] = true
			list.Items = append(list.Items,
				DeniedImage{Repository: repo, Digest: d, Reason: b.Spec.Reason, Since: b.CreationTimestamp.Time})
		}
	}
	begun := time.Now()
	err = c.eachRepository(ctx, v, api.RepositoriesQuery{}, sortKey{}, func(repo meta.RepoName) (bool, error) {
		for _, b := range blocks {
			stored, err := c.blockedIn(repo, b.Spec)
			if err != nil {
				return false, err
			}
			add(b, repo, stored...)
		}
		list.Incomplete = time.Since(begun) > findPatience
		return !list.Incomplete, nil
	})
	for _, b := range blocks {
		if v.Admin && !found[b.Name] {
			add(b, "", b.Spec.Digest)
		}
	}
	return list, err
}

// blockedIn returns the digest of a block if a repository has that image. Otherwise it returns the stored platforms.
func (c *Catalog) blockedIn(repo meta.RepoName, b resource.BlockSpec) (stored []digest.Digest, err error) {
	if _, _, err := c.Meta.StatManifest(repo, b.Digest); !meta.Absent(err) {
		return []digest.Digest{b.Digest}, err
	}
	for _, d := range b.Platforms {
		if _, _, err := c.Meta.StatManifest(repo, d); err == nil {
			stored = append(stored, d)
		} else if !meta.Absent(err) {
			return nil, err
		}
	}
	return stored, nil
}

// keepNewest cuts a list to its newest images, and adds their tags.
func (c *Catalog) keepNewest(list *DeniedList, limit int) (err error) {
	slices.SortStableFunc(list.Items, func(a, b DeniedImage) int { return b.Since.Compare(a.Since) })
	list.Total = len(list.Items)
	list.Items = list.Items[:min(list.Total, limit)]
	for n, i := range list.Items {
		if i.Repository == "" {
			continue
		}
		if list.Items[n].Tag, err = c.anyTag(i.Repository, i.Digest); err != nil && !meta.Absent(err) {
			return err
		}
	}
	return nil
}

// anyTag returns a tag of a manifest, or else of an index that lists it, or "".
func (c *Catalog) anyTag(repo meta.RepoName, d digest.Digest) (meta.Tag, error) {
	indexes, err := c.Meta.Containing(repo, d)
	if err != nil {
		return "", err
	}
	for _, image := range slices.Insert(indexes, 0, d) {
		if tags, err := c.Meta.TagsOn(repo, image); err != nil || len(tags) > 0 {
			return cmp.Or(tags...), err
		}
	}
	return "", nil
}
