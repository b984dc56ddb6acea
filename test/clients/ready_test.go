//go:build clients

package clients

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/oci/payload"
	"skerry.dev/skerry/appliance/openshift/release/releasetest"
	"skerry.dev/skerry/appliance/openshift/updates/updatestest"
	"skerry.dev/skerry/appliance/trust"
	"skerry.dev/skerry/test/skerry"
)

// A farSide is a registry behind an air gap, with the vendor of OpenShift on the other side.
type farSide struct {
	*skerry.Server
	t        *testing.T
	vendor   *releasetest.Vendor
	releases []releasetest.Release
	isc      string // the ImageSetConfiguration of the first bundle
	disk     string // the last bundle
}

// newFarSide carries the shortest path from 4.20.1 to 4.20.3 over the gap, and applies the object of the bundle.
func newFarSide(t *testing.T) *farSide {
	t.Helper()
	g := &farSide{t: t, vendor: releasetest.StartVendor(t), Server: skerry.Start(t, skerry.Options{Plain: true})}
	g.Options.Env = append(g.Options.Env, "SKERRY_DATA="+g.Options.Data)
	policy, sign := g.sigstore()
	for _, previous := range [][]string{nil, {"4.20.1"}, {"4.20.1", "4.20.2"}} {
		version := fmt.Sprint("4.20.", len(g.releases)+1)
		r := g.vendor.Publish(t, releasetest.Spec{Version: version, Previous: previous, Files: policy})
		for _, c := range r.Components {
			sign(c.Digest)
		}
		g.releases = append(g.releases, r)
	}
	g.isc = g.file("platform: {graph: true, channels: [{name: stable-4.20, minVersion: 4.20.1, shortestPath: true}]}")
	g.ready(3, "graph data", "--file", g.isc)
	g.carry(g.isc)
	g.ready(0, "4.20.1 → 4.20.3", "--file", g.isc)
	g.ready(3, "update service is off", "4.20.3")
	g.Must("apply", "--filename", filepath.Join(g.disk, "update-graph.yaml"))
	return g
}

// sigstore returns the file by which a release wants signatures of its components, and a function that signs one.
func (g *farSide) sigstore() (policy map[string]string, sign func(digest.Digest)) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	g.must(err)
	public, err := x509.MarshalPKIXPublicKey(key.Public())
	g.must(err)
	scope, encode := g.vendor.Host+"/ocp-v4.0-art-dev", base64.StdEncoding.EncodeToString
	policy = map[string]string{"release-manifests/0000_90_openshift-cluster-image-policy.yaml": fmt.Sprintf(
		"kind: ClusterImagePolicy\nspec: {scopes: [%q], policy: {rootOfTrust: {publicKey: {keyData: %s}}}}",
		scope, encode(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: public})))}
	return policy, func(d digest.Digest) {
		claim := fmt.Appendf(nil, `{"critical": {"type": "cosign container image signature",
			"image": {"docker-manifest-digest": %q}, "identity": {"docker-reference": %q}}}`, d, scope+":1")
		sum := sha256.Sum256(claim)
		value, err := ecdsa.SignASN1(rand.Reader, key, sum[:])
		g.must(err)
		text := ocitest.Cosign(claim, encode(value)).Payload
		g.vendor.Add(trust.Tag(d), releasetest.Of(payload.Artifact{Manifest: text, Blobs: [][]byte{[]byte("{}"), claim}}))
	}
}

func (g *farSide) must(err error) {
	g.t.Helper()
	if err != nil {
		g.t.Fatal(err)
	}
}

// file writes an ImageSetConfiguration with the fields of mirror.
func (g *farSide) file(fields string) string {
	g.t.Helper()
	name := filepath.Join(g.t.TempDir(), "isc.yaml")
	g.must(os.WriteFile(name,
		[]byte("apiVersion: mirror.openshift.io/v2alpha1\nkind: ImageSetConfiguration\nmirror: {"+fields+"}"), 0o600))
	return name
}

// carry makes a bundle for a file, with only the blobs that the registry lacks, and loads it.
func (g *farSide) carry(file string) {
	g.t.Helper()
	have := filepath.Join(g.t.TempDir(), "have.json")
	g.disk = g.t.TempDir()
	g.Must("bundle", "have", have)
	g.Must("bundle", "create", g.disk, "--file", file, "--base", have, "--insecure", g.vendor.Host,
		"--graph", g.vendor.URL+"/graph", "--signatures", g.vendor.URL+"/signatures")
	g.Must("bundle", "load", g.disk)
}

func (g *farSide) ready(code int, says string, args ...string) {
	g.t.Helper()
	if out, got := g.Run(append([]string{"ready"}, args...)...); got != code || !strings.Contains(out, says) {
		g.t.Fatalf("skerry ready %v: exit code %d, want %d and %q:\n%s", args, got, code, says, out)
	}
}

// offers waits until the update service offers 4.20.3 to a cluster with 4.20.1, or until it does not.
func (g *farSide) offers(want bool) {
	g.t.Helper()
	g.Await(fmt.Sprint("the update is offered: ", want), func() error {
		offer, err := updatestest.Ask(g.t.Context(), g.Client(), g.URL+"/api/upgrades_info/graph", "stable-4.20", "amd64",
			"4.20.1")
		if slices.Contains(offer.Updates, "4.20.3") != want {
			return fmt.Errorf("the service offers %v: %w", offer.Updates, err)
		}
		return nil
	})
}

// place returns the repository here for one of the vendor.
func (g *farSide) place(name string) string {
	return strings.Replace(g.vendor.Host, ":", "-", 1) + "/" + name
}

func (g *farSide) delete(repository string, d digest.Digest) {
	g.t.Helper()
	path := "/v2/" + repository + "/manifests/" + d.String()
	if status, _, text := g.Do(http.MethodDelete, path, nil, nil); status != http.StatusAccepted {
		g.t.Fatalf("DELETE %s: %d %s", path, status, text)
	}
}

// lose removes the file of a blob, as a bad disk does.
func (g *farSide) lose(d digest.Digest) {
	g.t.Helper()
	lost := false
	err := filepath.WalkDir(filepath.Join(g.Options.Data, "storage"), func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() || !strings.Contains(name, d.Encoded()[4:]) {
			return err
		}
		lost = true
		return os.Remove(name) //nolint:gosec // the directory belongs to the test
	})
	if err != nil || !lost {
		g.t.Fatalf("remove the file of %s: %v", d, err)
	}
}

func TestAnUpdateCrossesTheGap(t *testing.T) {
	t.Parallel()
	g := newFarSide(t)
	g.vendor.Close()
	g.ready(0, "everything is here", "4.20.3")
	g.ready(0, "everything is here", "--file", g.isc)
	g.ready(3, "release 4.20.2", "4.20.2") // it is not on the shortest path
	g.offers(true)
}

// Each loss has a registry of its own, so that the tests wait for the update service at the same time.
func TestALossIsNamedAndRepaired(t *testing.T) {
	t.Parallel()
	for name, lose := range map[string]func(*farSide, releasetest.Release) (says string){
		"component": func(g *farSide, r releasetest.Release) string {
			g.delete(g.place("ocp-v4.0-art-dev"), r.Components[1].Digest)
			return r.Spec.Components + "@" + r.Components[1].Digest.String() + "   release 4.20.3"
		},
		"layer": func(g *farSide, r releasetest.Release) string {
			layer := digest.FromBytes(r.Components[2].Blobs[1])
			g.lose(layer)
			return layer.String()
		},
		"layer of the release": func(g *farSide, r releasetest.Release) string {
			g.lose(digest.FromBytes(r.Blobs[1]))
			return digest.FromBytes(r.Blobs[1]).String()
		},
		"sigstore signature": func(g *farSide, r releasetest.Release) string {
			g.Must("rm", g.place("ocp-v4.0-art-dev")+":"+trust.Tag(r.Components[0].Digest))
			return "signature of " + r.Spec.Components + "@" + r.Components[0].Digest.String()
		},
		"GPG signature": func(g *farSide, r releasetest.Release) string {
			_, _, list := g.Do(http.MethodGet, "/v2/"+g.place("ocp-release")+"/referrers/"+r.Digest.String(), nil, nil)
			var referrers ocispec.Index
			g.must(json.Unmarshal(list, &referrers))
			g.delete(g.place("ocp-release"), referrers.Manifests[0].Digest)
			return "GPG signature of " + g.vendor.Host + "/ocp-release@" + r.Digest.String()
		},
		"graph data": func(g *farSide, _ releasetest.Release) string {
			_, head, _ := g.Do(http.MethodHead, "/v2/"+payload.GraphDataRepository+"/manifests/latest", nil, nil)
			g.delete(payload.GraphDataRepository, digest.Digest(head.Get("Docker-Content-Digest")))
			return "graph data " + payload.GraphDataRepository
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g := newFarSide(t)
			g.offers(true)
			need := filepath.Join(t.TempDir(), "need.yaml")
			says := lose(g, g.releases[2])
			g.ready(3, says, "--file", g.isc)
			g.ready(3, says, "4.20.3", "--missing", need)
			g.offers(false)
			g.carry(need)
			g.ready(0, "everything is here", "4.20.3")
			g.offers(true)
		})
	}
}

func TestOperatorsAreCheckedWithoutTheUpstream(t *testing.T) {
	t.Parallel()
	g := newFarSide(t)
	var documents string
	images := map[string]digest.Digest{}
	for _, name := range []string{"a", "b"} {
		i := releasetest.NewImage(t, "amd64", nil, map[string]string{"name": name})
		g.vendor.Add("", i)
		images[name] = i.Digest
		documents += fmt.Sprintf(`{"schema": "olm.package", "name": %q, "defaultChannel": "stable"}
			{"schema": "olm.channel", "package": %[1]q, "name": "stable", "entries": [{"name": "%[1]s.v1"}]}
			{"schema": "olm.bundle", "package": %[1]q, "name": "%[1]s.v1", "image": "%s/%[1]s@%[3]s",
			"properties": [{"type": "olm.package", "value": {"version": "1.0.0"}}]}`, name, g.vendor.Host, i.Digest)
	}
	g.vendor.Add("v4.20", releasetest.NewImage(t, "amd64", nil, map[string]string{"configs/catalog.json": documents}))
	wanting := func(packages string) string {
		return g.file(fmt.Sprintf("operators: [{catalog: '%s/index:v4.20', packages: [%s]}]", g.vendor.Host, packages))
	}
	one, both, need := wanting("{name: a}"), wanting("{name: a}, {name: b}"), filepath.Join(t.TempDir(), "need.yaml")
	g.ready(3, "/index:v4.20", "--file", one, "--missing", need)
	g.carry(need)
	g.ready(0, "everything is here", "--file", one)
	g.ready(3, "it has no package b", "--file", both, "--missing", need) // the catalog here is filtered
	g.carry(need)
	g.ready(0, "everything is here", "--file", both)

	// Now the repositories are a cache of the vendor, which could fetch the deleted image.
	g.delete(g.place("b"), images["b"])
	g.must(os.WriteFile(need, fmt.Appendf(nil, `[
		{"apiVersion": "skerry.dev/v1", "kind": "Upstream", "metadata": {"name": %q}, "spec": {"registry": %q}},
		{"apiVersion": "config.openshift.io/v1", "kind": "Image", "metadata": {"name": "cluster"},
			"spec": {"registrySources": {"insecureRegistries": [%[2]q]}}}]`,
		strings.TrimSuffix(g.place(""), "/"), g.vendor.Host), 0o600))
	g.Must("apply", "--filename", need)
	var asked atomic.Int32
	g.vendor.Before(func(_ http.ResponseWriter, r *http.Request) bool {
		if r.URL.Path != "/v2/" {
			asked.Add(1)
		}
		return false
	})
	g.ready(3, images["b"].String()+"   operator b.v1", "--file", both)
	if asked.Load() > 0 {
		t.Errorf("the upstream got %d requests", asked.Load())
	}
	g.Do(http.MethodGet, "/v2/"+g.place("index")+"/manifests/other", nil, nil)
	if asked.Load() == 0 {
		t.Error("a pull does not ask the upstream either, so the test proves nothing")
	}
}

// BenchmarkReady runs the command for a release of 190 images, each with a layer of its own.
func BenchmarkReady(b *testing.B) {
	s, key := skerry.Start(b, skerry.Options{Plain: true}), releasetest.NewKey(b)
	s.Options.Env = append(s.Options.Env, "SKERRY_DATA="+s.Options.Data)
	to := releasetest.Target{URL: s.URL, User: s.User, Password: s.Password}
	var tags []string
	for n := range 189 {
		c := releasetest.NewImage(b, "amd64", nil, map[string]string{"name": fmt.Sprint(n)})
		releasetest.Push(b, to, releasetest.ComponentRepository, "", c)
		tags = append(tags, fmt.Sprintf(`{"from": {"name": "%s@%s"}}`, releasetest.ComponentRepository, c.Digest))
	}
	r := releasetest.New(b, releasetest.Spec{Version: "4.20.3", Files: map[string]string{
		payload.References: `{"spec": {"tags": [` + strings.Join(tags, ",") + `]}}`,
	}})
	archive := releasetest.GraphData(b, map[string][]string{"stable-4.20": {"4.20.3"}}, nil)
	data := releasetest.Of(payload.GraphData(archive))
	releasetest.Push(b, to, releasetest.Repository, "4.20.3-x86_64", r.Image)
	releasetest.Push(b, to, releasetest.Repository, "",
		releasetest.Of(payload.Signature(r.Descriptor, key.Sign(b, r.Digest))))
	releasetest.Push(b, to, payload.GraphDataRepository, payload.GraphDataTag, data)
	object := filepath.Join(b.TempDir(), "update-graph.yaml")
	err := os.WriteFile(object, fmt.Appendf(nil, `{apiVersion: skerry.dev/v1, kind: UpdateGraph, metadata: {name: cluster},
		spec: {repositories: [%q], keys: [%q], graphData: "%s@%s"}}`,
		releasetest.Repository, key.Public, payload.GraphDataRepository, data.Digest), 0o600)
	if err != nil {
		b.Fatal(err)
	}
	s.Must("apply", "--filename", object)
	for b.Loop() {
		if out := s.Must("ready", "4.20.3"); !strings.Contains(out, " 190 ") {
			b.Fatal(out)
		}
	}
}
