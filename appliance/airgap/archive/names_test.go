package archive_test

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/airgap/archive"
	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/oci/ocitest"
)

// An image gets the same name, whichever program has saved it.
func TestNamesOfDockerHub(t *testing.T) {
	const docker, containerd, ref = "docker", "io.containerd.image.name", ocispec.AnnotationRefName
	for _, c := range []struct{ by, name, want string }{
		{docker, "nginx:1.25", "docker.io/library/nginx:1.25"},                   // docker up to 24
		{docker, "team/app:1", "docker.io/team/app:1"},                           // docker up to 24
		{docker, "docker.io/library/nginx:1.25", "docker.io/library/nginx:1.25"}, // podman, skopeo
		{docker, "docker.io/nginx:1.25", "docker.io/library/nginx:1.25"},
		{docker, "localhost/team/app:1", "team/app:1"}, // built with podman
		{docker, "localhost:5000/app:1", "localhost-5000/app:1"},
		{docker, "quay.io/team/app:1", "quay.io/team/app:1"},
		{containerd, "docker.io/library/nginx:1.25", "docker.io/library/nginx:1.25"}, // docker from 25, nerdctl
		{containerd, "index.docker.io/library/nginx:1.25", "docker.io/library/nginx:1.25"},
		{containerd, "team/app:1", "team/app:1"}, // a bundle, for an image of the registry itself
		{ref, "docker.io/library/nginx:1.25", "docker.io/library/nginx:1.25"},
		{ref, "nginx:1.25", "docker.io/library/nginx:1.25"}, // skopeo, buildah
		{ref, "localhost/app:1", "app:1"},
		{ref, "1.25", "site:1.25"},
	} {
		dir := filepath.Join(t.TempDir(), "site")
		if c.by == docker {
			write(t, dir, "c.json", `{"rootfs":{"diff_ids":[]}}`)
			write(t, dir, "manifest.json", fmt.Sprintf(`[{"Config":"c.json","RepoTags":[%q]}]`, c.name))
		} else {
			l := must(layout.Write(dir, empty.Index))(t)
			if err := l.AppendImage(image(t), layout.WithAnnotations(map[string]string{c.by: c.name})); err != nil {
				t.Fatal(err)
			}
		}
		if got := slices.Collect(maps.Keys(found(t, dir))); !slices.Equal(got, []string{c.want}) {
			t.Errorf("%s %s is %v, want %s", c.by, c.name, got, c.want)
		}
	}
}

// Images without names get distinct names, which are the same in each load.
func TestImagesWithoutNames(t *testing.T) {
	all := func(dir string) []string {
		write(t, dir, "manifest.json",
			`[{"Config":"a.json","RepoTags":null},{"Config":"b.json"},{"Config":"c.json","RepoTags":[]}]`)
		for _, name := range []string{"a", "b", "c"} {
			write(t, dir, name+".json", fmt.Sprintf(`{"author":%q,"rootfs":{"diff_ids":[]}}`, name))
		}
		names := slices.Sorted(maps.Keys(found(t, dir)))
		if again := slices.Sorted(maps.Keys(found(t, dir))); !slices.Equal(again, names) {
			t.Errorf("%s: found %v, and then %v", dir, names, again)
		}
		return names
	}
	seen := map[string]string{}
	for _, dir := range []string{"all", "образы", "данные", "образы-1", "данные-1", "画像", "app-1.2", "app-1.3", "café"} {
		names := all(filepath.Join(t.TempDir(), dir))
		if len(names) != 3 {
			t.Errorf("%s: found %v, want three", dir, names)
		}
		for _, name := range names {
			repository, tag, _ := strings.Cut(name, ":")
			if repository == "" || len(tag) != 12 || seen[name] != "" {
				t.Errorf("%s: found %q, and %q has the same", dir, name, seen[name])
			}
			seen[name] = dir
		}
	}
	if id := digest.FromString(`{"author":"a","rootfs":{"diff_ids":[]}}`).Encoded()[:12]; seen["all:"+id] == "" {
		t.Errorf("no name has the ID %s that docker images shows: %v", id, seen)
	}
}

// layoutOf writes a layout that lists the entries in index.json. A tag may be "".
func layoutOf(t *testing.T, entries []ocitest.Image, tags ...string) string {
	t.Helper()
	dir := t.TempDir()
	entries = slices.Clone(entries)
	for at, i := range entries {
		i.WriteLayout(t, dir, "")
		entries[at].Annotations = map[string]string{ocispec.AnnotationRefName: tags[at]}
	}
	write(t, dir, "index.json", string(ocitest.Index(entries...).Payload))
	return dir
}

func TestALayoutGetsTheNameThatTheUserHasChosen(t *testing.T) {
	a, b := ocitest.NewImage("a", []byte("a")).On("amd64"), ocitest.NewImage("b", []byte("b")).On("arm64")
	index := ocitest.Index(a, b)
	type images = []ocitest.Image
	ofORAS := images{index, a, b}
	id := func(i ocitest.Image) string { return "app:" + manifest.Stored(i.Payload).Config.Digest.Encoded()[:12] }
	byID := min(id(a), id(b)) + " " + max(id(a), id(b))

	for name, c := range map[string]struct{ dir, as, want string }{
		"its own tag":            {layoutOf(t, images{a}, "latest"), "app", "app:latest"},
		"another tag":            {layoutOf(t, images{a}, "latest"), "app:2.0", "app:2.0"},
		"two tags":               {layoutOf(t, images{a, a}, "latest", "1"), "app:2.0", "app:2.0"},
		"no tag":                 {layoutOf(t, images{index}, ""), "app", "app:latest"},
		"a full name":            {layoutOf(t, images{a, b}, "r.test/a:1", "1"), "app:2.0", "app:2.0 r.test/a:1"},
		"ORAS, by tag":           {layoutOf(t, ofORAS, "1", "", ""), "app", "app:1"},
		"ORAS, by digest":        {layoutOf(t, ofORAS, "", "", ""), "app", "app:" + index.Digest.Encoded()[:12]},
		"ORAS, with another tag": {layoutOf(t, ofORAS, "", "", ""), "app:2.0", "app:2.0"},

		"only full names":     {layoutOf(t, images{a}, "r.test/a:1"), "app:2.0", "r.test/a:1 no image gets the tag 2.0"},
		"several tags":        {layoutOf(t, images{a, b}, "1", "2"), "app:2.0", "--name has one tag for 2 images"},
		"several without one": {layoutOf(t, images{a, b}, "", ""), "app:2.0", byID + " no image gets the tag 2.0"},
		"an empty tag":        {layoutOf(t, images{a}, "latest"), "app:", "--name app:"},
	} {
		from, err := archive.OpenAs(c.as, c.dir)
		if err != nil {
			if !strings.HasPrefix(err.Error(), c.want) {
				t.Errorf("%s: %v, want %s", name, err, c.want)
			}
			continue
		}

		var got []string
		for _, r := range from.Repositories() {
			for _, m := range r.Manifests {
				for _, tag := range m.Tags {
					got = append(got, r.Name+":"+tag)
				}
			}
		}
		slices.Sort(got)
		text, _, _ := strings.Cut(strings.Join(append(got, from.Notes...), " "), ",")
		if err := from.Close(); text != c.want || err != nil {
			t.Errorf("%s: got %s and %v, want %s", name, text, err, c.want)
		}
	}
}
