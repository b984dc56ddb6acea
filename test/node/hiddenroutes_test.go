package node_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/test/faketime"
)

// An apiRequest is a request about names that may be hidden.
type apiRequest struct{ method, path, body string }

// These are images of the hidden repository vault/app.
const (
	vaultContent = `{"classified":true}`
	vaultDeleted = `{"classified":false}`
)

func (n *node) decoded(path string, v any) {
	n.t.Helper()
	if err := json.Unmarshal([]byte(n.want(http.StatusOK, http.MethodGet, path, "", nil)), v); err != nil {
		n.t.Fatal(err)
	}
}

// controlRequests has all routes of the control API, as its own description lists them.
func (n *node) controlRequests(image digest.Digest) (all []apiRequest) {
	var described struct{ Paths map[string]map[string]any }
	n.decoded(api.Prefix+"/openapi", &described)
	var images []string
	for _, name := range []string{"vault/app", "vault/app:1", "vault/app:old", "vault/*", "vault/*:*", "vault", "v*"} {
		images = append(images, `{"images":["`+name+`"]}`, `{"images":["`+name+`"],"dryRun":true}`)
	}
	images = append(images, `{"images":["vault/app@`+image.String()+`"]}`)
	bodies := map[string][]string{
		"/images/delete": images, "/images/undelete": images,
		"/images/copy": {
			`{"source":"vault/app:1","target":"own/copy:1"}`, `{"source":"open/app:1","target":"vault/app:1"}`,
			`{"source":"vault/app@` + image.String() + `","target":"own/copy:1"}`,
		},
		"/ready": {`{"locate":true,"images":[{"name":"vault/app:1"},{"name":"vault/app:*"},{"name":"q.io/vault/app:1"},` +
			`{"name":"vault/app@` + image.String() + `"}]}`},
		"/images/hold":  {`{"repository":"vault/app","digests":["` + image.String() + `"]}`},
		"/images/block": {`{"image":"vault/app:1"}`}, "/images/unblock": {`{"image":"vault/app:1"}`},
		"/images/revert": {`{"image":"vault/app:1"}`},
		"/retention":     {`{"dryRun":true}`, fmt.Sprintf(`{"dryRun":true,"draft":%q}`, keepOne("vault/vault", "vault/*"))},
		"/objects/apply": {
			applyBody(keepOne("vault", "vault/*")), applyBody(keepOne("vault/vault", "vault/*")),
			applyBody(keepOne("own/vault", "vault")),
		},
		"/objects/delete": {
			`{"kind":"RetentionPolicy","name":"vault"}`, `{"kind":"RetentionPolicy","name":"vault/vault"}`,
			`{"kind":"RetentionPolicy","name":"/vault"}`, `{"kind":"ResourceQuota","name":"vault"}`,
		},
		"/teams/{name}/tagrules": {`[{"repositories":"vault/*","tags":"1"}]`},
	}
	const about = "repository=vault/app&reference=1&tag=1&expires=never&role=registry-viewer&kind=Token&subject=vault/ci"
	queries := []string{
		"", about + "&on=vault&namespace=vault", about + "&on=own&within=vault&untagged=true",
		"match=v*", "limit=1", "limit=1&sort=size", "on=vault", "on=vault/app",
		"digest=" + image.String(), "digest=" + image.Encoded()[:8], "digest=" + digest.FromString(vaultContent).String(),
	}
	for path, methods := range described.Paths {
		if path == api.Prefix+"/activities" { // lists these very requests, so the test checks it separately
			continue
		}
		ofRoute := append([]string{""}, bodies[strings.TrimPrefix(path, api.Prefix)]...)
		for method := range methods {
			for _, name := range []string{"vault", "vault%2Fci"} {
				path := strings.NewReplacer("{name}", name, "{namespace}", "vault", "{id}", "vault").Replace(path)
				for _, query := range queries {
					for _, body := range ofRoute {
						all = append(all, apiRequest{strings.ToUpper(method), path + "?" + query, body})
					}
				}
			}
		}
	}
	return all
}

// kubernetesRequests has all resources that the discovery lists, with all methods.
func (n *node) kubernetesRequests(image digest.Digest) (all []apiRequest) {
	var found struct {
		Groups []struct{ PreferredVersion struct{ GroupVersion string } }
	}
	n.decoded("/apis", &found)
	roots := []string{"/api/v1"}
	for _, g := range found.Groups {
		roots = append(roots, "/apis/"+g.PreferredVersion.GroupVersion)
	}
	for _, root := range roots {
		var list struct {
			Resources []struct {
				Name       string
				Namespaced bool
			}
		}
		n.decoded(root, &list)
		for _, r := range list.Resources {
			resource, sub, _ := strings.Cut(r.Name, "/")
			path := root + "/" + resource
			all = append(all, apiRequest{http.MethodGet, path, ""}, apiRequest{http.MethodGet, path + "?limit=1", ""})
			if r.Namespaced {
				path = root + "/namespaces/vault/" + resource
			}
			all = append(all, apiRequest{http.MethodGet, path, ""}, apiRequest{http.MethodDelete, path, ""})
			for _, name := range []string{"vault", "app", "app:1", "app@" + image.String(), image.String()} {
				one, body := strings.TrimSuffix(path+"/"+name+"/"+sub, "/"), `{"metadata":{"name":"`+name+`"}}`
				all = append(all, apiRequest{http.MethodGet, one, ""}, apiRequest{http.MethodDelete, one, ""},
					apiRequest{http.MethodPut, one, body}, apiRequest{http.MethodPatch, one, body},
					apiRequest{http.MethodPost, path, body})
			}
		}
	}
	return append(all, apiRequest{
		http.MethodPost, "/apis/image.openshift.io/v1/namespaces/own/imagestreamtags",
		`{"metadata":{"name":"copy:1"},"tag":{"from":{"kind":"ImageStreamTag","namespace":"vault","name":"app:1"}}}`,
	})
}

func registryQuestions(image digest.Digest) (all []apiRequest) {
	blob := digest.FromString(vaultContent).String()
	for _, path := range []string{
		"/tags/list", "/manifests/1", "/manifests/" + image.String(), "/blobs/" + blob, "/blobs/uploads/",
		"/referrers/" + image.String(), "/blobs/uploads/?from=vault/app&mount=" + blob, "/blobs/uploads/?mount=" + blob,
	} {
		for method := range strings.FieldsSeq("GET HEAD OPTIONS POST PUT PATCH DELETE") {
			all = append(all, apiRequest{method, "/v2/vault/app" + path, ""}, apiRequest{method, "/v2/own/app" + path, ""})
		}
	}
	return append(all, apiRequest{http.MethodGet, "/v2/_catalog", ""}, apiRequest{http.MethodGet, "/v2/_catalog?n=1", ""},
		apiRequest{http.MethodGet, "/metrics", ""}, apiRequest{http.MethodGet, "/readyz?verbose", ""},
		apiRequest{http.MethodPut, "/v2/own/app/manifests/1", string(manifestOf([]byte(vaultContent)))})
}

func consoleQuestions(image digest.Digest) (all []apiRequest) {
	form := url.Values{
		"tag": {"1"}, "digest": {image.String()}, "typed": {"vault/app"}, "what": {"vault/app:old"}, "name": {"vault/ci"},
		"team": {"vault"}, "from": {"0"}, "until": {"9999999999999"}, "kind": {"Token"}, "role": {"registry-viewer"},
		"access": {"shared"}, "on": {"vault"}, "days": {"30"},
		"remove": {"role=registry-admin&kind=User&subject=vault&on=vault"},
	}.Encode()
	pages := strings.Fields(`. images/ images/?q=vault images/?q=app images/?team=vault images/-/new images/vault/
		images/vault/app images/vault/app?view=deleted images/vault/app:1 images/vault/app:1/-/copy deleted/ deleted/-/restore
		teams/ teams/?q=vault teams/vault teams/own teams/own/-/add accounts/ robots/ tokens/ disk/ nodes/ upstreams/
		security/ security/?view=denied`)
	pages = append(pages, "teams/own/-/preview", "teams/own/-/retention/change?name=vault/vault",
		"teams/own/-/retention/delete?name=vault")
	pages = append(pages, "images/vault/app@"+image.String(), "images/?q="+image.Encoded()[:12])
	for section, actions := range map[string]string{
		"images/vault/app": "delete delete-repository protect unprotect undo point public private",
		"teams/vault":      "add members about access protect unprotect preview retention/change retention/delete",
		"robots":           "new delete secret", "tokens": "new delete", "accounts": "new delete password",
	} {
		for action := range strings.FieldsSeq(actions) {
			pages = append(pages, section+"/-/"+action+"?name=vault/ci")
		}
	}
	for _, page := range pages {
		page = "/console/" + strings.TrimPrefix(page, ".")
		all = append(all, apiRequest{http.MethodGet, page, ""}, apiRequest{http.MethodPost, page, form})
	}
	return all
}

// varying matches the parts of an answer that change with the time, or are random.
var varying = regexp.MustCompile(`\d{4}-\d\d-\d\d[T ]\d\d:\d\d[:.\d]*|just now|\d+ min ago|"resourceVersion":"\d+"|` +
	`name="form-id" value="\w+"`)

// answers asks all questions as a user, or without a login if the name is empty.
func (n *node) answers(name string, all []apiRequest) map[apiRequest]string {
	var session *http.Cookie
	if name != "" {
		session = n.signIn(name, "password")
	}
	got := map[apiRequest]string{}
	for _, q := range all {
		if _, asked := got[q]; asked {
			continue
		}
		req, err := http.NewRequestWithContext(n.t.Context(), q.method, n.url+q.path, strings.NewReader(q.body))
		if err != nil {
			n.t.Fatal(err)
		}
		if name != "" {
			req.SetBasicAuth(name, "password")
			req.AddCookie(session)
		}
		switch {
		case strings.HasPrefix(q.path, "/console/"):
			req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		case q.method == http.MethodPatch:
			req.Header.Set("Content-Type", "application/merge-patch+json")
		}
		resp, err := n.over.Transport.RoundTrip(req) // does not follow redirects
		if err != nil {
			n.t.Fatal(err)
		}
		for _, header := range []string{"Date", "Content-Length", "Set-Cookie"} {
			resp.Header.Del(header)
		}
		text, err := io.ReadAll(resp.Body)
		if err := errors.Join(err, resp.Body.Close()); err != nil {
			n.t.Fatal(err)
		}
		answer := fmt.Sprintln(resp.StatusCode, resp.Header, string(text))
		if upload := resp.Header.Get("Docker-Upload-Uuid"); upload != "" {
			answer = strings.ReplaceAll(answer, upload, "")
		}
		got[q] = varying.ReplaceAllString(answer, "")
	}
	return got
}

// TestHiddenIsLikeAbsent asks everything twice: before and after a team has come that the users may not see.
func TestHiddenIsLikeAbsent(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	n.a.Parts().Meta.SavePulls(t.Context()) // otherwise the first preview of retention would start the counting
	control := func(method, path, body string) { n.want(http.StatusOK, method, api.Prefix+path, "", []byte(body)) }
	n.push("open/app", "1", []byte("{}"))
	control("POST", "/grants?role=registry-viewer&kind=Group&subject=system:unauthenticated&on=open", "")
	control("POST", "/users/joe", `{"password":"password"}`)
	control("POST", "/users/ann", `{"password":"password"}`)
	control("POST", "/grants?role=registry-admin&kind=User&subject=ann&on=own", "")
	image := digest.FromBytes(manifestOf([]byte(vaultContent)))
	all := slices.Concat(
		n.controlRequests(image), n.kubernetesRequests(image), registryQuestions(image), consoleQuestions(image))
	absent := map[string]map[apiRequest]string{}
	for _, name := range []string{"", "joe", "ann"} {
		absent[name] = n.answers(name, all)
	}

	n.push("vault/app", "old", []byte(vaultDeleted))
	n.push("vault/app", "1", []byte("{}")) // the image of open/app
	n.push("vault/app", "1", []byte(vaultContent))
	n.push("classified/app", "classified", []byte(vaultContent))
	control("POST", "/images/delete", `{"images":["vault/app:old"]}`)
	control("POST", "/users/vault?group=classified", "")
	control("POST", "/grants?role=registry-admin&kind=User&subject=vault&on=vault", "")
	control("POST", "/tokens/vault%2Fci?expires=never&role=registry-viewer&on=vault", "")
	control("PUT", "/teams/vault", `{"title":"classified"}`)
	n.push("vault/app", "blocked", []byte(`{"blocked":true}`))
	control("POST", "/images/block", `{"image":"vault/app:blocked"}`)
	control("PUT", "/tagrules", `[{"repositories":"vault/*","tags":"*"}]`)
	control("PUT", "/teams/vault/tagrules", `[{"repositories":"vault/*","tags":"1"}]`)
	n.apply(keepOne("vault", "vault/*"))
	n.apply(keepOne("vault/vault", "vault/*"))
	n.apply(quotaOf("vault"))

	for _, name := range slices.Sorted(maps.Keys(absent)) {
		for q, hidden := range n.answers(name, all) {
			if was := absent[name][q]; hidden != was {
				same := 0
				for same < min(len(hidden), len(was)) && hidden[same] == was[same] {
					same++
				}
				same = max(0, same-60)
				t.Errorf("%q asks %v\nhidden: %.200q\nabsent: %.200q", name, q, hidden[same:], was[same:])
			}
		}
		for q, text := range n.answers(name, []apiRequest{
			{http.MethodGet, "/console/activity/?format=json", ""}, {http.MethodGet, api.Prefix + "/activities", ""},
		}) {
			ownRoles := strings.Count(text, `"edit":{"object":"user/ann: registry-admin on own"`)
			if strings.Count(text, `"who":"admin"`) > ownRoles || strings.Contains(text, "classified") {
				t.Errorf("%q sees activities of others in %s", name, q.path)
			}
		}
	}
}
