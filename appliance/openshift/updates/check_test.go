package updates_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
	"github.com/prometheus/client_golang/prometheus"

	"skerry.dev/skerry/appliance/oci/payload"
	"skerry.dev/skerry/appliance/openshift/release"
	"skerry.dev/skerry/appliance/openshift/release/releasetest"
	"skerry.dev/skerry/appliance/openshift/updates"
	"skerry.dev/skerry/appliance/trust"
	"skerry.dev/skerry/meta"
)

// A signer pushes sigstore signatures.
type signer struct {
	*world
	key releasetest.Signer
}

func (w *world) newSigner() signer { return signer{w, releasetest.NewSigner(w.t)} }

// policy returns the file of a release that wants signatures for releases and components.
func (s signer) policy(annotations string) map[string]string {
	return s.key.Policy(s.t, annotations, home, components)
}

func (s signer) cosign(repo meta.RepoName, i releasetest.Image) releasetest.Image {
	return s.push(repo, trust.Tag(i.Digest), s.key.Sign(s.t, string(repo), i))
}

// way returns the way of a cluster with 4.20.1 to a version, and what the service and that way lack.
func (w *world) way(to string) (updates.Way, []updates.Lack) {
	w.t.Helper()
	v, err := w.View(w.t.Context())
	w.must(err)
	way, err := v.Path(w.t.Context(), release.Query{Channel: channel, Architecture: "amd64", Version: "4.20.1"}, to)
	w.must(err)
	lacks, releases := v.Lacks, way.Releases
	if r, err := v.Find(w.t.Context(), to, "amd64"); !way.Found && r != nil {
		releases = append(releases, r)
	} else {
		w.must(err)
	}
	for _, r := range releases {
		report, err := v.Check(w.t.Context(), r)
		w.must(err)
		lacks = append(lacks, report.Lacks...)
	}
	return way, lacks
}

// A signedRelease has all that a cluster needs, and the sigstore signature of its last component.
type signedRelease struct {
	published
	last, cosigned releasetest.Image
}

func (s signer) publishSigned() signedRelease {
	r := signedRelease{published: s.publish(releasetest.Spec{
		Version: "4.20.2", Previous: []string{"4.20.1"}, Files: s.policy(""),
	})}
	s.cosign(home, r.Image)
	for _, c := range r.Components {
		r.last, r.cosigned = c, s.cosign(components, c)
	}
	return r
}

func TestNoUpdateIsOfferedWhileOneThingIsMissing(t *testing.T) {
	lose := func(w *world, i releasetest.Image) { delete(w.blobs, digest.FromBytes(i.Blobs[1])) }
	type harm func(w *world, r signedRelease) (named digest.Digest)
	for name, c := range map[string]struct {
		kind string
		harm harm
	}{
		"component": {updates.LackImage, func(w *world, r signedRelease) digest.Digest {
			w.delete(components, r.last)
			return r.last.Digest
		}},
		"layer": {updates.LackImage, func(w *world, r signedRelease) digest.Digest { lose(w, r.last); return r.last.Digest }},
		"layer of the release": {updates.LackImage, func(w *world, r signedRelease) digest.Digest {
			lose(w, r.Image)
			w.restart()
			return r.Digest
		}},
		"GPG signature": {updates.LackReleaseSignature, func(w *world, r signedRelease) digest.Digest {
			w.delete(home, r.signature)
			return r.Digest
		}},
		"sigstore signature": {updates.LackSignature, func(w *world, r signedRelease) digest.Digest {
			w.delete(components, r.cosigned)
			return r.last.Digest
		}},
		"text of a signature": {updates.LackSignature, func(w *world, r signedRelease) digest.Digest {
			lose(w, r.cosigned)
			return r.last.Digest
		}},
		"signature by another key": {updates.LackSignature, func(w *world, r signedRelease) digest.Digest {
			w.newSigner().cosign(home, r.Image)
			return r.Digest
		}},
		"graph data": {updates.LackGraphData, func(w *world, _ signedRelease) digest.Digest {
			w.delete(payload.GraphDataRepository, w.data)
			return w.data.Digest
		}},
	} {
		t.Run(name, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { missOne(t, c.kind, c.harm) }) })
	}
}

func missOne(t *testing.T, kind string, harm func(*world, signedRelease) digest.Digest) {
	t.Helper()
	w := newWorld(t)
	s := w.newSigner()
	r := s.publishSigned()
	w.turnOn(nil)
	whole := func() {
		if way, lacks := w.way("4.20.2"); !way.Offered || lacks != nil || w.offered("amd64", "4.20.1") != "4.20.2" {
			t.Fatalf("way %+v, lacks %v", way, lacks)
		}
	}
	whole()
	named := harm(w, r)
	later()
	if offer, _ := w.ask("amd64", "4.20.1"); offer.Updates != nil {
		t.Errorf("still offered: %v", offer.Updates)
	}
	way, lacks := w.way("4.20.2")
	if way.Offered || len(lacks) == 0 || lacks[0].Kind != kind || !strings.HasSuffix(lacks[0].Image, named.String()) {
		t.Errorf("way %+v, lacks %v, want the %s of %s", way, lacks, kind, named)
	}
	s.publishSigned()
	w.pushData(nil, "4.20.1", "4.20.2", "4.20.3", "4.20.4", "4.20.5")
	later()
	whole()
}

func TestOnlyThePoliciesOfADefaultClusterCount(t *testing.T) {
	w := newWorld(t)
	s := w.newSigner()
	for version, files := range map[string]map[string]string{
		"4.20.2": s.policy("release.openshift.io/feature-set: TechPreviewNoUpgrade"),
		"4.20.3": s.policy("release.openshift.io/feature-set: 'Default,TechPreviewNoUpgrade'"),
		"4.20.4": {"release-manifests/policy.yaml": "kind: ClusterImagePolicy\nspec: ["},
		"4.20.5": {"release-manifests/policy.yaml": "kind: ClusterImagePolicy\nspec: {scopes: [quay.io]}"},
	} {
		w.publish(releasetest.Spec{Version: version, Previous: []string{"4.20.1"}, Files: files})
	}
	w.turnOn(nil)
	if got := w.offered("amd64", "4.20.1"); got != "4.20.2" {
		t.Errorf("updates %q", got)
	}
	v, err := w.View(t.Context())
	w.must(err)
	r, err := v.Find(t.Context(), "4.20.3", "amd64")
	w.must(err)
	report, err := v.Check(t.Context(), r)
	if got := fmt.Sprint(report.Images, report.Signatures); err != nil || got != "{4 4} {5 1}" {
		t.Errorf("needed and here: %s, error %v", got, err)
	}
}

func TestAWayAvoidsAReleaseThatLacksSomething(t *testing.T) {
	w := newWorld(t)
	second := w.publish(follows("4.20.2", "4.20.1"))
	third := w.publish(follows("4.20.3", "4.20.1"))
	w.publish(follows("4.20.4", "4.20.2", "4.20.3"))
	want := func(through string, offered bool, lacking int) {
		t.Helper()
		way, lacks := w.way("4.20.4")
		if len(way.Releases) != 2 || way.Releases[0].Version != through || way.Offered != offered || len(lacks) != lacking {
			t.Errorf("way %+v, lacks %v, want one through %s", way, lacks, through)
		}
	}
	want("4.20.3", false, 1) // only the object lacks
	w.turnOn(nil)
	want("4.20.3", true, 0)
	w.delete(components, third.Components[0])
	want("4.20.2", true, 0)
	w.delete(components, second.Components[0])
	want("4.20.3", false, 1)
}

// index pushes an index with an image for amd64 and one for arm64. It pushes only the first n of the images.
func (w *world) index(repo meta.RepoName, tag string, n int, image func(string) releasetest.Image) releasetest.Image {
	var children []ocispec.Descriptor
	for at, architecture := range []string{"amd64", "arm64"} {
		i := image(architecture)
		if i.Platform = (&ocispec.Platform{OS: "linux", Architecture: architecture}); at < n {
			w.push(repo, "", i)
		}
		children = append(children, i.Descriptor)
	}
	text, err := json.Marshal(map[string]any{"schemaVersion": 2, "manifests": children})
	w.must(err)
	i := releasetest.Of(payload.Artifact{Manifest: text})
	i.MediaType = ocispec.MediaTypeImageIndex
	return w.push(repo, tag, i)
}

func TestAMultiReleaseNeedsEachComponentForThePlatformsThatItHasHere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.turnOn(nil)
		push := func(releases, parts int) string {
			c := w.index(components, "", parts, func(architecture string) releasetest.Image {
				return releasetest.NewImage(t, architecture, nil, map[string]string{"a": architecture})
			})
			w.sign(home, w.key, w.index(home, "4.20.2-multi", releases, func(architecture string) releasetest.Image {
				return releasetest.New(t, releasetest.Spec{
					Version: "4.20.2", Previous: []string{"4.20.1"}, Architecture: architecture, Files: map[string]string{
						payload.References: fmt.Sprintf(`{"spec":{"tags":[{"from":{"name":"%s@%s"}}]}}`, components, c.Digest),
					},
				}).Image
			}))
			later()
			return w.offered("multi", "4.20.1") + "/" + w.offered("amd64", "4.20.1")
		}
		if got := strings.Join([]string{push(1, 1), push(2, 1), push(2, 2)}, " "); got != "4.20.2/ / 4.20.2/" {
			t.Errorf("updates %q", got)
		}
	})
}

func TestTheStatusSaysWhyNothingIsOffered(t *testing.T) {
	w := newWorld(t)
	metrics := prometheus.NewPedanticRegistry()
	metrics.MustRegister(w.Collectors()...)
	w.pushData(nil)
	if all, err := metrics.Gather(); w.Status(t.Context()) != nil || len(all) != 0 || err != nil {
		t.Errorf("without the object: status %+v, metrics %v, error %v", w.Status(t.Context()), all, err)
	}
	want := func(problem string) {
		t.Helper()
		if got := w.Status(t.Context()).Problem; !strings.Contains(got, problem) || (got == "") != (problem == "") {
			t.Errorf("problem %q, want %q", got, problem)
		}
	}
	w.turnOn(nil)
	want("No release in " + home + " is signed")
	w.publish(follows("4.20.2"))
	want("")
	if all, err := metrics.Gather(); err != nil || len(all) != 1 || all[0].GetMetric()[0].GetGauge().GetValue() != 86400 {
		t.Errorf("metrics %v, error %v, want the age of one day", all, err)
	}
	w.delete(payload.GraphDataRepository, w.data)
	want("it is not here. Load a bundle")
	w.turnOn(map[string]string{"blocked-edges/a.yaml": "["})
	want("blocked-edges/a.yaml of the graph data")
	w.spec.Keys = []string{w.key.Public[:100]}
	w.turnOn(nil)
	if want("spec.keys: "); w.get(graphPath).Code != 404 {
		t.Error("the service answers without a key")
	}
}
