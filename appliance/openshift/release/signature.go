package release

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/ProtonMail/go-crypto/openpgp"
	pgperrors "github.com/ProtonMail/go-crypto/openpgp/errors"
	"github.com/ProtonMail/go-crypto/openpgp/packet"
	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/fips"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/trust"
)

const (
	keyBegins = "-----BEGIN PGP PUBLIC KEY BLOCK-----"
	// statementBytesMax limits the signed text, which may be compressed.
	statementBytesMax = 64 << 10
)

// openPGP computes fingerprints with SHA-1, and has its own code for some signatures.
const openPGP fips.Feature = "OpenPGP signatures of OpenShift releases"

// ErrOldSignature is returned for a signature in version 3 of the OpenPGP format. The vendor used it until 2023.
// Clusters can check it, but the library here cannot.
var ErrOldSignature = errors.New("it has version 3 of the OpenPGP format, which Skerry cannot check")

// Keys are public GPG keys. The zero value has none. Keys are safe for concurrent use.
type Keys struct{ ring openpgp.EntityList }

// ParseKeys parses public keys as gpg --export --armor writes them. Each text may have several blocks, and each block
// several keys.
func ParseKeys(armored ...string) (k Keys, err error) {
	for _, text := range armored {
		blocks := strings.Split(text, keyBegins)[1:]
		if len(blocks) == 0 {
			return Keys{}, errors.New("it is not a public GPG key: expected a text that begins with " + keyBegins)
		}
		for _, block := range blocks {
			var ring openpgp.EntityList
			openPGP.Run(func() { ring, err = openpgp.ReadArmoredKeyRing(strings.NewReader(keyBegins + block)) })
			if err == nil && len(ring) == 0 {
				err = errors.New("the block is empty")
			}
			if err != nil {
				return Keys{}, fmt.Errorf("the GPG key cannot be read: %w; export it again with gpg --export --armor", err)
			}
			k.ring = append(k.ring, ring...)
		}
	}
	return k, nil
}

// Fingerprints returns the fingerprint of each key, in capitals as gpg shows it.
func (k Keys) Fingerprints() (all []string) {
	for _, e := range k.ring {
		if f := fingerprint(e); !slices.Contains(all, f) {
			all = append(all, f)
		}
	}
	return all
}

func fingerprint(e *openpgp.Entity) string { return fmt.Sprintf("%X", e.PrimaryKey.Fingerprint) }

// Verify returns the fingerprint of the key that has signed the release image d, or an error if the signature is not
// valid. As for a cluster, now counts only if the signature has an end of its own. So a clock that is behind, or a key
// that has expired since, refuses no release.
func (k Keys) Verify(signature []byte, d digest.Digest, now time.Time) (signer string, err error) {
	openPGP.Run(func() { signer, err = k.verify(signature, d, now) })
	return signer, err
}

func (k Keys) verify(signature []byte, d digest.Digest, now time.Time) (string, error) {
	if isVersion3(signature) {
		return "", ErrOldSignature
	}
	m, err := openpgp.ReadMessage(bytes.NewReader(signature), k.ring, nil, nil)
	if err != nil {
		return "", fmt.Errorf("it is not a GPG signature: %w", err)
	}
	text, err := plain.ReadAll(m.UnverifiedBody, "the signed text", statementBytesMax) // also sets SignatureError
	// The library reports these two errors last, after the signature and the revocations have passed.
	dated := errors.Is(m.SignatureError, pgperrors.ErrKeyExpired) ||
		errors.Is(m.SignatureError, pgperrors.ErrSignatureExpired)
	switch {
	case err != nil:
		return "", fmt.Errorf("it cannot be read: %w", err)
	case !m.IsSigned:
		return "", errors.New("it is a GPG message without a signature")
	case m.SignedBy == nil:
		return "", fmt.Errorf("it was made with another key, %016X", m.SignedByKeyId)
	case m.Signature == nil || m.SignatureError != nil && !dated:
		return "", fmt.Errorf("it is not valid: %w", m.SignatureError)
	}
	if life := m.Signature.SigLifetimeSecs; life != nil {
		if end := m.Signature.CreationTime.Add(time.Duration(*life) * time.Second); *life > 0 && now.After(end) {
			return "", fmt.Errorf("it expired on %s", end.UTC().Format(time.DateOnly))
		}
	}
	if err := checkStatement(text, d); err != nil {
		return "", err
	}
	return fingerprint(m.SignedBy.Entity), nil
}

// isVersion3 reports whether a message has a signature packet of version 3.
func isVersion3(message []byte) bool {
	p := findPacket(message, signatureTag)
	return p != nil && bytes.HasPrefix(p.Contents, []byte{3})
}

// Subject returns the release image that a signature claims to sign. It does not verify the signature.
func Subject(signature []byte) (digest.Digest, error) {
	var statement struct {
		Critical trust.Critical `json:"critical"`
	}
	if p := findPacket(signature, literalTag); p != nil && findPacket(signature, signatureTag) != nil {
		parsed, _ := p.Parse() // after any error, the digest stays empty
		if text, is := parsed.(*packet.LiteralData); is {
			_ = json.NewDecoder(text.Body).Decode(&statement)
		}
	}
	if statement.Critical.Image.Digest.Validate() != nil {
		return "", errors.New("it is not the GPG signature of a release")
	}
	return statement.Critical.Image.Digest, nil
}

// The types of OpenPGP packets (RFC 4880, section 4.3).
const signatureTag, literalTag = 2, 11

// findPacket returns the first packet of a type in a message, or nil.
func findPacket(message []byte, tag uint8) *packet.OpaquePacket {
	var packets io.Reader = bytes.NewReader(message)
	var first packet.Packet
	openPGP.Run(func() { first, _ = packet.Read(bytes.NewReader(message)) }) // the caller reports an unreadable message
	if packed, is := first.(*packet.Compressed); is {
		packets = packed.Body
	}
	for r := packet.NewOpaqueReader(io.LimitReader(packets, statementBytesMax)); ; {
		p, err := r.Next()
		if err != nil {
			return nil
		}
		if p.Tag == tag {
			return p
		}
	}
}

// checkStatement returns an error unless the signed text is about d. It refuses unknown fields, because a cluster does.
func checkStatement(text []byte, d digest.Digest) error {
	var s struct {
		Critical trust.Critical `json:"critical"`
		Optional struct {
			Creator   string `json:"creator"`
			Timestamp int64  `json:"timestamp"`
		} `json:"optional"`
	}
	strict := json.NewDecoder(bytes.NewReader(text))
	strict.DisallowUnknownFields()
	if strict.Decode(&s) != nil || s.Critical.Type != "atomic container signature" || s.Critical.Identity.Reference == "" {
		return errors.New("the signed text does not describe an image")
	}
	if s.Critical.Image.Digest != d {
		return fmt.Errorf("it is for another image, %.80q", s.Critical.Image.Digest)
	}
	return nil
}
