package bundle

import (
	"context"

	"github.com/opencontainers/go-digest"
)

// A Difference is the change that a load would make to one image name.
type Difference struct {
	Name string        `json:"name"` // as repository:tag, or repository@digest
	Was  digest.Digest `json:"was,omitempty"`
	Will digest.Digest `json:"will"`
}

// A Comparison describes the changes that a load would make.
type Comparison struct {
	Names []Difference `json:"names"`
	Same  int          `json:"same"`  // the number of names that would not change
	Blobs int          `json:"blobs"` // an upper limit, because other repositories may have some blobs
	Bytes int64        `json:"bytes"` // the total size of these blobs
	// Refused lists the images that the image policy does not allow.
	Refused []Refusal `json:"refused,omitempty"`
	// Damaged lists the images that cannot be loaded, or only in part, because the source is damaged.
	Damaged []Refusal `json:"damaged,omitempty"`
	// Partial lists the indexes of which the source has only some platforms.
	Partial []Partial `json:"partial,omitempty"`
	// Dropped lists the operator catalogs that would lose packages.
	Dropped []Dropped `json:"dropped,omitempty"`
}

// Diff compares a source with the registry, and changes nothing. If [Loader.Load] would return a [*BaseError], so does
// Diff.
func (l Loader) Diff(ctx context.Context, from Source) (c Comparison, err error) {
	o := newLoading(l, from)
	if err := o.plan(ctx); err != nil {
		return c, err
	}
	if err := o.compareBase(ctx); err != nil {
		return c, err
	}
	c.Refused = o.report.Refused
	c.Damaged = o.report.Damaged
	c.Partial = o.partial()
	if err := o.compareAll(ctx, &c); err != nil {
		return c, err
	}
	c.Dropped = o.dropped(ctx, c.Names)
	for _, b := range from.Blobs() {
		there := o.wanted[b.Digest] == nil
		for _, s := range o.wanted[b.Digest] {
			var is presence
			if is, err = o.To.blob(ctx, s.name, b.Digest); is != absent || err != nil {
				there = true
				break
			}
		}
		if err != nil {
			return c, err
		}
		if !there {
			c.Blobs++
			c.Bytes += b.Size
		}
	}
	return c, nil
}

// compareBase is [loading.base] without any change in the registry.
func (o *loading) compareBase(ctx context.Context) error {
	look := lookup{Target: o.To}
	missing, err := o.missing(ctx, look.there)
	for _, d := range missing {
		for _, s := range o.wanted[d] {
			for _, w := range s.waiting[d] {
				if w.why == "" {
					w.why = o.whyMissing(d)
					o.damage(s.name, w.Manifest, w.why)
				}
			}
		}
	}
	return err
}

// A lookup looks for blobs in the registry. One goroutine uses it.
type lookup struct {
	Target
	all map[digest.Digest]bool // all blobs of the registry; nil until a blob is missing from its repositories
}

func (l *lookup) there(ctx context.Context, shelves []*shelf, d digest.Digest) (bool, error) {
	for _, s := range shelves {
		if is, err := l.blob(ctx, s.name, d); is != absent || err != nil {
			return true, err
		}
	}
	if l.all == nil {
		have, err := l.Have(ctx)
		if err != nil {
			return false, err
		}
		l.all = map[digest.Digest]bool{}
		for _, b := range have.Blobs {
			l.all[b] = true
		}
	}
	return l.all[d], nil
}

// compareAll compares each image name of the source with the registry, and adds the results to c.
func (o *loading) compareAll(ctx context.Context, c *Comparison) error {
	for _, s := range o.shelves {
		for _, m := range s.queue {
			if err := o.compare(ctx, c, s.name, m.Manifest); err != nil {
				return err
			}
		}
	}
	for _, n := range o.recalled() {
		if err := o.compare(ctx, c, o.Into(n.Repository), Manifest{Digest: n.Digest, Tags: []string{n.Tag}}); err != nil {
			return err
		}
	}
	return nil
}

func (o *loading) compare(ctx context.Context, c *Comparison, repository string, m Manifest) (err error) {
	for i, name := range m.names(repository) {
		var was digest.Digest
		if len(m.Tags) > 0 {
			was, err = o.To.resolveTag(ctx, repository, m.Tags[i])
		} else if there, asked := o.To.has(ctx, repository, m.Digest); there || asked != nil {
			was, err = m.Digest, asked
		}
		if err != nil {
			return err
		}
		if was == m.Digest {
			c.Same++
		} else {
			c.Names = append(c.Names, Difference{Name: name, Was: was, Will: m.Digest})
		}
	}
	return nil
}
