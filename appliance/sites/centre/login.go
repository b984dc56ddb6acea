package centre

import (
	"context"
	"crypto/ed25519"
	"crypto/subtle"
	"errors"
	"fmt"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/meta"
)

const (
	// tokenFor is how long an unused token is valid, unless it is for a disk.
	tokenFor = 7 * 24 * time.Hour
	// publicKeyMax limits the public key of a site, in bytes.
	publicKeyMax = 2 << 10
)

// A login is what a centre stores to recognize a site. It has no secret.
type login struct {
	UID   string `json:"uid"` // of the Site; the login of an earlier object with that name does not count
	Disk  bool   `json:"disk,omitempty"`
	Scope string `json:"scope,omitempty"` // names a scope; it outlasts the token
	// Key is the ID of the centre's key in the token, or in the last report. If it is empty, that is the first key.
	Key string `json:"key,omitempty"`

	// Of the token.
	Once    ed25519.PublicKey `json:"once,omitempty"`
	Epoch   string            `json:"epoch,omitempty"` // an unused token ends with it
	Expires time.Time         `json:"expires,omitzero"`
	Actor   string            `json:"actor,omitempty"`

	// Set by the join.
	SecretHash string `json:"secretHash,omitempty"`
	PublicKey  string `json:"publicKey,omitempty"`

	// Set by the disks for the site. A new token keeps them, because the site still accepts these disks.
	Serial  uint64         `json:"serial,omitempty"`  // see [login.salted]
	Written []writtenState `json:"written,omitempty"` // the latest last
}

var (
	errLogin = fmt.Errorf("%w: the centre does not know these credentials; run skerry site token --replace there, "+
		"and join again", api.ErrUnauthorized)
	errToken = fmt.Errorf("%w: the token was used, was replaced or has expired; run skerry site token at the centre "+
		"for a new one", api.ErrUnauthorized)
)

// login returns the login of a site, which has no token and no secret if there is none.
func (c *Centre) login(s *site) (l login, err error) {
	l, err = loginKind.Get(c.Meta.DB, "", s.name)
	if errors.Is(err, meta.ErrNotFound) || err == nil && l.UID != s.uid {
		return login{Scope: emptyScope}, nil
	}
	return l, err
}

// Token is [api.SitesOperator.SiteToken].
func (c *Centre) Token(ctx context.Context, q api.SiteTokenRequest) (t api.SiteToken, err error) {
	if err := c.requireLeader(ctx); err != nil {
		return t, err
	}
	c.changing.Lock()
	defer c.changing.Unlock()
	s, err := c.site(q.Site)
	if err != nil {
		return t, err
	}
	before, err := c.login(s)
	if err != nil {
		return t, err
	}
	if before.SecretHash != "" && !q.Replace {
		return t, fmt.Errorf("%w: the site %s has already joined; "+
			"add --replace to revoke its credentials", api.ErrConflict, s.name)
	}

	_, epoch, err := c.begin(ctx)
	if err != nil {
		return t, err
	}
	ring, err := c.keyRing()
	if err != nil {
		return t, err
	}

	key := ring.current()
	token := sites.NewToken(s.name, c.Fingerprint(), []byte(key.PublicKey))
	l := login{UID: s.uid, Disk: q.Disk, Scope: before.Scope, Key: key.hash().ID(), Once: token.Public(), Epoch: epoch}
	l.Serial, l.Written, l.Actor = before.Serial, before.Written, q.Actor
	if !q.Disk {
		l.Expires = c.Now().Add(tokenFor)
	}
	if err := loginKind.PutCompressed(ctx, c.Meta, "", s.name, l); err != nil {
		return t, err
	}
	return api.SiteToken{Site: s.name, Token: token.Text(), ID: l.tokenID(), Expires: l.Expires}, nil
}

// tokenID returns the beginning of the token's public key, or "" if there is no token.
func (l login) tokenID() string { return fmt.Sprintf("%.8x", []byte(l.Once)) }

// unused reports whether the token is neither used nor expired.
func (l login) unused(epoch string, now time.Time) bool {
	return l.Once != nil && l.SecretHash == "" && l.Epoch == epoch && (l.Expires.IsZero() || !now.After(l.Expires))
}

// UnusedTokens returns the tokens with which a site can still join. Any node may call it.
func (c *Centre) UnusedTokens() (all []api.UnusedSiteToken, err error) {
	_, epoch, err := c.identityAndEpoch()
	if err != nil {
		return nil, err
	}
	stored, err := loginKind.List(c.Meta.DB)
	if err != nil || len(stored) == 0 {
		return nil, err
	}
	ring, err := c.keyRing()
	if err != nil {
		return nil, err
	}
	for _, r := range stored {
		s, err := c.site(r.Name)
		if errors.Is(err, meta.ErrNotFound) {
			continue
		}
		if err != nil {
			return nil, err
		}
		l, err := c.login(s)
		if err != nil {
			return nil, err
		}
		if _, usable := ring.signerFor(l); usable && l.unused(epoch, c.Latest()) {
			all = append(all, api.UnusedSiteToken{Site: s.name, Actor: l.Actor})
		}
	}
	return all, nil
}

// Join uses the token of a site. The same request may be repeated, because its answer can be lost. Join returns
// [api.ErrUnauthorized] for any other request with a used token.
func (c *Centre) Join(ctx context.Context, j sites.Join) (joined sites.Joined, err error) {
	if _, err := c.Term(ctx); err != nil {
		return joined, err
	}
	c.changing.Lock()
	defer c.changing.Unlock()
	s, err := c.site(j.Site)
	if errors.Is(err, meta.ErrNotFound) {
		return joined, errToken
	}
	if err != nil {
		return joined, err
	}
	l, err := c.login(s)
	if err != nil {
		return joined, err
	}
	ring, err := c.keyRing()
	if err != nil {
		return joined, err
	}
	key, usable := ring.signerFor(l)
	joined.PublicKey = key.PublicKey
	_, epoch, err := c.identityAndEpoch()
	switch {
	case err != nil:
		return joined, err
	case !j.SignedBy(l.Once) || len(j.SecretHash) != len(sites.HashSecret("")) || len(j.PublicKey) > publicKeyMax:
		return joined, errToken
	case l.SecretHash == j.SecretHash && l.PublicKey == j.PublicKey:
		return joined, nil
	case !usable || !l.unused(epoch, c.Latest()):
		return joined, errToken
	}
	l.SecretHash = j.SecretHash
	l.PublicKey = j.PublicKey
	if err := loginKind.PutCompressed(ctx, c.Meta, "", s.name, l); err != nil {
		return joined, err
	}
	c.Log.InfoContext(ctx, "site joined", "site", s.name)
	return joined, nil
}

// authenticate returns the site that has this secret, or [api.ErrUnauthorized]. Any node may call it.
func (c *Centre) authenticate(secret string) (*site, login, error) {
	s, err := c.site(sites.SiteOf(secret))
	if errors.Is(err, meta.ErrNotFound) {
		return nil, login{}, errLogin
	}
	if err != nil {
		return nil, login{}, err
	}
	l, err := c.login(s)
	if err == nil && subtle.ConstantTimeCompare([]byte(l.SecretHash), []byte(sites.HashSecret(secret))) != 1 {
		err = errLogin
	}
	return s, l, err
}
