package newest

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/meta"
)

// An Order is the result of [Dates.Order]. The zero value has no tags.
type Order struct {
	Tags    []Tag   // the newest first
	entries []entry // in the same order; nil if no arrived tag had to be ordered

	unreadable map[meta.Tag]error // why these tags have no build date
}

// Order sorts tags. The caller must pass the last written first.
//
// Pushed tags keep their order. An arrived tag counts as pushed at its build date, or without one at its arrival. But
// it never ranks above a higher tag of its series. The caller must check its choice with [Order.Unreadable].
func (d *Dates) Order(ctx context.Context, repo meta.RepoName, tags []Tag) (o Order, err error) {
	if len(tags) < 2 || !slices.ContainsFunc(tags, Tag.Arrived) {
		return Order{Tags: tags}, nil
	}
	entries := make([]entry, len(tags))
	o.unreadable = map[meta.Tag]error{}
	for at, t := range tags {
		if entries[at], err = d.entryOf(ctx, repo, t); err == nil {
			continue
		}
		err = fmt.Errorf("cannot read the build date of %s:%s: %w", repo, t.Name, err)
		if ctx.Err() != nil {
			return Order{}, err
		}
		o.unreadable[t.Name] = err
	}
	slices.SortStableFunc(entries, latestFirst)
	o.entries = demote(entries)
	for _, e := range o.entries {
		o.Tags = append(o.Tags, e.Tag)
	}
	return o, nil
}

// Unreadable returns an error if a build date that could not be read may change the choice. Such a tag ranks at its
// arrival, and its date could only move it back. So it does not matter behind the last chosen tag.
func (o Order) Unreadable(chosen map[meta.Tag]bool) error {
	var first error
	for _, t := range o.Tags {
		if first = cmp.Or(first, o.unreadable[t.Name]); first != nil && chosen[t.Name] {
			return first
		}
	}
	return nil
}

func latestFirst(a, b entry) int { return b.released().Compare(a.released()) }

// demote moves each arrived tag behind the higher tags of its series. No tag moves forward, so an old tag that arrives
// again cannot lift its series over other tags.
func demote(entries []entry) []entry {
	behind := make([][]entry, len(entries)) // the entries that move behind each position
	moved := make([]bool, len(entries))
	for _, r := range bySeries(entries) {
		last := 0 // the last position of a higher tag
		for _, group := range r {
			for _, at := range group {
				if at < last && entries[at].Arrived() {
					moved[at] = true
					behind[last] = append(behind[last], entries[at])
				}
			}
			last = max(last, group[len(group)-1])
		}
	}
	result := make([]entry, 0, len(entries))
	for at, e := range entries {
		if !moved[at] {
			result = append(result, e)
		}
		result = append(result, behind[at]...)
	}
	return result
}

// Doubt returns a chosen tag, and a tag of another image that was left out although it may be newer. Both are empty if
// the choice is clear. chosen has a value for each tag that could be chosen.
func (o Order) Doubt(chosen map[meta.Tag]bool) (tag, other meta.Tag) {
	var taken, rest []entry
	images := map[digest.Digest]bool{}
	for _, e := range o.entries {
		if chosen[e.Name] {
			taken = append(taken, e)
			images[e.Digest] = true
		}
	}
	for _, e := range o.entries {
		if _, offered := chosen[e.Name]; offered && !images[e.Digest] {
			rest = append(rest, e)
		}
	}
	latest, ofSeries := rivals(rest)
	for _, e := range taken {
		for _, rival := range slices.Concat(latest, ofSeries[e.series]) {
			if e.mayBeOlder(rival) {
				return e.Name, rival.Name
			}
		}
	}
	return "", ""
}

// rivals returns the few entries that are most likely to be newer than a chosen one, so that not all pairs need a
// comparison. latest has the latest entries of two series. ofSeries has the highest and the last built arrival of each
// series. rest must be in the order of [Order.Tags].
func rivals(rest []entry) (latest []entry, ofSeries map[string][]entry) {
	ofSeries = map[string][]entry{}
	for _, e := range rest {
		switch pair := ofSeries[e.series]; {
		case !e.Arrived():
		case pair == nil:
			ofSeries[e.series] = []entry{e, e}
		case e.built.After(pair[1].built):
			pair[1] = e
		}
	}
	for _, e := range slices.SortedStableFunc(slices.Values(rest), latestFirst) {
		if len(latest) == 0 || len(latest) == 1 && e.series != latest[0].series {
			latest = append(latest, e)
		}
	}
	return latest, ofSeries
}

// mayBeOlder reports whether e may be older than an entry that ranks below it.
func (e entry) mayBeOlder(other entry) bool {
	sameSeries := e.series != "" && e.series == other.series
	switch {
	case !e.Arrived(): // a push is a decision, but not against a tag that arrived later
		return sameSeries && other.Arrived() && other.key > e.key && other.Written.After(e.Written)
	case sameSeries: // a lower version with a later date is a backport
		return e.series != versions && other.built.After(e.built)
	}
	return !e.built.After(other.released())
}
