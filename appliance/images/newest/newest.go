// Package newest decides which tags of a repository are the newest, for retention and for rollouts.
//
// The order of pushes is the order of releases. The order in which tags arrive from elsewhere says nothing, so the
// names and the build dates of such tags decide (ADR 162).
package newest

import (
	"cmp"
	"context"
	"time"

	"github.com/opencontainers/go-digest"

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
func (t Tag) Arrived() bool { return meta.ProvenanceOf(t.Actor).Arrived() }

// An entry is a tag with the evidence of its age.
type entry struct {
	Tag
	series, key string    // see seriesOf
	built       time.Time // zero for a pushed tag, and without a credible build date
}

func (e entry) dated() bool { return !e.built.IsZero() }

// released returns the build date of an arrived tag, or else the time of its last write.
func (e entry) released() time.Time { return cmp.Or(e.built, e.Written) }

// earliestYear is the first year of a credible build date. Reproducible builds use 1970 or 1980.
const earliestYear = 2000

// entryOf reads the build date of an arrived tag. After an error, the entry is valid but has no date.
func (d *Dates) entryOf(ctx context.Context, repo meta.RepoName, t Tag) (entry, error) {
	e := entry{Tag: t}
	e.series, e.key = seriesOf(string(t.Name))
	if !t.Arrived() {
		return e, nil
	}
	built, err := d.of(ctx, repo, t.Digest)
	if err == nil && built.Year() >= earliestYear && !built.After(t.Written) {
		e.built = built.UTC()
	}
	return e, err
}
