package centre

import (
	"encoding/json"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/sites"
)

// signStates signs the states of a disk with the current key, and puts them into d with that key. Each state gets all
// handovers, because a restored site may trust an earlier key than it has reported.
func (c *Centre) signStates(d *api.SiteDisk, states map[string]sites.State) error {
	ring, err := c.keyRing()
	if err != nil {
		return err
	}

	d.CentreKey = ring.current().PublicKey
	if ring.stored != nil {
		for _, hash := range ring.hashes() {
			d.CentreKeys = append(d.CentreKeys, string(hash))
		}
	}

	for name, state := range states {
		if err := c.noteUnknownKey(d, ring, name); err != nil {
			return err
		}

		state.Keys = ring.chain(0)
		text, err := json.Marshal(state)
		if err != nil {
			return err
		}
		signature, err := ring.current().sign(text)
		if err != nil {
			return err
		}
		d.States[name] = api.Signed{Text: text, Signature: signature}
	}
	return nil
}

// noteUnknownKey adds a note to d if a site trusts no key of the centre.
func (c *Centre) noteUnknownKey(d *api.SiteDisk, ring keyRing, name string) error {
	s, err := c.site(name)
	if err != nil {
		return err
	}
	l, err := c.login(s)
	if err != nil {
		return err
	}

	if _, usable := ring.signerFor(l); l.Once != nil && !usable {
		d.Notes = append(d.Notes, "before "+name+" can read the disk, run there: skerry site trust "+
			ring.current().hash().Fingerprint())
	}
	return nil
}
