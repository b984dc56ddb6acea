package bundle

import (
	"context"
	"fmt"
	"net/http"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/graph"
	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/trust"
)

// A Recaller is a [Source] that has tags without their manifests, because an earlier source contained the images.
type Recaller interface {
	// Recalled returns the tags whose manifests the source lacks.
	Recalled() []Named
}

func (j *loadJob) recalled() []Named {
	if from, is := j.from.(Recaller); is {
		return from.Recalled()
	}
	return nil
}

// setRecalledTags sets the recalled tags of the source on the images that the registry already has. Then it
// sets the tags that wait for the gate.
func (p *loadStep) setRecalledTags(ctx context.Context) error {
	for _, n := range p.recalled() {
		into := p.Into(n.Repository)
		if p.To.foreign != nil && n.Tag == string(graph.FallbackTag(n.Digest)) { // see withoutFallbackTags
			n.Tag = p.useKeepTag(n.Digest)
		}
		if err := p.repeatIfRaced(func() error { return p.tag(ctx, n, into) }); p.To.rejects(err) {
			p.result.Rejected = append(p.result.Rejected, Refusal{Name: into + ":" + n.Tag, Why: err.Error()})
		} else if err != nil {
			return err
		}
	}
	return p.setGatedTags(ctx)
}

// tag adds a tag to an image in the registry, if Admit allows it. If the registry lacks the image, tag reports it as
// lacking.
func (p *loadStep) tag(ctx context.Context, n Named, into string) error {
	if blocked, err := p.To.hasBlock(ctx, into, n.Digest); err != nil {
		return err
	} else if blocked {
		p.result.Refused = append(p.result.Refused, blockRefusal(into+":"+n.Tag, n.Digest))
		return nil
	}
	tags, err := p.tagsToSet(ctx, into, Manifest{Digest: n.Digest, Tags: []string{n.Tag}})
	if err != nil || len(tags) == 0 {
		return err
	}
	payload, mediaType, err := p.To.read(ctx, into, "manifests/"+n.Digest.String())
	if err != nil {
		return err
	}
	if payload == nil {
		p.result.Lacking = append(p.result.Lacking, into+":"+n.Tag)
		return nil
	}
	if in, err := p.admitsNewTag(ctx, n, into); err != nil || !in {
		return err
	}
	return p.pushWithTags(ctx, into, Manifest{Digest: n.Digest, MediaType: mediaType}, payload, tags[0])
}

// admitsNewTag reports whether Admit allows a new tag for an image that the registry already has. It takes the
// signatures from the registry.
func (p *loadStep) admitsNewTag(ctx context.Context, n Named, into string) (bool, error) {
	if p.Admit == nil {
		return true, nil
	}
	from := Repository{Name: n.Repository, From: n.From}
	a := Arrival{Repository: from.origin(), Tag: n.Tag, Digest: n.Digest, Into: into}
	var err error
	if a.Signatures, err = p.To.signatures(ctx, into, n.Digest); err != nil {
		return false, err
	}
	why, err := p.Admit(ctx, a)
	if err == nil && why != "" {
		p.result.Refused = append(p.result.Refused, Refusal{Name: into + ":" + n.Tag, Why: why})
	}
	return why == "", err
}

// read returns the body and the media type of the path what in a repository. It returns nil if the answer is 404.
func (t Target) read(ctx context.Context, repository, what string) (text []byte, mediaType string, err error) {
	return t.readUpTo(ctx, repository, what, manifestBytesMax)
}

func (t Target) readUpTo(ctx context.Context, repository, what string, bytesMax int) ([]byte, string, error) {
	answer, err := t.do(ctx, http.MethodGet, repository, what, nil, 0, nil)
	if err != nil {
		return nil, "", err
	}
	defer answer.Body.Close()
	if t.blocks == rejectBlocked && saysBlocked(answer) {
		return nil, "", ErrBlocked
	}
	switch answer.StatusCode {
	case http.StatusOK:
		text, err := plain.ReadAll(answer.Body, what, bytesMax)
		return text, answer.Header.Get("Content-Type"), err
	case http.StatusNotFound:
		return nil, "", nil
	}
	return nil, "", refusal(fmt.Sprintf("read %s of %s", what, repository), answer)
}

// signatures returns the signatures that the registry has for a manifest, up to signatureBytesMax.
func (t Target) signatures(ctx context.Context, repository string, of digest.Digest) (found []Signature, err error) {
	names := []string{trust.Tag(of)}
	list, _, err := t.read(ctx, repository, "referrers/"+of.String())
	if err != nil {
		return nil, err
	}
	var beside ocispec.Index
	if list != nil {
		if err := manifest.Decode(list, &beside); err != nil {
			return nil, fmt.Errorf("read what refers to %s: %w", of, err)
		}
	}
	for _, m := range beside.Manifests {
		if trust.Beside(m.ArtifactType) {
			names = append(names, m.Digest.String())
		}
	}
	left := int64(signatureBytesMax)
	for _, name := range names {
		text, _, err := t.read(ctx, repository, "manifests/"+name)
		if err != nil {
			return nil, err
		}
		if left -= int64(len(text)); text == nil || left < 0 {
			continue
		}
		s, err := t.signature(ctx, repository, text, &left)
		if err != nil {
			return nil, err
		}
		found = append(found, s)
	}
	return found, nil
}

// signature reads the signature blobs of a manifest, and subtracts their sizes from left. It skips the blobs that are
// larger than left.
func (t Target) signature(ctx context.Context, repository string, payload []byte, left *int64) (Signature, error) {
	s := Signature{Manifest: payload, Blobs: map[digest.Digest][]byte{}}
	for _, b := range manifest.Stored(payload).Layers {
		if !trust.Signs(b.MediaType) || b.Size > *left {
			continue
		}
		text, _, err := t.read(ctx, repository, "blobs/"+b.Digest.String())
		if err != nil {
			return s, err
		}
		if *left -= int64(len(text)); *left >= 0 { // the size in the manifest may be wrong
			s.Blobs[b.Digest] = text
		}
	}
	return s, nil
}
