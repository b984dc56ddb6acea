//go:build sites

package sites_test

import (
	"fmt"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/test/skerry"
	"skerry.dev/skerry/tls/tlstest"
)

// prints waits until the output of a command matches a pattern.
func (r *registry) prints(pattern string, args ...string) {
	r.t.Helper()
	r.Await(fmt.Sprintf("skerry %q prints %q", args, pattern), func() error {
		if out, _ := r.Run(args...); !regexp.MustCompile(pattern).MatchString(out) {
			return fmt.Errorf("it prints %s", out)
		}
		return nil
	})
}

// hasHealth waits until a centre shows a site with this state, and with a health that begins with this text.
func (r *registry) hasHealth(site, state, health string) {
	r.t.Helper()
	r.prints("State: +"+state+"(?s:.*)Health: +"+health, "site", "show", site)
}

// restartWithCertificate restarts a node with a certificate that ends after this time. Afterwards only commands work,
// because they use the socket.
func (r *registry) restartWithCertificate(lasts time.Duration, args ...string) {
	r.t.Helper()
	template := tlstest.Template("site", "localhost", "127.0.0.1")
	template.NotBefore, template.NotAfter = time.Now().AddDate(-1, 0, 0), time.Now().Add(lasts)
	cert, key := tlstest.SelfSigned(r.t, template).Write(r.t, r.t.TempDir(), "tls")
	r.Stop()
	r.Options.Args = append(r.Options.Args, "--tls", "files", "--tls-cert", cert, "--tls-key", key)
	r.Options.Args = append(r.Options.Args, args...)
	must(r.t, r.Launch())
	r.prints("Certificate|certificate", "status")
}

// carry takes a disk to a site and back.
func (f fleet) carry() {
	f.centre.t.Helper()
	f.centre.Must("site", "write", f.disk, "mine")
	f.mine.Must("site", "read", f.disk)
	f.centre.Must("site", "read", f.disk)
}

// newReadyFleet returns a fleet whose sites have the rollout base.
func newReadyFleet(t *testing.T, centre, site string) fleet {
	t.Helper()
	f := newFleet(t, centre, site)
	f.centre.Must("rollout", "create", "base", "team/app:1")
	f.delivers("")
	return f
}

func TestASiteWithAnExpiredCertificateIsFailed(t *testing.T) {
	t.Parallel()
	f := newReadyFleet(t, "", "")
	c := f.centre
	c.prints("All is well", "status")
	for _, s := range []*registry{f.ship, f.mine} {
		s.restartWithCertificate(-time.Hour)
		s.prints("State +Images cannot be pulled here. The certificate has expired.", "status")
	}
	c.await("ship", "Failed", "no machine can pull: The certificate has expired.")
	c.prints("1 site has failed", "status")

	// A proxy may accept the certificate.
	f.ship.restartWithCertificate(-time.Hour, "--trusted-proxies", "127.0.0.1")
	f.ship.prints("State +It is unknown whether images can be pulled", "status")
	c.await("ship", "Ready", "certificate")

	f.ship.restartWithCertificate(365 * 24 * time.Hour)
	c.prints("All is well", "status")
	f.carry()
	c.await("mine", "Failed", "The certificate has expired.")
}

func TestASiteIsFailedOnlyIfNoNodeServes(t *testing.T) {
	t.Parallel()
	c := start(t, skerry.Options{})
	nodes := c.site("ship").grow("two", "three")
	nodes[0].restartWithCertificate(-time.Hour)
	nodes[1].restartWithCertificate(-time.Hour)
	nodes[2].Stop()
	nodes[0].succeeds("cluster", "token", "create") // a node with an expired certificate leads
	nodes[2].Restart()
	c.prints(`State: +Ready(?s:.*)critical: The certificate has expired`, "site", "show", "ship")
	nodes[2].prints("State +Images can be pulled and pushed(?s:.*)CertificateExpired - node two", "status")

	nodes[2].Kill()
	c.await("ship", "Failed", "no machine can pull")
	c.prints("NodesAway|NodeUnreachable", "site", "show", "ship")
}

func TestTheCentreShowsTheProblemsOfItsSites(t *testing.T) {
	t.Parallel()
	c := start(t, skerry.Options{})
	ship := c.site("ship")
	boat := ship.site("boat")
	boat.Must("patch", "config.imageregistry", "cluster", "-p", `{"spec":{"managementState":"Removed"}}`)
	ship.await("boat", "Failed", "rejects all requests")
	c.await("ship", "Ready", "1 site has failed")
	c.hasHealth("ship", "Ready", "warning")
	c.prints("State .* 1 site reports problems", "status")

	boat.Must("patch", "config.imageregistry", "cluster", "-p", `{"spec":{"managementState":"Managed"}}`)
	c.prints("All is well", "status")
	ship.Kill()
	c.await("ship", "Away", "")
	c.prints("All is well(?s:.*)SitesUnchecked - ship", "status")
	c.prints("Health: +unknown", "site", "show", "ship")
	c.prints("site ship since its last report", "ready", "--requested")
}

func TestTheRequestsOfSitesReachTheCentre(t *testing.T) {
	t.Parallel()
	f := newReadyFleet(t, "", "")
	c := f.centre
	for _, s := range []*registry{f.ship, f.mine} {
		s.Do(http.MethodGet, "/v2/team/tool/manifests/v1", nil, nil)
		s.prints("team/tool:v1", "ready", "--requested")
	}
	f.carry()
	for _, name := range []string{"ship", "mine"} {
		c.await(name, "Ready", "machines have asked for 1 absent image")
		out := c.Must("site", "show", name)
		if !strings.Contains(out, "/team/tool:v1") || strings.Contains(out, "127.0.0.1") {
			t.Errorf("site show must name the image, but no address:\n%s", out)
		}
	}
	c.prints("All is well(?s:.*)SitesLackImages", "status")
	need := filepath.Join(t.TempDir(), "need.txt")
	c.prints("team/tool:v1 .*site (ship|mine)", "ready", "--requested", "--missing", need)

	// The disk that brings the image must not report it as absent.
	for _, name := range []string{"ship", "mine"} {
		c.Must("patch", "site", name, "-p", `{"spec":{"platforms":null}}`)
	}
	c.push("team/tool:v1=the tool")
	c.Must("rollout", "create", "tools", "team/tool")
	f.carry()
	if out := c.Must("site", "show", "mine"); strings.Contains(out, "Requested") {
		t.Errorf("the request has outlived the disk:\n%s", out)
	}
	f.delivers("", "team/tool:v1=the tool")
}
