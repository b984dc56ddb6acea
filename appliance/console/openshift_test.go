package console_test

import (
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/test/await"
	"skerry.dev/skerry/test/faketime"
)

// The tokens of the cluster. The signature of accountToken is never checked.
var (
	accountToken = strings.Join([]string{
		base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"ES256"}`)),
		base64.RawURLEncoding.EncodeToString([]byte(`{"sub":"system:serviceaccount:skerry:skerry"}`)), "AA",
	}, ".")
	annToken = "sha256~ann"
)

// An openShift is a cluster in which ann may pull from web and push to it. It has the parts of the API that the console
// needs, and an OAuth server that lets ann in at once. Her token has scopes with which she may do nothing.
type openShift struct {
	mu      sync.Mutex // guards created
	created []string   // the image streams with the name postgres
}

func (o *openShift) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	const streams = "/apis/image.openshift.io/v1/"
	const scopes = "scopes.authorization.openshift.io"
	at := "https://" + r.Host + "/oauth/"
	var q struct {
		Spec struct {
			Token, User        string
			Extra              map[string][]string
			ResourceAttributes struct{ Verb, Namespace string }
		}
	}
	if r.Method == http.MethodPost && strings.HasSuffix(r.URL.Path, "reviews") {
		_ = json.NewDecoder(r.Body).Decode(&q) // an invalid review allows nothing
	}
	var answer any
	switch path := r.URL.Path; {
	case path == "/apis":
		answer = map[string]any{"groups": []map[string]string{
			{"name": "apps"}, {"name": "oauth.openshift.io"}, {"name": "image.openshift.io"},
		}}
	case path == "/api/v1/namespaces/kube-system":
		answer = map[string]any{"apiVersion": "v1", "kind": "Namespace", "metadata": map[string]string{"uid": "a"}}
	case path == streams+"imagestreams" && r.URL.Query().Has("watch"):
		w.WriteHeader(http.StatusOK)
		_ = http.NewResponseController(w).Flush()
		<-r.Context().Done()
		return
	case path == streams+"imagestreams":
		answer = map[string]any{
			"apiVersion": "image.openshift.io/v1", "kind": "ImageStreamList", "items": []any{},
			"metadata": map[string]string{"resourceVersion": "1"},
		}
	case strings.HasPrefix(path, streams+"namespaces/web/imagestreams") && r.Method == http.MethodPost:
		text, _ := io.ReadAll(r.Body) // a short read makes the test fail later
		if strings.Contains(string(text), `"name":"postgres"`) {
			o.mu.Lock()
			o.created = append(o.created, string(text))
			o.mu.Unlock()
		}
		answer = json.RawMessage(text)
	case path == "/.well-known/oauth-authorization-server":
		answer = map[string]string{"authorization_endpoint": at + "authorize", "token_endpoint": at + "token"}
	case strings.HasSuffix(path, "/selfsubjectaccessreviews"):
		answer = map[string]any{"status": map[string]any{"allowed": true}}
	case strings.HasSuffix(path, "/tokenreviews"):
		answer = map[string]any{"status": map[string]any{"authenticated": q.Spec.Token == annToken, "user": map[string]any{
			"username": "ann", "extra": map[string][]string{scopes: {"user:info", "user:check-access"}},
		}}}
	case strings.HasSuffix(path, "/subjectaccessreviews"):
		ask := q.Spec.ResourceAttributes
		may := q.Spec.User == "ann" && len(q.Spec.Extra[scopes]) == 0 && ask.Verb != "delete" && ask.Namespace == "web"
		answer = map[string]any{"status": map[string]any{"allowed": may}}
	case path == "/oauth/authorize":
		back := url.Values{"state": {r.FormValue("state")}, "code": {"code"}}
		http.Redirect(w, r, r.FormValue("redirect_uri")+"?"+back.Encode(), http.StatusFound)
		return
	case path == "/oauth/token" && r.FormValue("client_secret") == accountToken:
		answer = map[string]string{"access_token": annToken, "token_type": "Bearer"}
	default:
		w.WriteHeader(http.StatusNotFound)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(answer)
}

// startWithOpenShift runs a registry that uses a cluster, and signs ann in with OpenShift. The sign-in must end at the
// page to.
func startWithOpenShift(t *testing.T, to string) (*visitor, *openShift) {
	t.Helper()
	o := &openShift{}
	cluster := faketime.NewTLSServer(o)
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cluster.Certificate().Raw})
	file := filepath.Join(t.TempDir(), "kubeconfig")
	text := fmt.Sprintf(`{"current-context": "a", "contexts": [{"name": "a", "context": {"cluster": "a", "user": "a"}}],
		"clusters": [{"name": "a", "cluster": {"server": %q, "certificate-authority-data": %q}}],
		"users": [{"name": "a", "user": {"token": %q}}]}`,
		cluster.URL, base64.StdEncoding.EncodeToString(ca), accountToken)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close) // after the registry has ended
	r := startRegistry(t, func(c *appliance.Config) { c.Kubeconfig = file })
	r.push("web/shop", "1", "one")
	r.push("other/app", "1", "one")
	v := r.visitor("", "")
	v.until("/console/signin", "Continue with OpenShift")
	authorize := *v.http
	authorize.CheckRedirect, authorize.Transport = nil, cluster.Client().Transport // follows redirects
	resp, err := authorize.Get(r.url + "/console/signin/openshift?to=" + to)
	r.must(err)
	defer resp.Body.Close()
	if at := resp.Request.URL.Path; at != to || resp.StatusCode != http.StatusOK {
		t.Fatalf("the sign-in leads to %s, %s", at, resp.Status)
	}
	return v, o
}

// until waits until a page has a text.
func (v *visitor) until(page, want string) {
	v.Helper()
	await.Within(time.Minute).Every(10*time.Millisecond).Until(v, fmt.Sprintf("%s has %q", page, want), func() bool {
		_, text := v.get(page)
		return strings.Contains(text, want)
	})
}

func TestSignInWithOpenShift(t *testing.T) {
	faketime.Parallel(t)
	v, _ := startWithOpenShift(t, "/console/images/web/shop")
	if _, text := v.get("/console/images/"); !strings.Contains(text, "web/shop") || strings.Contains(text, "other/app") {
		t.Error("ann does not see what she may pull, or sees more")
	}
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, v.url+"/v2/web/shop/manifests/1", nil)
	v.must(err)
	req.Header.Set("Authorization", "Bearer "+annToken)
	shown, err := http.DefaultClient.Do(req)
	v.must(err)
	defer shown.Body.Close()
	if shown.StatusCode == http.StatusOK {
		t.Error("a client may pull with a token whose scopes do not allow it")
	}
}

// OpenShift imports spec.dockerImageRepository once, and at most 50 of its tags.
func TestFormPromisesNoMoreThanTheClusterImports(t *testing.T) {
	faketime.Parallel(t)
	v, o := startWithOpenShift(t, "/console/")
	v.until(newRepository, "It gets an image stream in the cluster.")
	_, text := v.get(newRepository)
	wantText(t, text, "Once, and at most 50 tags.")
	for field, want := range map[string]string{"again": "only once; name the tags", "tags": "takes no tags"} {
		status, text, _ := v.post(newRepository, url.Values{
			"team": {"web"}, "name": {"postgres"}, "source": {"far.example/postgres"}, "fill": {"mirror"}, field: {"on"},
		})
		if status != http.StatusBadRequest {
			t.Errorf("a whole repository with %s: status %d, want 400", field, status)
		}
		wantText(t, text, want)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.created) > 0 {
		t.Errorf("image streams were created: %s", o.created)
	}
}

func TestNewRepositoryIsAnImageStreamInTheCluster(t *testing.T) {
	faketime.Parallel(t)
	v, o := startWithOpenShift(t, "/console/")
	v.until(newRepository, "It gets an image stream in the cluster.")
	form := url.Values{"team": {"web"}, "name": {"postgres"}, "source": {"far.example/postgres"}, "fill": {"mirror"}}
	wantText(t, v.leads(newRepository, form, "/console/images/"), "oc describe -n web imagestream/postgres")
	form.Set("fill", "import")
	status, text, _ := v.post(newRepository, form)
	if status != http.StatusBadRequest {
		t.Errorf("without tags: %d", status)
	}
	wantText(t, text, "Enter the tags", "far.example/postgres")
	form.Set("tags", "17.2")
	form.Set("again", "on")
	v.leads(newRepository, form, "/console/images/")
	form.Set("fill", "push")
	_, text, _ = v.post(newRepository, form)
	wantText(t, text, "web/postgres waits for its first push.")
	form.Set("team", "other")
	if status, _, _ := v.post(newRepository, form); status != http.StatusForbidden {
		t.Errorf("in a team to which ann may not push: %d", status)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.created) != 3 {
		t.Fatalf("there are %d image streams: %s", len(o.created), o.created)
	}
	wantText(t, o.created[0], `"dockerImageRepository":"far.example/postgres"`)
	wantText(t, o.created[1], `{"kind":"DockerImage","name":"far.example/postgres:17.2"}`, `"scheduled":true`)
	if strings.Contains(o.created[2], "far.example") {
		t.Errorf("the empty one is %s", o.created[2])
	}
}
