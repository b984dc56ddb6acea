package sites

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/manifest"
)

// A DiskReport is a report as it travels on a disk. The key in Join signs it.
type DiskReport struct {
	Report
	Join    Join      `json:"join"`           // so that the first report can use the token
	Written time.Time `json:"written"`        // by the clock of the site; it orders nothing
	Line    bool      `json:"line,omitempty"` // the site also asks by line
}

// Had returns the images that a site has by its report. wanted is its present state, with the digest state.
func (s *Revisions) Had(r *Report, wanted *Wanted, state digest.Digest) (all []Image) {
	skipped := map[Ref]bool{} // a site never reports a withdrawn image as missing
	for _, w := range slices.Concat(wanted.Withdrawals, r.Withdrawals) {
		if !w.Lifted || r.State != state { // the report may be older than the lift
			skipped[Ref{w.Repository, w.Digest}] = true
		}
	}
	for _, got := range r.Rollouts {
		reported, err := s.Images(got.Revision, got.Attached)
		if err != nil { // of an unknown list, no attachment counts
			reported, err = s.Images(got.Revision, "")
		}
		if err != nil { // of an unknown revision, nothing counts
			continue
		}
		for n, i := range reported {
			if !got.Missing.Has(n) && !skipped[i.Ref()] {
				all = append(all, i)
			}
		}
	}
	return all
}

// Lacking returns the images of a rollout that a site must get, if it has the images in had.
func (j *Judge) Lacking(wanted Rollout, had []Image) ([]Image, error) {
	images, err := j.revisions.Images(wanted.Revision, wanted.Attached)
	if err != nil {
		return nil, err
	}
	key := func(i Image) string {
		return fmt.Sprint(i.Ref(), i.Without, i.Extras, *cmp.Or(i.Attached, &api.Attachments{}))
	}
	has := make(map[string]bool, len(had))
	for _, i := range had {
		has[key(i)] = true
	}
	return slices.DeleteFunc(slices.Clone(images), func(i Image) bool {
		return has[key(i)] || j.withdrawn[i.Ref()]
	}), nil
}

// OnDisk returns the image for a site with these platforms.
func (i Image) OnDisk(platforms []string) api.DiskImage {
	return api.DiskImage{
		Repository: i.Repository, Tag: i.Tag, Digest: i.Digest, Platforms: platforms, With: slices.Clone(i.Extras),
	}
}

// Entries returns the manifests of an index that a site of release 1.1.0 demands for these platforms. They include the
// attestations of all platforms.
func Entries(payload []byte, platforms []string) (all []digest.Digest) {
	for _, entry := range manifest.Stored(payload).Manifests {
		if runs(platforms, entry.Platform) && manifest.IsManifest(entry.MediaType) {
			all = append(all, entry.Digest)
		}
	}
	return all
}
