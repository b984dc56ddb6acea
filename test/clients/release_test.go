//go:build clients

package clients

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/openshift/release/releasetest"
	"skerry.dev/skerry/test/skerry"
)

// A gap is a registry behind an air gap, into which a bundle has brought the releases 4.20.1 and 4.20.3.
type gap struct {
	*box
	vendor *releasetest.Vendor
	last   releasetest.Release
	place  string // begins the names of the vendor's repositories in the registry
	loaded string // the output of the load
}

const releasesWanted = `{kind: ImageSetConfiguration, apiVersion: mirror.openshift.io/v2alpha1, mirror: {platform: {
  graph: true, channels: [{name: stable-4.20, minVersion: 4.20.1, shortestPath: true}]}}}`

func newGap(t *testing.T) *gap {
	t.Helper()
	g := &gap{box: newBox(t), vendor: releasetest.StartVendor(t)}
	g.place = strings.Replace(g.vendor.Host, ":", "-", 1)
	g.vendor.Publish(t, releasetest.Spec{Version: "4.20.1"})
	g.last = g.vendor.Publish(t, releasetest.Spec{Version: "4.20.3", Previous: []string{"4.20.1"}})
	g.contains(g.fetch("disk", releasesWanted), "openshift/graph-data:latest, of 2026-08-21",
		g.vendor.Key.Fingerprint+", from the release: compare it with the vendor's before you apply update-graph.yaml")
	g.loaded = g.command("bundle", "load", "disk")
	g.write("auth.json", fmt.Sprintf(`{"auths": {%q: {"auth": %q}}}`, g.Addr,
		base64.StdEncoding.EncodeToString([]byte(g.credentials()))))
	return g
}

// command runs a command of the program with the data directory of the registry.
func (b *box) command(args ...string) string {
	b.t.Helper()
	return b.run("env", append([]string{"SKERRY_DATA=" + b.Options.Data, b.Options.Binary}, args...)...)
}

func (g *gap) fetch(dir, file string, more ...string) string {
	g.t.Helper()
	return g.command(append([]string{
		"bundle", "create", dir, "-f", g.write("isc.yaml", file), "--graph", g.vendor.URL + "/graph",
		"--signatures", g.vendor.URL + "/signatures", "--insecure", g.vendor.Host,
	}, more...)...)
}

func (b *box) contains(out string, want ...string) {
	b.t.Helper()
	for _, w := range want {
		if !strings.Contains(out, w) {
			b.t.Errorf("no %q in:\n%s", w, out)
		}
	}
}

// TestOCReadsACarriedRelease has oc do what an installation needs, while the vendor is out of reach.
func TestOCReadsACarriedRelease(t *testing.T) {
	t.Parallel()
	g := newGap(t)
	g.vendor.Close()
	image := g.ref(g.place + "/ocp-release:4.20.3-x86_64")
	release := func(args ...string) string {
		return g.run("oc", append([]string{"adm", "release", args[0], "-a", g.path("auth.json")}, args[1:]...)...)
	}
	g.contains(release("info", image), "4.20.3", g.last.Digest.String(), "Upgrades: 4.20.1",
		g.last.Components[0].Digest.String())
	release("extract", "--to", g.mkdir("manifests"), image)
	g.contains(g.read(g.path("manifests/image-references")), g.last.Components[1].Digest.String())

	// oc adm release mirror reads the components under the names that the release has, so it needs a release that names
	// this registry.
	own := releasetest.New(t, releasetest.Spec{Version: "4.20.3", Components: g.ref(g.place + "/ocp-v4.0-art-dev")})
	to := releasetest.Target{URL: g.URL, Client: g.Client(), User: g.User, Password: g.Password}
	releasetest.Push(t, to, "site/release", "4.20.3-x86_64", own.Image)
	release("mirror", "--from", g.ref("site/release:4.20.3-x86_64"), "--to", g.ref("site/copy"))
	for _, i := range append(own.Components, own.Image) {
		accept := http.Header{"Accept": {i.MediaType}}
		if status, _, _ := g.Do(http.MethodGet, "/v2/site/copy/manifests/"+i.Digest.String(), accept, nil); status != 200 {
			t.Errorf("the copy of %s: status %d", i.Digest, status)
		}
	}
}

// TestAClusterAcceptsThePrintedSignatures uses library-go, with which the Cluster Version Operator checks a release.
func TestAClusterAcceptsThePrintedSignatures(t *testing.T) {
	t.Parallel()
	g := newGap(t)
	install := exec.CommandContext(t.Context(), "packaging/tools/install", "test/clients/verifier")
	install.Dir = skerry.ModuleRoot(t)
	bin, err := install.Output()
	if err != nil {
		t.Fatalf("build the verifier: %v", err)
	}
	verifier := filepath.Join(strings.TrimSpace(string(bin)), "verifier")
	g.run("oc", "adm", "release", "extract", "-a", g.path("auth.json"), "--to", g.mkdir("manifests"),
		g.ref(g.place+"/ocp-release:4.20.3-x86_64"))
	keys := g.path("manifests/0000_90_cluster-update-keys_configmap.yaml")

	objects := g.command("node-config", "openshift")
	g.run(verifier, g.last.Digest.String(), keys, g.write("objects.yaml", objects))

	text := regexp.MustCompile(g.last.Digest.Encoded() + `-1: (\S+)`).FindStringSubmatch(objects)[1]
	signature, err := base64.StdEncoding.DecodeString(text)
	if err != nil {
		t.Fatal(err)
	}
	signature[len(signature)-1]++
	changed := strings.Replace(objects, text, base64.StdEncoding.EncodeToString(signature), 1)
	g.contains(g.refuse(verifier, g.last.Digest.String(), keys, g.write("changed.yaml", changed)), "signature error")
}

func TestALoadSaysHowToUseGraphData(t *testing.T) {
	t.Parallel()
	g := newGap(t)
	g.contains(g.loaded, "skerry apply -f disk/update-graph.yaml")
	g.command("apply", "-f", "disk/update-graph.yaml")
	silent := func() {
		t.Helper()
		if out := g.command("bundle", "load", "disk"); strings.Contains(out, "graph data") ||
			strings.Contains(out, "skerry apply") {
			t.Errorf("graph data that are not new get a step:\n%s", out)
		}
	}
	silent()

	g.vendor.Publish(t, releasetest.Spec{Version: "4.20.4", Previous: []string{"4.20.3"}})
	g.fetch("newer", "{kind: ImageSetConfiguration, apiVersion: mirror.openshift.io/v2alpha1, "+
		"mirror: {platform: {graph: true}}}")
	step := regexp.MustCompile(`skerry patch updategraph cluster -p '(.*(openshift/graph-data@[^"]+).*)'`).
		FindStringSubmatch(g.command("bundle", "load", "newer"))
	if step == nil {
		t.Fatal("the load of newer graph data prints no patch")
	}
	g.command("patch", "updategraph", "cluster", "-p", step[1])
	g.contains(g.command("get", "updategraph", "cluster", "-o", "yaml"), step[2])

	// A delta leaves out the blobs of the artifacts that are there.
	g.command("bundle", "have", "have.json")
	g.fetch("delta", releasesWanted, "--base", "have.json")
	g.contains(g.command("bundle", "load", "--to", "site", "delta"), `"graphData": "site/openshift/graph-data@`)
}

func TestReleasesCrossTwoGaps(t *testing.T) {
	t.Parallel()
	middle, far := newGap(t), newBox(t)
	middle.vendor.Close()
	middle.command("apply", "-f", "disk/update-graph.yaml")
	middle.write(".config/containers/certs.d/"+middle.Addr+"/ca.crt", middle.read(middle.CA))
	middle.Await("the update service", func() error {
		status, _, body := middle.Do(http.MethodGet, "/api/upgrades_info/graph?channel=stable-4.20", nil, nil)
		if !strings.Contains(string(body), middle.last.Digest.String()) {
			return fmt.Errorf("status %d: %s", status, body)
		}
		return nil
	})
	create := []string{
		"bundle", "create", "-o", "json", "-f", "isc.yaml", "--graph", middle.URL + "/api/upgrades_info/graph",
	}
	middle.contains(middle.refuse(middle.Options.Binary,
		append(create, "--data", middle.mkdir("empty"), "--authfile", middle.write("none.json", "{}"), "refused")...),
		"log in with podman login "+middle.Addr)

	want := middle.command("bundle", "diff", "-o", "json", "disk")
	for dir, args := range map[string][]string{
		"remote": {"--data", middle.path("empty")},
		"local":  {"--data", middle.Options.Data, "--authfile", middle.path("none.json")},
	} {
		middle.run(middle.Options.Binary, append(append(create, args...), dir)...)
		if got := middle.command("bundle", "diff", "-o", "json", dir); got != want {
			t.Errorf("the %s bundle differs from the first:\n%s\nwant\n%s", dir, got, want)
		}
		if middle.read(middle.path(dir, "update-graph.yaml")) != middle.read(middle.path("disk/update-graph.yaml")) {
			t.Errorf("the %s bundle has another update-graph.yaml", dir)
		}
	}
	var report struct{ Manifests int }
	out := far.command("bundle", "load", "-o", "json", middle.path("remote"))
	if err := json.Unmarshal([]byte(out), &report); err != nil || report.Manifests != 11 {
		t.Errorf("%v; want two releases with three components and a signature each, and the graph data:\n%s", err, out)
	}
	far.contains(far.command("node-config", "openshift"), middle.last.Digest.Encoded()+"-1: ")
}

func TestSignaturesAreAttachedToAPushedRelease(t *testing.T) {
	t.Parallel()
	b, key := newBox(t), releasetest.NewKey(t)
	r := releasetest.New(t, releasetest.Spec{Version: "4.20.3"})
	signature := key.Sign(t, r.Digest)
	encoded := base64.StdEncoding.EncodeToString(signature)
	b.write("store/sha256=1/signature-1", string(signature))
	b.write("map.yaml", "{kind: ConfigMap, apiVersion: v1, binaryData: {sha256-1-1: "+encoded+"}}")
	rejected := func(args ...string) string {
		return b.refuse(b.Options.Binary, append([]string{"bundle", "attach", "--data", b.Options.Data}, args...)...)
	}
	b.contains(rejected("store"), r.Digest.String()+" not found")
	b.contains(rejected(b.write("short", string(signature[:40]))), "short: expected a GPG signature")

	to := releasetest.Target{URL: b.URL, Client: b.Client(), User: b.User, Password: b.Password}
	releasetest.Push(t, to, "openshift/release-images", "4.20.3-x86_64", r.Image)
	b.contains(rejected("--release-key", b.write("other.asc", releasetest.NewKey(t).Public), "store"), "another key")
	b.contains(b.command("bundle", "attach", "--release-key", b.write("key.asc", key.Public), "store"), key.Fingerprint)
	b.contains(b.command("bundle", "attach", "map.yaml"), "not verified")
	b.contains(b.command("node-config", "openshift"), r.Digest.Encoded()+"-1: "+encoded)
}
