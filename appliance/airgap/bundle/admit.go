package bundle

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/trust"
	"skerry.dev/skerry/meta"
)

// An Arrival is an image that is about to be loaded, with the data that the image policy needs to check its signatures.
type Arrival struct {
	// Repository is the name under which the image was signed, including the host.
	Repository string
	Tag        string // "" if the image has no tag
	Digest     digest.Digest
	// Into is the repository into which the image would be loaded.
	Into       string
	Signatures []Signature
}

// A Signature is a manifest that is attached to an image, with the blobs that hold the signatures.
type Signature struct {
	Manifest []byte
	Blobs    map[digest.Digest][]byte
}

// signatureBytesMax limits how many bytes of signatures are read for one image.
const signatureBytesMax = 512 << 10

// parsedManifest is a manifest that has been read from the source and parsed.
type parsedManifest struct {
	Manifest
	references
	payload  []byte
	attached bool // it is no image, but belongs to one, like a signature
}

func attached(m Manifest, payload []byte) bool {
	if len(m.Tags) == 0 {
		return trust.Attached("", payload)
	}
	return !slices.ContainsFunc(m.Tags, func(tag string) bool { return !trust.Attached(tag, payload) })
}

// attachedTo returns the digest of the manifest to which m is attached, or "".
func (m parsedManifest) attachedTo() digest.Digest {
	if m.subject != "" {
		return m.subject
	}
	for _, tag := range m.Tags {
		if image := meta.Tag(tag).About(m.Digest); image != "" {
			return image
		}
	}
	return ""
}

// origin returns the name under which the images of the repository were signed. A repository that mirrors an upstream
// has the upstream's name. The own repositories of the registry that made the bundle have the host localhost.
func (r Repository) origin() string {
	if strings.HasPrefix(r.Name, "localhost/") {
		return cmp.Or(r.From, r.Name)
	}
	return cmp.Or(r.Upstream(), "localhost/"+r.Name)
}

// admit returns the manifests of a repository that the image policy allows. An image is checked under each of its
// names. The children of an index are allowed with the index. An attached manifest is refused with its image.
func (j *loadJob) admit(
	ctx context.Context, r Repository, into string, all []parsedManifest,
) ([]parsedManifest, error) {
	in := map[digest.Digest]bool{}
	refused := map[digest.Digest]bool{}
	for i := range slices.Backward(all) { // backwards, so that an index is decided before its children
		m := &all[i]
		if m.attached {
			continue
		}
		named, err := j.askFor(ctx, r, into, m, all)
		if err != nil {
			return nil, err
		}
		if !named && !in[m.Digest] {
			refused[m.Digest] = true
			continue
		}
		m.Child = !named
		for _, child := range m.manifests {
			in[child.Digest] = true
		}
	}
	return withoutRefused(all, refused), nil
}

// withoutRefused drops the refused manifests with their attachments, which it adds to refused.
func withoutRefused(all []parsedManifest, refused map[digest.Digest]bool) []parsedManifest {
	return slices.DeleteFunc(all, func(m parsedManifest) bool {
		if m.attached && refused[m.attachedTo()] {
			refused[m.Digest] = true // manifests that are attached to m come later, and are refused too
		}
		return refused[m.Digest]
	})
}

// askFor calls Admit for each name of an image, and removes the refused tags from m. It reports whether at least one
// name is allowed.
func (j *loadJob) askFor(
	ctx context.Context, r Repository, into string, m *parsedManifest, all []parsedManifest,
) (bool, error) {
	tags := m.Tags
	if len(tags) == 0 && !m.Child {
		tags = []string{""}
	}
	m.Tags = nil
	named := false
	for _, tag := range tags {
		a := Arrival{
			Repository: r.origin(), Tag: tag, Digest: m.Digest, Into: into, Signatures: j.signatures(m.Digest, all),
		}
		why, err := j.Admit(ctx, a)
		if err != nil {
			return false, err
		}
		if why != "" {
			name := into + "@" + m.Digest.String()
			if tag != "" {
				name = into + ":" + tag
			}
			j.report.Refused = append(j.report.Refused, Refusal{Name: name, Why: why})
			continue
		}
		named = true
		if tag != "" {
			m.Tags = append(m.Tags, tag)
		}
	}
	return named, nil
}

// signatures returns the signatures that the source has for a manifest, up to signatureBytesMax. The smallest come
// first, because attestations have the same type and would use up the limit.
func (j *loadJob) signatures(of digest.Digest, all []parsedManifest) (found []Signature) {
	var candidates []parsedManifest
	for _, m := range all {
		if m.attached && m.attachedTo() == of && (slices.Contains(m.Tags, trust.Tag(of)) || trust.Beside(m.artifact)) {
			candidates = append(candidates, m)
		}
	}
	slices.SortStableFunc(candidates, func(a, b parsedManifest) int { return cmp.Compare(a.blobBytes(), b.blobBytes()) })
	left := int64(signatureBytesMax)
	for _, m := range candidates {
		if left -= int64(len(m.payload)); left < 0 {
			break
		}
		s := Signature{Manifest: m.payload, Blobs: map[digest.Digest][]byte{}}
		for _, b := range m.blobs {
			if !trust.Signs(b.MediaType) || b.Size > left {
				continue
			}
			left -= b.Size
			if text, err := j.from.Document(b.Digest); err == nil { // a blob that cannot be read proves nothing
				s.Blobs[b.Digest] = text
			}
		}
		found = append(found, s)
	}
	return found
}

func (m parsedManifest) blobBytes() (sum int64) {
	for _, b := range m.blobs {
		sum += b.Size
	}
	return sum
}
