package tls

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"skerry.dev/skerry/tls/certfile"
)

// Delays after a failed request to an ACME server. Each delay is three times as long as the one before. Let's Encrypt
// allows five failures in the first hour, and then one in twelve minutes.
const (
	retryFirst = 10 * time.Second
	retryMax   = time.Hour
	retryClock = 24 * time.Hour // if the clock is wrong, a retry cannot help
	obtainFor  = 5 * time.Minute
	shortPause = time.Second
)

// run keeps the certificates of all names fresh until ctx ends.
func (a *acmeSource) run(ctx context.Context) {
	defer func() {
		if g := a.client.Swap(nil); g != nil {
			g.stop()
		}
	}()
	for {
		a.statusLog.note(ctx, partACME, a.connect())
		for _, name := range slices.Sorted(maps.Keys(a.names)) {
			a.renewIfDue(ctx, a.names[name])
		}
		timer := time.NewTimer(a.pause())
		select {
		case <-timer.C:
		case <-a.kick:
			for _, n := range a.names {
				n.next, n.wait = time.Time{}, 0
			}
		case <-ctx.Done():
			return
		}
		timer.Stop()
	}
}

// connect reads the files for the server, and replaces the client if they have changed, or if its connection may be
// dead. On an error the old client stays.
func (a *acmeSource) connect() error {
	with, err := a.cfg.credentials()
	if err != nil {
		return err
	}
	if old := a.client.Load(); old != nil && old.with == with && !old.unanswered.Load() {
		return nil
	}
	g, err := newACMEClient(a, a.listener(), with)
	if err != nil {
		return err
	}
	if old := a.client.Swap(g); old != nil {
		old.stop()
	}
	return nil
}

// listener returns the address where challenges are answered.
func (a *acmeSource) listener() string {
	if a.cfg.HTTP != "" {
		return a.cfg.HTTP
	}
	if public := a.public.Load(); public != nil {
		return *public
	}
	return ""
}

// due reports whether a name needs a certificate, or a new one.
func (a *acmeSource) due(n *acmeName) bool {
	c := n.cert.Load()
	return c == nil || renewable(c.cert.Leaf, a.now())
}

// renewable reports whether a third of a certificate's life, or less, is left. certmagic has the same rule. A clock
// that was set back makes no certificate renewable.
func renewable(c *x509.Certificate, now time.Time) bool { return now.After(renewAt(c)) }

func renewAt(c *x509.Certificate) time.Time {
	end := c.NotAfter.Truncate(time.Second).Add(time.Second)
	return end.Add(-end.Sub(c.NotBefore) / 3)
}

// How long before its end a certificate must have been replaced, if it is valid for a year or more.
const (
	leafNotice      = 14 * 24 * time.Hour
	authorityNotice = 90 * 24 * time.Hour
)

// renewBy returns the latest time at which a certificate should have been replaced. Automatic renewal happens earlier,
// when a third of the life is left. A quarter of the life is used for short-lived certificates: some are valid for
// only six days.
func renewBy(c *x509.Certificate, notice time.Duration) time.Time {
	return c.NotAfter.Add(-min(notice, c.NotAfter.Sub(c.NotBefore)/4))
}

// pause returns the time until the next request. It is at most a minute, because clocks jump.
func (a *acmeSource) pause() time.Duration {
	pause := checkEvery
	for _, n := range a.names {
		until := time.Until(n.next)
		if c := n.cert.Load(); c != nil {
			until = max(until, renewAt(c.cert.Leaf).Sub(a.now()))
		}
		pause = min(pause, until)
	}
	return max(pause, shortPause)
}

// renewIfDue requests a certificate if one is due, and records the result. After a failure it sets the time of the next
// request.
func (a *acmeSource) renewIfDue(ctx context.Context, n *acmeName) {
	var err error
	if a.due(n) {
		g := a.client.Load()
		if g == nil || ctx.Err() != nil || time.Now().Before(n.next) {
			return
		}
		err = a.obtain(ctx, g, n)
		if ctx.Err() != nil {
			return // the process is stopping, so the error says nothing about the server
		}
	}
	a.statusLog.note(ctx, partACME+n.name, err)
	switch {
	case err == nil: // also if only a wrong clock had made the certificate due
		n.wait = 0
	case errors.Is(err, errClockAhead):
		c := n.cert.Load()
		n.wait = min(retryClock, c.End().Sub(c.Begin())/3)
	default:
		n.wait = min(max(3*n.wait, retryFirst), retryMax)
	}
	n.next = time.Now().Add(n.wait)
}

// errClockAhead is the result of a request if the new certificate seems due already.
var errClockAhead = errors.New("correct the clock of this machine")

// obtain requests a certificate for a name and starts to use it.
func (a *acmeSource) obtain(ctx context.Context, g *acmeClient, n *acmeName) error {
	ctx, cancel := context.WithTimeout(ctx, obtainFor)
	defer cancel()
	c, err := g.obtain(ctx, n.name)
	if err != nil {
		g.unanswered.Store(!errors.As(err, new(acme.Problem)))
		return advise(err)
	}
	leaf := c.cert.Leaf
	if renewable(leaf, a.now()) {
		n.cert.Store(found(c, c.Begin()))
		return fmt.Errorf("the new certificate is valid from %s until %s, and seems old already; %w",
			leaf.NotBefore.UTC().Format(time.RFC3339), leaf.NotAfter.UTC().Format(time.RFC3339), errClockAhead)
	}
	if old := n.cert.Swap(found(c, a.now())); old == nil || !old.cert.Leaf.Equal(leaf) {
		a.log.InfoContext(ctx, "certificate obtained", "name", n.name,
			"issuer", leaf.Issuer.CommonName, "not_after", leaf.NotAfter)
	}
	return nil
}

// advise adds the setting that helps to a refusal of the ACME server.
func advise(err error) error {
	var refusal acme.Problem
	if certfile.UnknownAuthority(err) {
		return fmt.Errorf("%w; set acme-ca to the CA of the ACME server", err)
	}
	if !errors.As(err, &refusal) {
		return err
	}
	switch refusal.Type {
	case acme.ProblemTypeExternalAccountRequired:
		return fmt.Errorf("%w; set acme-eab-id and acme-eab-key-file", err)
	case acme.ProblemTypeBadSignatureAlgorithm, acme.ProblemTypeBadPublicKey, acme.ProblemTypeBadCSR:
		return fmt.Errorf("%w; if the server requires RSA, set acme-key-type to %s", err, KeyRSA2048)
	}
	return err
}
