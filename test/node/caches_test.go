package node_test

import (
	"encoding/pem"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/test/faketime"
)

func TestACacheAnswersWhenItsUpstreamDoesNot(t *testing.T) {
	faketime.Parallel(t)
	far, near, l := startCache(t, "freshFor: 0s")
	content := layer(1, 200_000)
	d := far.putImage("org/app", "1", []byte("{}"), content)
	const path = "/v2/plant/org/app/manifests/1"
	if status, got, warning := near.head(path); status != http.StatusOK || got != d || warning != "" {
		t.Fatalf("at first: %d %s %q", status, got, warning)
	}
	near.want(http.StatusOK, http.MethodGet, path, "", nil)
	got := near.want(http.StatusOK, http.MethodGet, blobPath("plant/org/app", content), "", nil)
	if got != string(content) {
		t.Errorf("%d bytes", len(got))
	}
	moved := far.putImage("org/app", "1", []byte("{2}"), content)
	eventuallySlow(t, "the tag has moved with that of the upstream", func() bool {
		_, got, _ := near.head(path)
		return got == moved
	})
	near.want(http.StatusOK, http.MethodGet, blobPath("plant/org/app", []byte("{2}")), "", nil) // so it is pulled
	for name, answer := range map[string]func(w http.ResponseWriter){
		"broken":    nil,
		"busy":      func(w http.ResponseWriter) { w.WriteHeader(http.StatusTooManyRequests) },
		"failing":   func(w http.ResponseWriter) { w.WriteHeader(http.StatusBadGateway) },
		"forgetful": func(w http.ResponseWriter) { w.WriteHeader(http.StatusNotFound) },
		"locked":    func(w http.ResponseWriter) { w.WriteHeader(http.StatusUnauthorized) },
	} {
		l.cut.Store(answer == nil)
		spoiled := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { answer(w) })
		l.answer.Store(&spoiled)
		eventuallySlow(t, name+": the answer says that it may be old", func() bool {
			status, got, warning := near.head(path)
			if status != http.StatusOK || got != moved {
				t.Fatalf("%s: %d %s", name, status, got)
			}
			return strings.HasPrefix(warning, "110 ")
		})
		near.want(http.StatusOK, http.MethodGet, blobPath("plant/org/app", content), "", nil)
	}
}

func TestWhatNobodyCanSayIsNotMissing(t *testing.T) {
	faketime.Parallel(t)
	_, near, l := startCache(t, "")
	l.cut.Store(true)
	near.want(http.StatusServiceUnavailable, http.MethodGet, "/v2/plant/org/app/tags/list", "", nil)
	l.cut.Store(false)
	eventuallySlow(t, "the upstream says that there is no such repository", func() bool {
		status, _ := near.do(http.MethodGet, "/v2/plant/org/app/tags/list", "", nil)
		return status == http.StatusNotFound
	})
}

func TestOneAddressServesEveryUpstreamAndNoOther(t *testing.T) {
	faketime.Parallel(t)
	far, near, l := startCache(t, "")
	d := far.putImage("org/app", "1", []byte("{}"), []byte("x"))
	if status, got, _ := near.head("/v2/org/app/manifests/1?ns=" + l.host); status != http.StatusOK || got != d {
		t.Errorf("by ns: %d %s", status, got)
	}
	near.want(http.StatusOK, http.MethodGet, blobPath("org/app", []byte("x"))+"?ns="+l.host, "", nil)
	other := newProxy(t, far)
	answer := near.want(http.StatusNotFound, http.MethodGet, "/v2/org/app/manifests/1?ns="+other.host, "", nil)
	if !strings.Contains(answer, "no upstream "+other.host) || other.gets("/") > 0 {
		t.Errorf("a registry that nobody named is asked, or it is not said: %s", answer)
	}
}

// The authority that signed an upstream's certificate is in the ConfigMap of image.config, under host..port.
func TestAnUpstreamsCertificateIsTrustedByItsAuthority(t *testing.T) {
	faketime.Parallel(t)
	far, near := start(t, appliance.Config{Data: t.TempDir()}), start(t, appliance.Config{Data: t.TempDir()})
	far.putImage("org/app", "1", []byte("{}"), []byte("x"))
	l := newProxy(t, far)
	s := faketime.NewTLSServer(http.HandlerFunc(l.pass))
	atEnd(t, s.Close)
	l.host = strings.TrimPrefix(s.URL, "https://")
	near.giveLogin(l.host, far.password)
	near.upstream(l, "freshFor: 0s")
	const path = "/v2/plant/org/app/manifests/1"
	answer := near.want(http.StatusServiceUnavailable, http.MethodGet, path, "", nil)
	if !strings.Contains(answer, "certificate") {
		t.Errorf("without its authority: %s", answer)
	}
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw})
	near.apply(fmt.Sprintf("apiVersion: v1\nkind: ConfigMap\nmetadata: {name: ours, namespace: openshift-config}\n"+
		"data: {%q: %q}\n", strings.Replace(l.host, ":", "..", 1), ca))
	near.apply("apiVersion: config.openshift.io/v1\nkind: Image\nmetadata: {name: cluster}\n" +
		"spec: {additionalTrustedCA: {name: ours}}\n")
	eventuallySlow(t, "it is trusted", func() bool {
		status, _ := near.do(http.MethodGet, path, "", nil)
		return status == http.StatusOK
	})
}

func TestDockerHubIsFoundByAnyOfItsNames(t *testing.T) {
	faketime.Parallel(t)
	near := start(t, appliance.Config{Data: t.TempDir()})
	near.apply("apiVersion: skerry.dev/v1\nkind: Upstream\nmetadata: {name: hub}\n" +
		"spec: {registry: registry-1.docker.io, offline: true}\n")
	answer := near.want(http.StatusNotFound, http.MethodGet, "/v2/library/debian/manifests/12?ns=docker.io", "", nil)
	if !strings.Contains(answer, "offline") {
		t.Errorf("images of docker.io: %s", answer)
	}
}

func TestAnUpstreamThatIsOfflineIsNeverAsked(t *testing.T) {
	faketime.Parallel(t)
	far, near, l := startCache(t, "freshFor: 0s")
	content := layer(1, 200_000)
	far.putImage("org/app", "1", []byte("{}"), content)
	far.putImage("org/app", "2", []byte("{}"), []byte("y"))
	near.want(http.StatusOK, http.MethodGet, "/v2/plant/org/app/manifests/1", "", nil)
	near.upstream(l, "offline: true")
	before := l.gets("/")
	if status, _, warning := near.head("/v2/plant/org/app/manifests/1"); status != http.StatusOK || warning == "" {
		t.Errorf("what is here: %d %q", status, warning)
	}
	for _, path := range []string{
		"/v2/plant/org/app/manifests/2", "/v2/plant/org/new/manifests/1", blobPath("plant/org/app", content),
	} {
		if answer := near.want(http.StatusNotFound, http.MethodGet, path, "", nil); !strings.Contains(answer, "offline") {
			t.Errorf("%s: %s", path, answer)
		}
	}
	if l.gets("/") > before {
		t.Error("it was asked")
	}
}

func TestListsAreThoseOfTheUpstreamWhileItAnswers(t *testing.T) {
	faketime.Parallel(t)
	far, near, l := startCache(t, "freshFor: 0s")
	d := far.putImage("org/app", "1", []byte("{}"), []byte("x"))
	for _, tag := range []string{"3", "2", "10"} {
		far.putImage("org/app", tag, []byte("{}"), []byte("x"))
	}
	signature := fmt.Sprintf(`{"schemaVersion":2,"mediaType":%q,"artifactType":"signature/v1","layers":[],
		"config":{"mediaType":"application/vnd.oci.empty.v1+json","digest":%q,"size":2},
		"subject":{"mediaType":%q,"digest":%q,"size":1}}`, manifestType, digest.FromString("{}"), manifestType, d)
	far.want(http.StatusCreated, http.MethodPut, "/v2/org/app/manifests/signature", manifestType, []byte(signature))
	near.want(http.StatusOK, http.MethodGet, "/v2/plant/org/app/manifests/2", "", nil)
	const tags, all = "/v2/plant/org/app/tags/list", `"tags":["1","10","2","3","signature"]`
	if got := near.want(http.StatusOK, http.MethodGet, tags, "", nil); !strings.Contains(got, all) {
		t.Errorf("tags are %s", got)
	}
	if got := near.want(http.StatusOK, http.MethodGet, tags+"?n=2&last=10", "", nil); !strings.Contains(got, `["2","3"]`) {
		t.Errorf("a page is %s", got)
	}
	referrers, own := "/v2/plant/org/app/referrers/"+d.String(), digest.FromString(signature).String()
	if got := near.want(http.StatusOK, http.MethodGet, referrers, "", nil); !strings.Contains(got, own) {
		t.Errorf("referrers are %s", got)
	}
	l.cut.Store(true)
	if got := near.want(http.StatusOK, http.MethodGet, tags, "", nil); !strings.Contains(got, `"tags":["2"]`) {
		t.Errorf("without the upstream tags are %s", got)
	}
	if got := near.want(http.StatusOK, http.MethodGet, referrers, "", nil); !strings.Contains(got, own) {
		t.Errorf("without the upstream referrers are %s", got)
	}
	near.want(http.StatusOK, http.MethodGet, "/v2/plant/org/app/manifests/"+own, "", nil)
}

// Who deletes an image in a cache wants the room, or a fresh copy: the next pull has it from the
// upstream, by whichever name.
func TestWhatIsDeletedInACacheIsFetchedAnew(t *testing.T) {
	faketime.Parallel(t)
	far, near, l := startCache(t, "freshFor: 1h")
	d := far.putImage("org/app", "1", []byte("{}"), []byte("x"))
	const manifests = "/v2/plant/org/app/manifests/"
	for _, name := range []string{"1", d.String()} {
		near.want(http.StatusOK, http.MethodGet, manifests+"1", "", nil)
		near.want(http.StatusAccepted, http.MethodDelete, manifests+d.String(), "", nil)
		before := l.gets("/manifests/")
		if status, got, warning := near.head(manifests + name); status != http.StatusOK || got != d || warning != "" {
			t.Errorf("%s: %d %s %q", name, status, got, warning)
		}
		near.want(http.StatusOK, http.MethodGet, blobPath("plant/org/app", []byte("x")), "", nil)
		if l.gets("/manifests/") == before {
			t.Errorf("%s: the upstream was not asked", name)
		}
	}
	near.want(http.StatusOK, http.MethodGet, manifests+"1", "", nil)
	near.want(http.StatusAccepted, http.MethodDelete, manifests+d.String(), "", nil)
	r, err := near.client().Import(t.Context(), api.ImportRequest{Source: l.host + "/org/app@" + d.String()},
		func(api.ImportReport) {})
	if err != nil || len(r.Images) != 1 {
		t.Errorf("imported: %+v (%v)", r, err)
	}

	// Where the upstream may not be asked, a deleted image is gone.
	near.want(http.StatusAccepted, http.MethodDelete, manifests+d.String(), "", nil)
	near.upstream(l, "offline: true")
	near.want(http.StatusNotFound, http.MethodGet, manifests+"1", "", nil)
	near.want(http.StatusNotFound, http.MethodGet, manifests+d.String(), "", nil)
}

func TestMirrorsAreAskedBeforeTheUpstream(t *testing.T) {
	faketime.Parallel(t)
	far, near, l := startCache(t, "freshFor: 0s")
	second := newProxy(t, far)
	near.giveLogin(second.host, far.password)
	far.putImage("org/app", "1", []byte("{}"), []byte("x"))
	near.apply("apiVersion: config.openshift.io/v1\nkind: Image\nmetadata: {name: cluster}\n" +
		"spec: {registrySources: {insecureRegistries: ['" + l.host + "', '" + second.host + "']}}\n")
	for kind, field := range map[string]string{
		"ImageTagMirrorSet": "imageTagMirrors", "ImageDigestMirrorSet": "imageDigestMirrors",
	} {
		near.apply("apiVersion: config.openshift.io/v1\nkind: " + kind + "\nmetadata: {name: second}\n" +
			"spec: {" + field + ": [{source: '" + l.host + "', mirrors: ['" + second.host + "']}]}\n")
	}
	near.want(http.StatusOK, http.MethodGet, "/v2/plant/org/app/manifests/1", "", nil)
	near.want(http.StatusOK, http.MethodGet, blobPath("plant/org/app", []byte("x")), "", nil)
	if second.gets("/blobs/") == 0 || l.gets("/") > 0 {
		t.Errorf("the mirror was asked for %d blobs, the upstream for %d things", second.gets("/blobs/"), l.gets("/"))
	}
}

func TestASourceThatIsNeverToBeContactedIsNotAskedForTags(t *testing.T) {
	faketime.Parallel(t)
	far, near, l := startCache(t, "freshFor: 0s")
	far.putImage("org/app", "1", []byte("{}"), []byte("x"))
	near.apply("apiVersion: config.openshift.io/v1\nkind: ImageDigestMirrorSet\nmetadata: {name: second}\nspec: " +
		"{imageDigestMirrors: [{source: '" + l.host + "', mirrors: [m.example], mirrorSourcePolicy: NeverContactSource}]}\n")
	answer := near.want(http.StatusNotFound, http.MethodGet, "/v2/plant/org/app/manifests/1", "", nil)
	if !strings.Contains(answer, "ImageTagMirrorSet") || l.gets("/") > 0 {
		t.Errorf("it was asked for %d things: %s", l.gets("/"), answer)
	}
}

// An image that is named by its digest comes from a mirror for digests, with its signature. No mirror has tags.
func TestAnImportByDigestNeedsNoMirrorForTags(t *testing.T) {
	faketime.Parallel(t)
	far, near, l := startCache(t, "freshFor: 0s")
	d := far.putImage("org/app", "1", []byte("{}"), []byte("x"))
	signature := strings.Replace(d.String(), ":", "-", 1) + ".sig"
	far.putImage("org/app", signature, []byte("{1}"), []byte("signature"))
	near.apply("apiVersion: skerry.dev/v1\nkind: Upstream\nmetadata: {name: away.example}\n")
	near.apply("apiVersion: config.openshift.io/v1\nkind: ImageDigestMirrorSet\nmetadata: {name: second}\nspec: " +
		"{imageDigestMirrors: [{source: away.example, mirrors: ['" + l.host + "'], " +
		"mirrorSourcePolicy: NeverContactSource}]}\n")
	q := api.ImportRequest{Source: "away.example/org/app@" + d.String()}
	if r, err := near.client().Import(t.Context(), q, func(api.ImportReport) {}); err != nil || len(r.Images) != 1 {
		t.Errorf("%+v (%v)", r, err)
	}
	near.want(http.StatusOK, http.MethodGet, blobPath("away.example/org/app", []byte("signature")), "", nil)
}

func TestADeadMirrorDoesNotStopAnImport(t *testing.T) {
	faketime.Parallel(t)
	far, near, l := startCache(t, "freshFor: 0s")
	far.putImage("org/app", "1", []byte("{}"), []byte("x"))
	near.apply("apiVersion: config.openshift.io/v1\nkind: ImageDigestMirrorSet\nmetadata: {name: dead}\n" +
		"spec: {imageDigestMirrors: [{source: '" + l.host + "/org', mirrors: ['" + l.host + "/dead']}]}\n")
	down := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasPrefix(r.URL.Path, "/v2/dead/") {
			l.to.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Retry-After", "3600")
		w.WriteHeader(http.StatusBadGateway)
	})
	l.answer.Store(&down)
	q := api.ImportRequest{Source: l.host + "/org/app:1"}
	if r, err := near.client().Import(t.Context(), q, func(api.ImportReport) {}); err != nil || len(r.Images) != 1 {
		t.Errorf("%+v (%v)", r, err)
	}
}

func TestAnImportBringsAllThatBelongsToAnImage(t *testing.T) {
	faketime.Parallel(t)
	far, near, l := startCache(t, "freshFor: 0s")
	one, two := layer(1, 300_000), layer(2, 300_000)
	amd := far.pushImage("org/app", "amd64", layeredImage([]byte("{1}"), one))
	arm := far.pushImage("org/app", "arm64", layeredImage([]byte("{2}"), two))
	d := far.putManifest("org/app", "v1", ocitest.Index(amd.On("amd64"), arm.On("arm64"))).Digest
	signature := strings.Replace(d.String(), ":", "-", 1) + ".sig"
	far.putImage("org/app", signature, []byte("{3}"), []byte("signature"))
	q := api.ImportRequest{Source: l.host + "/org/app:v1", Platforms: []string{"linux/aarch64"}}
	r, err := near.client().Import(t.Context(), q, func(api.ImportReport) {})
	whole := r.Bytes == r.TotalBytes && r.Bytes >= int64(len(two))
	if err != nil || len(r.Images) != 1 || r.Images[0].Digest != d || !whole {
		t.Fatalf("%+v (%v)", r, err)
	}
	if _, err := near.client().Import(t.Context(), q, func(api.ImportReport) {}); err != nil {
		t.Error(err)
	}
	if n := l.gets("/manifests/" + d.String()); n != 1 { // registries count that
		t.Errorf("the index was read %d times", n)
	}
	lost := api.ImportRequest{Source: q.Source, Platforms: []string{"linux/s390x"}, Repository: "team/lost"}
	why := l.host + "/org/app:v1: not for linux/s390x; it has linux/amd64, linux/arm64"
	if r, err := near.client().Import(t.Context(), lost, func(api.ImportReport) {}); err != nil || len(r.Images) > 0 ||
		!slices.Equal(r.Lacking, []string{why}) {
		t.Errorf("for another platform: %+v (%v), want %s", r, err, why)
	}
	near.want(http.StatusNotFound, http.MethodGet, "/v2/team/lost/manifests/v1", "", nil)
	pinned := api.ImportRequest{
		Source: " docker://" + l.host + "/org/app:v2@" + arm.Digest.String() + " ", Repository: "team/app",
	}
	r, err = near.client().Import(t.Context(), pinned, func(api.ImportReport) {})
	if err != nil || r.Images[0].Tag != "v2" {
		t.Errorf("by tag and digest: %+v (%v)", r, err)
	}
	q.Repository, q.Tag, q.Mode = "team/app", "single", "Legacy"
	r, err = near.client().Import(t.Context(), q, func(api.ImportReport) {})
	if err != nil || r.Images[0].Digest != arm.Digest {
		t.Errorf("of an index: %+v (%v)", r, err)
	}
	if h, err := near.client().History(t.Context(), "team/app", "single"); err != nil || h[0].Actor != "admin: import" {
		t.Errorf("its history is %+v (%v)", h, err)
	}
	l.cut.Store(true)
	near.want(http.StatusOK, http.MethodGet, "/v2/plant/org/app/manifests/v1", "", nil)
	near.want(http.StatusOK, http.MethodGet, "/v2/plant/org/app/manifests/"+signature, "", nil)
	near.want(http.StatusOK, http.MethodGet, blobPath("plant/org/app", []byte("signature")), "", nil)
	near.want(http.StatusOK, http.MethodGet, blobPath("plant/org/app", two), "", nil)
	near.want(http.StatusOK, http.MethodGet, blobPath("team/app", two), "", nil)
	near.want(http.StatusServiceUnavailable, http.MethodGet, "/v2/plant/org/app/manifests/"+amd.Digest.String(), "", nil)
	l.cut.Store(false)
	q = api.ImportRequest{Source: l.host + "/org/app:v1"} // the other platform comes on top
	eventuallySlow(t, "the rest comes", func() bool {
		r, err = near.client().Import(t.Context(), q, func(api.ImportReport) {})
		return err == nil
	})
	if r.Bytes >= int64(len(one)+len(two)) {
		t.Errorf("%d bytes came, also what was here", r.Bytes)
	}
	l.cut.Store(true)
	near.want(http.StatusOK, http.MethodGet, blobPath("plant/org/app", one), "", nil)
}

func TestAMirrorIsKeptUpToDate(t *testing.T) {
	faketime.Parallel(t)
	far, near, l := startCache(t, "freshFor: 1m")
	for _, tag := range []string{"1.0", "2.0", "0.9", "latest"} {
		far.putImage("org/app", tag, []byte(`{"`+tag+`":1}`), layer(tag[0], 100_000))
	}
	// Package importer tests schedules and changed settings, in fake time.
	near.upstream(l, "mirror: [{repository: org/app, semver: '>=1'}]")
	eventuallySlow(t, "what they name is here", func() bool {
		return !slices.ContainsFunc([]string{"1.0", "2.0"}, func(tag string) bool {
			history, err := near.client().History(t.Context(), "plant/org/app", tag)
			return err != nil || len(history) == 0
		})
	})
	near.want(http.StatusOK, http.MethodGet, blobPath("plant/org/app", layer('2', 100_000)), "", nil)
	away := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Retry-After", "60") // so that nobody waits
		w.WriteHeader(http.StatusServiceUnavailable)
	})
	l.answer.Store(&away)
	eventuallySlow(t, "the tag follows the blobs", func() bool {
		status, _, _ := near.head("/v2/plant/org/app/manifests/2.0")
		return status == http.StatusOK
	})
	for tag, status := range map[string]int{"1.0": 200, "2.0": 200, "0.9": 503, "latest": 503} {
		near.want(status, http.MethodGet, "/v2/plant/org/app/manifests/"+tag, "", nil)
	}
}

// One node mirrors, and all can say which mirrors fail, until they do not any more.
func TestEveryNodeSaysWhichMirrorsFail(t *testing.T) {
	faketime.Parallel(t)
	far := start(t, appliance.Config{Data: t.TempDir()})
	l := newProxy(t, far)
	all, client, password := startThree(t)
	var nodes []*node
	for _, a := range all {
		nodes = append(nodes, &node{t: t, url: "https://" + a.Addr().String(), password: password, over: client})
	}
	nodes[0].giveLogin(l.host, far.password)
	nodes[0].apply("apiVersion: config.openshift.io/v1\nkind: Image\nmetadata: {name: cluster}\n" +
		"spec: {registrySources: {insecureRegistries: ['" + l.host + "']}}\n")
	nodes[0].upstream(l, "mirror: [{repository: org/none}]")
	for i, n := range nodes {
		eventuallySlow(t, fmt.Sprintf("node %d says it", i), func() bool {
			s, err := n.client().Status(t.Context())
			return err == nil && len(s.Upstreams) == 1 && len(s.Upstreams[0].Failing) == 1 &&
				strings.HasPrefix(s.Upstreams[0].Failing[0], "org/none: ")
		})
	}
}

func TestAShortNameIsLookedForInOrder(t *testing.T) {
	faketime.Parallel(t)
	far, near, l := startCache(t, "")
	second := newProxy(t, far)
	far.putImage("app", "1", []byte("{}"), []byte("x"))
	far.putImage("org/app", "1", []byte("{}"), []byte("y"))
	near.apply("apiVersion: config.openshift.io/v1\nkind: Image\nmetadata: {name: cluster}\nspec: {registrySources: " +
		fmt.Sprintf("{insecureRegistries: ['%s', '%[2]s'], containerRuntimeSearchRegistries: ['%[1]s', '%[2]s']}}\n",
			l.host, second.host))
	bring := func(name string) (api.ImportReport, error) {
		return near.client().Import(t.Context(), api.ImportRequest{Source: name}, func(api.ImportReport) {})
	}
	r, err := bring("org/app:1")
	if err != nil || len(r.Images) != 1 || r.Images[0].Repository != "plant/org/app" {
		t.Errorf("%+v (%v)", r, err)
	}
	r, err = bring("plant/org/app:1") // as skerry ls shows it
	if err != nil || len(r.Images) != 1 || r.Images[0].Repository != "plant/org/app" || len(r.Also) > 0 {
		t.Errorf("by the name in the cache: %+v (%v)", r, err)
	}
	if _, err := bring("org/other:1"); err == nil || !strings.Contains(err.Error(), "no registry of the search list") {
		t.Errorf("what nobody has: %v", err)
	}
	l.cut.Store(true)
	if _, err := bring("app:1"); err == nil || !strings.Contains(err.Error(), "which is first") || second.gets("/") > 0 {
		t.Errorf("while the first one is away: %v", err)
	}
}

func TestAnImportNamesWhatDoesNotCome(t *testing.T) {
	faketime.Parallel(t)
	far, near, l := startCache(t, "freshFor: 0s")
	far.putImage("org/app", "v1", []byte(`{"os":"linux","architecture":"amd64"}`), layer(1, 10))
	far.putImage("org/app", "v2", []byte(`{"os":"linux","architecture":"arm64"}`), layer(2, 10))
	q := api.ImportRequest{Source: l.host + "/org/app", Platforms: []string{"linux/arm64"}}
	q.Filter.Tags = []string{"v*", "w*"}
	want := []string{
		l.host + "/org/app: none of its 2 tags fits w*", l.host + "/org/app:v1: not for linux/arm64; it has linux/amd64",
	}
	r, err := near.client().Import(t.Context(), q, func(api.ImportReport) {})
	if err != nil || len(r.Images) != 1 || r.Images[0].Tag != "v2" || !slices.Equal(r.Lacking, want) {
		t.Errorf("%+v (%v), want %q", r, err, want)
	}
	q.Filter.Tags, q.Filter.Semver = nil, ">=3"
	const none = "/org/app: none of its 2 tags fits >=3"
	if r, err := near.client().Import(t.Context(), q, func(api.ImportReport) {}); err != nil ||
		!slices.Equal(r.Lacking, []string{l.host + none}) {
		t.Errorf("%+v (%v), want %s", r, err, none)
	}
	plan := api.MirrorPlanRequest{Images: []string{q.Source + ":v1"}, Platforms: q.Platforms}
	p, err := near.client().PlanMirror(t.Context(), plan, func(api.MirrorPlan) {})
	if err != nil || !slices.Equal(p.Upstreams[0].Errors, want[1:]) {
		t.Errorf("%+v (%v), want %q", p, err, want[1:])
	}
}

// Registries list tags of deleted images, and tags of images in formats that are no longer supported.
func TestOneTagDoesNotKeepTheOthersAway(t *testing.T) {
	faketime.Parallel(t)
	far, near, l := startCache(t, "")
	for _, tag := range []string{"a-gone", "b-old", "c-good"} {
		far.putImage("org/app", tag, []byte("{}"), []byte("x"))
	}
	answer := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case strings.HasSuffix(r.URL.Path, "/a-gone"):
			w.WriteHeader(http.StatusNotFound)
		case strings.HasSuffix(r.URL.Path, "/b-old"):
			w.Header().Set("Content-Type", "application/vnd.docker.distribution.manifest.v1+json")
		default:
			l.to.ServeHTTP(w, r)
		}
	})
	l.answer.Store(&answer)
	q := api.ImportRequest{Source: l.host + "/org/app"}
	q.Filter.Tags = []string{"*"}
	r, err := near.client().Import(t.Context(), q, func(api.ImportReport) {})
	if err != nil || len(r.Images) != 1 || len(r.Lacking) != 2 || !strings.Contains(r.Lacking[1], "schema 1") {
		t.Errorf("got %+v (%v)", r, err)
	}
	q.Source, q.Filter.Tags = l.host+"/org/app:a-gone", nil
	if _, err := near.client().Import(t.Context(), q, func(api.ImportReport) {}); err == nil {
		t.Error("a missing tag that was asked for by its name is no error")
	}
}

// Old registries have lost layers that were in use, and others have only one platform of an image.
func TestALostPartKeepsOnlyItsImageAway(t *testing.T) {
	faketime.Parallel(t)
	far, near, l := startCache(t, "")
	far.putImage("org/app", "a", []byte("{1}"), []byte("lost"))
	far.putImage("org/app", "b", []byte("{2}"), []byte("spoilt"))
	good := far.pushImage("org/app", "c", layeredImage([]byte("{3}"), []byte("good")))
	absent := imageOfBlob([]byte("elsewhere"))
	far.putManifest("org/app", "d", ocitest.Index(absent.On("amd64"), good.On("arm64")))
	answer := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case strings.HasSuffix(r.URL.Path, blobPath("org/app", []byte("lost"))):
			w.WriteHeader(http.StatusNotFound)
		case strings.HasSuffix(r.URL.Path, blobPath("org/app", []byte("spoilt"))):
			_, _ = w.Write([]byte("spoils"))
		default:
			l.to.ServeHTTP(w, r)
		}
	})
	l.answer.Store(&answer)
	q := api.ImportRequest{Source: l.host + "/org/app"}
	q.Filter.Tags = []string{"*"}
	r, err := near.client().Import(t.Context(), q, func(api.ImportReport) {})
	var tags []string
	for _, i := range r.Images {
		tags = append(tags, string(i.Tag))
	}
	if err != nil || !slices.Equal(tags, []string{"c", "d"}) || len(r.Lacking) != 3 ||
		!strings.Contains(r.Lacking[0], "/org/app:a: ") || !strings.Contains(r.Lacking[1], "/org/app:b: ") ||
		!strings.HasPrefix(r.Lacking[2], "linux/amd64 of "+l.host+"/org/app:d: ") {
		t.Errorf("got %+v (%v)", r, err)
	}
	l.cut.Store(true)
	near.want(http.StatusOK, http.MethodGet, blobPath("plant/org/app", []byte("good")), "", nil)
}

// Without an Upstream, the image goes below the name of its registry, where nodes look for it. No repository may have a
// colon in its name.
func TestAnImportNeedsNoUpstream(t *testing.T) {
	faketime.Parallel(t)
	far, near := start(t, appliance.Config{Data: t.TempDir()}), start(t, appliance.Config{Data: t.TempDir()})
	l := newProxy(t, far)
	near.giveLogin(l.host, far.password)
	near.apply("apiVersion: config.openshift.io/v1\nkind: Image\nmetadata: {name: cluster}\n" +
		"spec: {registrySources: {insecureRegistries: ['" + l.host + "']}}\n")
	d := far.putImage("org/app", "v1", []byte("{}"), []byte("x"))
	q := api.ImportRequest{Source: l.host + "/org/app:v1"}
	r, err := near.client().Import(t.Context(), q, func(api.ImportReport) {})
	if want := strings.Replace(l.host, ":", "-", 1) + "/org/app"; err != nil || string(r.Images[0].Repository) != want {
		t.Fatalf("%+v (%v), want %s", r, err, want)
	}
	if status, got, _ := near.head("/v2/org/app/manifests/v1?ns=" + l.host); status != http.StatusOK || got != d {
		t.Errorf("by ns: %d %s, want %s", status, got, d)
	}
}
