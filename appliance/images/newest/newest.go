// Package newest decides which tags of a repository are the newest, for retention and for rollouts.
//
// The order of pushes is the order of releases. The order in which tags arrive from elsewhere says nothing, so the
// names and the build dates of such tags decide (ADR 132).
package newest

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
)

// A Tag is a tag with its last write.
type Tag struct {
	Name    meta.Tag
	Digest  digest.Digest
	Written time.Time
	Actor   string
}

// Arrived reports whether the tag was copied from elsewhere, and not pushed.
func (t Tag) Arrived() bool { return auth.Arrived(t.Actor) }

// A ranking has comparable tags, the newest first.
type ranking []entry

// An entry is a tag in a ranking.
type entry struct {
	at  int    // the position in the list of tags
	key string // greater for a newer tag
}

func (r ranking) sort() {
	slices.SortFunc(r, func(a, b entry) int { return cmp.Or(cmp.Compare(b.key, a.key), a.at-b.at) })
}

// first returns the first n entries, and those that tie with the last of them. n must be positive.
func (r ranking) first(n int) ranking {
	for n < len(r) && r[n].key == r[n-1].key {
		n++
	}
	return r[:min(n, len(r))]
}

// bySeries returns a ranking for each series.
func bySeries(tags []Tag) map[string]ranking {
	all := map[string]ranking{}
	for at, t := range tags {
		if series, key := seriesOf(string(t.Name)); series != "" {
			all[series] = append(all[series], entry{at, key})
		}
	}
	for _, r := range all {
		r.sort()
	}
	return all
}

// earliestYear is the first year of a credible build date. Reproducible builds use 1970 or 1980.
const earliestYear = 2000

// byDate ranks the tags that have a credible build date. It calls unreadable for each date that it cannot read, and
// stops if that returns an error.
func (d *Dates) byDate(
	ctx context.Context, repo meta.RepoName, tags []Tag, unreadable func(Tag, error) error,
) (r ranking, err error) {
	for at, t := range tags {
		built, err := d.of(ctx, repo, t.Digest)
		if err != nil {
			if err := unreadable(t, err); err != nil {
				return nil, err
			}
		} else if built.Year() >= earliestYear && !built.After(t.Written) {
			r = append(r, entry{at, built.UTC().Format("20060102150405.000000000")})
		}
	}
	r.sort()
	return r, nil
}
