package centre

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/sites"
)

// lostMax limits the revisions that sites can store at a restored centre.
const lostMax = 256

// A ReturnedRevision is one that a site sends to its restored centre, with the credentials of the site.
type ReturnedRevision struct {
	Secret   string
	Revision []byte // if empty, only the credentials are checked
}

// KeepReturned stores a revision until the hold ends. It returns [api.ErrUnauthorized] for a wrong secret.
// Any node may call it.
func (c *Centre) KeepReturned(ctx context.Context, q ReturnedRevision) error {
	if _, _, err := c.authenticate(q.Secret); err != nil || len(q.Revision) == 0 {
		return err
	}
	return c.putLost(ctx, q.Revision)
}

// keepLost stores those of the revisions on a disk that an authentic report names, and that the centre lacks.
func (c *Centre) keepLost(ctx context.Context, r *sites.Report, revisions [][]byte) error {
	for _, doc := range revisions {
		if !slices.Contains(c.lacks(r), digest.FromBytes(doc)) {
			continue
		}
		if err := c.putLost(ctx, doc); err != nil {
			return err
		}
	}
	return nil
}

func (c *Centre) putLost(ctx context.Context, doc []byte) error {
	if held, err := c.held(); err != nil || !held || c.lostFull() {
		return err
	}
	if _, err := sites.ParseRevision(digest.FromBytes(doc), doc); err != nil {
		return fmt.Errorf("%w: %w", api.ErrInvalid, err)
	}
	return c.lost.Put(ctx, doc)
}

// lostFull reports whether the centre takes no more revisions. The hold lists the others as unnamed.
func (c *Centre) lostFull() bool {
	stored, err := lostKind.List(c.Meta.DB)
	return err != nil || len(stored) >= lostMax
}

// lacks returns the revisions of a report that the site must send to a restored centre.
func (c *Centre) lacks(r *sites.Report) (all []digest.Digest) {
	for _, got := range r.Rollouts {
		if got.Revision != "" && !c.revisions.Has(got.Revision) && !c.lost.Has(got.Revision) {
			all = append(all, got.Revision)
		}
	}
	if len(all) > 0 && c.lostFull() {
		return nil
	}
	return all
}

// A partialRevision is the part of a revision that a site has. Most sites report the same.
type partialRevision struct {
	revision digest.Digest
	missing  string // [sites.Bits]
}

// addLost names the tags of the partial revisions that the centre lacks, or has with another image. holders has one
// site for each partial revision.
func (c *Centre) addLost(h *api.Hold, holders map[partialRevision]string, withdrawn map[sites.Ref]bool) {
	lost := map[api.LostImage]string{}
	unnamed := map[string]bool{}
	for has, site := range holders {
		revision, err := c.lost.Get(has.revision)
		if err != nil {
			revision, err = c.revisions.Get(has.revision)
		}
		if err != nil {
			unnamed[site] = true
			continue
		}
		missing := sites.Bits(has.missing)
		for n, i := range revision.Images {
			now, _ := c.Meta.ResolveTag(i.Repository, i.Tag) // an unreadable tag is lost, too
			if now.Digest != i.Digest && !missing.Has(n) && !withdrawn[i.Ref()] {
				image := api.LostImage{Repository: i.Repository, Tag: i.Tag, Digest: i.Digest}
				lost[image] = min(cmp.Or(lost[image], site), site)
			}
		}
	}
	for image, site := range lost {
		image.Site = site
		h.Lost = append(h.Lost, image)
	}
	slices.SortFunc(h.Lost, func(a, b api.LostImage) int { return cmp.Compare(a.String(), b.String()) })
	h.Unnamed = slices.Sorted(maps.Keys(unnamed))
}
