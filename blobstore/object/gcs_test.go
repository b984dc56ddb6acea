package object_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"mime"
	"mime/multipart"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/blobstore/blobstoretest"
	"skerry.dev/skerry/blobstore/object"
)

// A google is a token service and a bucket, as the references of the Security Token Service (token), of IAM Credentials
// (generateAccessToken) and of the JSON API of Cloud Storage have them.
type google struct {
	mu      sync.Mutex
	objects map[string][]byte // guarded by mu
	session []byte            // of the resumable upload; guarded by mu
	losing  bool              // the next answer that ends an upload, or a copy; guarded by mu
}

func (g *google) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	login := r.Header.Get("Authorization")
	switch {
	case r.URL.Path == "/v1/token" && r.FormValue("subject_token") == "the pod's token":
		fmt.Fprint(w, `{"access_token":"federated","issued_token_type":"urn:ietf:params:oauth:token-type:access_token",`+
			`"token_type":"Bearer","expires_in":3600}`)
	case strings.HasSuffix(r.URL.Path, ":generateAccessToken") && login == "Bearer federated":
		fmt.Fprint(w, `{"accessToken":"impersonated","expireTime":"2100-01-01T00:00:00Z"}`)
	case login == "Bearer impersonated", login == "Bearer federated":
		g.bucket(w, r)
	default:
		w.WriteHeader(http.StatusUnauthorized)
		_, _ = io.WriteString(w, `{"error":"invalid_grant"}`)
	}
}

func (g *google) bucket(w http.ResponseWriter, r *http.Request) {
	g.mu.Lock()
	defer g.mu.Unlock()
	name, stored := strings.CutPrefix(r.URL.Path, "/storage/v1/b/b/o/")
	from, to, copied := strings.Cut(name, "/rewriteTo/b/b/o/")
	media, read := strings.CutPrefix(r.URL.Path, "/b/")
	switch {
	case strings.HasPrefix(r.URL.Path, "/upload/"):
		g.upload(w, r)
	case r.URL.Path == "/storage/v1/b/b/o":
		var items []string
		for _, name := range slices.Sorted(maps.Keys(g.objects)) {
			if strings.HasPrefix(name, r.FormValue("prefix")) {
				items = append(items, g.resource(name))
			}
		}
		fmt.Fprintf(w, `{"items":[%s]}`, strings.Join(items, ","))
	case copied:
		g.objects[to] = g.objects[from]
		g.end(w, `{"done":true,"resource":`+g.resource(to)+`}`)
	case read && g.objects[media] != nil:
		http.ServeContent(w, r, "", time.Unix(1e9, 0), bytes.NewReader(g.objects[media]))
	case !stored || g.objects[name] == nil:
		w.WriteHeader(http.StatusNotFound)
	case r.Method == http.MethodDelete:
		delete(g.objects, name)
		w.WriteHeader(http.StatusNoContent)
	default:
		_, _ = io.WriteString(w, g.resource(name))
	}
}

func (g *google) resource(name string) string {
	return fmt.Sprintf(`{"name":%q,"size":"%d","updated":"2026-01-01T00:00:00Z"}`, name, len(g.objects[name]))
}

// end answers what ended well, unless the answer is lost.
func (g *google) end(w http.ResponseWriter, answer string) {
	if g.losing {
		g.losing = false
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	_, _ = io.WriteString(w, answer)
}

// upload takes whole objects, and one resumable upload at a time. Another request about one that is complete is
// answered with the object.
func (g *google) upload(w http.ResponseWriter, r *http.Request) {
	body, err := bodyOf(r)
	if err != nil {
		return
	}
	var about struct{ Name string }
	switch name := r.URL.Query().Get("name"); {
	case r.URL.Path == "/upload/session" && g.objects[name] != nil:
		g.end(w, g.resource(name))
	case r.URL.Path == "/upload/session":
		g.session = append(g.session, body...)
		if strings.HasSuffix(r.Header.Get("Content-Range"), "/*") {
			w.Header().Set("X-Http-Status-Code-Override", "308")
			w.Header().Set("Range", fmt.Sprintf("bytes=0-%d", len(g.session)-1))
			return
		}
		g.objects[name] = g.session
		g.end(w, g.resource(name))
	case r.URL.Query().Get("uploadType") == "resumable":
		_ = json.Unmarshal(body, &about) // the library wrote it
		g.session = nil
		w.Header().Set("Location", "http://"+r.Host+"/upload/session?name="+url.QueryEscape(about.Name))
	default:
		_, params, _ := mime.ParseMediaType(r.Header.Get("Content-Type")) // the library wrote this, too
		parts := multipart.NewReader(bytes.NewReader(body), params["boundary"])
		if p, err := parts.NextPart(); err == nil {
			_ = json.NewDecoder(p).Decode(&about)
		}
		if p, err := parts.NextPart(); err == nil {
			g.objects[about.Name], _ = io.ReadAll(p)
		}
		g.end(w, g.resource(about.Name))
	}
}

// workloadIdentity is what the Cloud Credential Operator of OpenShift writes for the image registry on GCP.
func workloadIdentity(t *testing.T, url, token string, more map[string]any) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(file, []byte(token), 0o600); err != nil {
		t.Fatal(err)
	}
	doc := map[string]any{
		"type": "external_account", "audience": "//iam.googleapis.com/projects/1/locations/global/pools/p",
		"subject_token_type": "urn:ietf:params:oauth:token-type:jwt", "token_url": url + "/v1/token",
		"service_account_impersonation_url": url + "/v1/projects/-/serviceAccounts/a@b.iam:generateAccessToken",
		"credential_source":                 map[string]any{"file": file, "format": map[string]any{"type": "text"}},
	}
	maps.Copy(doc, more)
	b, err := json.Marshal(doc)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func onGoogle(t *testing.T, g *google) (url string) {
	t.Helper()
	if g.objects == nil {
		g.objects = map[string][]byte{}
	}
	srv := httptest.NewServer(g)
	t.Cleanup(srv.Close)
	t.Setenv("GCE_METADATA_HOST", strings.TrimPrefix(srv.URL, "http://")) // nobody else is asked
	return srv.URL
}

func TestAWorkloadIdentityOpensTheBucket(t *testing.T) {
	url := onGoogle(t, new(google))
	cfg := object.Config{
		Kind: "gcs", Bucket: "b", Endpoint: url, Key: workloadIdentity(t, url, "the pod's token", nil),
	}
	if err := object.Reach(t.Context(), cfg); err != nil {
		t.Errorf("from a Secret: %v", err)
	}
	cfg.KeyFile = filepath.Join(t.TempDir(), "key.json")
	if err := os.WriteFile(cfg.KeyFile, []byte(cfg.Key), 0o600); err != nil {
		t.Fatal(err)
	}
	cfg.Key = ""
	if err := object.Reach(t.Context(), cfg); err != nil {
		t.Errorf("from a file: %v", err)
	}
	cfg.Key = workloadIdentity(t, url, "another's token", nil)
	if err := object.Reach(t.Context(), cfg); !errors.Is(err, blobstore.ErrRefused) {
		t.Errorf("with a token that is not accepted: %v", err)
	}
}

// A key in a Secret is not the machine's owner's word.
func TestAKeyFromASecretNamesOnlyGoogle(t *testing.T) {
	url := onGoogle(t, new(google))
	for name, more := range map[string]map[string]any{
		"program": {"credential_source": map[string]any{"executable": map[string]any{"command": "/bin/true"}}},
		"address": {"token_url": "https://tokens.example/v1/token"},
		"nested":  {"credential_source": map[string]any{"url": "http://192.0.2.1/token"}},
		"similar": {"token_url": "https://sts.googleapis.com.example/v1/token"},
		"plain":   {"token_url": "http://sts.googleapis.com/v1/token"},
	} {
		err := object.Reach(t.Context(), object.Config{
			Kind: "gcs", Bucket: "b", Endpoint: url, Key: workloadIdentity(t, url, "the pod's token", more),
		})
		if !errors.Is(err, blobstore.ErrRefused) || !strings.Contains(err.Error(), "of the key is not an address") &&
			!strings.Contains(err.Error(), "names a program") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func openGCS(t *testing.T, g *google) *object.Store {
	t.Helper()
	url := onGoogle(t, g)
	s, err := object.Open(t.Context(), object.Config{
		Kind: "gcs", Bucket: "b", Endpoint: url, Key: workloadIdentity(t, url, "the pod's token", nil),
		Staging: blobstore.Config{Dir: t.TempDir(), Reserve: -1},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	s.Claim("test", true)
	return s
}

// The console makes an empty object for each folder, and its name ends with a slash.
func TestFoldersOfGCSAreNoBlobs(t *testing.T) {
	s := openGCS(t, &google{objects: map[string][]byte{"blobs/": {}, "blobs/sha256/": {}}})
	d := blobstoretest.Push(t, s, []byte("x"))
	n := 0
	for info, err := range s.All(t.Context()) {
		if n++; err != nil || info.Digest != d || n > 1 {
			t.Fatalf("%d: %v, %v", n, info, err)
		}
	}
	if n == 0 {
		t.Error("the blob is not listed")
	}
}

// The last answer to an upload may be lost, and so may that to the copy which gives the blob its name.
func TestGCSIsAskedAgainWhenAnAnswerIsLost(t *testing.T) {
	g := new(google)
	s := openGCS(t, g)
	blobstoretest.Push(t, s, []byte("x")) // after which the bucket knows whose it is
	for _, size := range []int{1000, large} {
		g.mu.Lock()
		g.losing = true
		g.mu.Unlock()
		data := blobstoretest.Noise(size)
		blobstoretest.MustHold(t, s, blobstoretest.Push(t, s, data), data)
	}
}
