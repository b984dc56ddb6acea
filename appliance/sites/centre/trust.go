package centre

import (
	"crypto/sha256"
	"fmt"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/meta"
)

// Trust signs that the certificates in ca identify the centre. It returns [meta.ErrNotFound] if the registry has never
// made a token for a site. Any node may call it.
func (c *Centre) Trust(q sites.TrustRequest, ca []byte) (t sites.Trust, err error) {
	id, _, err := c.identityAndEpoch()
	if err != nil {
		return t, err
	}
	if id.PrivateKey == "" {
		return t, fmt.Errorf("%w: this registry has no sites", meta.ErrNotFound)
	}
	t = sites.Trust{CA: string(ca), PublicKey: id.PublicKey}
	t.Signature, err = bundle.SignText(id.PrivateKey, t.Text(q))
	return t, err
}

// Made reports whether this registry has made a token. Any node may call it.
func (c *Centre) Made(token string) bool {
	t, err := sites.ParseToken(token)
	id, _, _ := c.identityAndEpoch() // after an error, no token fits
	return err == nil && t.Key == sha256.Sum256([]byte(id.PublicKey))
}
