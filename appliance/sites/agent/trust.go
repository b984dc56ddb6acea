package agent

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/outcome"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/tls"
)

var (
	// errStranger is returned if the registry at the address of the centre does not have the key of the centre.
	errStranger = errors.New("another centre responds")
	// errLoginChanged is returned if the site has left, joined again or learned the same during a request.
	errLoginChanged = errors.New("the credentials for the centre were changed meanwhile")
)

// trustAdvice is the remedy if the centre has a key to which no handover leads.
const trustAdvice = "if the centre's key was replaced after a compromise, or the centre was restored, " +
	"run skerry site trust with the fingerprint that skerry key list shows at the centre"

// askTrust asks the centre which certificates and which key identify it. The connection proves nothing, and carries no
// secret. The answer counts only if the trusted key, or a key that it has handed over to, has signed it for this
// request. If over is nil, askTrust uses the network.
func askTrust(ctx context.Context, over http.RoundTripper, l *Login) (ca string, key sites.KeyHash, err error) {
	u, err := url.Parse(l.URL)
	if err != nil {
		return "", "", err
	}
	if over == nil {
		t, err := tls.ForeignTransport(nil, true)
		if err != nil {
			return "", "", err
		}
		defer t.CloseIdleConnections()
		over = t
	}
	q := sites.TrustRequest{Host: u.Hostname(), Nonce: rand.Text(), Key: l.CentreKey.ID()}
	answer, err := newClient(over, Login{URL: l.URL}).do(ctx, api.SitePath(l.Site, api.SiteTrust), q, askMax)
	if err != nil {
		return "", "", err
	}
	var got sites.Trust
	if err := json.Unmarshal(answer, &got); err != nil {
		return "", "", err
	}
	if !got.Keys.Leads(l.CentreKey, got.PublicKey) || !bundle.SignedBy(got.PublicKey, got.Text(q), got.Signature) {
		return "", "", errStranger
	}
	return got.CA, sites.HashKey(got.PublicKey), nil
}

// learn stores the certificates and the key that the centre at address names, and returns the new login. Both change
// together, so a site that has taken a handover trusts no CA from before it. The caller must not hold a.mu.
func (a *Agent) learn(ctx context.Context, before *Login, address string) (*Login, error) {
	l := *before
	ca, key, err := askTrust(ctx, a.Transport, &Login{Site: l.Site, URL: address, CentreKey: l.CentreKey})
	if err != nil {
		return nil, err
	}
	l.CA, l.CentreKey = ca, key
	if l == *before {
		return before, nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if now, err := a.login(loginSecret); err != nil || now == nil || *now != *before {
		return nil, errors.Join(errLoginChanged, err)
	}
	if err := a.putLogin(ctx, loginSecret, &l); err != nil {
		return nil, err
	}
	if l.CA != before.CA {
		a.Log.InfoContext(ctx, "the centre has another CA, which this site trusts now", "centre", l.URL)
	}
	if l.CentreKey != before.CentreKey {
		a.logKey(ctx, &l)
	}
	return &l, nil
}

func (a *Agent) logKey(ctx context.Context, l *Login) {
	a.Log.InfoContext(ctx, "the centre has another key, which this site trusts now",
		"fingerprint", l.CentreKey.Fingerprint())
}

// learnCA replaces the certificates by which the site knows its centre, in the stored login and in p. It returns
// refused, the error of the last request, if the centre names no other certificates.
func (a *Agent) learnCA(ctx context.Context, p *reconcilePass, refused error) error {
	before := p.login
	l, err := a.learn(ctx, before, before.URL)
	if errors.Is(err, errStranger) {
		return fmt.Errorf("%w at %s; %s; if the centre was set up anew, run skerry site leave, and join with a new token",
			err, before.URL, trustAdvice)
	}
	if err != nil {
		a.Log.DebugContext(ctx, "cannot learn the CA of the centre", "err", err)
		return refused
	}
	p.login = l
	if l.CA == before.CA {
		return refused
	}
	return nil
}

// followRotation gets the key and the CA of the centre, if a state says that the site lacks one of them. So the site
// knows the next CA before the centre uses it, and forgets the earlier one afterwards. A failure stops no sync, and the
// next one tries again.
func (a *Agent) followRotation(ctx context.Context, p *reconcilePass, s sites.State) {
	a.mu.Lock()
	asked := a.term.askedCA // the certificates of a login never match the mark if they include those of another CA
	a.mu.Unlock()
	if !s.NewKey && (s.CA == "" || s.CA == asked || s.CA == sites.CAMark(p.login.CA)) {
		return
	}
	l, err := a.learn(ctx, p.login, p.login.URL)
	if err != nil {
		a.Log.WarnContext(ctx, "cannot get the new key or CA of the centre", "err", err)
		return
	}
	p.login = l
	a.mu.Lock()
	defer a.mu.Unlock()
	a.term.askedCA = s.CA
}

// trust makes the site trust only the key with a fingerprint, and the CA that this key names. The site keeps its images
// and its ledger. It stores the key even if no centre has it, because an impostor must not be able to prevent that.
func (a *Agent) trust(ctx context.Context, fingerprint string) error {
	key, err := sites.ParseFingerprint(fingerprint)
	if err != nil {
		return fmt.Errorf("%w: %w", api.ErrInvalid, err)
	}
	l, err := a.replaceKey(ctx, key)
	if err != nil || l.URL == "" {
		return err
	}
	switch _, err := a.learn(ctx, l, l.URL); {
	case errors.Is(err, errStranger):
		outcome.Warn(ctx, "the registry at "+l.URL+" does not have this key, so the site cannot verify it; "+
			"check the fingerprint, and repeat the command")
	case err != nil && !errors.Is(err, errLoginChanged):
		outcome.Warn(ctx, "the key is stored, but not checked yet: "+err.Error())
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.term.hurry = true
	a.requestPass()
	return nil
}

// replaceKey stores a key without a CA, and returns the new login.
func (a *Agent) replaceKey(ctx context.Context, key sites.KeyHash) (*Login, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	l, err := a.login(loginSecret)
	if l == nil {
		return nil, cmp.Or(err, ErrNoSite)
	}
	a.forget()
	if l.CentreKey != key { // a state of an impostor may have a counter or a digest that blocks those of the centre
		ledger, err := a.ledger()
		if err != nil {
			return nil, err
		}
		ledger.Centre, ledger.State = sites.Peer{}, ""
		if err := a.save(ctx, ledger); err != nil {
			return nil, err
		}
	}
	l.CentreKey, l.CA = key, ""
	if err := a.putLogin(ctx, loginSecret, l); err != nil {
		return nil, err
	}
	a.logKey(ctx, l)
	return l, nil
}
