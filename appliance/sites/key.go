package sites

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/plain"
)

// fingerprintPrefix tells the fingerprint of a centre's key from that of a CA.
const fingerprintPrefix = "centre:"

// A KeyHash is the SHA-256 of a public key in PEM, in hexadecimal. A site trusts the key of its centre by this hash.
type KeyHash string

// HashKey returns the hash of a public key in PEM.
func HashKey(public string) KeyHash {
	sum := sha256.Sum256([]byte(public))
	return KeyHash(hex.EncodeToString(sum[:]))
}

// ParseFingerprint is the reverse of [KeyHash.Fingerprint].
func ParseFingerprint(text string) (KeyHash, error) {
	text = strings.ToLower(plain.Unquote(text))
	if strings.HasPrefix(text, "sha256:") {
		return "", fmt.Errorf("this is the fingerprint of a CA; run skerry key list at the centre, "+
			"and copy the fingerprint that starts with %q", fingerprintPrefix)
	}
	hash := strings.TrimPrefix(text, fingerprintPrefix)
	if raw, err := hex.DecodeString(hash); err != nil || len(raw) != sha256.Size {
		return "", fmt.Errorf("fingerprint %.100q: expected %s and 64 hexadecimal digits; run skerry key list at the centre",
			text, fingerprintPrefix)
	}
	return KeyHash(hash), nil
}

// Fingerprint returns the hash as people copy it.
func (h KeyHash) Fingerprint() string { return fingerprintPrefix + string(h) }

// ID returns the beginning of the hash, for reports. It tells the keys of one centre apart, but proves nothing.
func (h KeyHash) ID() string {
	const idLength = 16
	return string(h[:min(len(h), idLength)])
}

// A Handover is a key of a centre, signed by the key before it.
type Handover struct {
	PublicKey string `json:"publicKey"`           // in PEM
	Signature []byte `json:"signature,omitempty"` // of [Handover.Text]; absent if no key hands over to this one
}

// Text returns what the earlier key signs. It is not JSON, so it cannot count as a state.
func (h Handover) Text() []byte { return fmt.Appendf(nil, "skerry centre handover 1 %q", h.PublicKey) }

// A Chain has keys of a centre, the oldest first. It needs no protection on its way.
type Chain []Handover

// Leads reports whether a site that trusts a key may trust the key to, which is in PEM. That is the case if both are
// the same key, or if signed handovers lead from one to the other. So a site never returns to an earlier key.
func (c Chain) Leads(trusted KeyHash, to string) bool {
	if HashKey(to) == trusted {
		return true
	}
	at := slices.IndexFunc(c, func(h Handover) bool { return HashKey(h.PublicKey) == trusted })
	for ; at >= 0 && at+1 < len(c); at++ {
		next := c[at+1]
		if !bundle.SignedBy(c[at].PublicKey, next.Text(), next.Signature) {
			return false
		}
		if next.PublicKey == to {
			return true
		}
	}
	return false
}
