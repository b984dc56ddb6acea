package centre

import (
	"fmt"
	"slices"

	"skerry.dev/skerry/appliance/registry/deletion"
	"skerry.dev/skerry/appliance/sites"
)

// Keepers returns the images that users must not delete, for each rollout. Any node may call it.
func (c *Centre) Keepers() (all []deletion.Keeper, err error) {
	v, err := c.view()
	if err != nil {
		return nil, err
	}
	for _, r := range v.rollouts {
		set := new(sites.Set)
		set.Add(v.needed(r))
		all = append(all, deletion.Keeper{Images: set, Why: fmt.Errorf("the rollout %s sends the image to sites; "+
			"first run skerry edit rollout %[1]s to leave it out, or skerry rollout withdraw to remove it there", r.Name)})
	}
	return all, nil
}

// needed returns the images of the present revision that are not withdrawn. The caller must not change the result.
func (v *view) needed(r *rollout) []sites.Image {
	withdrawn := map[sites.Ref]bool{}
	for _, w := range v.withdrawals {
		if !w.Lifted {
			withdrawn[sites.Ref{Repository: w.Repository, Digest: w.Digest}] = true
		}
	}
	if len(withdrawn) == 0 {
		return r.images
	}
	return slices.DeleteFunc(slices.Clone(r.images), func(i sites.Image) bool { return withdrawn[i.Ref()] })
}
