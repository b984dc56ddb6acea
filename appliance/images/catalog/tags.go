package catalog

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/meta"
)

const (
	// patience is how long a page waits for the platforms of its images.
	patience = 2 * time.Second
	// readsMax is the number of image configurations that a page reads at the same time.
	readsMax = 8
	// pageBytesMax limits the manifests that are read for one page. Further images are listed without size and platforms.
	pageBytesMax = 3 * partsBytesMax
)

// Tags implements [api.ImagesOperator].
func (c *Catalog) Tags(ctx context.Context, v api.Viewer, q api.TagsQuery) (api.TagPage, error) {
	if err := checkVisible(ctx, v, q.Repository); err != nil {
		return api.TagPage{}, err
	}
	pattern, invalid := tagPattern(q.Filter)
	p, err := newPageBuilder[listedImage](q.Filter)
	if err = cmp.Or(invalid, err); err != nil {
		return api.TagPage{}, err
	}

	if q.Prefix != "" {
		err = c.eachTag(ctx, q, pattern, p.after, func(tag meta.Tag) (bool, error) {
			p.add(sortKey{0, string(tag)}, listedImage{tag: tag})
			return !p.full(), nil
		})
	} else {
		err = c.addImages(ctx, v, q, pattern, p)
	}
	if errors.Is(err, meta.ErrRepositoryUnknown) {
		err = unknown(v, q.Repository)
	}
	if err != nil {
		return api.TagPage{}, err
	}

	all, next := p.result()
	answer := api.TagPage{Items: make([]api.TaggedImage, 0, len(all)), Continue: next}
	platforms := make([][]platform, 0, len(all))
	d := c.newDescriber(q.Repository, len(all))
	if q.KeepReasons {
		d.reasons = c.keepReasons(ctx, v, q.Repository)
	}
	uncounted := c.uncounted()
	for _, f := range all {
		i := api.TaggedImage{Repository: q.Repository, Tag: f.tag, Digest: f.digest, Pushed: f.pushed, Platforms: []string{}}
		var of []platform
		if q.Prefix == "" {
			of, err = d.describe(ctx, &i)
		}
		if errors.Is(err, meta.ErrNotFound) { // deleted meanwhile
			continue
		}
		if err != nil {
			return api.TagPage{}, err
		}
		i.PushedBy = actor(v, i.PushedBy)
		i.Uncounted = uncounted
		answer.Items = append(answer.Items, i)
		platforms = append(platforms, of)
	}
	c.addPlatforms(ctx, answer.Items, platforms)
	return answer, nil
}

// tagPattern returns the pattern of a filter for tags. Its error is an [api.ErrInvalid].
func tagPattern(f api.Filter) (pattern naming.TagPattern, err error) {
	pattern = naming.TagPattern(cmp.Or(naming.Tag(f.Match), "*"))
	if f.Search {
		pattern, err = naming.TagSearch(string(pattern))
	} else {
		err = pattern.Check()
	}
	if err != nil {
		return "", fmt.Errorf("%w: %w", api.ErrInvalid, err)
	}
	return pattern, nil
}

// An imageDescriber describes the images on one page. It reads each image once, however many tags it has.
type imageDescriber struct {
	*Catalog
	tags  func(meta.Tag) (meta.ListedTag, error)
	pulls func(meta.Tag, digest.Digest) (meta.Pulls, error)
	known map[digest.Digest]imageSummary
	read  int // bytes of manifests

	denials map[digest.Digest]string // nil if the repository denies no image
	reasons KeepReasons              // nil if the page has none
}

func (c *Catalog) newDescriber(repo meta.RepoName, images int) *imageDescriber {
	d := &imageDescriber{Catalog: c, pulls: c.Meta.PullsIn(repo), known: make(map[digest.Digest]imageSummary, images)}
	d.tags = c.Meta.TagsIn(repo, d.needsManifest)
	if c.checker.MayDeny(repo) {
		d.denials = map[digest.Digest]string{}
	}
	return d
}

// needsManifest reports whether the manifest of an image must be read.
func (d *imageDescriber) needsManifest(image digest.Digest) bool {
	_, known := d.known[image]
	return !known && d.read < pageBytesMax
}

// lookUp reads the metadata of a tag, or of an image without a tag.
func (d *imageDescriber) lookUp(i *api.TaggedImage) (t meta.ListedTag, err error) {
	if i.Tag != "" {
		return d.tags(i.Tag)
	}
	t.Digest, t.Time = i.Digest, i.Pushed
	if t.Pulls, err = d.pulls("", i.Digest); err == nil && d.needsManifest(i.Digest) {
		t.Manifest, err = d.Meta.Manifest(i.Repository, i.Digest)
	}
	return t, err
}

// An imageSummary is the part of a manifestTree that a list shows.
type imageSummary struct {
	kind, label, actor string
	bytes              int64
	platforms          []platform
	parts              []digest.Digest // only if the page has reasons
}

// describe adds what a list shows of an image, except the platforms, which it returns for addPlatforms.
func (d *imageDescriber) describe(ctx context.Context, i *api.TaggedImage) ([]platform, error) {
	t, err := d.lookUp(i)
	if err != nil {
		return nil, err
	}
	if d.needsManifest(t.Digest) {
		if d.known[t.Digest], err = d.summarize(ctx, i.Repository, t.Manifest); err != nil {
			return nil, fmt.Errorf("read image %s in %s: %w", t.Digest, i.Repository, err)
		}
	}
	if _, known := d.denials[t.Digest]; !known && d.denials != nil {
		d.denials[t.Digest], err = d.checker.Denial(i.Repository, t.Digest)
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return nil, err
		}
	}
	s := d.known[t.Digest]
	i.Denied = d.denials[t.Digest]
	i.Digest = t.Digest
	i.Type = s.kind
	i.Bytes = s.bytes
	i.LastPulled = t.Pulls.Last
	i.Pulls = t.Pulls.Count
	i.Kind = cmp.Or(s.label, api.ArtifactKind(i.Tag, "", nil))
	i.Pushed = t.Time
	i.PushedBy = cmp.Or(t.Actor, s.actor)
	if d.reasons != nil {
		i.Kept = d.reasons(i.Tag, append([]digest.Digest{i.Digest}, s.parts...))
	}
	return s.platforms, nil
}

// A plainImage is the summary of a manifest that is neither an index nor an artifact, so it never changes.
type plainImage struct {
	bytes  int64
	config [sha256.Size]byte
}

// summarize returns the summary of a manifest. It parses a plain image only once.
func (d *imageDescriber) summarize(ctx context.Context, repo meta.RepoName, m meta.Manifest) (imageSummary, error) {
	if image, known := d.images.get(m.Digest); known {
		d.read += len(m.Payload)
		config := digest.Digest("sha256:" + hex.EncodeToString(image.config[:]))
		return imageSummary{actor: m.Actor, bytes: image.bytes, platforms: []platform{{config: config}}}, ctx.Err()
	}
	o, err := d.outline(ctx, repo, m)
	if err != nil {
		return imageSummary{}, err
	}
	d.read += o.partsBytes
	s := imageSummary{kind: o.kind, label: o.label, actor: m.Actor, bytes: o.bytes(), platforms: o.storedPlatforms()}
	if d.reasons != nil {
		s.parts = o.manifests
	}
	if o.parts == 0 && len(o.configs) == 1 && strings.HasPrefix(o.configs[0].String(), "sha256:") {
		config, _ := hex.DecodeString(o.configs[0].Encoded()) // the parser has checked the digest
		d.images.add(m.Digest, plainImage{s.bytes, [sha256.Size]byte(config)})
	}
	return s, nil
}

// addPlatforms adds the platforms of the images on a page. The configuration of an image may be on another node, so
// several are read at the same time. After [patience], the platforms that are not known yet are left out.
func (c *Catalog) addPlatforms(ctx context.Context, items []api.TaggedImage, platforms [][]platform) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	var readers sync.WaitGroup
	var taken atomic.Int64
	for range min(readsMax, len(items)) {
		readers.Go(func() {
			for i := taken.Add(1) - 1; i < int64(len(items)); i = taken.Add(1) - 1 {
				items[i].Platforms = c.names(ctx, items[i].Repository, platforms[i])
			}
		})
	}
	readers.Wait()
}

// A listedImage is on a page, and everything else about it is still to be read.
type listedImage struct {
	tag    meta.Tag      // "" for an image without a tag
	digest digest.Digest // only of an image without a tag
	pushed time.Time
}

// addImages puts the tags on a page, or the images without a tag, if the query is about them.
func (c *Catalog) addImages(
	ctx context.Context, v api.Viewer, q api.TagsQuery, pattern naming.TagPattern, p *pageBuilder[listedImage],
) error {
	if !indexSuffices(q.Filter) || q.Untagged {
		done, err := c.scan(ctx)
		if err != nil {
			return err
		}
		defer done()
	}
	age, err := newAgeFilter(ctx, c.Meta.DB, v, q.Repository, q.Filter)
	if err != nil {
		return err
	}
	add := func(u meta.ImageUse) {
		if large := q.Larger == 0 || u.Bytes > q.Larger; large && age.passes(u) {
			name := cmp.Or(string(u.Tag), u.Digest.String())
			p.add(rankOf(q.Sort, name, u.Bytes, u.Pushed), listedImage{u.Tag, u.Digest, u.Pushed})
		}
	}
	if q.Untagged {
		return c.Meta.EachUntagged(q.Repository, add)
	}
	want := age.want
	want.Bytes = q.Sort == api.BySize || q.Larger > 0
	return c.Meta.EachTag(q.Repository, startAfter(q.Filter, p.after, ""), want, func(u meta.ImageUse) bool {
		hidden := q.HideAttached && isAttached(u.Tag)
		if !hidden && pattern.Matches(string(u.Tag)) {
			add(u)
		}
		return !byName(q.Filter) || !p.full()
	})
}

// byName reports whether the list has the order of the index, so that a full page ends the search.
func byName(f api.Filter) bool { return f.Sort == "" || f.Sort == api.ByName }

// indexSuffices reports whether the index alone finds the items of a page.
func indexSuffices(f api.Filter) bool {
	return byName(f) && f.Match == "" && f.Before.IsZero() && f.Larger == 0 && f.Idle.IsZero()
}

// eachTag calls f for the tags that match a pattern, sorted by name, until f returns false.
func (c *Catalog) eachTag(
	ctx context.Context, q api.TagsQuery, pattern naming.TagPattern, from sortKey, f func(meta.Tag) (bool, error),
) error {
	last := startAfter(q.Filter, from, q.Prefix)
	for more := true; more; {
		var tags []meta.Tag
		var err error
		if tags, more, err = c.Meta.Tags(q.Repository, last, min(readMax, limit(q.Filter)+1)); err != nil {
			return err
		}
		for _, tag := range tags {
			last = string(tag)
			if beyondPrefix(last, q.Prefix) {
				return ctx.Err()
			}
			if !strings.HasPrefix(last, q.Prefix) || !pattern.Matches(last) {
				continue
			}
			if goOn, err := f(tag); err != nil || !goOn {
				return err
			}
		}
		if err := ctx.Err(); err != nil {
			return err
		}
	}
	return nil
}

// TagNames returns the first tags of a repository that the text of a search box finds, sorted by name, and at most
// limit. more reports whether it finds others.
func (c *Catalog) TagNames(ctx context.Context, v api.Viewer, repo meta.RepoName, search string, limit int) (
	tags []meta.Tag, more bool, err error,
) {
	pattern, invalid := tagPattern(api.Filter{Match: search, Search: true})
	if err := cmp.Or(checkVisible(ctx, v, repo), invalid); err != nil {
		return nil, false, err
	}

	done, err := c.scan(ctx)
	if err != nil {
		return nil, false, err
	}
	defer done()
	q := api.TagsQuery{Repository: repo, Limit: readMax}
	err = c.eachTag(ctx, q, pattern, sortKey{}, func(tag meta.Tag) (bool, error) {
		if more = len(tags) == limit; !more {
			tags = append(tags, tag)
		}
		return !more, nil
	})
	return tags, more, err
}

// startAfter returns the name after which to read: no item of the page stands before it.
func startAfter(f api.Filter, from sortKey, prefix string) string {
	if byName(f) && from.name > prefix {
		return from.name
	}
	if prefix == "" {
		return ""
	}
	// The name that is the prefix itself must be found, too, so begin just before it.
	return prefix[:len(prefix)-1] + string(prefix[len(prefix)-1]-1) + "~"
}

// beyondPrefix reports whether name and all names after it are beyond those that begin with prefix.
func beyondPrefix(name, prefix string) bool { return name > prefix && !strings.HasPrefix(name, prefix) }
