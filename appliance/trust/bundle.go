package trust

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
)

// signPredicate is the type of the statement by which cosign signs an image. Statements of other types are
// attestations, which do not admit an image.
const signPredicate = "https://sigstore.dev/cosign/sign/v1"

// evidenceMax is how many log entries, and how many timestamps, of a bundle are read.
const evidenceMax = 4

// bundleDocument is a Sigstore bundle (sigstore_bundle.proto, as JSON), with the fields that are needed here.
type bundleDocument struct {
	Material struct {
		Certificate *rawBytes `json:"certificate"`
		Chain       struct {
			Certificates []rawBytes `json:"certificates"`
		} `json:"x509CertificateChain"`
		Entries []bundleEntry `json:"tlogEntries"`
		Times   struct {
			Stamps []struct {
				DER []byte `json:"signedTimestamp"`
			} `json:"rfc3161Timestamps"`
		} `json:"timestampVerificationData"`
	} `json:"verificationMaterial"`
	Envelope *struct {
		Type       string `json:"payloadType"`
		Payload    []byte `json:"payload"`
		Signatures []struct {
			Value []byte `json:"sig"`
		} `json:"signatures"`
	} `json:"dsseEnvelope"`
}

// rawBytes is a certificate in a bundle.
type rawBytes struct {
	DER []byte `json:"rawBytes"`
}

// errAttestation is returned for a statement that is no signature.
var errAttestation = errors.New("this is an attestation")

// IsBundle reports whether a media type is that of a Sigstore bundle.
func IsBundle(mediaType string) bool { return strings.HasPrefix(mediaType, bundleType) }

// BundleAttests reports whether the bundle in a layer is an attestation, and not a signature. It verifies nothing.
func BundleAttests(layer ocispec.Descriptor, blob func(ocispec.Descriptor) ([]byte, error)) (bool, error) {
	if layer.Size > signatureBytesMax {
		return true, nil
	}
	text, err := blob(layer)
	if err != nil {
		return false, err
	}
	s, err := readBundle(text)
	if err == nil {
		_, err = s.claim()
	}
	if errors.Is(err, errAttestation) {
		return true, nil
	}
	return false, err
}

// readBundle parses a signature in the format that cosign uses since version 3.
func readBundle(text []byte) (s Signature, err error) {
	var b bundleDocument
	if err := json.Unmarshal(text, &b); err != nil {
		return s, err
	}
	if b.Envelope == nil || len(b.Envelope.Signatures) != 1 {
		return s, errors.New("the bundle must have one statement with one signature")
	}
	s = Signature{payload: b.Envelope.Payload, value: b.Envelope.Signatures[0].Value, read: readStatement}
	// This is the pre-authentication encoding of DSSE.
	s.message = fmt.Appendf(nil, "DSSEv1 %d %s %d %s", len(b.Envelope.Type), b.Envelope.Type, len(s.payload), s.payload)
	chain := b.Material.Chain.Certificates
	if b.Material.Certificate != nil {
		chain = []rawBytes{*b.Material.Certificate}
	}
	for n, c := range chain {
		if n == 0 {
			s.certificate = c.DER
		} else {
			s.chain = append(s.chain, c.DER)
		}
	}
	entries := b.Material.Entries
	stamps := b.Material.Times.Stamps
	for _, e := range entries[:min(len(entries), evidenceMax)] {
		s.entries = append(s.entries, e.entry())
	}
	for _, stamp := range stamps[:min(len(stamps), evidenceMax)] {
		s.timestamps = append(s.timestamps, stamp.DER)
	}
	return s, nil
}

// readStatement parses the signed payload of a bundle, which is an in-toto statement about digests.
func readStatement(payload []byte) (c claim, err error) {
	var s struct {
		Predicate string `json:"predicateType"`
		Subjects  []struct {
			Digests map[string]string `json:"digest"`
		} `json:"subject"`
	}
	if err := json.Unmarshal(payload, &s); err != nil {
		return c, fmt.Errorf("read signed statement: %w", err)
	}
	if s.Predicate != signPredicate {
		return c, fmt.Errorf("%w (%s), not a signature", errAttestation, s.Predicate)
	}
	for _, one := range s.Subjects {
		for algorithm, hex := range one.Digests {
			c.digests = append(c.digests, digest.NewDigestFromEncoded(digest.Algorithm(algorithm), hex))
		}
	}
	return c, nil
}
