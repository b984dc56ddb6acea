package bundle_test

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/wait"
)

// createFrom makes a bundle of far.test/app:* in fake time.
func createFrom(t *testing.T, over http.RoundTripper, dir string) (x bundle.Index, err error) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		var c bundle.Creator
		c.From.Client, err = remote.New(remote.Config{
			Name: "test", Transport: func(string, bool, bool) (http.RoundTripper, error) { return over, nil },
		})
		if err == nil {
			x, err = c.Create(t.Context(), dir, bundle.Request{Images: []string{"far.test/app:*"}, PartSize: 4 * mib})
		}
	})
	return x, err
}

// distantOrigin returns an origin with random delays. Its signed images share a platform, and each has two tags.
func distantOrigin(seed uint64, large ocitest.Blob) *ocitest.Origin {
	random := rand.New(rand.NewPCG(seed, 0))
	o := &ocitest.Origin{Delay: func() time.Duration { return time.Duration(1+random.IntN(200)) * time.Millisecond }}
	shared := ocitest.New(ocitest.Config("{}"), large).On("arm64")
	for n := range 10 {
		name := strconv.Itoa(n)
		index := o.Add("app", name, ocitest.Index(ocitest.NewImage(name, []byte(name)).On("amd64"), shared))
		o.Add("app", name+"-again", index)
		signature, tag := index.Signature("signer")
		o.Add("app", tag, signature)
	}
	return o
}

type transportFunc func(*http.Request) (*http.Response, error)

func (f transportFunc) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// withBlobFault passes the responses for a blob through change.
func withBlobFault(o *ocitest.Origin, blob digest.Digest, change func(*http.Response)) transportFunc {
	return func(r *http.Request) (*http.Response, error) {
		response, err := o.RoundTrip(r)
		if err == nil && strings.HasSuffix(r.URL.Path, blob.String()) {
			change(response)
		}
		return response, err
	}
}

func TestABundleHasTheSameBytesAtAnyConcurrency(t *testing.T) {
	large := ocitest.Noise("large", 5*mib)
	const small, manifests = 2000, 31
	var want []bundle.Part
	for seed, c := range []struct {
		limit, peak   int
		ignoresRanges bool
		copies        int64 // of the large layer; an origin without ranges offers it once in vain
	}{{1, 1, false, 1}, {0, 8, false, 1}, {4, 4, false, 1}, {0, 8, true, 2}, {4, 4, true, 2}} {
		o := distantOrigin(uint64(seed), large)
		o.Limit, o.IgnoresRanges = c.limit, c.ignoresRanges
		x, err := createFrom(t, o, t.TempDir())
		if want == nil {
			want = x.Parts
		}
		if err != nil || !slices.Equal(x.Parts, want) {
			t.Errorf("%+v: parts %v (%v), want %v", c, x.Parts, err, want)
		}
		if got := o.Counts(); got.Peak != c.peak || got.Manifests != manifests || got.BlobBytes > c.copies*large.Size+small {
			t.Errorf("%+v: %+v", c, got)
		}
	}
}

func TestOneLayerComesInConcurrentRanges(t *testing.T) {
	o := &ocitest.Origin{Delay: func() time.Duration { return time.Second }}
	o.Add("app", "1", ocitest.New(ocitest.Config("{}"), ocitest.Noise("large", 5*mib)))
	_, err := createFrom(t, o, t.TempDir())
	if got := o.Counts(); err != nil || got.Peak != remote.RequestsMax {
		t.Errorf("%+v, %v", got, err)
	}
}

func TestALayerArrivesIfItsRangesFail(t *testing.T) {
	large := ocitest.Noise("large", 5*mib)
	for name, fault := range map[string]func(*http.Response){
		"cut":      func(r *http.Response) { r.Body = io.NopCloser(io.LimitReader(r.Body, 200_000)) },
		"rejected": func(r *http.Response) { r.StatusCode = http.StatusRequestedRangeNotSatisfiable },
		"failing":  func(r *http.Response) { r.StatusCode = http.StatusNotImplemented },
		"corrupt":  func(r *http.Response) { r.Body = io.NopCloser(bytes.NewReader(large.Content)) },
	} {
		over := withBlobFault(distantOrigin(1, large), large.Digest, func(r *http.Response) {
			if r.StatusCode == http.StatusPartialContent {
				fault(r)
			}
		})
		if _, err := createFrom(t, over, t.TempDir()); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestALostBlobDiscardsNoOtherDownload(t *testing.T) {
	large := ocitest.Noise("large", 5*mib)
	o := distantOrigin(1, large)
	over := withBlobFault(o, digest.FromString("0"), func(r *http.Response) { r.StatusCode = http.StatusNotFound })
	_, err := createFrom(t, over, t.TempDir())
	if got := o.Counts(); !errors.As(err, new(*bundle.LackingError)) || got.BlobBytes > large.Size+2000 {
		t.Errorf("%+v, %v", got, err)
	}
}

func TestAStalledBlobLimitsHowFarOthersRunAhead(t *testing.T) {
	o, config := new(ocitest.Origin), ocitest.Config("{}")
	o.Add("app", "1", ocitest.New(config, ocitest.NewBlob(ocispec.MediaTypeImageLayer, make([]byte, 56*mib))))
	over := withBlobFault(o, config.Digest, func(r *http.Response) {
		wait.For(r.Request.Context(), time.Second)
		if ahead := o.Counts().BlobBytes; ahead < 32*mib || ahead > 48*mib {
			t.Errorf("%d MiB wait in memory", ahead/mib)
		}
		r.StatusCode = http.StatusPreconditionFailed
	})
	if _, err := createFrom(t, over, t.TempDir()); !remote.Blocked(err) {
		t.Errorf("got %v, want the 412", err)
	}
}
