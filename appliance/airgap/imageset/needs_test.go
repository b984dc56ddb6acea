package imageset_test

import (
	"context"
	"fmt"
	"io"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/airgap/imageset"
	"skerry.dev/skerry/appliance/api"
)

const farCatalog, farRelease = "r.example/index:v4.20", "release:1"

// needsOf resolves a file in a registry that has only farRelease, and farCatalog with the package a.
func needsOf(t *testing.T, text string) (*imageset.File, imageset.Needs) {
	t.Helper()
	f, err := imageset.Parse([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	n, err := f.Needs(t.Context(), func(
		_ context.Context, image string, _ []bundle.Platform, _ string, each func(string, io.Reader) error,
	) error {
		if image == "/"+farRelease {
			_ = each("release-manifests/0000_50_installer_coreos-bootimages.yaml", strings.NewReader(
				`data: {stream: '{"architectures": {"x86_64": {"images": {"kubevirt": {"digest-ref": "q.io/disk:1"}}}}}'}`))
			return nil // each has returned fs.SkipAll
		}
		if image != farCatalog {
			return imageset.ErrNotHere
		}
		return each("configs/catalog.json", strings.NewReader(stable("1.0.0 1.1.0<1.0.0")))
	}, func(api.NeededReleases) ([]string, error) { return []string{farRelease}, nil })
	if err != nil {
		t.Fatal(err)
	}
	return f, n
}

func TestNeeds(t *testing.T) {
	for _, c := range []struct{ name, file, want string }{
		{"lines", "nginx\n/own/a:1\nnginx", "[{nginx [] } {/own/a:1 [] }] [] []"},
		{
			"a list never means Docker Hub", "{images: [own/a, q.io/b, q.io/c], platforms: [arm64], blocked: [q.io/c]}",
			"[{/own/a [linux/arm64] } {q.io/b [linux/arm64] }] [] []",
		},
		{
			"operators", kind + "  operators: [{catalog: " + farCatalog + ", packages: [{name: a}]}]",
			"[{" + farCatalog + " [] } {r.test/a:1.1.0 [] operator 1.1.0}] [] []",
		},
		{"KubeVirt", kind + "  platform: {release: q.io/r:1, kubeVirtContainer: true}", "[{q.io/disk:1 [] }] [] []"},
		{"an absent catalog", kind + "  operators: [{catalog: r.example/other:1}]", "[{r.example/other:1 [] }] [] []"},
		{
			"an absent package", kind + "  operators: [{catalog: " + farCatalog + ", packages: [{name: b}]}]",
			"[{" + farCatalog + " [] }] [] [operators: it has no package b",
		},
		{
			"releases are left to the registry", kind + "  platform: {channels: [{name: stable-4.20, minVersion: 4.20.1}]}",
			"[] [{stable-4.20 4.20.1  false false}] []",
		},
	} {
		_, n := needsOf(t, c.file)
		missing := []string{}
		for _, m := range n.Missing {
			missing = append(missing, m.Kind+": "+m.Reason)
		}
		if got := fmt.Sprint(n.Images, n.Releases.Channels, missing); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s:\n got %s\nwant %s", c.name, got, c.want)
		}
	}
}

func TestForMissing(t *testing.T) {
	f, _ := needsOf(t, kind+"  operators: [{catalog: "+farCatalog+", packages: [{name: a}]}]")
	releases := func(low, high string) api.Missing {
		c := api.NeededChannel{Name: "s", MinVersion: low, MaxVersion: high, ShortestPath: true}
		return api.Missing{Releases: api.NeededReleases{Channels: []api.NeededChannel{c}}}
	}
	named := api.Missing{Releases: api.NeededReleases{Release: "q.io/r:1"}}
	image := api.Missing{Name: farCatalog, Image: &api.NeededImage{Name: farCatalog}}
	for _, c := range []struct {
		name    string
		missing []api.Missing
		want    string
	}{
		{"nothing", nil, "{}"},
		{"a catalog keeps its filter", []api.Missing{image, image}, "operators: - catalog: " + farCatalog +
			" packages: - name: a"},
		{"graph data", []api.Missing{{Releases: api.NeededReleases{Graph: true}}}, "platform: graph: true"},
		{"one release image", []api.Missing{named}, "platform: release: q.io/r:1"},
		{
			"a release image would replace the channels",
			[]api.Missing{named, releases("4.1.1", "")},
			"additionalImages: - name: q.io/r:1 platform: channels: - minVersion: 4.1.1 name: s shortestPath: true",
		},
		{
			"two releases",
			[]api.Missing{releases("4.1.10", "4.1.10"), releases("4.1.9", "4.1.9")},
			"platform: channels: - maxVersion: 4.1.10 minVersion: 4.1.9 name: s shortestPath: true",
		},
		{
			"a path could skip the third release",
			[]api.Missing{releases("4.1.1", "4.1.9"), releases("4.1.5", "4.1.5")},
			"platform: channels: - maxVersion: 4.1.9 minVersion: 4.1.1 name: s",
		},
		{
			"an open end stays open",
			[]api.Missing{releases("4.1.5", ""), releases("4.1.1", "4.1.1")},
			"platform: channels: - minVersion: 4.1.1 name: s",
		},
	} {
		text, left, err := imageset.ForMissing(f, c.missing)
		if err != nil || len(left) > 0 {
			t.Fatalf("%s: %v, left out %v", c.name, err, left)
		}
		if _, got, _ := strings.Cut(strings.Join(strings.Fields(string(text)), " "), "mirror: "); got != c.want {
			t.Errorf("%s:\n got %s\nwant %s", c.name, got, c.want)
		}
		if _, err := imageset.Parse(text); err != nil {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}
