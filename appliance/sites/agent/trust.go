package agent

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/tls"
)

// errStranger is returned if the registry at the address of the centre does not have the key of the centre.
var errStranger = errors.New("another centre responds")

// askCA asks the centre which certificates identify it. The connection proves nothing, and carries no secret. The
// answer counts only if the key of the centre has signed it for this request.
func askCA(ctx context.Context, l *Login) (string, error) {
	u, err := url.Parse(l.URL)
	if err != nil {
		return "", err
	}
	t, err := tls.ForeignTransport(nil, true)
	if err != nil {
		return "", err
	}
	defer t.CloseIdleConnections()
	q := sites.TrustRequest{Host: u.Hostname(), Nonce: rand.Text()}
	answer, err := newClient(t, Login{URL: l.URL}).ask(ctx, api.SitePath(l.Site, api.SiteTrust), q, askMax)
	if err != nil {
		return "", err
	}
	var got sites.Trust
	if err := json.Unmarshal(answer, &got); err != nil {
		return "", err
	}
	key := sha256.Sum256([]byte(got.PublicKey))
	if hex.EncodeToString(key[:]) != l.CentreKey || !bundle.SignedBy(got.PublicKey, got.Text(q), got.Signature) {
		return "", errStranger
	}
	return got.CA, nil
}

// learnCA replaces the certificates by which the site knows its centre, in the stored login and in p. It returns
// refused, the error of the last request, if the centre names no other certificates.
func (a *Agent) learnCA(ctx context.Context, p *pass, refused error) error {
	ca, err := askCA(ctx, p.login)
	if errors.Is(err, errStranger) {
		return fmt.Errorf("%w at %s; if the centre was set up anew, run skerry site leave, and join with a new token",
			err, p.login.URL)
	}
	if err != nil || ca == p.login.CA {
		return refused
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	l, err := a.login(loginSecret)
	if err != nil || l == nil || *l != *p.login { // left, or joined again
		return errors.Join(refused, err)
	}
	l.CA = ca
	if err := a.putLogin(ctx, loginSecret, l); err != nil {
		return err
	}
	p.login = l
	a.Log.InfoContext(ctx, "the centre has another CA, which this site trusts now", "centre", l.URL)
	return nil
}
