package carrier

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/oci/graph"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/appliance/trust"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/tagmove"
)

// A Room returns why blobs of these sizes do not fit into the registry of a site, or "".
type Room func(ctx context.Context, sizes map[digest.Digest]int64) (full string, err error)

// Load loads those of the missing images that the disk has. It sets only the tags of signatures, and of these none that
// the site has set itself. It loads nothing for a rollout that does not fit. If that happens, or if images are damaged,
// it loads the others and returns an error.
func (d Disk) Load(
	ctx context.Context, l bundle.Loader, room Room, missing []api.DiskImage,
) (r bundle.LoadReport, err error) {
	if len(missing) == 0 {
		return r, nil
	}
	if r, err = d.load(ctx, l, room, missing); err != nil && d.Present() != nil {
		err = fmt.Errorf("%s was removed during the read; connect the disk, and run the same command again", d)
	}
	return r, err
}

func (d Disk) load(
	ctx context.Context, l bundle.Loader, room Room, missing []api.DiskImage,
) (r bundle.LoadReport, err error) {
	if list, err := read(d.path(listName)); err != nil || len(list) == 0 && !bundle.IsBundle(string(d)) {
		return r, err
	}
	b, err := bundle.Open(string(d), nil)
	if err != nil {
		return r, fmt.Errorf("the disk is corrupt, run skerry site write at the centre again: %w", err)
	}
	s, full, err := fitting(ctx, b, room, missing)
	if err != nil {
		return r, err
	}
	for _, repository := range b.Repositories() {
		if err := s.add(ctx, l.To, repository); err != nil {
			return r, err
		}
	}
	l.BareIndexes = true // the site finds the blocked platform there, and stops waiting for the image
	l.To.HTTP = &http.Client{Transport: rolloutTransport{l.To.HTTP.Transport}}
	switch r, err = l.Load(ctx, s); {
	case err != nil:
		return r, err
	case full != "":
		return r, fmt.Errorf("%s; make room, and read the disk again", full)
	case len(r.Damaged) == 0:
		return r, nil
	case b.Based() && r.LacksBlobs:
		return r, fmt.Errorf("the disk leaves out a layer that this site has lost, and the next disk brings it: %s: %s",
			r.Damaged[0].Name, r.Damaged[0].Why)
	}
	return r, fmt.Errorf("the disk is corrupt, run skerry site write at the centre again: %s: %s",
		r.Damaged[0].Name, r.Damaged[0].Why)
}

// fitting selects the images of the rollouts that fit, one rollout after the other. So a large rollout does not keep
// the others from the site. full says why the first of the other rollouts does not fit.
func fitting(
	ctx context.Context, b *bundle.Bundle, room Room, missing []api.DiskImage,
) (s *siteBundle, full string, err error) {
	s = &siteBundle{
		Bundle: b, sources: map[meta.RepoName]graph.Source{}, sizes: map[digest.Digest]int64{},
		needed: map[sites.Ref][]string{}, blobs: map[digest.Digest]int64{},
	}
	for _, r := range b.Repositories() {
		s.sources[meta.RepoName(r.Name)] = lenientSource{bundle.Graph(b, r)}
	}
	for _, blob := range b.Blobs() {
		s.sizes[blob.Digest] = blob.Size
	}
	rollouts := map[string][]api.DiskImage{}
	for _, i := range missing {
		rollouts[i.Rollout] = append(rollouts[i.Rollout], i)
	}
	for _, name := range slices.Sorted(maps.Keys(rollouts)) {
		more := *s
		more.needed = maps.Clone(s.needed)
		more.blobs = maps.Clone(s.blobs)
		for _, i := range rollouts[name] {
			if err := more.need(ctx, i); err != nil {
				return nil, "", err
			}
		}
		why := ""
		if len(more.blobs) > len(s.blobs) {
			if why, err = room(ctx, more.blobs); err != nil {
				return nil, "", err
			}
		}
		full = cmp.Or(full, why)
		if why == "" {
			s = &more
		}
	}
	return s, full, nil
}

// A siteBundle is the part of a bundle that one site needs.
type siteBundle struct {
	*bundle.Bundle
	sources      map[meta.RepoName]graph.Source
	sizes        map[digest.Digest]int64 // of all blobs of the bundle
	needed       map[sites.Ref][]string  // the manifests, with their attachment tags
	blobs        map[digest.Digest]int64 // the sizes of the blobs that the bundle has for the needed manifests
	repositories []bundle.Repository
}

// Based returns false, so that a lost layer stops only the images that need it.
func (s *siteBundle) Based() bool { return false }

// Repositories implements [bundle.Source].
func (s *siteBundle) Repositories() []bundle.Repository { return s.repositories }

// Made implements [bundle.Source]. The order of the states decides what is newer, and no clock.
func (s *siteBundle) Made() time.Time { return time.Time{} }

// need selects the parts of an image that the bundle has. The site reports the others as missing.
func (s *siteBundle) need(ctx context.Context, on api.DiskImage) error {
	from := s.sources[on.Repository]
	if from == nil {
		return nil
	}
	i := sites.Image{Repository: on.Repository, Digest: on.Digest, Extras: on.With, Attached: on.Attached}
	g, err := i.Walk(ctx, from, on.Platforms)
	if err != nil && !errors.Is(err, graph.ErrAbsent) {
		return err
	}
	for _, n := range g.Nodes {
		ref := sites.Ref{Repository: i.Repository, Digest: n.Digest}
		// With a list, the site sets the other tags itself, if its image policy admits the manifest.
		tags := slices.DeleteFunc(n.Tags, func(tag string) bool {
			return !trust.IsAttachmentTag(tag) || i.Attached != nil && !trust.Attached(tag, n.Payload)
		})
		s.needed[ref] = slices.Concat(s.needed[ref], tags)
		for _, b := range slices.Concat(n.Blobs, n.Optional) {
			if size, here := s.sizes[b.Digest]; here {
				s.blobs[b.Digest] = size
			}
		}
	}
	return nil
}

// lenientSource lets a walk pass over a corrupt manifest. The manifest is selected without parts, so the load reports
// it.
type lenientSource struct{ graph.Source }

// Manifest implements [graph.Source].
func (s lenientSource) Manifest(ctx context.Context, d digest.Digest) (mediaType string, payload []byte, err error) {
	mediaType, payload, err = s.Source.Manifest(ctx, d)
	if err != nil && !errors.Is(err, graph.ErrAbsent) {
		return "", nil, nil
	}
	return mediaType, payload, err
}

// add adds the needed manifests of a repository.
func (s *siteBundle) add(ctx context.Context, to bundle.Target, r bundle.Repository) (err error) {
	local := func(tag string) bool {
		if err != nil {
			return true
		}
		var history []meta.TagEvent
		history, err = to.History(ctx, r.Name, tag)
		if f, is := errors.AsType[*api.Failure](err); is && f.Code == http.StatusNotFound {
			err = nil
		}
		return tagmove.Decide(tagmove.Request{Transfer: tagmove.Rollout, History: history}) == tagmove.Keep
	}
	kept := bundle.Repository{Name: r.Name}
	for _, m := range r.Manifests {
		if tags, needed := s.needed[sites.Ref{Repository: meta.RepoName(r.Name), Digest: m.Digest}]; needed {
			m.Tags = slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(tags))), local)
			m.Current = m.Tags // the revision has them
			kept.Manifests = append(kept.Manifests, m)
		}
	}
	if len(kept.Manifests) > 0 {
		s.repositories = append(s.repositories, kept)
	}
	return err
}

// rolloutTransport lets the registry record that a rollout has brought the images, so that a rollout may remove them
// (I11).
type rolloutTransport struct{ http.RoundTripper }

// RoundTrip implements [http.RoundTripper].
func (t rolloutTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Header.Set(auth.HeaderWhy, string(meta.WayRolloutDisk))
	return t.RoundTripper.RoundTrip(r)
}
