package promises_test

import (
	"errors"
	"strings"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
)

// This file has what the stored data contains from release 1.11.0 on.

const (
	publicManifest  = "/v2/paid/open/app/manifests/v1"
	privateManifest = "/v2/paid/closed/app/manifests/v1"
)

// cacheWithAnAccount leaves a cache for everybody, with a public and a private repository. It returns the name of the
// upstream, which is offline afterwards.
func cacheWithAnAccount(r *registry, admin string) string {
	r.t.Helper()
	vendor := serve(r.t, r.t.TempDir())
	vendor.run("", "role", "grant", "system:image-puller", "--group", "system:unauthenticated", "--on", "open")
	for _, image := range []string{"open/app:v1", "closed/app:v1"} {
		vendor.PushTyped(image, ocispec.MediaTypeImageConfig, ocispec.MediaTypeImageLayer, []byte(image))
	}

	r.run(vendor.Password, "upstream", "create", "paid", "--registry", vendor.Addr, "--upstream-ca", vendor.CA,
		"--upstream-username", vendor.User)
	r.run("", "role", "grant", "system:image-puller", "--group", "system:unauthenticated", "--on", "paid")
	for _, repo := range []string{"open/app", "closed/app"} {
		r.want(200, admin, "GET", "/v2/paid/"+repo+"/manifests/v1", "", nil)
		for _, blob := range []string{"{}", repo + ":v1"} {
			r.want(200, admin, "GET", "/v2/paid/"+repo+"/blobs/"+digest.FromString(blob).String(), "", nil)
		}
	}
	onlyThePublicImageIsOpen(r)

	r.run("", "patch", "upstream", "paid", "-p", "spec: {offline: true}")
	return "paid"
}

func onlyThePublicImageIsOpen(r *registry) {
	r.t.Helper()
	r.want(200, "", "GET", publicManifest, "", nil)
	r.want(401, "", "GET", privateManifest, "", nil)
	r.want(200, r.User+":"+r.Password, "GET", privateManifest, "", nil)
}

// requestImages leaves an upstream with plain names, and two pulls of absent images. One of them is dismissed.
func requestImages(r *registry, admin string) {
	r.t.Helper()
	r.run("", "upstream", "create", "plain.example", "--offline", "--plain-names")
	for _, name := range []string{"wanted", "dismissed"} {
		r.want(404, admin, "GET", "/v2/team/"+name+"/manifests/v1?ns=plain.example", "", nil)
	}

	r.Stop() // a stop stores the requests
	r.Restart()
	r.Await("the dismissal", func() error {
		ready(r, "--dismiss", "plain.example/team/dismissed:v1")
		return checkRequests(r)
	})
}

// ready returns the output of skerry ready, which exits with 3 while an image is missing.
func ready(r *registry, args ...string) string {
	r.t.Helper()
	out, _ := r.Run(append([]string{"ready", "--data", r.Options.Data}, args...)...)
	return out
}

func checkRequests(r *registry) error {
	out := ready(r, "--requested")
	if !strings.Contains(out, "team/wanted") || strings.Contains(out, "team/dismissed") {
		return errors.New("the requested images are: " + out)
	}
	return nil
}

func plainNamesAndHistoryRemain(r *registry) {
	r.t.Helper()
	r.want(200, ann, "GET", "/v2/team/app/manifests/one?ns=plain.example", "", nil)
	if out := r.run("", "activity", "upstream/paid", "-o", "json"); !strings.Contains(out, "spec.offline") {
		r.t.Errorf("the history of upstream/paid lacks its change: %s", out)
	}
}
