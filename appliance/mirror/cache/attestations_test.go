package cache_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/kube/resource"
)

// releaseAttested releases an index with two platforms, and returns their attestations.
func (f *factory) releaseAttested() (amd64, arm64 ocitest.Image) {
	entries := f.buildIndex().Entries
	for _, platform := range entries[:2] {
		attestation := f.build("attestation of " + platform.Platform.Architecture)
		attestation.Platform = &ocispec.Platform{OS: "unknown", Architecture: "unknown"}
		attestation.Annotations = map[string]string{"vnd.docker.reference.digest": platform.Digest.String()}
		entries = append(entries, attestation)
	}

	f.release(ocitest.Index(entries...))
	return entries[2], entries[3]
}

// wantAttestation checks that all of an attestation is stored some minutes later, or nothing.
func (f *factory) wantAttestation(want bool, i ocitest.Image) {
	f.t.Helper()
	f.pass(6 * time.Minute)
	for _, b := range i.Blobs {
		if f.has(i.Digest) != want || f.stores(b) != want {
			f.t.Fatalf("the manifest is stored: %t, the blob: %t, want %t", f.has(i.Digest), f.stores(b), want)
		}
	}
}

func TestAPullBringsTheAttestationOfItsPlatform(t *testing.T) {
	inFactory(t, resource.Upstream{}, func(f *factory) {
		amd64, arm64 := f.releaseAttested()
		f.want(1, f.pullOn(&machine{platform: 1, inspects: true}))
		f.want(1, f.pullOn(&machine{hasBases: true}))

		f.wantAttestation(true, amd64)
		f.wantAttestation(false, arm64)
	})
}

func TestAnAttestationSpendsNoBudget(t *testing.T) {
	inFactory(t, resource.Upstream{Link: &resource.Link{Monthly: 1 << 30}}, func(f *factory) {
		attestation, _ := f.releaseAttested()
		f.want(1, f.pullOn(new(machine)))
		f.wantAttestation(false, attestation)

		f.objects.set(resource.Upstream{})
		f.restart()
		f.want(1, f.pullOn(new(machine)))
		f.wantAttestation(true, attestation)
	})
}

func TestAnAttestationSpendsNoQuota(t *testing.T) {
	inFactory(t, resource.Upstream{}, func(f *factory) {
		attestation, _ := f.releaseAttested()
		f.want(1, f.pullOn(new(machine)))

		f.fail(func(r *http.Request, up http.RoundTripper) (*http.Response, error) {
			response, err := up.RoundTrip(r)
			if err == nil {
				response.Header.Set("RateLimit-Remaining", "76;w=21600")
			}
			return response, err
		})
		f.wantAttestation(false, attestation)
	})
}

func TestAFailingAttestationIsNoOutageAndComesLater(t *testing.T) {
	for _, kind := range []string{"/manifests/", "/blobs/"} {
		inFactory(t, resource.Upstream{}, func(f *factory) {
			attestation, _ := f.releaseAttested()
			f.want(1, f.pullOn(new(machine)))

			f.fail(responds(http.StatusBadGateway, func(r *http.Request) bool { return strings.Contains(r.URL.Path, kind) }))
			f.pass(2 * time.Minute)
			if outage, failing := f.cache.Client.Outage("up.test"); failing {
				f.t.Errorf("%s: the status has the outage %v", kind, outage)
			}

			f.fail(healthy)
			f.wantAttestation(true, attestation)
		})
	}
}

func TestAMissingAttestationIsGivenUpAndKeepsTheFallback(t *testing.T) {
	inFactory(t, resource.Upstream{}, func(f *factory) {
		attestation, _ := f.releaseAttested()
		f.far.content.Delete(attestation.Digest.String())
		f.want(1, f.pullOn(new(machine)))

		f.far.requests()
		f.wantAttestation(false, attestation)
		if n := f.far.requests(); n != 2 {
			f.t.Errorf("%d requests, want one HEAD and one GET", n)
		}

		f.releaseChecked()
		f.fail(unreachable)
		f.want(1, f.pullOn(new(machine)))
	})
}
