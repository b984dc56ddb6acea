package node_test

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/mirror/delta"
	"skerry.dev/skerry/appliance/mirror/delta/deltatest"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/faketime"
	"skerry.dev/skerry/test/rounds"
)

const pullerOn = "system:image-puller on "

// startOpenCache starts the cache plant, which has an account, and a role for everybody on a pattern. Its upstream has
// the public image library/debian:1, and the private image secret/app:1.
func startOpenCache(t *testing.T, pattern, spec string) (far, near *node, l *upstreamProxy) {
	t.Helper()
	far, near, l = startCache(t, spec)
	far.push("library/debian", "1", []byte("public"))
	far.push("secret/app", "1", []byte("private"))
	far.grant(meta.SubjectGroup, auth.GroupUnauthenticated, pullerOn+"library")
	near.grant(meta.SubjectGroup, auth.GroupUnauthenticated, pullerOn+pattern)
	return far, near, l
}

// TestAPrivateImageIsLikeAMissingOne asks everything three times: while the upstream lacks a private repository, when
// it has it, and when the cache has it, too.
func TestAPrivateImageIsLikeAMissingOne(t *testing.T) {
	faketime.Parallel(t)
	far, near, l := startOpenCache(t, "vault", "")
	near.deleteUpstream("plant")
	near.apply("apiVersion: skerry.dev/v1\nkind: Upstream\nmetadata: {name: vault}\n" +
		fmt.Sprintf("spec: {registry: '%s', shortNames: true, plainNames: true}\n", l.host))
	near.want(http.StatusOK, http.MethodPost, api.Prefix+"/users/joe", "", []byte(`{"password":"password"}`))
	near.grant(meta.SubjectUser, "joe", "registry-editor on own")

	image, blob := digest.FromBytes(manifestOf([]byte(vaultContent))), digestOf([]byte(vaultContent))
	all := slices.Concat(near.controlRequests(image), registryQuestions(image), consoleQuestions(image))
	for _, path := range []string{"/manifests/1", "/manifests/" + image.String(), "/blobs/" + blob, "/tags/list"} {
		for _, method := range []string{http.MethodGet, http.MethodHead} {
			all = append(all, apiRequest{method, "/v2/app" + path + "?ns=" + l.host, ""},
				apiRequest{method, "/v2/app" + path, ""})
		}
	}
	all = append(all, apiRequest{http.MethodGet, "/files/vault/app:1/", ""})

	near.answers("joe", all) // creates a token
	missing := map[string]map[apiRequest]string{"": near.answers("", all), "joe": near.answers("joe", all)}
	wantSame := func(state string) {
		near.a.Parts().Cache.ObjectsChanged() // forgets the upstream's responses
		for name, before := range missing {
			for q, got := range near.answers(name, all) {
				if was := before[q]; got != was {
					same := 0
					for same < min(len(got), len(was)) && got[same] == was[same] {
						same++
					}
					same = max(0, same-60)
					t.Errorf("%q asks %v\n%s: %.200q\nmissing: %.200q", name, q, state, got[same:], was[same:])
				}
			}
		}
	}

	far.push("app", "1", []byte(vaultContent))
	wantSame("private")
	near.want(http.StatusOK, http.MethodGet, "/v2/vault/app/manifests/1", "", nil)
	near.want(http.StatusOK, http.MethodGet, "/v2/vault/app/blobs/"+blob, "", nil)
	wantSame("cached")
}

func TestAWithheldImageGetsAChallengeAndAnActivity(t *testing.T) {
	faketime.Parallel(t)
	_, near, l := startOpenCache(t, "*", "")
	const cached, missing = "plant/secret/app", "plant/secret/none"
	own, other := near.robot("own", pullerOn+"plant"), near.robot("other")
	wantBoth := func(status int, login string) {
		t.Helper()
		for _, repo := range []string{cached, missing} {
			near.wantAs(status, login, http.MethodGet, "/v2/"+repo+"/manifests/1", nil)
			near.wantAs(status, near.token(login, "repository:"+repo+":pull"), http.MethodGet, "/v2/"+repo+"/tags/list", nil)
		}
	}

	near.wantAs(http.StatusOK, "", http.MethodGet, "/v2/plant/library/debian/manifests/1", nil)
	got := near.wantAs(http.StatusUnauthorized, "", http.MethodGet, "/v2/"+cached+"/manifests/1", nil)
	if challenge := got.head.Get("WWW-Authenticate"); !strings.HasSuffix(challenge, cached+`:pull"`) {
		t.Errorf("the challenge is %q", challenge)
	}
	page, err := near.client().Activities(t.Context(), api.ActivityQuery{Search: cached, Kind: "denied"})
	if err != nil || len(page.Items) != 1 || !strings.Contains(page.Items[0].Why, "spec.sharePrivate") {
		t.Errorf("the activities are %+v, %v", page, err)
	}

	near.wantAs(http.StatusOK, own, http.MethodGet, "/v2/"+cached+"/manifests/1", nil)
	wantBoth(http.StatusUnauthorized, "")
	wantBoth(http.StatusForbidden, other)

	l.cut.Store(true)
	near.a.Parts().Cache.ObjectsChanged() // forgets the upstream's responses
	wantBoth(http.StatusServiceUnavailable, other)
	near.wantAs(http.StatusUnauthorized, "", http.MethodGet, "/v2/"+cached+"/manifests/1", nil)
	near.wantAs(http.StatusOK, own, http.MethodGet, "/v2/"+cached+"/manifests/1", nil)
	near.wantAs(http.StatusOK, "", http.MethodGet, "/v2/plant/library/debian/manifests/1", nil)

	near.noError(near.client().DeleteObject(t.Context(), api.ObjectName{Kind: "Upstream", Name: "plant"}))
	wantBoth(http.StatusUnauthorized, "")
	_, err = near.client().MoveRepository(t.Context(), api.MoveRequest{Source: cached, Target: "plant/secret/moved"})
	wantStatus(t, http.StatusConflict, err)

	near.grant(meta.SubjectGroup, auth.GroupUnauthenticated, pullerOn+"plant/secret/*")
	near.wantAs(http.StatusOK, "", http.MethodGet, "/v2/"+cached+"/manifests/1", nil)
}

func TestTheFirstPrivateTagOfAPublicRepositoryIsWithheld(t *testing.T) {
	faketime.Parallel(t)
	far, near, _ := startOpenCache(t, "plant", "")
	near.wantAs(http.StatusOK, "", http.MethodGet, "/v2/plant/library/debian/manifests/1", nil)

	near.noError(far.client().Revoke(t.Context(), api.Grant{
		Role: "system:image-puller", Kind: meta.SubjectGroup, Subject: auth.GroupUnauthenticated, On: "library",
	}))
	far.push("library/debian", "2", []byte("no longer public"))
	near.a.Parts().Cache.ObjectsChanged() // forgets the upstream's responses
	if got := near.doAs("", http.MethodGet, "/v2/plant/library/debian/tags/list", nil); strings.Contains(got.body, `"2"`) {
		t.Errorf("the tags are %s", got.body)
	}
	near.wantAs(http.StatusUnauthorized, "", http.MethodGet, "/v2/plant/library/debian/manifests/2", nil)
	near.wantAs(http.StatusOK, "", http.MethodGet, "/v2/plant/library/debian/manifests/1", nil)
}

// A delta would tell bytes of its base.
func TestGuestsGetNoDeltaFromAPrivateLayer(t *testing.T) {
	faketime.Parallel(t)
	far, near, _ := startOpenCache(t, "plant", "")
	const repo = "plant/library/debian"
	public, private := deltatest.Layer(2), deltatest.Layer(1)
	pull := func(tag string, layer []byte) {
		far.putImage("library/debian", tag, []byte("{}"), layer)
		near.want(http.StatusOK, http.MethodGet, "/v2/"+repo+"/manifests/"+tag, "", nil)
		near.want(http.StatusOK, http.MethodGet, blobPath(repo, layer), "", nil)
	}

	pull("2", public)
	near.noError(far.client().Revoke(t.Context(), api.Grant{
		Role: "system:image-puller", Kind: meta.SubjectGroup, Subject: auth.GroupUnauthenticated, On: "library",
	}))
	pull("3", private)

	own, other := near.robot("own", pullerOn+"plant"), near.robot("other")
	if base := near.askDelta(own, repo, delta.Format, public, private); base != digestOf(private) {
		t.Errorf("a client with a role gets a delta from %q", base)
	}
	if base := near.askDelta(other, repo, delta.Format, public, private); base != "" {
		t.Errorf("a guest gets a delta from %q", base)
	}
	near.wantAs(http.StatusForbidden, other, http.MethodGet, blobPath(repo, private), nil)
}

// TestThreeNodesAgreeOnWhatIsPublic lets all nodes fetch different tags of a new repository at once. The upstream
// denies some of the tags to anonymous clients.
func TestThreeNodesAgreeOnWhatIsPublic(t *testing.T) {
	faketime.Parallel(t)
	far := start(t, appliance.Config{Data: t.TempDir()})
	far.grant(meta.SubjectGroup, auth.GroupUnauthenticated, pullerOn+"org")
	l := newProxy(t, far)
	var closed sync.Map // the tags and digests, as REPOSITORY/manifests/REFERENCE
	l.answer.Store(new(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, isClosed := closed.Load(strings.TrimPrefix(r.URL.Path, "/v2/"))
		switch anonymous := r.Header.Get("Authorization") == ""; {
		case anonymous && r.URL.Path == "/v2/": // so the account sends its password, and not a token
			w.Header().Set("WWW-Authenticate", `Basic realm="far"`)
			w.WriteHeader(http.StatusUnauthorized)
		case anonymous && isClosed:
			w.WriteHeader(http.StatusNotFound)
		default:
			l.to.ServeHTTP(w, r)
		}
	})))

	all, client, password := startThree(t)
	var nodes []*node
	for _, a := range all {
		nodes = append(nodes, &node{t: t, url: "https://" + a.Addr().String(), password: password, over: client})
	}
	nodes[0].giveLogin(l.host, far.password)
	nodes[0].apply("apiVersion: config.openshift.io/v1\nkind: Image\nmetadata: {name: cluster}\n" +
		"spec: {registrySources: {insecureRegistries: ['" + l.host + "']}}\n")
	nodes[0].upstream(l, "freshFor: 1h")
	nodes[0].grant(meta.SubjectGroup, auth.GroupUnauthenticated, pullerOn+"plant")
	settle(t)

	for seed := range rounds.Of(4, 40) {
		random, repo := rand.New(rand.NewPCG(uint64(seed), 0)), fmt.Sprint("org/app", seed)
		want := map[string]int{} // by the path at the cache
		var fetches []func()
		for n := range 2 * len(nodes) {
			tag, content := fmt.Sprint(n), fmt.Appendf(nil, "%s %d", repo, n)
			far.push(repo, tag, content)
			byTag, byDigest := repo+"/manifests/"+tag, repo+"/manifests/"+digest.FromBytes(manifestOf(content)).String()

			status := http.StatusOK
			if random.IntN(2) == 0 {
				status = http.StatusUnauthorized
				closed.Store(byTag, true)
				closed.Store(byDigest, true)
			}
			want["/v2/plant/"+byDigest], want[blobPath("plant/"+repo, content)] = status, status
			fetches = append(fetches, func() {
				nodes[n%len(nodes)].want(http.StatusOK, http.MethodGet, "/v2/plant/"+byTag, "", nil)
			})
		}

		var running sync.WaitGroup
		for _, fetch := range fetches {
			running.Go(fetch)
		}
		running.Wait()

		for path, status := range want {
			nodes[random.IntN(len(nodes))].wantAs(status, "", http.MethodGet, path, nil)
		}
	}
}

// A plain name answers for a repository that the upstream lacks, but never for a private tag.
func TestPlainNamesWorkBesideAnAccount(t *testing.T) {
	faketime.Parallel(t)
	_, near, l := startOpenCache(t, "*", "plainNames: true")
	near.push("team/app", "1", []byte("pushed"))
	near.push("secret/app", "1", []byte("another image"))

	for _, path := range []string{"/v2/team/app/manifests/1", blobPath("team/app", []byte("pushed"))} {
		near.wantAs(http.StatusOK, "", http.MethodGet, path+"?ns="+l.host, nil)
	}
	near.wantAs(http.StatusUnauthorized, "", http.MethodGet, "/v2/secret/app/manifests/1?ns="+l.host, nil)
}

func TestARoleForEverybodyMayPushIntoACache(t *testing.T) {
	faketime.Parallel(t)
	_, near, _ := startOpenCache(t, "plant", "")
	near.grant(meta.SubjectGroup, auth.GroupAuthenticated, "registry-editor on plant")
	user, content := near.robot("user"), []byte("tool")

	near.wantAs(http.StatusNotFound, user, http.MethodHead, blobPath("plant/own/tool", content), nil)
	near.wantAs(http.StatusCreated, user, http.MethodPost,
		"/v2/plant/own/tool/blobs/uploads/?digest="+digestOf(content), content)
	near.wantAs(http.StatusForbidden, user, http.MethodGet, "/v2/plant/secret/app/manifests/1", nil)

	near.want(http.StatusOK, http.MethodGet, "/v2/plant/secret/app/manifests/1", "", nil)
	near.wantAs(http.StatusForbidden, user, http.MethodDelete, "/v2/plant/secret/app/manifests/1", nil)
}
