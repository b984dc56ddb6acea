package node_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/faketime"
)

// A digest is no permission (I7): each way that there is to get at a blob of a
// repository that one may not pull is tried.
func TestABlobIsReadThroughRepositoriesOneMayPull(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	secret := []byte("a secret layer")
	n.push("secret/app", "v1", secret)
	n.push("mine/app", "v1", []byte("a layer of mine"))
	mallory := n.robot("mallory", "registry-editor on mine")
	d := digestOf(secret)
	manifest := digestOf(manifestOf(secret))

	for _, path := range []string{
		"/v2/secret/app/blobs/" + d, "/v2/secret/app/manifests/v1", "/v2/secret/app/manifests/" + manifest,
		"/v2/secret/app/tags/list", "/v2/secret/app/referrers/" + manifest,
		"/v2/secret/app/blobs/uploads/" + "00000000-0000-0000-0000-000000000000",
	} {
		for _, method := range []string{"GET", "HEAD"} {
			n.wantAs(403, mallory, method, path, nil)
			n.wantAs(401, "", method, path, nil)
			n.wantAs(401, n.token("", "repository:secret/app:pull"), method, path, nil)
		}
	}
	// Through the repository that is one's own.
	n.wantAs(404, mallory, "GET", "/v2/mine/app/blobs/"+d, nil)
	n.wantAs(404, mallory, "GET", "/v2/mine/app/manifests/"+manifest, nil)
	n.wantAs(202, mallory, "POST", "/v2/mine/app/blobs/uploads/?mount="+d+"&from=secret/app", nil)
	n.wantAs(202, mallory, "POST", "/v2/mine/app/blobs/uploads/?mount="+d, nil)
	n.wantAs(202, mallory, "POST", "/v2/mine/app/blobs/uploads/?mount="+d+"&from=secret%2Fapp", nil)
	n.wantAs(202, mallory, "POST", "/v2/mine/app/blobs/uploads/?mount="+d+"&from=mine/../secret/app", nil)
	n.wantAs(404, mallory, "GET", "/v2/mine/app/blobs/"+d, nil)
	n.wantAs(404, mallory, "PUT", "/v2/mine/app/manifests/steal", manifestOf(secret)) // adopting it by reference
	n.wantAs(404, mallory, "GET", "/v2/mine/app/manifests/steal", nil)

	// With a token whose scope claims more, and one that covers the source but not by policy.
	for _, scope := range []string{
		"repository:secret/app:pull repository:mine/app:pull,push", "repository:*:pull", "repository:secret/app:*",
	} {
		ticket := n.token(mallory, scope)
		if got := n.doAs(ticket, "GET", "/v2/secret/app/blobs/"+d, nil); got.status != 403 {
			t.Errorf("a token of scope %s: %d", scope, got.status)
		}
	}
	// Who may pull the source may mount it.
	n.grant(meta.SubjectToken, "mallory", "system:image-puller on secret")
	n.wantAs(201, mallory, "POST", "/v2/mine/app/blobs/uploads/?mount="+d+"&from=secret/app", nil)
}

// A token is good for what it was asked for, also when its owner may more.
func TestATokensScopeLimitsMountsToo(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	content := []byte("a layer")
	n.push("one/app", "v1", content)
	robot := n.robot("r", "registry-editor on *")
	narrow := n.token(robot, "repository:two/app:pull,push")
	got := n.wantAs(401, narrow, "GET", "/v2/one/app/manifests/v1", nil)
	challenge := got.head.Values("WWW-Authenticate")
	if len(challenge) != 1 || !strings.Contains(challenge[0], `scope="repository:one/app:pull"`) ||
		!strings.Contains(challenge[0], "insufficient_scope") {
		t.Errorf("challenges %q", challenge)
	}
	got = n.wantAs(401, narrow, "POST", "/v2/two/app/blobs/uploads/?mount="+digestOf(content)+"&from=one/app", nil)
	both := `scope="repository:two/app:pull,push repository:one/app:pull"`
	if c := got.head.Get("WWW-Authenticate"); !strings.Contains(c, both) {
		t.Errorf("challenge %q", c)
	}
	n.wantAs(202, narrow, "POST", "/v2/two/app/blobs/uploads/?mount="+digestOf(content), nil)
	wide := n.token(robot, "repository:two/app:pull,push", "repository:one/app:pull")
	n.wantAs(201, wide, "POST", "/v2/two/app/blobs/uploads/?mount="+digestOf(content)+"&from=one/app", nil)
	n.wantAs(401, n.token(robot, "repository:one/app:pull"), "DELETE", "/v2/one/app/manifests/v1", nil)
	n.wantAs(202, n.token(robot, "repository:one/app:delete"), "DELETE", "/v2/one/app/manifests/v1", nil)
}

func TestUploadsBelongToTheirRepository(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	ann := n.robot("ann", "registry-editor on ann")
	mallory := n.robot("mallory", "registry-editor on mallory")
	session := n.wantAs(202, ann, "POST", "/v2/ann/app/blobs/uploads/", nil).head.Get("Location")
	n.wantAs(202, ann, "PATCH", session, []byte("half of"))
	foreign := strings.Replace(session, "/v2/ann/app/", "/v2/mallory/app/", 1)
	for _, method := range []string{"GET", "PATCH", "PUT", "DELETE"} {
		path := "?digest=" + digestOf([]byte("half of"))
		n.wantAs(403, mallory, method, session+path, nil)
		n.wantAs(404, mallory, method, foreign+path, nil) // one's own name, another's id
	}
	n.wantAs(204, ann, "GET", session, nil)
	n.wantAs(201, ann, "PUT", session+"?digest="+digestOf([]byte("half of it")), []byte(" it"))
}

// Whatever a path is written like, it names one repository or none.
func TestPathTricks(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	secret := []byte("a secret layer")
	n.push("secret/app", "v1", secret)
	mallory := n.robot("mallory", "registry-editor on mine")
	for _, path := range []string{
		"/v2/mine/../secret/app/manifests/v1", "/v2/mine/%2e%2e/secret/app/manifests/v1",
		"/v2/mine%2f..%2fsecret/app/manifests/v1",
		"/v2/mine/..%2fsecret/app/manifests/v1", "/v2//secret/app/manifests/v1", "/v2/secret//app/manifests/v1",
		"/v2/./secret/app/manifests/v1", "//v2/secret/app/manifests/v1", "/v2/mine/./../secret/app/manifests/v1",
		"/v2/SECRET/app/manifests/v1", "/v2/Secret/App/manifests/v1", "/v2/secret%2fapp/manifests/v1",
		"/v2/secret%2Fapp/manifests/v1",
		"/v2/secret/app%00/manifests/v1", "/v2/ſecret/app/manifests/v1", "/v2/secret/app/manifests/v1/",
		"/v2/secret/app/manifests//v1",
		"/v2/mine/..;/secret/app/manifests/v1", "/v2/mine\\..\\secret/app/manifests/v1", "/v2/secret/app /manifests/v1",
		"/v2/secret/app/manifests/v1?/v2/mine/app", "/v2/mine/app/manifests/../../../secret/app/manifests/v1",
		"/v2/mine/app/blobs/uploads/../../../../secret/app/manifests/v1",
	} {
		u := strings.ReplaceAll(strings.ReplaceAll(path, " ", "%20"), "\\", "%5C")
		for _, bearer := range []string{mallory, ""} {
			got := n.doAs(bearer, "GET", u, nil)
			if got.status < 400 || strings.Contains(got.body, digestOf(secret)) {
				t.Errorf("GET %s: %d %s", path, got.status, got.body)
			}
		}
	}
}

func TestTheCatalogShowsWhatOneMayPull(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	for i := range 5 {
		n.push(fmt.Sprintf("ann/app%d", i), "v1", []byte("x"))
		n.push(fmt.Sprintf("bob/app%d", i), "v1", []byte("x"))
		n.push(fmt.Sprintf("cat/app%d", i), "v1", []byte("x"))
	}
	ann := n.robot("ann", "registry-viewer on ann", "registry-viewer on cat/app3")
	nobody := n.robot("nobody")
	list := func(bearer, query string) (names []string, next string) {
		t.Helper()
		var c struct{ Repositories []string }
		got := n.wantAs(200, bearer, "GET", "/v2/_catalog"+query, nil)
		if err := json.Unmarshal([]byte(got.body), &c); err != nil {
			t.Fatal(err)
		}
		next, _, _ = strings.Cut(strings.TrimPrefix(got.head.Get("Link"), "<"), ">")
		return c.Repositories, next
	}
	want := "ann/app0 ann/app1 ann/app2 ann/app3 ann/app4 cat/app3"
	if names, next := list(ann, ""); strings.Join(names, " ") != want || next != "" {
		t.Errorf("%q, next %q", names, next)
	}
	for size := 1; size <= 6; size++ {
		var all []string
		pages := 0
		for query := fmt.Sprintf("?n=%d", size); query != ""; pages++ {
			names, next := list(ann, query)
			all = append(all, names...)
			if strings.Contains(next, "bob") {
				t.Errorf("the link tells of another's: %s", next)
			}
			_, query, _ = strings.Cut(next, "?")
			if query != "" {
				query = "?" + query
			}
		}
		if strings.Join(all, " ") != want || pages != (6+size-1)/size {
			t.Errorf("pages of %d: %d of them, %q", size, pages, all)
		}
	}
	if names, _ := list(nobody, ""); len(names) != 0 {
		t.Errorf("who may nothing sees %q", names)
	}
	if names, _ := list(n.token(ann, "registry:catalog:*"), ""); strings.Join(names, " ") != want {
		t.Errorf("with a token: %q", names)
	}
	n.wantAs(401, n.token(ann, "repository:ann/app0:pull"), "GET", "/v2/_catalog", nil)
	n.wantAs(401, "", "GET", "/v2/_catalog", nil)
	n.grant(meta.SubjectGroup, "system:unauthenticated", "system:image-puller on bob")
	challenge := n.wantAs(401, "", "GET", "/v2/_catalog", nil).head.Get("WWW-Authenticate")
	if !strings.Contains(challenge, `scope="registry:catalog:*"`) {
		t.Errorf("clients do not learn that a login would show more: %s", challenge)
	}
	if names, _ := list(n.token("", "registry:catalog:*"), ""); len(names) != 5 || names[0] != "bob/app0" {
		t.Errorf("everybody sees %q", names)
	}
}

func TestAnonymousPull(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	content := []byte("for everybody")
	n.push("public/app", "v1", content)
	n.push("team/app", "v1", []byte("for the team"))
	challenged := func(r reply) {
		t.Helper()
		host := strings.TrimPrefix(n.url, "http://")
		want := `Bearer realm="` + n.url + `/v2/_token",service="` + host + `"`
		c := r.head.Values("WWW-Authenticate")
		if !slices.ContainsFunc(c, func(s string) bool { return strings.HasPrefix(s, want) }) {
			t.Errorf("challenges %q", c)
		}
	}
	challenged(n.wantAs(401, "", "GET", "/v2/", nil))
	challenged(n.wantAs(401, "", "GET", "/v2/public/app/manifests/v1", nil))
	n.grant(meta.SubjectGroup, "system:unauthenticated", "system:image-puller on public")
	challenged(n.wantAs(401, "", "GET", "/v2/", nil)) // there still is something to log in to
	ticket := n.token("", "repository:public/app:pull,push")
	n.wantAs(200, ticket, "GET", "/v2/", nil)
	for _, bearer := range []string{"", ticket, n.robot("r")} {
		n.wantAs(200, bearer, "GET", "/v2/public/app/manifests/v1", nil)
		n.wantAs(200, bearer, "GET", blobPath("public/app", content), nil)
	}
	challenged(n.wantAs(401, "", "GET", "/v2/team/app/manifests/v1", nil))
	challenged(n.wantAs(401, ticket, "PUT", "/v2/public/app/manifests/v1", manifestOf(content)))
	challenged(n.wantAs(401, "", "DELETE", "/v2/public/app/manifests/v1", nil))
	challenged(n.wantAs(401, "wrong", "GET", "/v2/public/app/manifests/v1", nil)) // what is said must be true
	if err := n.client().Revoke(t.Context(), api.Grant{
		Role: "system:image-puller", Kind: meta.SubjectGroup, Subject: "system:unauthenticated", On: "public",
	}); err != nil {
		t.Fatal(err)
	}
	n.wantAs(401, "", "GET", "/v2/public/app/manifests/v1", nil)
	n.wantAs(401, ticket, "GET", "/v2/public/app/manifests/v1", nil)
}

func TestTheControlAPIIsForAdministrators(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	robot := n.robot("r", "registry-admin on *", "cluster-admin on team")
	for _, path := range []string{"/status", "/users", "/tokens", "/grants", "/backup"} {
		n.wantAs(403, robot, "GET", "/apis/skerry.dev/v1"+path, nil)
		n.wantAs(401, "", "GET", "/apis/skerry.dev/v1"+path, nil)
		n.wantAs(401, "skr_WRONG", "GET", "/apis/skerry.dev/v1"+path, nil)
	}
	n.wantAs(403, robot, "POST", "/apis/skerry.dev/v1/users/mallory?admin=true", nil)
	admin := n.robot("boss", "cluster-admin on *")
	n.wantAs(200, admin, "GET", "/apis/skerry.dev/v1/status", nil)
	n.wantAs(403, n.token(admin, "registry:catalog:*"), "GET", "/apis/skerry.dev/v1/status", nil)
	n.wantAs(400, admin, "POST", "/apis/skerry.dev/v1/tokens/x", nil) // without an end
	for range 30 {
		n.doAs("skr_WRONG", "GET", "/apis/skerry.dev/v1/status", nil)
	}
	if got := n.wantAs(429, "skr_WRONG", "GET", "/apis/skerry.dev/v1/status", nil); got.head.Get("Retry-After") == "" {
		t.Error("429 without Retry-After")
	}
	if got := n.wantAs(429, "skr_WRONG", "GET", "/v2/", nil); got.head.Get("Retry-After") == "" ||
		!strings.Contains(got.body, "TOOMANYREQUESTS") {
		t.Errorf("%+v", got)
	}
	n.wantAs(200, admin, "GET", "/v2/", nil) // verified before
}

// The account of the first start may be deleted once there is another
// administrator, and does not come back.
func TestADeletedAdminStaysDeleted(t *testing.T) {
	faketime.Parallel(t)
	data := t.TempDir()
	n := start(t, appliance.Config{Data: data})
	password, err := n.client().AddUser(t.Context(), "root", api.UserRequest{Admin: true})
	if err != nil {
		t.Fatal(err)
	}
	root := &api.Client{HTTP: http.DefaultClient, Base: n.url, User: "root", Password: password}
	if _, err := root.DeleteUser(t.Context(), "admin"); err != nil {
		t.Fatal(err)
	}
	if _, err := root.DeleteUser(t.Context(), "root"); err == nil {
		t.Error("the last administrator was deleted")
	}
	n.stop()
	n = start(t, appliance.Config{Data: data})
	root.Base = n.url
	users, err := root.Users(t.Context())
	if err != nil || len(users) != 1 || users[0].Name != "root" {
		t.Errorf("%+v, %v", users, err)
	}
}

// records reads an audit file.
func records(t *testing.T, file string) (all []map[string]any) {
	t.Helper()
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(b)) {
		var r map[string]any
		if err := json.Unmarshal([]byte(line), &r); err != nil {
			t.Fatal(err)
		}
		all = append(all, r)
	}
	return all
}

func TestEveryActIsAudited(t *testing.T) {
	faketime.Parallel(t)
	file := filepath.Join(t.TempDir(), "audit.log")
	n := start(t, appliance.Config{Data: t.TempDir(), AuditLog: file})
	ann := n.robot("ann", "registry-editor on ann")
	before := len(records(t, file))
	content := []byte("x")
	n.wantAs(201, ann, "POST", "/v2/ann/app/blobs/uploads/?digest="+digestOf(content), content)
	n.wantAs(202, ann, "POST", "/v2/ann/app/blobs/uploads/", nil)
	n.wantAs(201, ann, "POST", "/v2/ann/copy/blobs/uploads/?mount="+digestOf(content)+"&from=ann/app", nil)
	n.wantAs(403, ann, "POST", "/v2/bob/app/blobs/uploads/", nil)
	n.wantAs(201, ann, "PUT", "/v2/ann/app/manifests/v1", manifestOf(content))
	n.wantAs(200, ann, "GET", "/v2/ann/app/manifests/v1", nil)
	n.wantAs(403, ann, "PUT", "/v2/bob/app/manifests/v1", manifestOf(content))
	n.wantAs(401, "", "PUT", "/v2/ann/app/manifests/v1", manifestOf(content))
	n.wantAs(202, ann, "DELETE", "/v2/ann/app/manifests/v1", nil)
	n.wantAs(404, ann, "DELETE", "/v2/ann/app/manifests/v1", nil)
	n.wantAs(202, ann, "DELETE", blobPath("ann/app", content), nil) // a manifest refers to it
	n.wantAs(202, ann, "DELETE", blobPath("ann/copy", content), nil)
	n.wantAs(401, "skr_WRONG", "GET", "/v2/", nil)
	n.wantAs(403, ann, "DELETE", "/apis/skerry.dev/v1/users/admin", nil)
	if err := n.client().DeleteToken(t.Context(), "ann"); err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, r := range records(t, file)[before:] {
		if r["msg"] != "audit" || r["from"] == "" || r["time"] == "" {
			t.Errorf("record %v", r)
		}
		got = append(got, fmt.Sprint(
			r["act"], " ", r["who"], " ", r["how"], " ", r["object"], " ", r["repo"], " ", r["reference"], " ", r["size"], " ",
			r["source"], " ", r["what"], " ", r["result"]))
	}
	d, size := digestOf(content), fmt.Sprint(len(manifestOf(content)))
	want := []string{
		"push token:ann token blob ann/app " + d + " 1 <nil> <nil> done",
		"push token:ann token blob ann/copy " + d + " 1 ann/app <nil> done",
		"push token:ann token blob bob/app  <nil> <nil> <nil> denied",
		"push token:ann token manifest ann/app v1 " + size + " <nil> <nil> done",
		"push token:ann token manifest bob/app v1 <nil> <nil> <nil> denied",
		"delete token:ann token manifest ann/app v1 <nil> <nil> <nil> done",
		"delete token:ann token manifest ann/app v1 <nil> <nil> <nil> failed",
		"delete token:ann token blob ann/app " + d + " <nil> <nil> <nil> done", // it goes with its manifest
		"delete token:ann token blob ann/copy " + d + " <nil> <nil> <nil> done",
		"login  token <nil> <nil> <nil> <nil> <nil> <nil> failed",
		"admin token:ann token <nil> <nil> <nil> <nil> <nil> DELETE /apis/skerry.dev/v1/users/admin denied",
		"admin admin password <nil> <nil> <nil> <nil> <nil> DELETE /apis/skerry.dev/v1/tokens/ann done",
	}
	if strings.Join(got, "\n") != strings.Join(want, "\n") {
		t.Errorf("audited:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	if b, _ := os.ReadFile(file); bytes.Contains(b, []byte(ann)) {
		t.Error("a secret is in the audit log")
	}
	if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("%v, %v", info.Mode(), err)
	}
}

// logrotate renames the file, and says so.
func TestTheAuditFileIsReopened(t *testing.T) {
	faketime.Parallel(t)
	file := filepath.Join(t.TempDir(), "audit.log")
	cfg := appliance.Config{Data: t.TempDir(), Listen: "127.0.0.1:0", TLS: config.TLSOff, AuditLog: file}
	a, err := appliance.Open(t.Context(), forTest(cfg), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := a.Close(); err != nil {
			t.Error(err)
		}
	}()
	if err := os.Rename(file, file+".1"); err != nil {
		t.Fatal(err)
	}
	if err := a.Reload(cfg); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(file); err != nil {
		t.Error(err)
	}
	_, err = appliance.Open(t.Context(), forTest(appliance.Config{
		Data: t.TempDir(), Listen: "127.0.0.1:0", TLS: config.TLSOff, AuditLog: filepath.Join(file, "x"),
	}), slog.New(slog.DiscardHandler))
	if err == nil || !strings.Contains(err.Error(), "audit log") {
		t.Errorf("a file that cannot be: %v", err)
	}
}

// Kubelet finds a name alone in docker's config.json, where docker keeps a refresh token.
func TestALoginWithoutAPasswordGetsAdvice(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	for _, path := range []string{"/v2/", "/v2/_token", "/v2/team/app/manifests/1"} {
		for password, advised := range map[string]bool{"": true, "wrong": false} {
			req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, n.url+path, nil)
			if err != nil {
				t.Fatal(err)
			}
			req.SetBasicAuth("admin", password)
			resp, err := http.DefaultClient.Do(req)
			if err != nil {
				t.Fatal(err)
			}
			body, err := io.ReadAll(resp.Body)
			_ = resp.Body.Close()
			if err != nil || resp.StatusCode != http.StatusUnauthorized ||
				strings.Contains(string(body), "kubectl create secret docker-registry") != advised {
				t.Errorf("%s with password %q: %s %s, %v", path, password, resp.Status, body, err)
			}
		}
	}
}
