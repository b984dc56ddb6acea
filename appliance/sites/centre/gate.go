package centre

import (
	"context"
	"fmt"
	"slices"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/appliance/oci/graph"
	"skerry.dev/skerry/appliance/plain/human"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/meta"
)

// This file keeps the images that the gate or a block denies out of revisions (ADR 198). Sites know nothing of that.

// leftOutMax limits the images that the record of a rollout lists as left out.
const leftOutMax = 20

// A deniedImage is an image that a rollout must not send.
type deniedImage struct {
	image   sites.Image
	verdict admission.Verdict
}

// verdict returns whether a rollout may send an image. Only a block ends that for an image of the present revision,
// although a platform that arrives later may wait or fail. A deleted image counts as admitted.
func (c *Centre) verdict(r *rollout, i sites.Image) (admission.Verdict, error) {
	if !c.admission.MayDeny(i.Repository) {
		return admission.Verdict{}, nil
	}
	v, err := c.admission.Image(i.Repository, i.Digest)
	keepsPass := err == nil && v.State != admission.Blocked && r.tags[i.Name()] == i.Digest
	if keepsPass || meta.Absent(err) {
		return admission.Verdict{}, nil
	}
	return v, err
}

// denies reports whether an image or one of its platforms is known to be denied.
func (c *Centre) denies(repo meta.RepoName, d digest.Digest) bool {
	if !c.admission.MayDeny(repo) {
		return false
	}
	v, err := c.admission.Image(repo, d)
	return err == nil && !v.Admitted()
}

// isBlocked reports whether an image or one of its platforms is known to be blocked.
func (c *Centre) isBlocked(i sites.Image) bool {
	if !c.admission.MayBlock() {
		return false
	}
	v, err := c.admission.Image(i.Repository, i.Digest)
	return err == nil && v.State == admission.Blocked
}

// isOnlyWithdrawn reports whether an image is withdrawn, but not blocked. A revision names such an image until it has a
// replacement. A blocked image stays out, so its withdrawal changes no revision.
func (c *Centre) isOnlyWithdrawn(r *rollout, i sites.Image) bool {
	return r.banned.has(i) && !c.isBlocked(i)
}

// addDenied adds a tag whose image is not admitted. If the sites have the tag, it keeps its last admitted image. Other
// tags do not fall back, because the old image would get the rank of the new push, and displace what the sites run.
func (c *Centre) addDenied(to *candidateTags, r *rollout, d deniedImage) error {
	i := d.image
	to.denied = append(to.denied, d)
	if r.tags[i.Name()] != "" {
		if found, err := c.addFallback(to, r, i); found || err != nil {
			return err
		}
	}
	changes, err := c.Meta.History(i.Repository, i.Tag)
	if err != nil && !meta.Absent(err) {
		return err
	}
	wasCandidate := slices.ContainsFunc(changes, func(e meta.TagEvent) bool {
		return e.Change != meta.ChangeDelete && !c.denies(i.Repository, e.Digest)
	})
	if wasCandidate || d.verdict.State == admission.Blocked {
		to.recalled = append(to.recalled, i)
	}
	return nil
}

// leftOut returns the denied images that the entry would choose, and those whose tags have fallen back. So an old
// version that has failed is not reported forever.
func (c *candidateTags) leftOut(chosen []sites.Image) []deniedImage {
	if len(c.denied) == 0 {
		return nil
	}
	var ideal selectedImages
	(&candidateTags{spec: c.spec, present: c.present, good: c.offered}).addTo(&ideal)
	return slices.DeleteFunc(slices.Clone(c.denied), func(d deniedImage) bool {
		return !hasTag(ideal.images, d.image) && !hasTag(chosen, d.image)
	})
}

// keepUntilReplaced adds the present images of each repository whose selected images are all denied. That happens if a
// user changes the rollout to a version that has not passed.
func (c *Centre) keepUntilReplaced(r *rollout, s *selectedImages) {
	bare := map[meta.RepoName]bool{}
	for _, d := range s.leftOut {
		bare[d.image.Repository] = true
	}
	for _, i := range r.banned.without(s.images) {
		delete(bare, i.Repository)
	}
	s.bare = len(bare) > 0
	for _, i := range r.banned.without(r.images) {
		if bare[i.Repository] && !c.isBlocked(i) {
			s.images = append(s.images, i)
		}
	}
}

// noteLeftOut records the denied images of a selection, those that wait first.
func (h *rolloutHistory) noteLeftOut(s selectedImages) {
	var waiting, others []string
	for _, d := range s.leftOut {
		line := fmt.Sprintf("%s is left out, because %s", d.image, d.verdict.Describe())
		if d.verdict.State == admission.Waiting {
			waiting = append(waiting, line)
		} else {
			others = append(others, line)
		}
	}
	slices.Sort(waiting)
	slices.Sort(others)
	h.LeftOut = human.First(slices.Compact(append(waiting, others...)), leftOutMax)
	h.AwaitsPass = len(waiting) > 0 || s.bare
}

// admissionRules returns a value that changes with the gate and with the blocks.
func (c *Centre) admissionRules() (string, error) {
	gate, err := c.Meta.Gate()
	if err != nil {
		return "", err
	}
	blocks, err := c.admission.Blocks()
	rules := fmt.Appendln(nil, gate)
	for _, b := range blocks {
		rules = fmt.Appendln(rules, b.Spec)
	}
	return string(rules), err
}

// admittedSource hides the denied parts of an image. A site would never get complete if its list had one of them.
type admittedSource struct {
	graph.Source
	centre *Centre
	image  sites.Ref
}

// Manifest implements [graph.Source].
func (s admittedSource) Manifest(ctx context.Context, d digest.Digest) (string, []byte, error) {
	if d != s.image.Digest && s.centre.denies(s.image.Repository, d) {
		return "", nil, graph.ErrAbsent
	}
	return s.Source.Manifest(ctx, d)
}

// admittedOnDisk returns the images that a disk may carry for these platforms, and why it lacks the others. A paused or
// pinned rollout can have a blocked image, and the writer of the disk is an administrator, who could pull it.
func (c *Centre) admittedOnDisk(
	ctx context.Context, images []sites.Image, platforms []string,
) (admitted []sites.Image, lacking []string, err error) {
	for _, i := range images {
		var v admission.Verdict
		if c.admission.MayDeny(i.Repository) {
			g, _ := i.Walk(ctx, graph.Stored{DB: c.Meta.DB, Repo: i.Repository}, platforms) // the writer reports a failure
			if v, err = c.admission.Graph(i.Repository, g); err != nil {
				return nil, nil, err
			}
		}
		if v.Admitted() {
			admitted = append(admitted, i)
		} else {
			lacking = append(lacking, i.String()+": "+v.Describe())
		}
	}
	return admitted, lacking, nil
}
