package node_test

import (
	"context"
	"net/http"
	"testing"
	"time"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/faketime"
)

func TestALoadKeepsATagThatANewerBundleSetsMeanwhile(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	n.putImage("org/app", "1", []byte("{}"), layer(1, 10))
	b := bundleOf(t, n, "org/app:1")
	n.putImage("org/app", "1", []byte("{}"), layer(2, 10))
	overtaken := false
	to := bundle.Target{HTTP: &http.Client{Transport: networkTransport{n}}, Base: n.url}
	to.History = func(context.Context, string, string) ([]meta.TagEvent, error) {
		if overtaken {
			later := meta.Provenance{Way: meta.WayBundle, Made: time.Now().Add(time.Hour)}
			return []meta.TagEvent{{Actor: "admin: " + later.WayText()}}, nil
		}
		overtaken = true
		n.putImage("org/app", "1", []byte("{}"), layer(3, 10)) //nolint:contextcheck // it uses the test's
		return []meta.TagEvent{{Actor: "admin"}}, nil
	}
	r, err := bundle.Loader{To: to}.Load(t.Context(), b)
	if err != nil || r.Tags != 0 || len(r.Kept) != 1 {
		t.Errorf("%+v, %v", r, err)
	}
}
