package edit

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/appliance/images/newest"
	"skerry.dev/skerry/meta"
)

// keptTags has the reason for each tag that a count or a mirror keeps.
type keptTags map[meta.Tag]keptReason

// A keptReason says why a tag stays.
type keptReason struct {
	text      string
	estimated bool // see [api.RetainedTag].Estimated
}

// amongNewest returns the tags of one repository that a count keeps, each with the reason. Each class of images has its
// own places. It sorts tags, the last written first.
func (n *retentionRun) amongNewest(ctx context.Context, tags []candidate, count int) (keptTags, error) {
	reasons, err := n.newestOf(ctx, tags, count)
	if err != nil || !slices.ContainsFunc(tags, candidate.isDenied) {
		return reasons, err
	}
	for class, words := range map[admission.Class]string{
		admission.Pullable: "admitted", admission.PartlyPullable: "partly denied", admission.NotPullable: "denied",
	} {
		others := func(c candidate) bool { return c.class != class }
		kept, err := n.newestOf(ctx, slices.DeleteFunc(slices.Clone(tags), others), count)
		if err != nil {
			return nil, err
		}
		for tag, reason := range kept {
			reason.text += ", counting only " + words + " images"
			reasons[tag] = cmp.Or(reasons[tag], reason)
		}
	}
	return reasons, nil
}

// newestOf is amongNewest without classes. It keeps the last written tags, the last pushed tags, and the newest of the
// arrived tags (ADR 162).
func (n *retentionRun) newestOf(ctx context.Context, tags []candidate, count int) (keptTags, error) {
	if count == 0 || !slices.ContainsFunc(tags, candidate.arrived) {
		return lastWritten(tags, count, fmt.Sprintf("among the newest %d", count)), nil
	}
	reasons := lastWritten(tags, count, fmt.Sprintf("among the last %d that were imported or pushed", count))

	var pushed []candidate
	var arrived []newest.Tag
	for _, c := range tags {
		switch {
		case !c.arrived():
			pushed = append(pushed, c)
		case c.isSignature():
			reasons[c.Tag] = keptReason{text: "an imported signature whose image may be in another repository"}
		default:
			arrived = append(arrived, newest.Tag{Name: c.Tag, Digest: c.Digest, Written: c.push.Time, Actor: c.push.Actor})
		}
	}
	maps.Copy(reasons, lastWritten(pushed, count, fmt.Sprintf("among the last %d pushes", count)))

	kept, err := n.dates.Keep(ctx, tags[0].Repository, arrived, count)
	for tag, reason := range kept {
		if reason != newest.Unordered || reasons[tag].text == "" { // no warning about a tag that stays anyway
			reasons[tag] = keptReason{text: reason, estimated: true}
		}
	}
	return reasons, err
}

// lastWritten sorts tags, the last written first, and gives the first count of them the reason.
func lastWritten(tags []candidate, count int, reason string) keptTags {
	reasons := keptTags{}
	for _, t := range firstBy(tags, count, func(p meta.LastPush) time.Time { return p.Perhaps }) {
		reasons[t] = keptReason{text: "its image was pushed again, so it may be " + reason}
	}
	for _, t := range firstBy(tags, count, func(p meta.LastPush) time.Time { return p.Time }) {
		reasons[t] = keptReason{text: reason}
	}
	return reasons
}

// firstBy sorts tags by a time, the latest first, and returns the first count. Restored tags take no place. Signatures
// without their image have places of their own, so that they push out no image.
func firstBy(tags []candidate, count int, by func(meta.LastPush) time.Time) (first []meta.Tag) {
	slices.SortFunc(tags, func(a, b candidate) int {
		return cmp.Or(by(b.push).Compare(by(a.push)), b.push.Moved.Compare(a.push.Moved),
			cmp.Compare(b.push.Image, a.push.Image), len(b.Tag)-len(a.Tag), cmp.Compare(b.Tag, a.Tag))
	})
	taken := map[bool]int{}
	for _, c := range tags {
		if signature := c.isSignature(); !c.push.Restored && taken[signature] < count {
			first = append(first, c.Tag)
			taken[signature]++
		}
	}
	return first
}

// lastReceived returns the positions of the pushed tags whose images the registry got last, count of each class. A copy
// within the registry writes a new tag, but keeps this order. tags must have the last written first.
func lastReceived(tags []candidate, count int) (last []int) {
	var pushed []int
	for at, c := range tags {
		if !c.arrived() && !c.push.Restored && !c.isSignature() {
			pushed = append(pushed, at)
		}
	}
	slices.SortFunc(pushed, func(a, b int) int { return cmp.Or(cmp.Compare(tags[b].push.Image, tags[a].push.Image), a-b) })
	taken := map[admission.Class]int{}
	for _, at := range pushed {
		if class := tags[at].class; taken[class] < count {
			last = append(last, at)
			taken[class]++
		}
	}
	return last
}

// classify sets the class and the denial of a tag's image.
func (n *retentionRun) classify(c *candidate) (err error) {
	if c.Denied, err = n.gate.Denial(c.Repository, c.Digest); c.Denied != "" {
		c.class, err = n.gate.Class(c.Repository, c.Digest)
	}
	return err
}

func (c candidate) isDenied() bool { return c.class != admission.Pullable }

func (c candidate) arrived() bool {
	return meta.ProvenanceOf(c.push.Actor).Arrived() && !c.push.Restored
}

func (c candidate) isSignature() bool { return c.Tag.About(c.Digest) != "" }
