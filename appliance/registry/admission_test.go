package registry_test

import (
	"context"
	"net/http"
	"testing"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/appliance/admission/admissiontest"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/registry"
	"skerry.dev/skerry/meta"
)

// exempt lets every request in. The caller holds only these rights for the gate and for blocks.
type exempt struct{ rights auth.Action }

func (e *exempt) Authorize(http.ResponseWriter, *http.Request, ...registry.Access) (registry.Caller, error) {
	return registry.Caller{Name: "ann", Rights: e}, nil
}

func (e *exempt) Holds(_ context.Context, action auth.Action, _ string) bool {
	return e.rights&action != 0
}

// pushFailed pushes the tag v1 behind a gate, and lets it fail.
func (w *world) pushFailed(repo string) digest.Digest {
	w.must(w.meta.SetGate(w.t.Context(), []string{repo}, meta.Resource{}))
	d := w.pushImage(repo, "v1")
	w.must(w.meta.SetVerdicts(w.t.Context(), []meta.Verdict{{Repo: meta.RepoName(repo), Digest: d, Failure: "CVE-1"}}))
	return d
}

func TestTheGateDeniesEachGetOfAPuller(t *testing.T) {
	caller, denials := &exempt{}, 0
	w := newWorld(t, func(c *registry.Config) {
		c.Auth = caller
		c.Audit = func(_ *http.Request, e registry.Event) {
			if e.Verdict == admission.Failed && e.Caller.Name == "ann" {
				denials++
			}
		}
	})
	d := w.pushFailed("prod/app")
	for _, path := range []string{"/v2/prod/app/manifests/v1", "/v2/prod/app/manifests/" + d.String()} {
		w.do("HEAD", path, nil).want(200)
		w.do("GET", path, nil).want(403, "DENIED").wantHead(admission.Header, "Failed")
		w.do("GET", path, nil, head{"If-None-Match", `"` + d.String() + `"`}).want(403)
		w.do("GET", path, nil, head{"Cache-Control", "only-if-cached"}).want(403)
	}
	if a := w.do("GET", "/files/prod/app:v1/", nil); a.status != 403 || denials != 7 {
		t.Errorf("a list of files gets %d, and %d denials are recorded; want 403 and 7", a.status, denials)
	}
	caller.rights = auth.Push
	w.do("GET", "/v2/prod/app/manifests/v1", nil).want(200)
}

func TestANodeCatchesUpBeforeItReportsAFailure(t *testing.T) {
	o := &others{}
	w := newWorld(t, func(c *registry.Config) { c.Cluster, c.Auth = o, &exempt{} })
	d := w.pushFailed("prod/app")
	o.confirm = func() error { return w.meta.SetVerdicts(t.Context(), []meta.Verdict{{Repo: "prod/app", Digest: d}}) }
	w.do("GET", "/v2/prod/app/manifests/"+d.String(), nil).want(200)
}

// fetchless fails the test if a manifest is fetched by its digest.
type fetchless struct {
	mirrored
	t *testing.T
}

func (fetchless) Pulled(meta.RepoName, digest.Digest) {}

func (f fetchless) Manifest(_ *http.Request, repo meta.RepoName, _ meta.Tag, d digest.Digest) error {
	if d != "" {
		f.t.Errorf("%s@%s is fetched", repo, d)
	}
	return meta.ErrNotFound
}

func TestAnotherNameIsNoWayAroundTheGate(t *testing.T) {
	w := newWorld(t, func(c *registry.Config) { c.Auth, c.Origins = &exempt{}, fetchless{t: t} })
	w.do("GET", "/v2/prod/app/manifests/"+w.pushFailed("prod/app").String(), nil).want(403)
	w.pushFailed("docker.io/team/app")
	w.do("GET", "/v2/team/app/manifests/v1", nil).want(403)
}

func TestABlockedImageIsOnlyForAdministratorsAndCannotComeBack(t *testing.T) {
	caller := &exempt{auth.Push}
	w := newWorld(t, func(c *registry.Config) { c.Auth, c.Origins = caller, fetchless{t: t} })
	payload, asImage := w.image("team/app", "bad"), head{"Content-Type", ocispec.MediaTypeImageManifest}
	w.do("PUT", "/v2/team/app/manifests/v1", payload, asImage).want(201)
	d := digest.FromBytes(payload)
	admissiontest.Block(t, w.meta, digest.FromString("its index"), d)

	for path, forAdministrator := range map[string]int{
		"/v2/team/app/manifests/v1": 200, "/v2/team/app/manifests/" + d.String(): 200,
		"/v2/other/app/manifests/" + d.String(): 404,
	} {
		for _, method := range []string{"GET", "HEAD"} {
			caller.rights = auth.Push
			w.do(method, path, nil).want(403).wantHead(admission.Header, "Blocked")
			caller.rights = auth.Administer
			w.do(method, path, nil).want(forAdministrator).wantHead(admission.Header, "Blocked")
		}
	}
	for _, reference := range []string{"v2", d.String(), digest.SHA512.FromBytes(payload).String()} {
		w.do("PUT", "/v2/team/app/manifests/"+reference, payload, asImage).want(403, "DENIED")
	}
}
