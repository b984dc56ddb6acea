package edit

import (
	"fmt"
	"slices"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/plain/human"
	"skerry.dev/skerry/meta"
)

// A tagRevision is an image to which a tag points, or has pointed.
type tagRevision struct {
	tag     *api.RetainedTag
	image   digest.Digest
	class   admission.Class
	written time.Time
}

// keepAdmittedRevisions keeps a denied tag whose history has the last image that machines can pull. Without the tag,
// the pruner would delete that image.
func (v imageReview) keepAdmittedRevisions(r ruleResult) error {
	if !slices.ContainsFunc(r.decisions, func(t api.RetainedTag) bool { return t.Denied != "" && !t.Delete }) {
		return nil
	}
	all, err := v.revisions(r)
	if err != nil {
		return err
	}
	best := admission.NotPullable
	for _, last := range all {
		if last.class >= best {
			continue
		}
		best = last.class
		stays := func(other tagRevision) bool { return other.image == last.image && !other.tag.Delete }
		if last.image != last.tag.Digest && !slices.ContainsFunc(all, stays) {
			v.keep(last.tag, fmt.Sprintf("its history has %s, the last admitted image", human.Digest(last.image)))
		}
	}
	return nil
}

// revisions returns the images of a rule's tags, and the earlier images of the denied tags, the last written first.
func (v imageReview) revisions(r ruleResult) (all []tagRevision, err error) {
	for at, c := range r.tags {
		if c.isSignature() || c.push.Restored {
			continue
		}
		all = append(all, tagRevision{&r.decisions[at], c.Digest, c.class, c.push.Time})
		if !c.isDenied() || !c.push.Changed {
			continue
		}
		history, err := v.Meta.History(c.Repository, c.Tag)
		if err != nil {
			return nil, err
		}
		for _, e := range history {
			if e.Change == meta.ChangeDelete {
				continue
			}
			class, err := v.gate.Class(c.Repository, e.Digest)
			if err != nil {
				return nil, err
			}
			all = append(all, tagRevision{&r.decisions[at], e.Digest, class, e.Time})
		}
	}
	slices.SortStableFunc(all, func(a, b tagRevision) int { return b.written.Compare(a.written) })
	return all, nil
}
