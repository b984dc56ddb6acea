package ready_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/airgap/components"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/olm"
	"skerry.dev/skerry/appliance/openshift/release/releasetest"
	"skerry.dev/skerry/kube/usage"
)

const ourCatalog = here + "/index:v4.20"

type blobReader struct{ *bytes.Reader }

func (blobReader) Close() error { return nil }

// ranked returns catalogs with falling priorities.
func ranked(images ...string) (all []usage.Catalog) {
	for n, image := range images {
		all = append(all, usage.Catalog{Image: image, Priority: int64(-n)})
	}
	return all
}

// newOperatorWorld has a catalog whose channel stable updates a from 1.0.0. The image of channel fast is absent.
func newOperatorWorld(t *testing.T) *world {
	t.Helper()
	w := newWorld(t)
	w.Cluster = func(context.Context) ([]usage.Use, usage.Setup, error) { return nil, w.setup, nil }
	open := func(_ context.Context, d digest.Digest) (io.ReadSeekCloser, error) {
		return blobReader{bytes.NewReader(w.blobs[d])}, nil
	}
	w.Packages = components.New(w.meta.DB, open).Packages

	channel := func(name, version string) string {
		return fmt.Sprintf(`{"schema":"olm.channel","package":"a","name":%q,
			"entries":[{"name":"a.v%[2]s","skipRange":">=1.0.0 <%[2]s"}]}
			{"schema":"olm.bundle","package":"a","name":"a.v%[2]s","image":"q.io/a:%[2]s",
			"properties":[{"type":"olm.package","value":{"version":%[2]q}}]}`, name, version)
	}
	fast, labels := channel("fast", "3.0.0"), map[string]string{olm.ConfigsLabel: "/configs"}
	for tag, text := range map[string]string{"v4.20": channel("stable", "2.0.0") + fast, "v4.21": fast} {
		w.push("index", tag, releasetest.NewImage(t, "amd64", labels, map[string]string{"configs/a.json": text}))
	}
	w.push("q.io/a", "2.0.0", releasetest.NewImage(t, "amd64", nil, nil))
	return w
}

func TestSubscriptionsMustBeAbleToContinue(t *testing.T) {
	type subscription = usage.Subscription
	w := newOperatorWorld(t)
	good := subscription{Catalogs: ranked(ourCatalog), Package: "a", Channels: []string{"stable"}, Installed: "a.v1.0.0"}
	for _, c := range []struct {
		change func(*subscription)
		ready  bool
		says   string
	}{
		{func(*subscription) {}, true, "[] [the mirrors of the machines are not checked"},
		{func(s *subscription) { s.Catalogs, s.Package = ranked("q.io/other:1"), "b" }, true, "[] []"},
		{func(s *subscription) { s.Catalogs, s.Package = ranked(ourCatalog, "q.io/o:1"), "b" }, true, "not checked"},
		{func(s *subscription) { s.Installed = "unusual" }, true, "not checked"},
		{func(s *subscription) { s.Package = "b" }, false, "no package b"},
		{func(s *subscription) { s.Channels = []string{"old"} }, false, "channel to fast or stable"},
		{func(s *subscription) { s.Channels = nil }, false, "without q.io/a:3.0.0"},
		{func(s *subscription) { s.Installed = "a.v0.9.0" }, false, "minVersion: 0.9.0"},
		{func(s *subscription) { s.Range = "1.5.x" }, false, "no version 1.5.x"},
		{func(s *subscription) { s.Installed, s.Start = "", "a.v1.0.0" }, false, "no version a.v1.0.0"},
		{func(s *subscription) { s.Catalogs, s.AbsentSource = nil, "skerry-x" }, false, "no CatalogSource"},
		{func(s *subscription) { s.Catalogs, s.AbsentSource = nil, "x" }, true, "warning:  gets no updates, because there"},
		{func(s *subscription) { s.Catalogs = nil }, true, "warning:  gets no updates, because it selects no"},
		{func(*subscription) { w.setup.SubscriptionsUnread = errors.New("forbidden") }, true, "not checked"},
	} {
		w.setup = usage.Setup{Subscriptions: []subscription{good}}
		c.change(&w.setup.Subscriptions[0])
		r, err := w.Ready(t.Context(), api.Viewer{Admin: true}, to())
		if err != nil || r.Ready != c.ready || !strings.Contains(fmt.Sprint(r.Problems, r.Notes), c.says) {
			t.Errorf("%+v: got %+v, %v, want %q", w.setup.Subscriptions, r, err, c.says)
		}
	}

	r, err := w.Ready(t.Context(), api.Viewer{Admin: true}, to("4.22.0"))
	if err != nil || !strings.Contains(fmt.Sprint(r.Notes), "index:v4.22 is absent") {
		t.Errorf("an absent catalog has no note: %+v, %v", r, err)
	}
	if got := w.summary(to("4.21.1")); !strings.Contains(got, "index:v4.21 has no channel stable") {
		t.Errorf("the catalog of the next version is not checked:\n%s", got)
	}
}
