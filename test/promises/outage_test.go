package promises_test

import (
	"errors"
	"fmt"
	"strings"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
)

// This file has what the stored data contains from release 1.7.0 on.

const (
	movedRepo   = "/v2/moving/shop/app/"
	pulledLayer = "pulled by a machine"
)

// moveCachedTag leaves a cached tag that an update check has moved, and the runs of two mirrors. It returns the digest
// of the last pulled image. The upstream is offline afterwards.
func moveCachedTag(r *registry, admin string) (pulled string) {
	r.t.Helper()
	vendor := serve(r.t, r.t.TempDir())
	vendor.run("", "role", "grant", "system:image-puller", "--group", "system:unauthenticated", "--on", "shop")
	push := func(image, layer string) {
		vendor.PushTyped(image, ocispec.MediaTypeImageConfig, ocispec.MediaTypeImageLayer, []byte(layer))
	}
	push("shop/app:stable", pulledLayer)
	push("shop/tool:v1", "mirrored")

	r.run("", "upstream", "create", "moving", "--registry", vendor.Addr, "--upstream-ca", vendor.CA)
	r.run("", "patch", "upstream", "moving", "-p",
		"spec: {freshFor: 1s, mirror: [{repository: shop/tool, tags: [v1]}, {repository: shop/app, tags: ['v9*']}]}")
	r.Await("the runs of the mirrors", func() error { return checkMirrorRuns(r) })

	pulled = pullMovedTag(r, admin)
	push("shop/app:stable", "never pulled")
	r.Await("the update check", func() error {
		if r.want(200, admin, "HEAD", movedRepo+"manifests/stable", "", nil).header.Get("Docker-Content-Digest") == pulled {
			return errors.New("the tag has not moved")
		}
		return nil
	})

	r.run("", "patch", "upstream", "moving", "-p", "spec: {offline: true}")
	return pulled
}

// pullMovedTag reads the tag and the blobs of its first image, and returns the tag's digest.
func pullMovedTag(r *registry, admin string) string {
	r.t.Helper()
	manifest := r.want(200, admin, "GET", movedRepo+"manifests/stable", "", nil).body
	for _, blob := range []string{"{}", pulledLayer} {
		r.want(200, admin, "GET", movedRepo+"blobs/"+digest.FromString(blob).String(), "", nil)
	}
	return digest.FromBytes(manifest).String()
}

func checkMirrorRuns(r *registry) error {
	out := r.run("", "mirror", "status", "-o", "json")
	for _, want := range []string{`"selectedTags": 1`, `"selectedTags": 0`, `"lastRun"`} {
		if !strings.Contains(out, want) {
			return fmt.Errorf("the status of the mirrors lacks %s: %s", want, out)
		}
	}
	return nil
}

func cacheRemembersPullsAndRuns(r *registry, pulled string) {
	r.t.Helper()
	if got := pullMovedTag(r, r.User+":"+r.Password); got != pulled {
		r.t.Errorf("the cached tag gives %s, want its last pulled image %s", got, pulled)
	}
	if err := checkMirrorRuns(r); err != nil {
		r.t.Error(err)
	}
}
