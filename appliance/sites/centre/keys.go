package centre

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/meta"
)

const (
	// keysSecret is the name of the secret with the keyRing. It exists from the first rotation on.
	keysSecret = "centre-keys"
	// keysMax and exposedMax keep the keyRing within the size of a secret.
	keysMax    = 50
	exposedMax = 200
)

// A keyRing has the signing keys of a centre (ADR 147).
type keyRing struct {
	// Keys has the current key last, and each key hands over to the next. Keys is empty if the registry has never
	// had a site.
	Keys    []signingKey    `json:"keys"`
	Exposed []sites.KeyHash `json:"exposed,omitempty"` // the keys that a rotation after a compromise has dropped
	Rotated time.Time       `json:"rotated,omitzero"`

	first  string // the ID of the initial key
	stored []byte // nil before the first rotation
}

type signingKey struct {
	sites.Handover
	PrivateKey string `json:"privateKey"` // in PEM
}

func (k signingKey) hash() sites.KeyHash { return sites.HashKey(k.PublicKey) }

func (k signingKey) sign(text []byte) ([]byte, error) { return bundle.SignText(k.PrivateKey, text) }

func newSigningKey() (k signingKey, err error) {
	private, public, err := bundle.NewKey()
	k.PrivateKey, k.PublicKey = string(private), string(public)
	return k, err
}

// keyRing reads the keys. Any node may call it.
func (c *Centre) keyRing() (r keyRing, err error) {
	id, _, err := c.identityAndEpoch()
	if err != nil || id.PublicKey == "" {
		return r, err
	}
	r.first = sites.HashKey(id.PublicKey).ID()
	if r.stored, err = c.Meta.SecretOrNil(keysSecret); err != nil {
		return r, err
	}
	if r.stored == nil {
		r.Keys = []signingKey{{sites.Handover{PublicKey: id.PublicKey}, id.PrivateKey}}
	} else if err := json.Unmarshal(r.stored, &r); err != nil {
		return r, fmt.Errorf("read the keys of the centre: %w", err)
	}
	return r, nil
}

// current returns the key that the sites must trust, or the zero value if there is none.
func (r keyRing) current() signingKey {
	if len(r.Keys) == 0 {
		return signingKey{}
	}
	return r.Keys[len(r.Keys)-1]
}

// trustedBy returns the ID of the key that a site trusts, as far as the centre knows.
func (r keyRing) trustedBy(l login) string {
	if l.Key == "" {
		return r.first
	}
	return l.Key
}

// index returns the position of a key in Keys, or -1.
func (r keyRing) index(id string) int {
	return slices.IndexFunc(r.Keys, func(k signingKey) bool { return k.hash().ID() == id })
}

// signerFor returns the key that a site trusts. It returns the current key and false if the centre lacks that key.
func (r keyRing) signerFor(l login) (signingKey, bool) {
	if at := r.index(r.trustedBy(l)); at >= 0 {
		return r.Keys[at], true
	}
	return r.current(), false
}

// exposes reports whether a site trusts a compromised key.
func (r keyRing) exposes(l login) bool {
	return slices.ContainsFunc(r.Exposed, func(h sites.KeyHash) bool { return h.ID() == r.trustedBy(l) })
}

// chain returns the handovers from the key at a position to the current key, or nil if there are none.
func (r keyRing) chain(from int) (c sites.Chain) {
	if from < 0 || from >= len(r.Keys)-1 {
		return nil
	}
	for _, k := range r.Keys[from:] {
		c = append(c, k.Handover)
	}
	return c
}

// hashes returns all keys that the centre remembers, the oldest first.
func (r keyRing) hashes() []sites.KeyHash {
	all := slices.Clone(r.Exposed)
	for _, k := range r.Keys {
		all = append(all, k.hash())
	}
	return all
}

// NextKey returns the change that hands over to a new key, or nil if the registry has no key. Any node may call it.
func (c *Centre) NextKey() ([]meta.SecretSwap, error) {
	r, err := c.keyRing()
	if err != nil || len(r.Keys) == 0 {
		return nil, err
	}
	if len(r.Keys) >= keysMax {
		if err := c.checkUnused(r, r.Keys[0]); err != nil {
			return nil, err
		}
		r.Keys = r.Keys[1:]
	}
	next, err := newSigningKey()
	if err == nil {
		next.Signature, err = r.current().sign(next.Text())
	}
	if err != nil {
		return nil, err
	}
	r.Keys = append(r.Keys, next)
	return c.swaps(r)
}

// checkUnused returns an error if a site or a token depends on a key.
func (c *Centre) checkUnused(r keyRing, k signingKey) error {
	var names []string
	err := c.eachLogin(func(site string, l login) {
		if r.trustedBy(l) == k.hash().ID() {
			names = append(names, site)
		}
	})
	if err == nil && len(names) > 0 {
		err = fmt.Errorf("%w: the centre keeps %d keys, and these sites still trust the oldest: %s; "+
			"let them report with the present version, or delete them", api.ErrConflict, keysMax, someOf(names))
	}
	return err
}

// FreshKey is [Centre.NextKey] after a compromise. The change drops all other keys, and has no handover, because a
// thief could sign one, too. It also revokes the unused tokens, which belong to the dropped keys.
func (c *Centre) FreshKey() ([]meta.SecretSwap, error) {
	r, err := c.keyRing()
	if err != nil || len(r.Keys) == 0 {
		return nil, err
	}
	next, err := newSigningKey()
	if err != nil {
		return nil, err
	}
	exposed := r.hashes()
	r.Keys, r.Exposed = []signingKey{next}, exposed[max(len(exposed)-exposedMax, 0):]
	return c.swaps(r)
}

func (c *Centre) swaps(r keyRing) ([]meta.SecretSwap, error) {
	r.Rotated = c.Now().UTC().Truncate(time.Second)
	doc, err := json.Marshal(r)
	return []meta.SecretSwap{{Name: keysSecret, Was: r.stored, Value: doc}}, err
}
