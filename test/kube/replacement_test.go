//go:build kube

package kube

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"skerry.dev/skerry/test/kube/plane"
	"skerry.dev/skerry/test/skerry"
)

// A replacement is a registry that the cluster knows as its integrated one.
type replacement struct {
	*streamSite
	api  *imageAPI
	host string
}

func newReplacement(t *testing.T) *replacement {
	t.Helper()
	p := plane.Start(t)
	s := newSite(t, p, skerry.Options{Args: []string{"--kubeconfig", kubeconfig(t, p)}})
	var status struct{ Kubernetes struct{ ImageHost string } }
	out := s.Must("kube", "status", "-o", "json", "--data", s.Options.Data)
	if err := json.Unmarshal([]byte(out), &status); err != nil {
		t.Fatal(err)
	}
	r := &replacement{
		streamSite: &streamSite{site: s}, host: status.Kubernetes.ImageHost,
		api: &imageAPI{t: t, url: proxy(t, p.Admin), names: strings.NewReplacer()},
	}
	r.stopped(func() { r.images = p.StartImages(r.host) })
	return r
}

// in returns the registry for a part of the test.
func (r *replacement) in(t *testing.T) *replacement {
	part := *r.site
	part.t = t
	return &replacement{&streamSite{&part, r.images}, r.api.in(t), r.host}
}

// stopped calls f while the registry is stopped.
func (r *replacement) stopped(f func()) {
	r.t.Helper()
	r.Stop()
	f()
	r.Restart()
	r.becomes(r.t, "the registry has the streams", func() bool {
		out, _ := r.skerry("kube status -o json")
		return strings.Contains(out, `"kept": true`) && strings.Contains(out, `"waiting": 0`)
	})
}

func (r *replacement) skerry(line string) (output string, code int) {
	return r.Run(append(strings.Fields(line), "--data", r.Options.Data)...)
}

// prints fails the test unless a command has an exit code, and prints all texts.
func (r *replacement) prints(line string, code int, texts ...string) {
	r.t.Helper()
	out, got := r.skerry(line)
	for _, text := range texts {
		if got != code || !strings.Contains(out, text) {
			r.t.Errorf("skerry %s: exit code %d, want %d and %q:\n%s", line, got, code, text, out)
		}
	}
}

func (r *replacement) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

// project creates a project, and returns the token of an editor.
func (r *replacement) project(name string) (token string) {
	r.t.Helper()
	r.api.must("POST", "/api/v1/namespaces", fmt.Sprintf(`{"metadata": {"name": %q}}`, name))
	r.grant(name, "registry-editor", "system:serviceaccounts:"+name)
	accounts := "/api/v1/namespaces/" + name + "/serviceaccounts"
	r.api.must("POST", accounts, `{"metadata": {"name": "editor"}}`)
	return at(r.api.must("POST", accounts+"/editor/token", `{}`), "status.token").(string)
}

func (r *replacement) grant(namespace, role, group string) {
	r.t.Helper()
	r.api.must("POST", "/apis/rbac.authorization.k8s.io/v1/namespaces/"+namespace+"/rolebindings", fmt.Sprintf(
		`{"metadata": {"name": %q}, "subjects": [{"kind": "Group", "name": %[1]q}],
		"roleRef": {"kind": "ClusterRole", "name": %q}}`, group, role))
}

// secret gives a project the credentials of another registry.
func (r *replacement) secret(namespace string, far *skerry.Server) {
	r.t.Helper()
	login := base64.StdEncoding.EncodeToString([]byte(far.User + ":" + far.Password))
	r.api.must("POST", "/api/v1/namespaces/"+namespace+"/secrets", fmt.Sprintf(
		`{"metadata": {"name": "up"}, "type": "kubernetes.io/dockerconfigjson", "stringData": {".dockerconfigjson": %q}}`,
		fmt.Sprintf(`{"auths": {%q: {"auth": %q}}}`, far.Addr, login)))
}

// put pushes an image whose layer is a text, and returns its digest.
func (r *replacement) put(to *skerry.Server, repo, tag, layer string) string {
	r.t.Helper()
	r.must(to.Push(repo, tag, []byte(layer)))
	_, _, manifest := to.Do(http.MethodGet, "/v2/"+repo+"/manifests/"+tag, nil, nil)
	d := hash(string(manifest))
	if to == r.Server && strings.Count(repo, "/") == 1 {
		r.becomes(r.t, "the stream has the push", func() bool { return r.newest(repo, tag) == d })
	}
	return d
}

// newest returns the image of a tag in a stream, or nil.
func (r *replacement) newest(repo, tag string) any {
	namespace, name, _ := strings.Cut(repo, "/")
	_, stream := r.api.do("", "GET", inProject(namespace)+"imagestreams/"+name, "")
	tags, _ := at(stream, "status.tags").([]any)
	for _, t := range tags {
		if at(t, "tag") == tag {
			return at(t, "items.0.image")
		}
	}
	return nil
}

func inProject(namespace string) string {
	return "/apis/image.openshift.io/v1/namespaces/" + namespace + "/"
}

// spec sets the tag v of the stream app, which it creates if necessary.
func (r *replacement) spec(namespace, fields string) {
	r.t.Helper()
	r.api.do("", "POST", inProject(namespace)+"imagestreams", `{"metadata": {"name": "app"}}`)
	r.api.must("PATCH", inProject(namespace)+"imagestreams/app", `{"spec": {"tags": [{"name": "v"`+fields+`}]}}`)
}

// promote is oc tag for the streams app. image is @DIGEST or :TAG.
func (r *replacement) promote(from, image, to string) {
	r.t.Helper()
	kind := map[byte]string{'@': "ImageStreamImage", ':': "ImageStreamTag"}[image[0]]
	r.spec(to, fmt.Sprintf(`, "importPolicy": {"insecure": true},
		"from": {"kind": %q, "namespace": %q, "name": "app%s"}`, kind, from, image))
}

// mapping puts any digest onto the tag v of the stream app.
func (r *replacement) mapping(namespace, digest, reference string) {
	r.t.Helper()
	r.api.must("POST", inProject(namespace)+"imagestreammappings", fmt.Sprintf(`{"metadata": {"name": "app"}, "tag": "v",
		"image": {"metadata": {"name": %q}, "dockerImageReference": %q}}`, digest, reference))
}

// serves waits until the tag v of the repository app has an image.
func (r *replacement) serves(namespace, digest string) {
	r.t.Helper()
	r.becomes(r.t, namespace+"/app:v follows", func() bool { return r.digest(namespace+"/app", "v") == digest })
}

// gets waits until a GET below /v2/ has a status and a text. An unwanted success fails the test at once.
func (r *replacement) gets(token, path string, status int, text string) {
	r.t.Helper()
	r.becomes(r.t, fmt.Sprintf("GET %s has %d %s", path, status, text), func() bool {
		got, body := r.ask(http.MethodGet, "/v2/"+path, token)
		if got == http.StatusOK && status != got {
			r.t.Fatalf("GET %s succeeds, want %d", path, status)
		}
		return got == status && strings.Contains(body, text)
	})
}
