package node_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/test/faketime"
	"skerry.dev/skerry/test/line"
)

// cacheOfOrigin makes n a cache of an upstream, under the name far. It returns the host of the upstream.
func (n *node) cacheOfOrigin(upstream http.Handler, spec string) string {
	server := faketime.NewServer(upstream)
	atEnd(n.t, server.Close)
	host := strings.TrimPrefix(server.URL, "http://")
	for object := range strings.SplitSeq(line.Cache(host, spec), "---\n") {
		n.apply(object)
	}
	return host
}

// Only one node requests blobs, so the others do not see that the host of the blobs is down.
func TestAllNodesAgreeOnTheFallback(t *testing.T) {
	faketime.Parallel(t)
	old := ocitest.New(ocitest.Config(`{"author":"old"}`), ocitest.Noise("old", 1000))
	next := ocitest.New(ocitest.Config(`{"author":"next"}`), ocitest.Noise("next", 1000))
	config := "/v2/far/app/blobs/" + next.Blobs[0].Digest.String()

	var down atomic.Bool
	origin := new(ocitest.Origin)
	upstream := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if down.Load() && line.Blob(r) {
			http.NotFound(w, r)
			return
		}
		origin.ServeHTTP(w, r)
	})

	appliances, client, password := startThree(t)
	var nodes []*node
	for _, a := range appliances {
		nodes = append(nodes, &node{t: t, url: "https://" + a.Addr().String(), password: password, over: client})
	}
	nodes[0].cacheOfOrigin(upstream, "freshFor: 0s")
	serves := func(n *node, i ocitest.Image) bool {
		_, got := n.do(http.MethodGet, "/v2/far/app/manifests/1", "", nil)
		return got == string(i.Payload)
	}

	origin.Add("app", "1", old)
	settle(t)
	for _, n := range nodes {
		eventually(t, "the old image", func() bool { return serves(n, old) })
		for _, b := range old.Blobs {
			n.want(http.StatusOK, http.MethodGet, "/v2/far/app/blobs/"+b.Digest.String(), "", nil)
		}
	}

	origin.Add("app", "1", next)
	for _, n := range nodes {
		eventually(t, "the new image", func() bool { return serves(n, next) })
	}

	down.Store(true)
	for _, n := range nodes {
		n.want(http.StatusNotFound, http.MethodGet, config, "", nil)
		if !serves(n, old) {
			t.Errorf("%s does not serve the old image", n.url)
		}
		wantText(t, n.status(), old.Digest.String())
	}

	down.Store(false)
	for _, n := range nodes {
		if !serves(n, next) {
			t.Errorf("%s does not serve the new image", n.url)
		}
	}
}

func TestTheStatusShowsWhatEachMirrorSelects(t *testing.T) {
	faketime.Parallel(t)
	origin := new(ocitest.Origin)
	signature, tag := origin.Add("db", "17.0.0", ocitest.NewImage("17")).Signature("")
	origin.Add("db", tag, signature)
	origin.Add("db", "16.0.0", ocitest.NewImage("16"))
	origin.Add("named", "latest", ocitest.NewImage("16"))
	entries := []struct{ spec, want string }{
		{"db", "2 "},
		{"db, newest: 1, tags: ['16*', '17*']", "1 "},
		{"db, tags: ['v17*']", "0 selects no tag with v17*"},
		{"db, tags: ['16*', 'v17*']", "1 selects no tag with v17*"},
		{"db, semver: '>=18'", "0 selects no tag"},
		{"db, tagRegex: 'v.*', newest: 2", "0 selects no tag"},
		{"named, newest: 1", "- the last run could not select the tags"},
	}
	spec := ""
	for _, e := range entries {
		spec += "{repository: " + e.spec + "},"
	}
	n := newNode(t)
	n.cacheOfOrigin(origin, "mirror: ["+spec+"]")

	var mirrors []api.MirrorStatus
	eventually(t, "a run of each mirror", func() bool {
		status, err := n.client().FullStatus(t.Context())
		n.noError(err)
		mirrors = status.Upstreams[0].Mirrors
		return !slices.ContainsFunc(mirrors, func(m api.MirrorStatus) bool { return m.LastRun == nil })
	})

	for at, e := range entries {
		count := "-"
		if tags := mirrors[at].Tags; tags != nil {
			count = fmt.Sprint(*tags)
		}
		if got := count + " " + mirrors[at].Note; got != e.want {
			t.Errorf("%s: got %q, want %q", e.spec, got, e.want)
		}
	}
}

func TestAGuardedTagNamesItsMissingPlatformAndHowToDropIt(t *testing.T) {
	faketime.Parallel(t)
	n, origin := newNode(t), new(ocitest.Origin)
	host := n.cacheOfOrigin(origin, "")
	n.gate("repositories: [prod/*], failOn: high, pushes: true")
	n.judgeAll("")
	importStable := func(platforms ...string) (result string) {
		q := api.ImportRequest{Source: host + "/app:stable", Repository: "prod/app", Platforms: platforms}
		eventually(t, "a verdict", func() bool { // without a database, an import does not wait for one
			report, err := n.client().Import(t.Context(), q, func(api.ImportReport) {})
			result = fmt.Sprint(report.Lacking, err)
			return !strings.Contains(result, "cannot be scanned")
		})
		return result
	}

	first := origin.Add("app", "stable", ocitest.NewIndex("1"))
	wantText(t, importStable(), "[] <nil>")
	eventually(t, "the pass of arm64", func() bool {
		m, err := n.a.Parts().Meta.Manifest("prod/app", first.Entries[1].Digest)
		return err == nil && !m.Unpassed
	})

	rejected := origin.Add("app", "stable", ocitest.NewIndex("2"))
	wantText(t, importStable("linux/amd64"), "(linux/arm64); add it with --platform")
	wantText(t, n.pruned(api.PruneRequest{}), rejected.Digest.String())

	next := origin.Add("app", "stable", ocitest.NewIndex("3"))
	amd64 := next.Entries[0]
	wantText(t, importStable("linux/amd64"), "skerry tag create prod/app@"+amd64.Digest.String()+" stable")
	n.want(http.StatusCreated, http.MethodPut, "/v2/prod/app/manifests/stable", amd64.MediaType, amd64.Payload)
	wantText(t, importStable("linux/amd64"), "[] <nil>")
	if _, got, _ := n.head("/v2/prod/app/manifests/stable"); got != next.Digest {
		t.Errorf("the tag has %s, want %s", got, next.Digest)
	}
}
