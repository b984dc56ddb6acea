//go:build sites

package sites_test

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/scans/scan"
	"skerry.dev/skerry/appliance/scans/scantest"
	"skerry.dev/skerry/test/skerry"
)

// pullToken returns an access token that only has the scope to pull team/app, for a new robot with a role.
func (r *registry) pullToken(name, role string) http.Header {
	out := r.Must("token", "create", name, "--role", role, "--on", "*")
	bearer, _, err := r.grant(login(name, regexp.MustCompile(`skr_\w+`).FindString(out)))
	must(r.t, err)
	return bearer
}

// wantManifest repeats the pull of a tag of team/app while it gets 503, as a kubelet does.
func (r *registry) wantManifest(bearer http.Header, tag string, status int, text string) {
	r.t.Helper()
	r.Await("a verdict for "+tag, func() error {
		req, err := http.NewRequestWithContext(r.t.Context(), http.MethodGet, r.URL+"/v2/team/app/manifests/"+tag, nil)
		must(r.t, err)
		req.Header = bearer
		resp, err := r.Client().Do(req)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		body, err := io.ReadAll(resp.Body)
		if err != nil || resp.StatusCode == http.StatusServiceUnavailable {
			return errors.Join(err, errors.New(string(body)))
		}
		if resp.StatusCode != status || !strings.Contains(string(body), text) {
			r.t.Fatalf("%s: got %s %s, want %d with %q", tag, resp.Status, body, status, text)
		}
		return nil
	})
}

func TestAGateOutlivesItsScanningNodeAndTheQuorum(t *testing.T) {
	t.Parallel()
	nodes := start(t, skerry.Options{OwnCPU: true}).grow("two", "three")
	scanning, r := nodes[0], nodes[1]
	push := func(tag string, more ...ocitest.File) {
		files := slices.Concat(scantest.Debian(), more, []ocitest.File{scantest.Node(tag, "1.0.0")})
		r.PushTyped("team/app:"+tag, ocispec.MediaTypeImageConfig, ocispec.MediaTypeImageLayerGzip,
			ocitest.Layer(t, files...))
	}
	machine, builder := r.pullToken("machine", "system:image-puller"), r.pullToken("builder", "system:image-builder")
	r.PushTyped("trivy/db:2", ocispec.MediaTypeEmptyJSON, scan.DatabaseType,
		scantest.Database(t, time.Now(), scantest.Advisories()...))
	push("old", scantest.Spring4Shell(t))
	scanning.Must("scanner", "create", "--database", "trivy/db:2")
	const gate = "spec: {gate: {repositories: [team/*], failOn: critical, allow: [EndOfLife]}}"
	r.Must("patch", "scanner", "cluster", "-p", gate)

	push("bad", scantest.Spring4Shell(t))
	push("good")
	r.wantManifest(machine, "bad", http.StatusForbidden, "CVE-2022-22965")
	r.wantManifest(builder, "bad", http.StatusOK, "")
	r.wantManifest(machine, "good", http.StatusOK, "")
	r.awaitOutput("0 waiting, 1 failed, 1 passed but would fail today", "status")

	scanning.Kill()
	nodes[2].Kill()
	r.Kill()
	r.Restart()
	r.wantManifest(machine, "old", http.StatusOK, "")
	r.wantManifest(machine, "good", http.StatusOK, "")
	r.wantManifest(machine, "bad", http.StatusForbidden, "CVE-2022-22965")

	nodes[2].Restart()
	r.awaitOutput("lets in 1 image that the gate has denied", "patch", "scanner", "cluster", "-p", "spec: {gate: null}")
	r.wantManifest(machine, "bad", http.StatusOK, "")
}

// pushApp pushes an image of Debian with more files.
func (r *registry) pushApp(name string, more ...ocitest.File) error {
	layer := ocitest.NewBlob(ocispec.MediaTypeImageLayerGzip, ocitest.Layer(r.t, append(scantest.Debian(), more...)...))
	repo, tag, _ := strings.Cut(name, ":")
	return ocitest.New(ocitest.Config("{}"), layer).TryPush(r.t.Context(), r.Target(), repo, tag)
}

// The commands run on a node that does not scan. The database is the last repository of the bundle and of the import.
func TestGuardedTagsWaitForTheScanAndForADatabaseOnItsWay(t *testing.T) {
	t.Parallel()
	nodes := start(t, skerry.Options{OwnCPU: true}).grow("two", "three")
	scanning, r, vendor := nodes[0], nodes[1], start(t, skerry.Options{Plain: true})
	vendor.Must("role", "grant", "system:image-puller", "--group", "system:unauthenticated", "--on", "*")
	database := func(age time.Duration) {
		vendor.PushTyped("trivy/db:2", ocispec.MediaTypeEmptyJSON, scan.DatabaseType,
			scantest.Database(t, time.Now().Add(-age), scantest.Advisories()...))
	}
	must(t, errors.Join(r.pushApp("team/app:good"), r.pushApp("team/app:bad")))
	scanning.Must("scanner", "create", "--database", "trivy/db:2")
	r.Must("patch", "scanner", "cluster", "-p",
		"spec: {gate: {repositories: [team/*], pushes: true, failOn: critical, allow: [EndOfLife]}}")
	machine := r.pullToken("machine", "system:image-puller")
	database(0)
	must(t, vendor.pushApp("team/app:bad")) // an import replaces a pushed image only if the vendor has it too
	must(t, vendor.pushApp("team/app:bad", scantest.Spring4Shell(t)))
	movesOnlyGood := func(args ...string) {
		t.Helper()
		r.says(3, "CVE-2022-22965", args...)
		_, _, want := vendor.Do(http.MethodGet, "/v2/team/app/manifests/good", nil, nil)
		r.wantManifest(machine, "good", http.StatusOK, string(want))
		r.wantManifest(machine, "bad", http.StatusOK, "")
	}

	must(t, vendor.pushApp("team/app:good", scantest.Node("loaded", "1.0.0")))
	disk := filepath.Join(t.TempDir(), "bundle")
	vendor.Must("bundle", "create", disk, "team/app:good", "team/app:bad", "trivy/db:2")
	movesOnlyGood("bundle", "load", disk)

	database(30 * 24 * time.Hour)
	r.Must("upstream", "create", "vendor", "--registry", vendor.Addr, "--insecure")
	r.Must("import", vendor.Addr+"/trivy/db:2", "trivy/db:2")
	if err := r.pushApp("team/app:good", scantest.Node("pushed", "1.0.0")); !strings.Contains(fmt.Sprint(err), "stale") {
		t.Errorf("got %v, want a rejection for the stale database", err)
	}
	must(t, vendor.pushApp("team/app:good", scantest.Node("imported", "1.0.0")))
	database(0)
	movesOnlyGood("import", vendor.Addr+"/*", "*")
	must(t, r.pushApp("team/app:good", scantest.Node("pushed", "1.0.0")))

	must(t, r.pushApp("lab/app:1", scantest.Spring4Shell(t), scantest.Node("copied", "1.0.0")))
	r.says(1, "CVE-2022-22965", "copy", "lab/app:1", "team/app:good")
	_, head, _ := r.Do(http.MethodHead, "/v2/lab/app/manifests/1", nil, nil)
	r.wantManifest(machine, head.Get("Docker-Content-Digest"), http.StatusNotFound, "")

	scanning.Kill()
	r.Await("a new leader", func() error { return r.pushApp("team/app:next", scantest.Node("next", "1.0.0")) })
	r.says(1, "the scanning node is unavailable", "tag", "create", "team/app:next", "good")
	r.wantManifest(machine, "good", http.StatusOK, "")
	r.says(3, "have not confirmed the block", "block", "team/app:bad", "--yes")
}
