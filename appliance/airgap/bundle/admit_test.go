package bundle_test

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"testing"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/oci/ocitest"
)

// An image that the target refuses stays out, with the manifests and blobs that only it needs. All others are loaded.
func TestOnlyWhatIsAdmittedComesIn(t *testing.T) {
	near, far := newSite(t), newSite(t)
	good := near.push("good", "1", 1, nil, 1000)
	signature := near.push("good", "sha256-"+good.Digest.Encoded()+".sig", 2, nil, 100)
	one, two := near.push("bad", "", 3, nil, 2000), near.push("bad", "two", 4, nil, 3000)
	index := near.put("bad", "1", ocitest.Index(one.entry(), two.entry()))
	config := ocitest.NewBlob("application/spdx+json", strings.Repeat("x", 4000))
	list := near.put("bad", "", ocitest.NewFrom(ocispec.Manifest{Subject: &index}, config, config))
	about := near.push("bad", "sha256-"+list.Digest.Encoded()+".att", 6, nil, 500)
	dir, _ := create(t, near, request("good:1", "bad:1", "bad:two"))
	b, err := bundle.Open(dir, nil)
	if err != nil {
		t.Fatal(err)
	}

	var asked []string
	l := bundle.Loader{To: far.target(), Prefix: "x", Admit: func(_ context.Context, a bundle.Arrival) (string, error) {
		asked = append(asked, a.Repository+":"+a.Tag+" into "+a.Into)
		if a.Repository == "localhost/good" && (len(a.Signatures) != 1 || len(a.Signatures[0].Manifest) == 0) {
			t.Errorf("%+v comes with signatures %+v, want one", a, a.Signatures)
		}
		if a.Repository == "localhost/bad" && a.Tag == "1" {
			return "nobody signed it", nil
		}
		return "", nil
	}}
	r, err := l.Load(t.Context(), b)
	if err != nil {
		t.Fatal(err)
	}
	slices.Sort(asked)
	want := "localhost/bad:1 into x/bad,localhost/bad:two into x/bad,localhost/good:1 into x/good"
	if got := strings.Join(asked, ","); got != want {
		t.Errorf("asked about %s, want %s", got, want)
	}
	if !slices.Equal(r.Refused, []bundle.Refusal{{Name: "x/bad:1", Why: "nobody signed it"}}) {
		t.Errorf("refused are %+v", r.Refused)
	}
	far.holds("x/good", "1", good)
	far.holds("x/good", signature.Digest.String(), signature)
	far.holds("x/bad", "two", two)
	for _, d := range []ocispec.Descriptor{index, one.Descriptor, list, about.Descriptor} {
		far.do(http.MethodHead, "/v2/x/bad/manifests/"+d.Digest.String(), "", http.StatusNotFound)
	}
	if want := int64(1000 + 100 + 3000); r.Bytes < want || r.Bytes > want+500 {
		t.Errorf("%d bytes were sent, want %d and some configurations", r.Bytes, want)
	}
}

func TestAttestationsDoNotCrowdOutTheSignature(t *testing.T) {
	const kind = "application/vnd.dev.sigstore.bundle.v0.3+json"
	near, far := newSite(t), newSite(t)
	image := near.push("a", "1", 1, nil, 10)
	attach := func(tag string, size int) ocispec.Descriptor {
		layer := ocitest.NewBlob(kind, strings.Repeat("x", size))
		m := ocispec.Manifest{ArtifactType: kind, Subject: &image.Descriptor}
		near.put("a", tag, ocitest.NewFrom(m, ocitest.NewBlob(ocispec.MediaTypeEmptyJSON, "{}"), layer))
		return layer.Descriptor
	}
	attach("sha256-"+image.Digest.Encoded()+".att", 510<<10) // its tag puts it first in the bundle
	signature := attach("", 4<<10)
	dir, _ := create(t, near, request("a:1"))
	b, err := bundle.Open(dir, nil)
	if err != nil {
		t.Fatal(err)
	}
	signed := false
	l := bundle.Loader{To: far.target(), Admit: func(_ context.Context, a bundle.Arrival) (string, error) {
		signed = slices.ContainsFunc(a.Signatures, func(s bundle.Signature) bool { return s.Blobs[signature.Digest] != nil })
		return "", nil
	}}
	if _, err := l.Load(t.Context(), b); err != nil || !signed {
		t.Errorf("the policy has seen the signature: %t (%v)", signed, err)
	}
}
