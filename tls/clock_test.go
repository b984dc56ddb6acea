package tls_test

import (
	"bytes"
	cryptotls "crypto/tls"
	"crypto/x509"
	"errors"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"skerry.dev/skerry/tls"
)

const year = 365 * day

// accepted checks the leaf that p shows as a client does that trusts ca, and whose clock shows at.
func accepted(t *testing.T, p *tls.Public, ca []byte, at time.Time) *x509.Certificate {
	t.Helper()
	c, roots := shownAs(t, p, "localhost"), x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	if _, err := c.Verify(x509.VerifyOptions{DNSName: "localhost", Roots: roots, CurrentTime: at}); err != nil {
		t.Errorf("a client at %s: %v", at.Format(time.DateOnly), err)
	}
	return c
}

func TestAWrongClockLocksNobodyOutAndLeavesNoTrace(t *testing.T) {
	today := time.Now()
	for name, wrong := range map[string]time.Time{
		"1970": time.Unix(60, 0), "2010": time.Date(2010, 1, 1, 0, 0, 0, 0, time.UTC),
		"100 days ahead": today.Add(100 * day), "30 years ahead": today.AddDate(30, 0, 1),
	} {
		for _, how := range []string{"boot", "step", "first start"} {
			t.Run(name+", "+how, func(t *testing.T) {
				cfg, now := config(t, "localhost")
				var doubt error
				cfg.Doubt = func() error { return doubt }
				if how == "first start" {
					now.t = wrong
				}
				p := open(t, cfg)
				ca := p.CA()
				if now.t = wrong; how == "step" {
					doubt = errors.New("the clock was set")
					p.Look(t.Context())
				} else {
					p = open(t, cfg)
				}
				if accepted(t, p, ca, today); wrong.Before(today) {
					accepted(t, p, ca, wrong)             // a client on the same machine
					accepted(t, p, ca, today.Add(2*year)) // the machine may have been off for long
				}
				if !bytes.Equal(p.CA(), ca) || !bytes.Equal(readFile(t, cfg.Dir, "ca.crt"), ca) {
					t.Error("the CA certificate has changed")
				}
				now.t, doubt = today, nil
				p.Look(t.Context())
				c := accepted(t, p, ca, today)
				if c.NotAfter.After(today.Add(tls.ValidityMax)) || !c.Equal(leaf(t, cfg)) || len(p.Problems()) > 0 {
					t.Errorf("with the right clock: a leaf until %s, %q", c.NotAfter, p.Problems())
				}
			})
		}
	}
}

func TestNothingIsWrittenWhileTheClockIsInDoubt(t *testing.T) {
	cfg, now := config(t, "localhost")
	ca, before := open(t, cfg).CA(), leaf(t, cfg)
	now.t, cfg.Doubt = now.t.Add(29*year+day), func() error { return errors.New("the clock was set") }
	p := open(t, cfg)
	accepted(t, p, ca, now.t)
	if !leaf(t, cfg).Equal(before) || !bytes.Equal(p.CA(), ca) {
		t.Error("the leaf or the CA was replaced")
	}
}

func TestARenewedAuthorityIsHandedOutAndCanBeUndone(t *testing.T) {
	cfg, now := config(t, "localhost")
	var log bytes.Buffer
	var published []byte
	cfg.Log = slog.New(slog.NewTextHandler(&log, nil))
	cfg.Publish = func(ca []byte) error { published = ca; return nil }
	p, today := open(t, cfg), now.t
	old := p.CA()
	other, later := config(t, "localhost") // a node of the same cluster, which renews months later
	if err := tls.InstallAuthority(other.Dir, old, readFile(t, cfg.Dir, "ca.key")); err != nil {
		t.Fatal(err)
	}
	now.t, later.t = today.Add(29*year+day), today.Add(29*year+300*day)
	p.Look(t.Context())
	fingerprint, err := tls.Fingerprint(p.CA())
	if err != nil || bytes.Equal(p.CA(), old) || !strings.Contains(log.String(), "ca="+fingerprint) {
		t.Errorf("not renewed, or not logged: %v\n%s", err, &log)
	}
	if !bytes.Equal(published, p.CA()) || !bytes.Equal(open(t, other).CA(), p.CA()) {
		t.Error("the copy, or the other node, has another certificate")
	}
	now.t = today
	if !bytes.Equal(open(t, cfg).CA(), old) || !bytes.Equal(published, old) {
		t.Error("the renewal of a wrong clock stays")
	}
}

func TestAnAuthorityThatHasReallyExpiredIsRenewedAfterAnHour(t *testing.T) {
	cfg, now := config(t, "localhost")
	old := open(t, cfg).CA()
	now.t = now.t.Add(32 * year)
	synctest.Test(t, func(t *testing.T) {
		p := open(t, cfg)
		if !bytes.Equal(p.CA(), old) || !strings.Contains(p.Status().Error, "correct the clock") {
			t.Errorf("at the start: %+v", p.Status())
		}
		<-time.After(time.Hour) // the bubble's clock
		p.Look(t.Context())
		accepted(t, p, p.CA(), now.t)
	})
}

func TestAClockThatIsSetBackRevivesNoClientCertificate(t *testing.T) {
	ours := newIssuer(t, "ours")
	p, url, _, _ := asking(t, ours.pem, func(cfg *tls.Config) {
		cfg.Now, cfg.Latest = func() time.Time { return time.Now().Add(-90 * time.Minute) }, time.Now
	})
	client, expired := as(t, p, false), ours.client(-time.Hour, "alice")
	client.Transport.(*http.Transport).TLSClientConfig.Certificates = []cryptotls.Certificate{expired}
	if got, err := get(client, url); err == nil {
		t.Errorf("served as %q", got)
	}
}

// A directory in the place of each temporary file makes the writes fail, also for root.
func TestFilesThatCannotBeWrittenAreWrittenLater(t *testing.T) {
	for _, file := range []string{"ca.key", "ca.crt", "leaf.pem", "trust.crt"} {
		t.Run(file, func(t *testing.T) {
			cfg, now := config(t, "localhost")
			cfg.Publish = func(ca []byte) error { return os.WriteFile(filepath.Join(cfg.Dir, "trust.crt.tmp"), ca, 0o600) }
			obstacle := filepath.Join(cfg.Dir, file+".tmp")
			if err := os.Mkdir(obstacle, 0o700); err != nil {
				t.Fatal(err)
			}
			p := open(t, cfg)
			served := accepted(t, p, p.CA(), now.t)
			if got := strings.Join(p.Problems(), "\n"); !strings.Contains(got, file) {
				t.Errorf("problems: %q", got)
			}
			if err := os.Remove(obstacle); err != nil {
				t.Fatal(err)
			}
			p.Look(t.Context())
			if len(p.Problems()) > 0 || !leaf(t, cfg).Equal(served) ||
				!bytes.Equal(readFile(t, cfg.Dir, "trust.crt.tmp"), p.CA()) ||
				!bytes.Equal(open(t, cfg).CA(), p.CA()) {
				t.Errorf("not written later: %q", p.Problems())
			}
		})
	}
}

func TestANewAddressGetsIntoTheLeafWithoutARestart(t *testing.T) {
	cfg, _ := config(t, "localhost")
	var local []string
	cfg.Local = func() []string { return local }
	p := open(t, cfg)
	local = []string{"192.0.2.9"}
	p.Look(t.Context())
	if err := shown(t, p).VerifyHostname("192.0.2.9"); err != nil {
		t.Error(err)
	}
}
