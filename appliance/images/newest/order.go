package newest

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"skerry.dev/skerry/meta"
)

// Order returns tags with the newest first. The caller must pass the last written first.
//
// Pushed tags keep their order. An arrived tag moves behind all higher tags of its series. If it is alone in its series
// or has none, it moves behind all tags with a later build date. unordered has those tags for which that date is
// unknown, or equals the date of another image. Their arrival decides.
func (d *Dates) Order(
	ctx context.Context, repo meta.RepoName, tags []Tag,
) (ordered []Tag, unordered map[meta.Tag]bool, err error) {
	if len(tags) < 2 || !slices.ContainsFunc(tags, Tag.Arrived) {
		return tags, nil, nil
	}
	series := slices.Collect(maps.Values(bySeries(tags)))
	unordered = loneArrivals(tags, series)
	tags = demote(tags, Tag.Arrived, series...)
	if len(unordered) == 0 {
		return tags, nil, nil
	}
	dates, err := d.byDate(ctx, repo, tags, func(t Tag, err error) error {
		return fmt.Errorf("cannot read the build date of %s:%s: %w", repo, t.Name, err)
	})
	if err != nil {
		return nil, nil, err
	}
	ordered = demote(tags, func(t Tag) bool { return unordered[t.Name] }, dates)
	for tie := range dates.ties {
		if !slices.ContainsFunc(tie, func(e entry) bool { return tags[e.at].Digest != tags[tie[0].at].Digest }) {
			for _, e := range tie {
				delete(unordered, tags[e.at].Name)
			}
		}
	}
	return ordered, unordered, nil
}

// loneArrivals returns the arrived tags that share a series with no other tag.
func loneArrivals(tags []Tag, series []ranking) map[meta.Tag]bool {
	shares := make([]bool, len(tags))
	for _, r := range series {
		for _, e := range r {
			shares[e.at] = len(r) > 1
		}
	}
	lone := map[meta.Tag]bool{}
	for at, t := range tags {
		if t.Arrived() && !shares[at] {
			lone[t.Name] = true
		}
	}
	return lone
}

// ties iterates over the groups of entries with equal keys.
func (r ranking) ties(yield func(ranking) bool) {
	for len(r) > 0 {
		tie := r.first(1)
		if !yield(tie) {
			return
		}
		r = r[len(tie):]
	}
}

// demote moves each movable tag behind the tags that are newer in its ranking. No tag moves forward, so an old tag
// that arrives again cannot lift its series over other tags.
func demote(tags []Tag, movable func(Tag) bool, rankings ...ranking) []Tag {
	behind := make([][]Tag, len(tags)) // the tags that move behind each position
	moved := make([]bool, len(tags))
	for _, r := range rankings {
		last := 0 // the last position of a newer tag
		for tie := range r.ties {
			for _, e := range tie {
				if e.at < last && movable(tags[e.at]) {
					moved[e.at] = true
					behind[last] = append(behind[last], tags[e.at])
				}
			}
			last = max(last, tie[len(tie)-1].at)
		}
	}
	result := make([]Tag, 0, len(tags))
	for at, t := range tags {
		if !moved[at] {
			result = append(result, t)
		}
		result = append(result, behind[at]...)
	}
	return result
}
