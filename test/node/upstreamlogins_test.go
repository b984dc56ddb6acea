package node_test

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/faketime"
)

// startVendor starts a registry with the public image library/debian:1 and the private image secret/app:1, and
// another one that knows nothing of it.
func startVendor(t *testing.T) (far, near *node, host string) {
	t.Helper()
	far, near = newNode(t), newNode(t)
	far.push("library/debian", "1", []byte("public"))
	far.push("secret/app", "1", []byte("private"))
	far.grant(meta.SubjectGroup, auth.GroupUnauthenticated, pullerOn+"library")
	return far, near, newProxy(t, far).host
}

// createUpstream creates a cache of host with plain HTTP. With a password, it logs in as admin.
func (n *node) createUpstream(name, host, password string) {
	n.t.Helper()
	q := api.UpstreamSetup{Name: name, Registry: "http://" + host, Create: true, SkipTest: true, Password: password}
	if password != "" {
		q.Username = "admin"
	}
	_, err := n.client().SetUpUpstream(n.t.Context(), q)
	n.noError(err)
}

func (n *node) deleteUpstream(name string) {
	n.t.Helper()
	n.noError(n.client().DeleteObject(n.t.Context(), api.ObjectName{Kind: "Upstream", Name: name}))
}

// wantFetch checks whether the administrator gets the tag 1 of a repository.
func (n *node) wantFetch(want bool, repo string) {
	n.t.Helper()
	if status, body := n.do(http.MethodGet, "/v2/"+repo+"/manifests/1", "", nil); (status == http.StatusOK) != want {
		n.t.Errorf("%s: %d %s, want a success: %v", repo, status, body, want)
	}
}

func TestALoginServesOnlyTheCacheThatItWasGivenTo(t *testing.T) {
	faketime.Parallel(t)
	for _, order := range []string{"open staff", "staff open"} {
		far, near, host := startVendor(t)
		for name := range strings.FieldsSeq(order) {
			near.createUpstream(name, host, map[string]string{"staff": far.password}[name])
		}
		near.wantFetch(true, "staff/secret/app")
		near.wantFetch(false, "open/secret/app")
		near.wantFetch(true, "open/library/debian")

		near.deleteUpstream("staff")
		near.wantFetch(false, "open/secret/app")

		near.deleteUpstream("open")
		near.createUpstream("again", host, "")
		near.wantFetch(false, "again/secret/app")
	}
}

func TestALoginInTheSecretServesNoCacheOfAPair(t *testing.T) {
	faketime.Parallel(t)
	far, near, host := startVendor(t)
	near.createUpstream("open", host, "")
	near.createUpstream("staff", host, "")
	near.giveLogin(host, far.password)
	near.wantFetch(false, "open/secret/app")
	near.wantFetch(false, "staff/secret/app")
}

func TestTheFieldLoginWaitsForOlderNodes(t *testing.T) {
	faketime.Parallel(t)
	far, near, host := startVendor(t)
	old := meta.Node{Server: "old.disk", Name: "old", Role: meta.RoleWitness, Level: meta.BaseLevel}
	_, err := near.a.Parts().Meta.PutNode(t.Context(), old, "")
	near.noError(err)

	near.createUpstream("only", host, far.password)
	near.wantFetch(true, "only/secret/app")
	doc := "{apiVersion: skerry.dev/v1, kind: Upstream, metadata: {name: only}, spec: {registry: '%s', login: true}}"
	for _, dryRun := range []bool{true, false} {
		status, _, text := near.tryApply(fmt.Sprintf(doc, host), dryRun)
		if status != http.StatusConflict || !strings.Contains(text, "upgrade old") {
			t.Errorf("spec.login beside an older node: %d %s", status, text)
		}
	}
}

// wantImports checks the status of each way in which a user can make a stream of team read the tag 1 of a repository.
func (n *node) wantImports(status int, login, repository string) {
	n.t.Helper()
	const object = `{"apiVersion": "image.openshift.io/v1", "kind": %q, "metadata": {"name": %q}, %s}`
	project := n.url + "/apis/image.openshift.io/v1/namespaces/team/"
	name := strings.ToLower(rand.Text())
	from := fmt.Sprintf(`"from": {"kind": "DockerImage", "name": "%s:1"}`, repository)
	all := fmt.Sprintf(`"from": {"kind": "DockerImage", "name": %q}`, repository)

	for _, way := range [][3]string{
		{"ImageStreamImport", name, `"spec": {"import": true, "images": [{` + from + `}]}`},
		{"ImageStreamImport", name, `"spec": {"import": false, "images": [{` + from + `}]}`},
		{"ImageStreamImport", name, `"spec": {"import": true, "repository": {` + all + `}}`},
		{"ImageStream", name + "-applied", `"spec": {"tags": [{"name": "1", ` + from + `}]}`},
		{"ImageStreamTag", name + "-tagged:1", `"tag": {"name": "1", ` + from + `}`},
	} {
		body := fmt.Sprintf(object, way[0], way[1], way[2])
		response, text := n.ask(http.MethodPost, project+strings.ToLower(way[0])+"s", body, func(r *http.Request) {
			r.Header.Set("Authorization", "Bearer "+login)
			r.Header.Set("Content-Type", "application/json")
		})
		if response.StatusCode != status || status == http.StatusCreated && strings.Contains(text, "Failure") {
			n.t.Errorf("%s: %d %s, want %d", body, response.StatusCode, text, status)
		}
	}
}

func TestATeamImportsOnlyWhatACacheWouldServe(t *testing.T) {
	faketime.Parallel(t)
	far, near, host := startVendor(t)
	near.giveLogin(host, far.password)
	near.apply(fmt.Sprintf("{apiVersion: config.openshift.io/v1, kind: Image, metadata: {name: cluster}, spec: {"+
		"allowedRegistriesForImport: [{domainName: %q}], registrySources: {insecureRegistries: [%[1]q]}}}", host))
	const editor = "registry-editor on team"
	team := near.robot("team", editor, pullerOn+"open")
	trusted := near.robot("trusted", editor, pullerOn+"staff/secret/*")

	near.wantImports(http.StatusCreated, team, host+"/library/debian") // the registry has no cache yet
	near.wantImports(http.StatusForbidden, team, host+"/secret/app")

	near.createUpstream("staff", host, far.password)
	near.createUpstream("open", host, "")
	near.grant(meta.SubjectGroup, auth.GroupAuthenticated, pullerOn+"staff")
	near.wantImports(http.StatusForbidden, team, host+"/secret/app")
	near.wantImports(http.StatusForbidden, team, host+"/secret/none")
	near.wantImports(http.StatusCreated, trusted, host+"/secret/app")

	near.apply("{apiVersion: skerry.dev/v1, kind: Upstream, metadata: {name: staff}, " +
		"spec: {registry: '" + host + "', login: true, sharePrivate: true}}")
	near.wantImports(http.StatusCreated, team, host+"/secret/app")
}

func TestTheEntriesOfAStreamOutliveTheirUpstream(t *testing.T) {
	faketime.Parallel(t)
	far, near, host := startVendor(t)
	near.createUpstream("vendor", host, far.password)
	near.want(http.StatusCreated, http.MethodPost, "/apis/image.openshift.io/v1/namespaces/team/imagestreams",
		"application/json", []byte(`{"apiVersion": "image.openshift.io/v1", "kind": "ImageStream", "metadata": `+
			`{"name": "app"}, "spec": {"tags": [{"name": "1", "from": {"kind": "DockerImage", "name": "`+host+
			`/secret/app:1"}}]}}`))

	preview, err := near.client().PreviewUpstreamDeletion(t.Context(), "vendor")
	if err != nil || strings.Count(fmt.Sprint(preview.Warnings), "for the imports of imagestream/team/app") != 2 {
		t.Errorf("the preview is %q, %v", preview.Warnings, err)
	}

	near.deleteUpstream("vendor")
	_, err = near.client().SetUpUpstream(t.Context(), api.UpstreamSetup{Name: "again", Registry: host, Create: true})
	near.noError(err)
	near.wantFetch(true, "again/secret/app")
}

func TestTheContentOfAnOfflineCacheIsComplete(t *testing.T) {
	faketime.Parallel(t)
	far, near, l := startCache(t, "freshFor: 0s")
	far.push("team/app", "1", []byte("cached"))
	near.want(http.StatusOK, http.MethodGet, "/v2/plant/team/app/manifests/1", "", nil)
	_, image, _ := near.head("/v2/plant/team/app/manifests/1")
	wantWarning := func(code string) {
		t.Helper()
		for _, path := range []string{
			"manifests/1", "tags/list", "referrers/" + image.String(), "manifests/sha256-" + image.Encoded() + ".sig",
		} {
			response, _ := near.ask(http.MethodGet, near.url+"/v2/plant/team/app/"+path, "", func(r *http.Request) {
				r.SetBasicAuth("admin", near.password)
			})
			if got := response.Header.Get("Warning"); !strings.HasPrefix(got, code) {
				t.Errorf("%s has the warning %q, want %s", path, got, code)
			}
		}
	}

	near.upstream(l, "freshFor: 0s, offline: true")
	wantWarning("112")

	near.upstream(l, "freshFor: 0s, link: {monthlyBytes: 1, whenSpent: Nothing}")
	wantWarning("110")
}
