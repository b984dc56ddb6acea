package tls_test

import (
	"bytes"
	cryptotls "crypto/tls"
	"crypto/x509"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/build"
	"skerry.dev/skerry/tls"
	"skerry.dev/skerry/tls/tlstest"
)

func TestForTenYearsLeavesTolerateAClockThatIsAYearOff(t *testing.T) {
	cfg, now := config(t, "localhost")
	now.t = build.Date()
	p := open(t, cfg)
	ca, serials := p.CA(), map[string]bool{}
	for range 122 {
		c := accepted(t, p, ca, now.t.Add(year))
		if earlier := now.t.Add(-year); earlier.After(build.Date()) {
			accepted(t, p, ca, earlier)
		}
		if span := c.NotAfter.Sub(c.NotBefore); span != 825*day {
			t.Fatalf("at %s: the leaf spans %s", now.t, span)
		}
		serials[c.SerialNumber.String()] = true
		now.t = now.t.Add(31 * day)
		p.Look(t.Context())
	}
	if len(serials) != 61 {
		t.Errorf("%d leaves, want one for each 62 days", len(serials))
	}
	cfg.Names = append(cfg.Names, "new.example")
	if c := accepted(t, open(t, cfg), ca, now.t.Add(year)); c.NotAfter.Sub(c.NotBefore) != 825*day {
		t.Errorf("after a start with another name, the leaf begins at %s", c.NotBefore)
	}
}

func TestRenewedLeavesTolerateAClockThatStaysUpToTwoYearsFast(t *testing.T) {
	for name, c := range map[string]struct {
		fast  time.Duration
		after int // the number of checks with a correct clock
	}{
		"400 days from the first start": {400 * day, 0},
		"730 days from the first start": {730 * day, 0},
		"400 days after a month":        {400 * day, 1},
		"670 days after three years":    {670 * day, 36},
	} {
		t.Run(name, func(t *testing.T) {
			cfg, now := config(t, "localhost")
			today := build.Date()
			check := func(times int, fast, remaining time.Duration) {
				t.Helper()
				for range times {
					now.t = today.Add(fast)
					p := open(t, cfg)
					accepted(t, p, p.CA(), now.t.Add(remaining))
					if got := accepted(t, p, p.CA(), today); got.NotAfter.Sub(got.NotBefore) != tls.ValidityMax {
						t.Fatalf("the leaf is valid from %s to %s", got.NotBefore, got.NotAfter)
					}
					today = today.Add(31 * day)
				}
			}
			check(c.after, 0, year)
			check(15, c.fast, 30*day)
			check(3, 0, year) // the correction restores the limit for a slow clock
		})
	}
}

func TestALeafLastsAsLongAsTheCAOnlyWhileTheClockIsBehind(t *testing.T) {
	cfg, now := config(t, "localhost")
	behind := false
	cfg.Behind = func() bool { return behind }
	p := open(t, cfg)
	stored := leaf(t, cfg)
	behind = true
	p.Look(t.Context())
	long := accepted(t, p, p.CA(), now.t.Add(29*year))
	p.Look(t.Context())
	if !accepted(t, p, p.CA(), time.Unix(60, 0)).Equal(long) {
		t.Error("each check issues a leaf")
	}
	behind = false
	p.Look(t.Context())
	if !accepted(t, p, p.CA(), now.t).Equal(stored) {
		t.Error("the wrong clock has left a trace")
	}
}

func TestAChangedValidityAppliesAtOnceAndIsRenewedInTime(t *testing.T) {
	cfg, now := config(t, "localhost")
	now.t = build.Date()
	for _, cfg.Validity = range []time.Duration{825 * day, 30 * day, 398 * day, 90 * day, 600 * day, 825 * day} {
		p := open(t, cfg)
		for range 10 {
			c := accepted(t, p, p.CA(), now.t.Add(14*day))
			p.Look(t.Context())
			if span := c.NotAfter.Sub(c.NotBefore); span != cfg.Validity || !c.Equal(leaf(t, cfg)) {
				t.Fatalf("validity %s: the leaf spans %s, or is replaced by each check", cfg.Validity, span)
			}
			now.t = now.t.Add(9 * day)
			p.Look(t.Context())
		}
	}
}

func TestAClientCAThatEndsIsNamedUntilItIsReplaced(t *testing.T) {
	cfg, now := config(t, "localhost")
	old := tlstest.NewCA(t, "people")
	cfg.ClientCA, _ = old.Write(t, t.TempDir(), "people")
	p := open(t, cfg)
	want := func(n int) {
		t.Helper()
		p.Look(t.Context())
		if got := len(p.EndingClientCAs()); got != n {
			t.Errorf("%d CAs end, want %d", got, n)
		}
	}
	want(0)
	now.t = now.t.Add(300 * day)
	want(1)
	next := tlstest.Template("people")
	next.NotAfter = now.t.Add(year)
	both := bytes.Join([][]byte{old.CertPEM, tlstest.SelfSigned(t, next).CertPEM}, nil)
	if err := os.WriteFile(cfg.ClientCA, both, 0o600); err != nil {
		t.Fatal(err)
	}
	want(0)
}

type registryClock struct {
	latest time.Time
	behind bool
}

func (c *registryClock) Latest() time.Time { return c.latest }
func (c *registryClock) Behind() bool      { return c.behind }

func TestOnlyAClockThatIsBehindIgnoresOnlyTheStartDate(t *testing.T) {
	ca, now := tlstest.NewCA(t, "ours"), time.Now()
	issue := func(by tlstest.Pair, host string, begin time.Duration) cryptotls.Certificate {
		c := tlstest.Template("server", host)
		c.NotBefore, c.NotAfter = now.Add(begin), now.Add(begin+10*day)
		c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}
		return by.Issue(t, c).TLS()
	}
	for name, c := range map[string]struct {
		cert                 cryptotls.Certificate
		ifBehind, ifClockSet bool
	}{
		"valid by the registry's time": {issue(ca, "127.0.0.1", 15*day), true, true},
		"begins later":                 {issue(ca, "127.0.0.1", 100*day), true, false},
		"valid by the machine's time":  {issue(ca, "127.0.0.1", -day), false, false},
		"another name":                 {issue(ca, "127.0.0.2", 100*day), false, false},
		"another CA":                   {issue(tlstest.NewCA(t, "ours"), "127.0.0.1", 100*day), false, false},
	} {
		t.Run(name, func(t *testing.T) {
			server := httptest.NewUnstartedServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
				if body, err := io.ReadAll(r.Body); string(body) != "report" {
					t.Errorf("body %q, %v", body, err)
				}
			}))
			server.TLS = &cryptotls.Config{Certificates: []cryptotls.Certificate{c.cert}}
			server.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
			server.StartTLS()
			defer server.Close()
			over, clock := must(tls.HTTPTransport(ca.CertPEM)), &registryClock{now.Add(20 * day), true}
			over.DisableKeepAlives = true
			tls.ResumeSessions(over)
			client := http.Client{Transport: tls.CheckDates(over, clock).Wrap(over)}
			for _, want := range []bool{c.ifBehind, c.ifClockSet} {
				resp, err := client.Post(server.URL, "text/plain", strings.NewReader("report"))
				if err == nil {
					err = resp.Body.Close()
				}
				if (err == nil) != want {
					t.Errorf("behind %t: error %v, want acceptance %t", clock.behind, err, want)
				}
				clock.behind = false
			}
		})
	}
}
