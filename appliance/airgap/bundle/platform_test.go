package bundle_test

import (
	"context"
	"errors"
	"slices"
	"testing"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/oci/ocitest"
)

// multi pushes an image for two platforms.
func multi(s *site, repository, tag string) {
	s.list(repository, tag, s.push(repository, "amd64", 1, nil, 100), s.push(repository, "arm64", 2, nil, 100))
}

func TestABundleNamesImagesForOtherPlatforms(t *testing.T) {
	near := newSite(t)
	multi(near, "team/multi", "1")
	near.push("team/single", "1", 3, nil, 100)
	platform := func(text string) bundle.Platform {
		p, err := bundle.ParsePlatform(text)
		if err != nil {
			t.Fatal(err)
		}
		return p
	}

	q := request("team/multi:1")
	q.Platforms = []bundle.Platform{platform("linux/aarch64")}
	if _, x := create(t, near, q); len(x.Repositories[0].Manifests) != 2 {
		t.Errorf("linux/aarch64: %+v, want an index with one image", x.Repositories)
	}

	const why = "team/multi:1: not for linux/s390x; it has linux/amd64, linux/arm64"
	q.Platforms = []bundle.Platform{platform("s390x")}
	lacking := new(bundle.LackingError)
	x, err := near.creator().Create(t.Context(), t.TempDir(), q)
	if !errors.As(err, &lacking) || lacking.Error() != why || len(x.Parts) != 0 {
		t.Errorf("nothing is left: %v, %d parts; want %s", err, len(x.Parts), why)
	}
	chart := ocitest.NewBlob("application/vnd.cncf.helm.config.v1+json", `{"name":"chart"}`)
	near.put("team/chart", "1", ocitest.New(chart))
	const single = "team/single:1: not for linux/s390x; it has linux/amd64"
	q.Images = append(q.Images, "team/single:1", "team/chart:1")
	x, err = near.creator().Create(t.Context(), t.TempDir(), q)
	if !errors.As(err, &lacking) || !slices.Equal(lacking.Images, []string{why, single}) || len(x.Parts) != 1 ||
		len(x.Repositories) != 1 || x.Repositories[0].Name != "team/chart" {
		t.Errorf("a chart is left: %v, %+v", err, x.Repositories)
	}
}

func TestImagesOfAFileHaveTheirOwnPlatforms(t *testing.T) {
	near := newSite(t)
	multi(near, "team/a", "1")
	multi(near, "team/b", "1")
	c := near.creator()
	c.Named = func(context.Context) (w bundle.ImageList, _ error) {
		w.Add("team/a:1", []bundle.Platform{{OS: "linux", Architecture: "arm64"}})
		w.Add("team/b:1", nil)
		return w, nil
	}
	q := request()
	q.File = "a file"
	x, err := c.Create(t.Context(), t.TempDir(), q)
	if err != nil {
		t.Fatal(err)
	}
	var got []int
	for _, r := range x.Repositories {
		got = append(got, len(r.Manifests))
	}
	if want := []int{2, 3}; !slices.Equal(got, want) {
		t.Errorf("manifests: %d, want %d", got, want)
	}
}

// In a plain list, a name without a host means Docker Hub, unless this registry has the image.
func TestAListMeansDockerHubForWhatIsNotHere(t *testing.T) {
	near := newSite(t) // the site also plays Docker Hub
	near.push("team/a", "1", 1, nil, 100)
	near.push("library/nginx", "1", 2, nil, 100)
	c := near.creator()
	c.Named = func(context.Context) (bundle.ImageList, error) {
		return bundle.ImageList{Images: []string{"team/a:1", "nginx:1"}, Hub: true}, nil
	}
	q := request()
	q.File = "a file"
	x, err := c.Create(t.Context(), t.TempDir(), q)
	if want := []string{"team/a:1", "docker.io/library/nginx:1"}; err != nil || !slices.Equal(x.Names(), want) {
		t.Errorf("%q, %v; want %q", x.Names(), err, want)
	}
}

// A repository of this registry may have a dot in its name. A dot marks a host only if a slash follows the element.
func TestAnImageWithADotComesFromThisRegistry(t *testing.T) {
	near := newSite(t) // the site plays all registries
	near.push("my.app", "1", 1, nil, 100)
	if _, x := create(t, near, request("my.app:1")); !slices.Equal(x.Names(), []string{"my.app:1"}) {
		t.Errorf("got %q", x.Names())
	}
}

func TestABundleOfNothingIsAMistake(t *testing.T) {
	if _, err := newSite(t).creator().Create(t.Context(), t.TempDir(), request()); err == nil {
		t.Error("a bundle without images was written")
	}
}
