package centre

import (
	"encoding/json"
	"fmt"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/sites"
)

// A diskSigner signs the states of one disk. A site of release 1.2 reads only the key on the disk, and the signature of
// that key. So the disk has the key of such a site, and each state has a second signature, by the current key.
type diskSigner struct {
	ring keyRing
	key  signingKey
}

// newDiskSigner chooses the key for a disk, and puts it into d, with notes about sites that may refuse the disk.
func (c *Centre) newDiskSigner(d *api.SiteDisk, names []string) (diskSigner, error) {
	ring, err := c.keyRing()
	if err != nil {
		return diskSigner{}, err
	}
	older, silent, err := c.keyNeeds(d, ring, names)
	if err != nil {
		return diskSigner{}, err
	}
	signer := diskSigner{ring, ring.current()}
	all := append(older, silent...)
	for n, need := range all {
		switch {
		case n == 0:
			signer.key = need.key
		case need.key.PublicKey == signer.key.PublicKey:
		case n < len(older):
			return signer, fmt.Errorf("%w: %s and %s have version 1.2 or earlier, and trust different keys of the centre; "+
				"write a separate disk for each, or upgrade them", api.ErrConflict, all[0].site, need.site)
		default:
			d.Notes = append(d.Notes, need.site+" has not reported its version; with 1.2 or earlier, it needs a separate disk")
		}
	}
	d.CentreKey = signer.key.PublicKey
	if ring.stored != nil {
		for _, hash := range ring.hashes() {
			d.CentreKeys = append(d.CentreKeys, string(hash))
		}
	}
	return signer, nil
}

// A requiredKey is the key that a site needs on its disk, unless it knows handovers.
type requiredKey struct {
	site string
	key  signingKey
}

// keyNeeds returns the sites that know no handovers, and those that have not reported yet. It adds a note to d for each
// site that trusts no key of the centre.
func (c *Centre) keyNeeds(d *api.SiteDisk, ring keyRing, names []string) (older, silent []requiredKey, err error) {
	for _, name := range names {
		s, err := c.site(name)
		if err != nil {
			return nil, nil, err
		}
		l, err := c.login(s)
		if err != nil {
			return nil, nil, err
		}
		key, usable := ring.signerFor(l)
		switch reported, follows := c.followsHandovers(s); {
		case l.Once == nil:
		case !usable:
			d.Notes = append(d.Notes, "before "+name+" can read the disk, run there: skerry site trust "+
				key.hash().Fingerprint())
		case !reported:
			silent = append(silent, requiredKey{name, key})
		case !follows:
			older = append(older, requiredKey{name, key})
		}
	}
	return older, silent, nil
}

// followsHandovers reports whether a site has ever reported, and whether its program knows handovers.
func (c *Centre) followsHandovers(s *site) (reported, follows bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	k := c.memory.contact(s)
	return k != nil, k != nil && k.Report.CentreKey != ""
}

// sign adds all handovers to a state, because a restored site may trust an earlier key than it has reported.
func (g diskSigner) sign(state sites.State) (s api.Signed, err error) {
	state.Keys = g.ring.chain(0)
	if s.Text, err = json.Marshal(state); err != nil {
		return s, err
	}
	if current := g.ring.current(); current.PublicKey != g.key.PublicKey {
		if s.Latest, err = current.sign(s.Text); err != nil {
			return s, err
		}
	}
	s.Signature, err = g.key.sign(s.Text)
	return s, err
}
