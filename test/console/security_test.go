//go:build console

package console

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/scans/scan"
	"skerry.dev/skerry/appliance/scans/scantest"
)

// scanImages turns scans on, and waits for the results. The other images have no valid layers, so they are incomplete.
func (r *registry) scanImages() {
	r.Options.Env = append(r.Options.Env, "SKERRY_DATA="+r.Options.Data)
	r.PushTyped("trivy/db:2", ocispec.MediaTypeEmptyJSON, scan.DatabaseType,
		scantest.Database(r.t, time.Now().Add(-5*time.Hour), append(scantest.Advisories(), manyAdvisories()...)...))
	for name, file := range map[string]ocitest.File{
		"web/pay:4.2": scantest.Spring4Shell(r.t), "payments/batch:7": scantest.Spring4Shell(r.t),
		"web/ui:1.0": scantest.Node("lodash", "4.17.20"), "web/docs:2.1": scantest.Node("unversioned", ""),
	} {
		r.PushTyped(name, typeConfig, typeLayer, ocitest.Layer(r.t, append(scantest.Debian(), file)...))
	}
	r.Must("scanner", "create", "--database", "trivy/db:2", "--repositories", "web/*", "--repositories", "payments/*")
	r.t.Cleanup(func() { r.Must("scanner", "delete") })
	r.Await("the scan", func() error {
		if out := r.Must("scan"); strings.Contains(out, "Pending") {
			return fmt.Errorf("images are pending:\n%s", out)
		}
		return nil
	})
}

func testSecurity(t *testing.T, r *registry) {
	axe := axeCore(t)
	admin, mira := r.open(), r.open()
	admin.signIn(r.User, r.Password)
	mira.signIn("mira", password)
	admin.inspect(t, axe, "security-off", "/console/security/", false)
	r.scanImages()
	for name, path := range map[string]string{
		"security": "security/", "security-id": "security/?q=CVE-2022-22965", "security-list": "security/?view=unchecked",
		"search-package": "images/?q=spring", "image-findings": "images/web/pay:4.2",
	} {
		admin.inspect(t, axe, name, "/console/"+path, false)
	}

	call(mira, emulation.SetScriptExecutionDisabled, emulation.SetScriptExecutionDisabledParams{Value: true})
	mira.visit("/console/security/")
	mira.do("type a name", chromedp.SendKeys(chromedp.CSS("#q"), "spring"))
	mira.click(`form[aria-label="Vulnerabilities and packages"] button`)
	text := get(mira, "read the result", chromedp.Text(chromedp.CSS("main")))
	if !strings.Contains(text, "1 image has") || !strings.Contains(text, "web/pay") || strings.Contains(text, "batch") {
		t.Errorf("a developer's search without JavaScript shows:\n%s", text)
	}

	admin.wantTagsInOneLine(t, axe)

	r.denyImages()
	admin.inspect(t, axe, "security-denied", "/console/security/", false)
	admin.inspect(t, axe, "image-failed", "/console/images/web/pay:4.3", false)
}

// denyImages blocks an image, and pushes one of which a platform fails the gate.
func (r *registry) denyImages() {
	r.Must("patch", "scanner", "cluster", "-p",
		`{"spec": {"gate": {"repositories": ["web/*"], "failOn": "critical", "allow": ["incomplete"]}}}`)
	r.Must("block", "web/ui:1.0", "--reason", "a backdoor in the build", "--yes")
	r.t.Cleanup(func() { r.Must("unblock", "web/ui:1.0") })
	failing := ocitest.NewImage("failing", ocitest.Tar(r.t, append(scantest.Debian(), scantest.Spring4Shell(r.t))...))
	passing := ocitest.NewImage("passing", ocitest.Tar(r.t, scantest.Debian()...))
	ocitest.Index(failing.On("amd64"), passing.On("arm64")).Push(r.t, r.Target(), "web/pay", "4.3")
	r.Await("the verdict", func() error {
		if out := r.Must("show", "web/pay:4.3"); !strings.Contains(out, "linux/amd64: Failed the gate") {
			return fmt.Errorf("the platform has not failed:\n%s", out)
		}
		return nil
	})
}
