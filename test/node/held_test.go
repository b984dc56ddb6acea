package node_test

import (
	"fmt"
	"net/http"
	"slices"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/test/faketime"
)

// adminTransport sends requests with the administrator's password.
type adminTransport struct{ *node }

// RoundTrip implements [http.RoundTripper].
func (a adminTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.SetBasicAuth("admin", a.password)
	return http.DefaultClient.Transport.RoundTrip(r)
}

// An image that a bundle or an import brings by its digest has no tag, and is there on purpose.
func TestThePrunerKeepsWhatSomebodyHasBroughtByDigest(t *testing.T) {
	faketime.Parallel(t)
	far, near, l := startCache(t, "freshFor: 1h")
	var all []digest.Digest
	for n := range byte(4) {
		all = append(all, far.putImage("org/app", fmt.Sprint(n), fmt.Appendf(nil, "{%d}", n), layer(n, 1000)))
	}
	get := func(want int, repo string, d digest.Digest) {
		t.Helper()
		near.want(want, http.MethodGet, "/v2/"+repo+"/manifests/"+d.String(), "", nil)
	}
	admin := &http.Client{Transport: adminTransport{near}}
	for _, d := range all[:2] { // the cache has the first one before a user imports it
		poll, _ := http.NewRequestWithContext(t.Context(), http.MethodHead,
			near.url+"/v2/plant/org/app/manifests/"+d.String(), nil)
		poll.Header.Set(remote.HeadPoll, "1") // a pull would keep the image
		answer, err := admin.Do(poll)
		if err != nil {
			t.Fatal(err)
		}
		_ = answer.Body.Close()
		if answer.StatusCode != http.StatusOK {
			t.Fatalf("poll: status %d", answer.StatusCode)
		}
	}
	pinned := far.putImage("org/app", "pinned", []byte("{4}"), layer(4, 1000))
	get(http.StatusOK, "plant/org/app", pinned)
	for _, q := range []api.ImportRequest{
		{Source: l.host + "/org/app@" + all[0].String()},
		{Source: l.host + "/org/app@" + all[2].String(), Repository: "team/imported"},
	} {
		if _, err := near.client().Import(t.Context(), q, func(api.ImportReport) {}); err != nil {
			t.Fatal(err)
		}
	}
	local := socketClient(near.data)
	for prefix, to := range map[string]bundle.Target{
		"disk": {HTTP: local.HTTP, Base: local.Base, Local: true}, "net": {HTTP: admin, Base: near.url},
	} {
		load := bundle.Loader{To: to, Prefix: prefix}
		if _, err := load.Load(t.Context(), bundleOf(t, far, "org/app@"+all[3].String())); err != nil {
			t.Fatal(err)
		}
	}
	near.push("own/app", "v1", []byte("pushed"))
	near.want(http.StatusAccepted, http.MethodDelete, "/v2/own/app/manifests/v1", "", nil)

	own := "own/app@" + digest.FromBytes(manifestOf([]byte("pushed"))).String()
	want := []string{own, "plant/org/app@" + all[1].String()}
	for _, dry := range []bool{true, false} {
		if got := near.pruned(api.PruneRequest{DryRun: dry}); !slices.Equal(got, want) {
			t.Errorf("dry run %v: deleted %v, want %v", dry, got, want)
		}
	}
	get(http.StatusOK, "team/imported", all[2])
	get(http.StatusOK, "disk/org/app", all[3])
	get(http.StatusOK, "net/org/app", all[3])
	if got := near.pruned(api.PruneRequest{}); len(got) > 0 {
		t.Errorf("the next run deleted %v", got)
	}
}
