package centre

import (
	"errors"
	"fmt"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/registry/deletion"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/meta"
)

// Keepers returns the images that users must not delete, for each rollout. Any node may call it.
func (c *Centre) Keepers() (all []deletion.Keeper, err error) {
	v, err := c.view()
	if err != nil {
		return nil, err
	}
	for _, r := range v.rollouts {
		set := new(sites.Set)
		set.Add(r.banned.without(r.images))
		remedy := "skerry rollout edit " + r.Name + " to leave it out"
		if r.pinned() {
			remedy = "skerry rollout pin " + r.Name + " with another revision"
		}
		all = append(all, deletion.Keeper{Images: set, Why: fmt.Errorf("the rollout %s sends the image to sites; "+
			"first run %s, or skerry rollout withdraw to remove it there", r.Name, remedy)})
	}
	return all, nil
}

// Sent returns the images that each rollout sends now. Any node may call it.
func (c *Centre) Sent() (map[string]meta.InUse, error) {
	v, err := c.view()
	if err != nil {
		return nil, err
	}
	all := map[string]meta.InUse{}
	for _, r := range v.rollouts {
		set := new(sites.Set)
		set.Add(r.banned.without(r.images))
		all[r.Name] = set
	}
	return all, nil
}

// Protect adds the images of the present, previous and pinned revisions to a set. Any node may call it.
func (c *Centre) Protect(set *sites.Set) error {
	v, err := c.view()
	if err != nil {
		return err
	}
	for _, r := range v.rollouts {
		set.Add(r.images)
		for _, d := range []digest.Digest{r.history.previous(r.content), r.Spec.Revision} {
			images, err := c.revisions.Images(d, "")
			if err != nil && !errors.Is(err, meta.ErrNotFound) { // a pin may be unknown
				return err
			}
			set.Add(images)
		}
	}
	return nil
}

// Pinned returns the images of the pinned rollouts, or nil if there are none. Any node may call it.
func (c *Centre) Pinned() (meta.InUse, error) {
	v, err := c.view()
	if err != nil {
		return nil, err
	}
	var set sites.Set
	for _, r := range v.rollouts {
		if r.pinned() {
			set.Add(r.images)
			set.Add(c.revisions.Known(r.Spec.Revision, "")) // the pin may wait for a resume
		}
	}
	return set.Or(nil), nil
}
