package bundle

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/graph"
	"skerry.dev/skerry/appliance/oci/manifest"
)

// noteReferrer remembers a loaded manifest for listReferrers, if it has a subject.
func (p *loadStep) noteReferrer() error {
	w := p.manifest
	if p.To.foreign == nil || w.subject == "" {
		return nil
	}
	if p.unread != nil {
		return damagedSourceError{p.unread}
	}
	m := manifest.Stored(p.payload)
	p.referrer = &ocispec.Descriptor{
		MediaType: w.MediaType, Digest: w.Digest, Size: int64(len(p.payload)),
		ArtifactType: referencesOf(m).artifact, Annotations: m.Annotations,
	}
	return nil
}

// listReferrers makes the loaded referrers of a repository visible to clients.
func (p *loadStep) listReferrers(ctx context.Context) error {
	if err := p.awaitTurn(ctx); err != nil {
		return err
	}
	referrers := map[digest.Digest][]ocispec.Descriptor{}
	for step := p.previous; step != nil; step = step.previous {
		if step.referrer != nil {
			subject := step.manifest.subject
			referrers[subject] = slices.Insert(referrers[subject], 0, *step.referrer)
		}
	}
	for _, subject := range slices.Sorted(maps.Keys(referrers)) {
		err := p.To.addReferrers(ctx, p.repo.name, subject, referrers[subject])
		if p.To.rejects(err) || errors.Is(err, errTagTaken) {
			p.result.Rejected = append(p.result.Rejected, Refusal{
				Name: p.repo.name + ":" + string(graph.FallbackTag(subject)),
				Why:  "clients cannot find the signatures and other referrers that this tag must list: " + err.Error(),
			})
		} else if err != nil {
			return err
		}
	}
	return nil
}

var errTagTaken = errors.New("an image has the tag; give the image another tag, remove this one, and load again")

// addReferrers adds manifests to the index under the fallback tag of their subject, unless the registry has the
// referrers API. It keeps the entries that the index has.
func (t Target) addReferrers(
	ctx context.Context, repository string, subject digest.Digest, referrers []ocispec.Descriptor,
) error {
	text, _, err := t.read(ctx, repository, "referrers/"+subject.String())
	if err != nil && !unsupported(err) || len(manifest.Stored(text).Manifests) > 0 {
		return err
	}
	tag := string(graph.FallbackTag(subject))
	text, err = t.Tagged(ctx, repository, tag)
	if t.unreadable(err) {
		if exists, known := t.tagExists(ctx, repository, tag, err); known && !exists {
			err = nil
		}
	}
	if err != nil {
		return err
	}
	old := manifest.Stored(text)
	if text != nil &&
		(old.Manifests == nil || slices.ContainsFunc(old.Manifests, hasPlatform) || digest.FromBytes(text) == subject) {
		return errTagTaken
	}
	index := ocispec.Index{
		SchemaVersion: 2, MediaType: ocispec.MediaTypeImageIndex,
		Manifests: old.Manifests, Annotations: old.Annotations,
	}
	for _, r := range referrers {
		if !slices.ContainsFunc(index.Manifests, func(listed ocispec.Descriptor) bool { return listed.Digest == r.Digest }) {
			index.Manifests = append(index.Manifests, r)
		}
	}
	if len(index.Manifests) == len(old.Manifests) {
		return nil
	}
	if text, err = json.Marshal(index); err != nil {
		return err
	}
	m := Manifest{Digest: digest.FromBytes(text), MediaType: index.MediaType}
	return t.putEach(ctx, repository, m, text, []string{tag})
}
