package console_test

import (
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/admission/admissiontest"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/meta"
)

// wantPageText checks that the text of a page matches a pattern, and lacks another text.
func wantPageText(t *testing.T, b *browser, path, pattern, lacks string) {
	t.Helper()
	status, page, _ := b.get("/console/" + path)
	text := regexp.MustCompile(`(<[^>]*>|\s)+`).ReplaceAllString(page, " ")
	if status != http.StatusOK || strings.Contains(page, "<script>alert") ||
		!regexp.MustCompile(pattern).MatchString(text) || strings.Contains(text, lacks) {
		t.Errorf("%s: status %d; want %q and not %q\n%s", path, status, pattern, lacks, text)
	}
}

func TestVerdictsNeedNoScanningNode(t *testing.T) {
	w := newWorld(t)
	scans := new(fleetScans)
	scans.err = errors.New("node b is down")
	w.scans = scans
	w.restart()
	w.must(w.store.SetGate(t.Context(), []string{"*"}, meta.Resource{}))
	layer := ocitest.Tar(t, ocitest.Text("file", "content"))
	index := ocitest.NewIndex("app", layer)
	w.must(w.store.SetVerdicts(t.Context(), []meta.Verdict{
		{Repo: "web/app", Digest: w.putImage("web/app", "amd", index.Entries[0])},
		{Repo: "web/app", Digest: w.putImage("web/app", "arm", index.Entries[1]), Failure: "CVE-1<script>alert(1)</script>"},
	}))
	w.putImage("web/app", "1", index)
	for n := range 12 {
		w.putImage("vault/app", meta.Tag(fmt.Sprint(n)), ocitest.NewImage(fmt.Sprint(n), layer))
	}
	ann := w.browser().signIn("ann", w.account("ann", true))
	bob := w.browser().signIn("bob", w.account("bob", false))
	w.grant("registry-viewer", meta.SubjectUser, "bob", "web")

	wantPageText(t, bob, "images/web/app:1", "linux/arm64: Failed the gate: CVE-1.* an exception.* node b is down"+
		".* linux/amd64 shown here Passed the gate", "Waiting")
	wantPageText(t, ann, "images/vault/app:3", "Waiting for a scan Until it passes", "Passed")
	wantPageText(t, bob, "images/web/app?sort=name", "pull .*app:amd .* 1 .* Failed the gate .* arm .* Failed", "app:arm")
	wantPageText(t, bob, "images/web/app:arm", "History of this tag .* Failed the gate", "podman pull")
	wantPageText(t, bob, "images/web/app:amd", "podman pull", "Failed")
	wantPageText(t, bob, "images/?q=arm", "web/app:arm .* Failed the gate", "Waiting")
	wantPageText(t, ann, "images/vault/app", "(Waiting for a scan.*){12}", "podman pull")
	wantPageText(t, bob, "security/", "failed the gate .* web/app:arm .* CVE-1", "waiting")
	wantPageText(t, ann, "security/", "waiting for a scan .* newest 10 of 12. Show more", "web/app:amd")
	wantPageText(t, ann, "security/?view=denied", "(vault/app:.*){12}", "newest")
}

func TestBlockedImagesAreListedWithoutAScanner(t *testing.T) {
	w := newWorld(t)
	shared := ocitest.NewImage("shared")
	w.putImage("web/app", "1", shared)
	admissiontest.Block(t, w.store, w.putImage("vault/app", "1", ocitest.Index(shared)), shared.Digest)
	admissiontest.Block(t, w.store, digest.FromString("never stored"))
	ann := w.browser().signIn("ann", w.account("ann", true))
	bob := w.browser().signIn("bob", w.account("bob", false))

	wantPageText(t, ann, "security/", "Blocked images .* vault/app:1 .* web/app:1 .* not stored .* scans are off", "gate")
	wantPageText(t, bob, "security/", "scans are off", "Blocked images")
	w.grant("registry-viewer", meta.SubjectUser, "bob", "web")
	wantPageText(t, bob, "security/", "web/app:1 .* incident", "vault")
	wantPageText(t, bob, "images/web/app", "Blocked", "podman pull")
	wantPageText(t, bob, "images/web/app:1", "Blocked: incident Only administrators", "vault")
}
