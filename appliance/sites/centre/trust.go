package centre

import (
	"fmt"
	"slices"

	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/meta"
)

// Trust signs that the certificates in ca identify the centre. It returns [meta.ErrNotFound] if the registry has never
// made a token for a site. Any node may call it.
func (c *Centre) Trust(q sites.TrustRequest, ca []byte) (t sites.Trust, err error) {
	r, err := c.keyRing()
	if err != nil {
		return t, err
	}
	if len(r.Keys) == 0 {
		return t, fmt.Errorf("%w: this registry has no sites", meta.ErrNotFound)
	}

	key := r.current()
	t = sites.Trust{CA: string(ca), PublicKey: key.PublicKey, Keys: r.chain(r.index(q.Key))}
	t.Signature, err = key.sign(t.Text(q))
	return t, err
}

// Made reports whether this registry has made a token. Any node may call it.
func (c *Centre) Made(token string) bool {
	t, err := sites.ParseToken(token)
	r, _ := c.keyRing() // after an error, no token fits
	return err == nil && slices.Contains(r.hashes(), t.KeyHash())
}
