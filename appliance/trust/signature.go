package trust

import (
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/distribution/reference"
	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/manifest"
)

const (
	// signaturesMax is how many signatures of a manifest are read. signatureBytesMax is the largest size of one, and
	// signaturesBytesMax of all.
	signaturesMax      = 1024
	signaturesBytesMax = 32 << 20
	signatureBytesMax  = 1 << 20
)

// These are the media types and annotations of cosign (SIGNATURE_SPEC.md and BUNDLE_SPEC.md).
const (
	simpleType     = "application/vnd.dev.cosign.simplesigning.v1+json"
	bundleType     = "application/vnd.dev.sigstore.bundle" // followed by a version
	valueKey       = "dev.cosignproject.cosign/signature"
	certificateKey = "dev.sigstore.cosign/certificate"
	chainKey       = "dev.sigstore.cosign/chain"
	predicateKey   = "dev.sigstore.bundle.predicateType"
	logKey         = "dev.sigstore.cosign/bundle"
)

// A Signature is a signature of an image. Its content must not be trusted before a [Policy] has verified it.
type Signature struct {
	message     []byte // the signed bytes
	value       []byte // the cryptographic signature
	payload     []byte // the content of the message
	read        func(payload []byte) (claim, error)
	certificate []byte   // of the signer, in DER; nil if a plain key was used
	chain       [][]byte // the intermediate certificates, in DER
	entries     []*entry // in transparency logs
	timestamps  [][]byte // of value, as responses of RFC 3161
	err         error    // why the signature cannot be read
}

// A claim is the content of a signature.
type claim struct {
	digests []digest.Digest
	named   reference.Named // nil if the signature names no image
}

// covers reports whether the signature is for d.
func (c claim) covers(d digest.Digest) bool {
	return slices.Contains(c.digests, d)
}

// identity returns the name in the signature, or "".
func (c claim) identity() string {
	if c.named == nil {
		return ""
	}
	return c.named.String()
}

// Tag returns the tag that has the signatures of a manifest, if cosign before version 3 or skopeo has made them.
func Tag(d digest.Digest) string { return strings.Replace(d.String(), ":", "-", 1) + ".sig" }

// Beside reports whether a referrer with this artifact type may be a signature.
func Beside(artifactType string) bool {
	return strings.HasPrefix(artifactType, bundleType) || artifactType == "application/vnd.dev.cosign.artifact.sig.v1+json"
}

// Signs reports whether a blob with this media type is a signature, which [Read] needs.
func Signs(mediaType string) bool {
	return mediaType == simpleType || strings.HasPrefix(mediaType, bundleType)
}

// Attached reports whether a manifest only belongs to an image and cannot run, as signatures, attestations and SBOMs.
// Such manifests need no signature, because clients verify them when they read them. With a tag, the tag must be one
// that cosign derives from a digest. Without a tag, the manifest must refer to an image.
func Attached(tag string, payload []byte) bool {
	m, err := manifest.Read(payload)
	if err != nil || m.Config == nil || len(m.Manifests) > 0 {
		return false
	}
	artifact := m.Config.MediaType != "" && !manifest.IsImageConfig(m.Config.MediaType)
	if tag == "" {
		return artifact && m.Subject != nil
	}
	// cosign 2 gives its manifests the configuration of an image, so only their layers tell them apart.
	return IsAttachmentTag(tag) && (artifact || !slices.ContainsFunc(m.Layers, mayBeFilesystem))
}

// IsAttachmentTag reports whether cosign derives tag from a digest.
func IsAttachmentTag(tag string) bool {
	of, kind, _ := strings.Cut(tag, ".")
	_, err := digest.Parse(strings.Replace(of, "-", ":", 1))
	return err == nil && slices.Contains([]string{"sig", "att", "sbom"}, kind)
}

// mayBeFilesystem reports whether a layer is anything but a document.
func mayBeFilesystem(l ocispec.Descriptor) bool {
	t := l.MediaType
	document := Signs(t) || strings.HasPrefix(t, "text/") || strings.HasSuffix(t, "json") || strings.HasSuffix(t, "xml") ||
		t == "application/vnd.cyclonedx"
	return !document || strings.Contains(t, ".image.") // containerd ignores unknown suffixes of a layer's type
}

// Attests reports whether the annotations of a manifest declare an attestation of cosign 3, and not a signature.
func Attests(annotations map[string]string) bool {
	predicate := annotations[predicateKey]
	return predicate != "" && predicate != signPredicate
}

// Read returns the signatures in a manifest. It calls blob for their contents, which need not be verified. A signature
// that cannot be parsed is returned all the same, and never verifies. Read fails only if blob does.
func Read(payload []byte, blob func(ocispec.Descriptor) ([]byte, error)) (all []Signature, err error) {
	m := manifest.Stored(payload) // a signature proves itself, whichever layer has it
	if m.Layers == nil {
		if _, err := manifest.Read(payload); err != nil {
			return []Signature{{err: fmt.Errorf("read signatures: %w", err)}}, nil
		}
	}
	size := 0
	for _, l := range m.Layers {
		if !Signs(l.MediaType) {
			continue
		}
		if len(all) == signaturesMax || size > signaturesBytesMax {
			return append(all, Signature{err: fmt.Errorf("only the first %d signatures were read", len(all))}), nil
		}
		if l.Size > signatureBytesMax {
			all = append(all, Signature{err: fmt.Errorf("the signature is larger than %d bytes", signatureBytesMax)})
			continue
		}
		content, err := blob(l)
		if err != nil {
			return nil, err
		}
		size += len(content)
		all = append(all, readLayer(l, content))
	}
	return all, nil
}

// readLayer parses the signature in a layer.
func readLayer(l ocispec.Descriptor, content []byte) (s Signature) {
	var err error
	if l.MediaType == simpleType {
		s, err = readSimple(content, l.Annotations)
	} else {
		s, err = readBundle(content)
	}
	if err != nil {
		return Signature{err: fmt.Errorf("read signature: %w", err)}
	}
	return s
}

// readSimple parses a signature of skopeo, or of cosign before version 3.
func readSimple(payload []byte, notes map[string]string) (s Signature, err error) {
	s = Signature{message: payload, payload: payload, read: readPayload}
	if s.value, err = base64.StdEncoding.DecodeString(notes[valueKey]); err != nil || len(s.value) == 0 {
		return s, errors.New("missing " + valueKey + " annotation")
	}
	if text := notes[certificateKey]; text != "" {
		block, _ := pem.Decode([]byte(text))
		if block == nil {
			return s, errors.New("the certificate in the signature is not in PEM")
		}
		s.certificate = block.Bytes
	}
	for rest := []byte(notes[chainKey]); len(rest) > 0; {
		var block *pem.Block
		if block, rest = pem.Decode(rest); block == nil {
			break
		}
		s.chain = append(s.chain, block.Bytes)
	}
	if text := notes[logKey]; text != "" {
		s.entries = make([]*entry, 1)
		s.entries[0], err = readEntry([]byte(text))
	}
	return s, err
}

// Critical is the part of a signed text that names the image (containers-signature.json). Signatures of cosign and of
// GPG differ only in Type.
type Critical struct {
	Type  string `json:"type"`
	Image struct {
		Digest digest.Digest `json:"docker-manifest-digest"`
	} `json:"image"`
	Identity struct {
		Reference string `json:"docker-reference"`
	} `json:"identity"`
}

// readPayload parses the content of such a signature (containers-signature.json, with the type of cosign).
func readPayload(payload []byte) (c claim, err error) {
	var p struct {
		Critical Critical `json:"critical"`
	}
	if err := manifest.Decode(payload, &p); err != nil {
		return c, fmt.Errorf("read signature: %w", err)
	}
	if p.Critical.Type != "cosign container image signature" {
		return c, reasonf("Unrecognized signature type %s", p.Critical.Type)
	}
	if c.named, err = reference.ParseNormalizedNamed(p.Critical.Identity.Reference); err != nil {
		return c, fmt.Errorf("signature for identity %q: %w", p.Critical.Identity.Reference, err)
	}
	c.digests = []digest.Digest{p.Critical.Image.Digest}
	return c, nil
}

// leaf returns the certificate of the signer.
func (s Signature) leaf() (*x509.Certificate, error) {
	if s.certificate == nil {
		return nil, errors.New("missing " + certificateKey + " annotation: it was signed with a key, not a certificate")
	}
	c, err := x509.ParseCertificate(s.certificate)
	if err != nil {
		return nil, fmt.Errorf("parsing leaf certificate: %w", err)
	}
	return c, nil
}

// signer returns the key that made the signature.
func (s Signature) signer(all []key) (key, error) {
	for _, k := range all {
		if k.verifies(s.message, s.value) {
			return k, nil
		}
	}
	return key{}, errors.New("cryptographic signature verification failed: it is not by a key that is accepted")
}

// claim returns the content of the signature.
func (s Signature) claim() (claim, error) { return s.read(s.payload) }
