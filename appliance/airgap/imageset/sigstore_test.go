package imageset_test

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/openshift/release/releasetest"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/trust"
)

func TestAReleaseIsIncompleteWithoutTheSignaturesOfItsPolicy(t *testing.T) {
	o, signer := newOutside(t), releasetest.NewSigner(t)
	scope := o.Host + "/ocp-v4.0-art-dev" // the release image needs no signature
	r := o.Publish(t, releasetest.Spec{Version: "4.21.0", Files: signer.Policy(t, "", scope)})
	for i, s := range []releasetest.Signer{signer, releasetest.NewSigner(t)} {
		o.Add(trust.Tag(r.Components[i].Digest), s.Sign(t, scope, r.Components[i]))
	}
	set, _ := o.resolve("channels: [{name: a}]")
	client, err := remote.New(remote.Config{
		Name: "test", Transport: func(string, bool, bool) (http.RoundTripper, error) { return o.Client().Transport, nil },
	})
	o.must(err)
	_, err = bundle.Creator{
		From:  bundle.Registries{Client: client, Insecure: []string{o.Host}},
		Named: func(context.Context) (bundle.ImageList, error) { return set.ImageList, nil },
	}.Create(t.Context(), t.TempDir(), bundle.Request{File: "file", PartSize: 1 << 20})
	lacking := new(bundle.LackingError)
	if !errors.As(err, &lacking) || len(lacking.Images) != 2 {
		t.Fatalf("%v, want one signature of another key, and one that is missing", err)
	}
	for i, c := range r.Components[1:] {
		if !strings.HasPrefix(lacking.Images[i], "the sigstore signature of "+scope+"@"+c.Digest.String()) {
			t.Errorf("lacking: %s", lacking.Images[i])
		}
	}
}
