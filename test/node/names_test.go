package node_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/faketime"
)

const shortName, fullName = "docker.io/web", "docker.io/library/web"

// wantImage checks which manifest a pull gets.
func (n *node) wantImage(bearer, path string, want digest.Digest) {
	n.t.Helper()
	req, err := http.NewRequestWithContext(n.t.Context(), http.MethodGet, n.url+"/v2/"+path, nil)
	n.noError(err)
	req.Header.Set("Authorization", "Bearer "+bearer)
	got, err := n.over.Do(req)
	n.noError(err)
	defer got.Body.Close()

	if d := got.Header.Get("Docker-Content-Digest"); got.StatusCode != http.StatusOK || d != want.String() {
		n.t.Errorf("%s is %s with the status %d, want %s", path, d, got.StatusCode, want)
	}
}

// pushAs pushes an image, and returns the response to its manifest.
func (n *node) pushAs(bearer, repo, tag string, image ocitest.Image) (last reply) {
	n.t.Helper()
	for _, step := range image.Requests(repo, tag) {
		last = n.doAs(bearer, step.Method, step.Path, step.Body)
	}
	return last
}

// robotOfShortName returns a token with a role that only an earlier release could grant.
func (n *node) robotOfShortName(role string) string {
	n.t.Helper()
	secret := n.robot("old")
	binding := meta.Binding{Role: role, Kind: meta.SubjectToken, Subject: "old", On: shortName}
	n.noError(n.a.Parts().Meta.Grant(n.t.Context(), binding, "admin"))
	return secret
}

func (n *node) protectTags(repositories string) error {
	return n.client().ChangeTagRules(n.t.Context(), func(rules []meta.TagRule) ([]meta.TagRule, error) {
		return append(rules, meta.TagRule{Repositories: repositories, Tags: "v*"}), nil
	})
}

// fail stores a failure for a manifest, as the scanning node would.
func (n *node) fail(repo meta.RepoName, d digest.Digest) {
	n.t.Helper()
	n.noError(n.a.Parts().Meta.SetVerdicts(n.t.Context(), []meta.Verdict{{Repo: repo, Digest: d, Failure: "CVE-2099-7"}}))
}

func TestAShortNameMeansTheFullOneUntilItHasImages(t *testing.T) {
	faketime.Parallel(t)
	n := newNode(t)
	machine := n.robot("machine", "system:image-puller on docker.io")
	old := n.robotOfShortName("registry-editor")

	official := n.pushImage(shortName, "v1", runnable("official")).Digest
	n.putFiles(shortName, "files", "a", "text")
	n.wantImage(machine, fullName+"/manifests/v1", official)
	n.wantImage(n.token(machine, "repository:"+shortName+":pull"), shortName+"/manifests/v1", official)
	n.askFile(http.StatusOK, "/files/"+shortName+":files/a", "Authorization", "Bearer "+machine)
	n.wantAs(http.StatusNotFound, old, http.MethodGet, "/v2/"+shortName+"/manifests/v1", nil)

	n.noError(n.protectTags(fullName))
	answer := n.want(http.StatusForbidden, http.MethodPut, "/v2/"+shortName+"/manifests/v1", manifestType,
		rewritten(runnable("official")).Payload)
	if !strings.Contains(answer, "immutable") {
		t.Errorf("a push to the short name gets %s", answer)
	}

	answer = n.want(http.StatusNotFound, http.MethodDelete, "/v2/"+shortName+"/manifests/files", "", nil)
	if !strings.Contains(answer, fullName) || n.noteOf(problem.ShortNameStored) != "" {
		t.Errorf("a deletion by the short name gets %s, with the note %q", answer, n.noteOf(problem.ShortNameStored))
	}

	own := runnable("own")
	if got := n.pushAs(old, shortName, "v1", own); got.status != http.StatusCreated {
		t.Fatalf("a push with a role for the short name: %d %s", got.status, got.body)
	}
	n.wantImage(machine, shortName+"/manifests/v1", own.Digest)
	n.wantImage(machine, fullName+"/manifests/v1", official)
	if note := n.noteOf(problem.ShortNameStored); !strings.Contains(note, "skerry rm "+shortName) {
		t.Errorf("the note is %q", note)
	}
}

func TestAStrangerDoesNotLearnWhetherAShortNameHasImages(t *testing.T) {
	faketime.Parallel(t)
	n := newNode(t)
	stranger, old := n.robot("stranger", "registry-editor on other"), n.robotOfShortName("registry-editor")
	n.pushImage(fullName, "1", runnable("official"))
	n.pushImage("other/app", "1", runnable("other"))
	answers := func() (all string) {
		for _, q := range []struct{ method, path, body string }{
			{http.MethodGet, api.Prefix + "/image?reference=1&repository=" + shortName, ""},
			{http.MethodGet, api.Prefix + "/images/name?use=write&name=" + shortName, ""},
			{http.MethodPost, api.Prefix + "/images/copy", `{"source": "other/app:1", "target": "` + shortName + `"}`},
			{http.MethodGet, "/v2/" + shortName + "/manifests/1", ""},
			{http.MethodGet, "/files/" + shortName + ":1/a", ""},
		} {
			got := n.doAs(stranger, q.method, q.path, []byte(q.body))
			all += fmt.Sprintln(q.path, got.status, got.body)
		}
		return all
	}

	before := answers()
	n.pushAs(old, shortName, "1", runnable("own"))
	n.wantImage(old, shortName+"/manifests/1", runnable("own").Digest)
	if after := answers(); after != before {
		t.Errorf("without images:\n%s\nwith images:\n%s", before, after)
	}
}

func TestNoRuleMayCoverOnlyAShortName(t *testing.T) {
	faketime.Parallel(t)
	n := newNode(t)
	apply := func(kind, spec string) error {
		doc := "apiVersion: skerry.dev/v1\nkind: " + kind + "\nmetadata: {name: cluster}\nspec: " + spec
		if status, _, text := n.tryApply(doc, true); status != http.StatusOK {
			return fmt.Errorf("%d: %s", status, text)
		}
		return nil
	}
	grant := api.Grant{Role: "system:image-puller", Kind: meta.SubjectGroup, Subject: "all"}

	for way, add := range map[string]func(string) error{
		"tag rule": n.protectTags,
		"quota":    func(name string) error { return apply("ResourceQuota", "{repository: "+name+", hard: {storage: 1Gi}}") },
		"gate": func(name string) error {
			return apply("Scanner", "{database: 'none:2', gate: {failOn: high, repositories: ["+name+"]}}")
		},
		"role": func(name string) error {
			grant.On = name
			return n.client().Grant(t.Context(), grant)
		},
	} {
		if err := add(shortName); err == nil || !strings.Contains(err.Error(), fullName) {
			t.Errorf("a %s for the short name: %v", way, err)
		}
		if err := add(fullName); err != nil {
			t.Errorf("a %s for the full name: %v", way, err)
		}
	}

	n.robotOfShortName("system:image-puller")
	n.noError(n.client().Grant(t.Context(),
		api.Grant{Role: "system:image-puller", Kind: meta.SubjectToken, Subject: "old", On: shortName}))
}

func TestAPlainNameMeetsTheGateOfTheVendorsName(t *testing.T) {
	faketime.Parallel(t)
	n := newNode(t)
	machine := n.robot("machine", "system:image-puller on *")
	n.plainNames("quay.io", "ghcr.io")
	stored := n.pushImage("a/b", "stored", runnable("stored")).Digest
	n.gate("failOn: high, repositories: [quay.io/*, later.test/*]")
	bad := n.pushImage("a/b", "bad", runnable("bad")).Digest
	n.fail("a/b", stored)
	n.fail("a/b", bad)

	n.wantImage(machine, "a/b/manifests/stored?ns=quay.io", stored)
	n.wantImage(machine, "a/b/manifests/bad", bad)
	n.wantImage(machine, "a/b/manifests/bad?ns=ghcr.io", bad)
	n.wantImage(machine, "a/b/manifests/"+bad.String()+"?ns=later.test", bad)

	n.plainNames("later.test")
	for _, path := range []string{
		"a/b/manifests/bad?ns=quay.io", "a/b/manifests/" + bad.String() + "?ns=quay.io", "quay.io/a/b/manifests/bad",
		"quay.io/a/b/manifests/bad?ns=quay.io", "a/b/manifests/bad?ns=later.test",
	} {
		got := n.wantAs(http.StatusForbidden, machine, http.MethodGet, "/v2/"+path, nil)
		if !strings.Contains(got.body, "CVE") {
			t.Errorf("%s: %s", path, got.body)
		}
	}

	n.gate("failOn: high, repositories: [prod/*]")
	n.wantImage(machine, "a/b/manifests/bad?ns=quay.io", bad)
}

func TestImagesFromBeforeTheUpgradePassIfPlainNamesAreSetLater(t *testing.T) {
	faketime.Parallel(t)
	n := newNode(t)
	machine := n.robot("machine", "system:image-puller on *")
	stored := n.pushImage("a/b", "stored", runnable("stored")).Digest
	upgrade := meta.Resource{Kind: "UpgradeFrom111", Name: "cluster", Doc: []byte("{}")}
	_, err := n.a.Parts().Meta.PutResource(t.Context(), upgrade)
	n.noError(err)

	n.gate("failOn: high, repositories: [quay.io/*]")
	n.plainNames("quay.io")
	n.fail("a/b", stored)
	n.wantImage(machine, "a/b/manifests/stored?ns=quay.io", stored)
}

func TestAPusherOfOnlyTheShortNameSkipsNoUpload(t *testing.T) {
	faketime.Parallel(t)
	n := newNode(t)
	old, machine := n.robotOfShortName("system:image-pusher"), n.robot("machine")
	n.grant(meta.SubjectGroup, auth.GroupAuthenticated, "system:image-puller on docker.io")
	n.push(fullName, "v1", []byte("layer"))

	n.wantAs(http.StatusOK, machine, http.MethodHead, blobPath(shortName, []byte("layer")), nil)
	n.wantAs(http.StatusNotFound, old, http.MethodHead, blobPath(shortName, []byte("layer")), nil)
}

func TestTheStatusNamesTheScopesThatPlainNamesPassBy(t *testing.T) {
	faketime.Parallel(t)
	n := newNode(t)
	n.requires(newSigner(t), "quay.io/team")
	n.plainNames("ghcr.io")
	if note := n.noteOf(problem.PlainNamesPassPolicy); note != "" {
		t.Errorf("plain names of another registry get the note %q", note)
	}

	n.plainNames("quay.io")
	if note := n.noteOf(problem.PlainNamesPassPolicy); !strings.Contains(note, "quay.io/team") {
		t.Errorf("the note is %q", note)
	}
}

func TestAPushWithThePort443MeetsTheRulesOfItsHost(t *testing.T) {
	faketime.Parallel(t)
	n := newNode(t)
	machine := n.robot("machine", "system:image-puller on *")
	image := runnable("first")
	n.noError(n.protectTags("v.test/*"))
	n.gate("failOn: high, repositories: [v.test/*]")
	n.pushImage("v.test/a/b", "v0", runnable("usual"))
	n.pushImage("v.test-443/a/b", "v1", image)
	push := func(status int, tag, says string) {
		t.Helper()
		answer := n.want(status, http.MethodPut, "/v2/v.test-443/a/b/manifests/"+tag, manifestType, rewritten(image).Payload)
		if !strings.Contains(answer, says) {
			t.Errorf("a push of %s gets %s", tag, answer)
		}
	}

	push(http.StatusForbidden, "v0", "immutable")
	push(http.StatusForbidden, "v1", "immutable")
	push(http.StatusCreated, "free", "")

	n.fail("v.test-443/a/b", image.Digest)
	n.wantAs(http.StatusForbidden, machine, http.MethodGet, "/v2/a/b/manifests/v1?ns=v.test:443", nil)

	n.apply(strings.Replace(newSigner(t).policyFor(t, "localhost/v.test"), "{policy.json:",
		`{pushes: "true", policy.json:`, 1))
	push(http.StatusForbidden, "unsigned", "sign it there")
}

func TestTheMirrorsPathNamesDockerHub(t *testing.T) {
	faketime.Parallel(t)
	n := newNode(t)
	machine := n.robot("machine", "system:image-puller on *")
	n.pushImage("grafana/grafana", "1", runnable("own"))
	const path = "/docker.io/v2/grafana/grafana/manifests/1"
	n.wantAs(http.StatusNotFound, machine, http.MethodGet, path, nil)

	theirs := n.pushImage("docker.io/grafana/grafana", "1", runnable("theirs"))
	n.wantAs(http.StatusOK, n.token(machine, "repository:grafana/grafana:pull"), http.MethodGet, path, nil).
		has(t, "*", "Docker-Content-Digest", theirs.Digest.String())
	n.wantAs(http.StatusUnauthorized, "", http.MethodGet, "/docker.io/v2/", nil)
}

// docker's classic store asks once for an anonymous token, and names the image without its registry.
func TestAnAnonymousTokenPullsWhatIsPublicBelowTheMirrorsPath(t *testing.T) {
	faketime.Parallel(t)
	n := newNode(t)
	n.grant(meta.SubjectGroup, "system:unauthenticated", "system:image-puller on docker.io/library/*")

	for repo, want := range map[string]int{"library/debian": http.StatusOK, "acme/private": http.StatusUnauthorized} {
		image := n.pushImage("docker.io/"+repo, "1", runnable(repo))
		token := n.token("", "repository:"+repo+":pull")
		for _, path := range []string{"/manifests/1", "/blobs/" + image.Blobs[0].Digest.String()} {
			n.wantAs(want, token, http.MethodGet, "/docker.io/v2/"+repo+path, nil)
		}
	}
}

func TestThreeNodesAgreeOnNames(t *testing.T) {
	faketime.Parallel(t)
	c := startCluster(t, freeAddresses(t, 3))
	first, second, third := c.public(0), c.public(1), c.public(2)
	machine := first.robot("machine", "system:image-puller on *")
	official := first.pushImage(shortName, "1", runnable("official")).Digest
	plain := second.pushImage("a/b", "1", runnable("plain")).Digest
	third.plainNames("quay.io")
	settle(t)
	second.gate("failOn: high, repositories: [quay.io/*]")
	settle(t)

	for _, n := range []*node{first, second, third} {
		n.wantImage(machine, shortName+"/manifests/1", official)
		n.wantImage(machine, "docker.io/web/manifests/1?ns=docker.io", official)
		n.wantImage(machine, "a/b/manifests/1?ns=quay.io", plain)
	}
}

func TestASiteGetsTheFullNameAndReportsNoSearch(t *testing.T) {
	faketime.Parallel(t)
	centre := startWithMetrics(t, appliance.Config{})
	official := centre.pushImage(fullName, "1", runnable("official")).Digest
	site := centre.joinedSite()
	centre.apply("apiVersion: skerry.dev/v1\nkind: Rollout\nmetadata: {name: web}\n" +
		"spec: {images: [{repository: " + shortName + "}]}\n")
	waitFor(t, func() error {
		if status, _, _ := site.head("/v2/" + fullName + "/manifests/1"); status != http.StatusOK {
			return fmt.Errorf("the site responds with %d", status)
		}
		return nil
	})

	machine := site.robot("machine", "system:image-puller on *")
	site.wantAs(http.StatusNotFound, machine, http.MethodGet, "/v2/quay.io/web/manifests/1", nil)
	site.wantImage(machine, shortName+"/manifests/1", official)
	site.wantAs(http.StatusNotFound, machine, http.MethodGet, "/v2/quay.io/web/manifests/absent", nil)
	waitFor(t, func() error {
		r, err := centre.client().Ready(t.Context(), api.ReadyRequest{Requested: true})
		if err == nil && (len(r.Missing) != 1 || r.Missing[0].Name != "quay.io/web:absent") {
			err = fmt.Errorf("requested: %v", r.Missing)
		}
		return err
	})
}
