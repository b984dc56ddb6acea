package bundle_test

import (
	"context"
	"net/http"
	"slices"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/airgap/bundle"
)

// A later is a source with tags for images that an earlier source contained.
type later struct {
	bundle.Source
	tags []bundle.Named
}

func (l later) Recalled() []bundle.Named { return l.tags }

// An image that the registry already has gets its new tags, if Admit allows them. A missing image is reported.
func TestNewNamesForWhatIsThere(t *testing.T) {
	near, far := newSite(t), newSite(t)
	app, other := near.push("app", "1", 1, nil, 1000), near.push("app", "other", 2, nil, 1000)
	signature := near.push("app", "sha256-"+app.Digest.Encoded()+".sig", 3, nil, 100)
	dir, _ := create(t, near, request("app:1", "app:other"))
	b, err := bundle.Open(dir, nil)
	if err != nil {
		t.Fatal(err)
	}
	var asked []bundle.Arrival
	l := bundle.Loader{To: far.target(), Prefix: "x", Admit: func(_ context.Context, a bundle.Arrival) (string, error) {
		asked = append(asked, a)
		if a.Tag == "bad" {
			return "nobody signed it", nil
		}
		return "", nil
	}}
	if _, err := l.Load(t.Context(), b); err != nil {
		t.Fatal(err)
	}

	asked = nil
	name := func(tag string, d digest.Digest) bundle.Named {
		return bundle.Named{Repository: "app", Tag: tag, Digest: d}
	}
	again := later{b, []bundle.Named{
		name("1", app.Digest), name("stable", app.Digest), name("bad", app.Digest), name("other", app.Digest),
		name("gone", digest.FromString("gone")),
	}}
	far.do(http.MethodHead, "/v2/x/app/manifests/stable", "", http.StatusNotFound)
	r, err := l.Load(t.Context(), again)
	if err != nil {
		t.Fatal(err)
	}
	far.holds("x/app", "stable", app)
	far.holds("x/app", "other", app)
	far.do(http.MethodHead, "/v2/x/app/manifests/bad", "", http.StatusNotFound)
	far.do(http.MethodHead, "/v2/x/app/manifests/"+other.Digest.String(), "", http.StatusOK)
	if !slices.Equal(r.Lacking, []string{"x/app:gone"}) {
		t.Errorf("lacking are %v", r.Lacking)
	}
	if !slices.Equal(r.Refused, []bundle.Refusal{{Name: "x/app:bad", Why: "nobody signed it"}}) {
		t.Errorf("refused are %+v", r.Refused)
	}
	last := asked[len(asked)-1]
	if last.Repository != "localhost/app" || last.Into != "x/app" || last.Digest != app.Digest {
		t.Errorf("asked about %+v", last)
	}
	if len(last.Signatures) != 1 || digest.FromBytes(last.Signatures[0].Manifest) != signature.Digest {
		t.Errorf("it was asked with signatures %+v, want the one that is there", last.Signatures)
	}
}
