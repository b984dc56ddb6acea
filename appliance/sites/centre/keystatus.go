package centre

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/plain/human"
	"skerry.dev/skerry/appliance/sites"
)

// A KeyStatus says which sites do not trust the current key of the centre. Its lists are sorted.
type KeyStatus struct {
	Fingerprint string // empty if the registry has never had a site
	Rotated     time.Time

	Behind  []string // they take a handover at their next contact
	Exposed []string // they trust a compromised key
	Unknown []string // they trust a key that the centre has lost by a restore
	Revoked []string // their unused tokens are of a compromised key
}

// KeyStatus returns the state of the key. Any node may call it.
func (c *Centre) KeyStatus() (s KeyStatus, err error) {
	r, err := c.keyRing()
	if err != nil || len(r.Keys) == 0 {
		return s, err
	}
	s.Fingerprint, s.Rotated = r.current().hash().Fingerprint(), r.Rotated
	err = c.eachLogin(func(site string, l login) {
		at, joined := r.index(r.trustedBy(l)), l.SecretHash != ""
		switch {
		case at < 0 && !joined:
			s.Revoked = append(s.Revoked, site)
		case r.exposes(l):
			s.Exposed = append(s.Exposed, site)
		case at < 0:
			s.Unknown = append(s.Unknown, site)
		case at < len(r.Keys)-1 && (joined || l.Disk): // a site uses a token for disks before the centre hears of it
			s.Behind = append(s.Behind, site)
		}
	})
	return s, err
}

// Remains says what an administrator must do for the sites that cannot follow by themselves.
func (s KeyStatus) Remains() (all []string) {
	trust := "skerry site trust " + s.Fingerprint
	if len(s.Exposed) > 0 {
		all = append(all, "these sites still trust the compromised key: "+someOf(s.Exposed)+". At each, run: "+trust)
	}
	if len(s.Unknown) > 0 {
		all = append(all, "these sites trust a key that the centre lacks: "+someOf(s.Unknown)+". At each, run: "+trust)
	}
	if len(s.Revoked) > 0 {
		all = append(all, "the unused tokens of these sites are revoked: "+someOf(s.Revoked)+". Create new ones with "+
			"skerry site token. At a site that has joined with --disk already, first run: "+trust)
	}
	return all
}

// someOf returns the first names for a message.
func someOf(names []string) string {
	const shown = 20
	if len(names) > shown {
		return human.List(names, shown) + " (see skerry site list)"
	}
	return strings.Join(names, ", ")
}

// eachLogin calls f for each site that has joined or has a token, in the order of their names.
func (c *Centre) eachLogin(f func(site string, l login)) error {
	all, err := c.list()
	if err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(all.sites)) {
		if l := all.logins[name].value; l.UID == all.sites[name].value.uid && l.Once != nil {
			f(name, l)
		}
	}
	return nil
}

// judgeKey gives a row the problem of a site whose key the centre cannot use.
func (r keyRing) judgeKey(row *api.SiteStatus, s *site, l login) {
	if l.UID != s.uid || l.Once == nil || r.index(r.trustedBy(l)) >= 0 {
		return
	}
	remedy := "; run skerry site trust " + r.current().hash().Fingerprint() + " there"
	switch {
	case l.SecretHash == "":
		row.Problem = "the token was revoked with the centre's key; run skerry site token"
	case r.exposes(l):
		row.State, row.Exposed = api.StateFailed, true
		row.Problem = "exposed: the site trusts a compromised key" + remedy
	case row.State != api.StateFailed:
		row.Problem = "the site trusts a key that the centre lacks" + remedy
	}
}

// noteKey records the key that a site has reported, and reports whether a handover waits for the site. A failure is
// only logged, because each later report names the key again.
func (c *Centre) noteKey(ctx context.Context, s *site, secretHash string, report *sites.Report) (handover bool) {
	if report.CentreKey == "" {
		return false
	}
	r, err := c.keyRing()
	if err == nil {
		err = c.saveKey(ctx, s, r, secretHash, report.CentreKey)
	}
	if err != nil {
		c.Log.WarnContext(ctx, "cannot record the key that a site trusts", "site", s.name, "err", err)
	}
	return r.chain(r.index(report.CentreKey)) != nil
}

func (c *Centre) saveKey(ctx context.Context, s *site, r keyRing, secretHash, id string) error {
	if l, err := c.login(s); err != nil || r.trustedBy(l) == id { // the usual case needs no lock
		return err
	}
	c.changing.Lock()
	defer c.changing.Unlock()
	l, err := c.login(s)
	if err != nil || l.SecretHash != secretHash {
		return err
	}
	l.Key = id
	return loginKind.PutCompressed(ctx, c.Meta, "", s.name, l)
}
