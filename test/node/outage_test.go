package node_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/test/line"
)

// cacheOfOrigin makes n a cache of an upstream, under the name far. It returns the host of the upstream.
func (n *node) cacheOfOrigin(upstream http.Handler, spec string) string {
	server := httptest.NewServer(upstream)
	atEnd(n.t, server.Close)
	host := strings.TrimPrefix(server.URL, "http://")
	for object := range strings.SplitSeq(line.Cache(host, spec), "---\n") {
		n.apply(object)
	}
	return host
}

// One node fetches for all. Each of the others must see for itself that its client has got only a part of a layer.
func TestEachNodeFallsBackAfterALayerBreaksOff(t *testing.T) {
	t.Parallel()
	old := ocitest.New(ocitest.Config("{}"), ocitest.Noise("old", 1000))
	next := ocitest.New(ocitest.Config("{}"), ocitest.Noise("next", mib))
	next.Blobs[1].Content[100] ^= 1 // no probe shows this
	origin := new(ocitest.Origin)

	appliances, client, password := startThree(t)
	var nodes []*node
	for _, a := range appliances {
		nodes = append(nodes, &node{t: t, url: "https://" + a.Addr().String(), password: password, over: client})
	}
	nodes[0].cacheOfOrigin(origin, "freshFor: 0s")
	serves := func(n *node, i ocitest.Image) bool {
		_, got := n.do(http.MethodGet, "/v2/far/app/manifests/1", "", nil)
		return got == string(i.Payload)
	}

	origin.Add("app", "1", old)
	for _, n := range nodes {
		eventually(t, "the upstream is in force", func() bool { return strings.Contains(n.status(), `"far"`) })
	}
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

	for _, n := range nodes {
		eventually(t, "a part of the layer", func() bool {
			return n.breaksOff("/v2/far/app/blobs/" + next.Blobs[1].Digest.String())
		})
		if !serves(n, old) {
			t.Errorf("%s does not serve the old image", n.url)
		}
	}
}

// breaksOff reports whether a response ends early.
func (n *node) breaksOff(path string) bool {
	req, err := http.NewRequestWithContext(n.t.Context(), http.MethodGet, n.url+path, nil)
	n.noError(err)
	req.SetBasicAuth("admin", n.password)

	response, err := n.over.Do(req)
	if err != nil {
		return true
	}
	defer response.Body.Close()

	_, err = io.Copy(io.Discard, response.Body)
	return err != nil
}

func TestTheStatusShowsWhatEachMirrorSelects(t *testing.T) {
	t.Parallel()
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
	t.Parallel()
	n, origin := newNode(t), new(ocitest.Origin)
	host := n.cacheOfOrigin(origin, "")
	n.gate("repositories: [prod/*], failOn: high, pushes: true")
	n.judgeAll("")
	importStable := func(platforms ...string) string {
		q := api.ImportRequest{Source: host + "/app:stable", Repository: "prod/app", Platforms: platforms}
		report, err := n.client().Import(t.Context(), q, func(api.ImportReport) {})
		return fmt.Sprint(report.Lacking, err)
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
