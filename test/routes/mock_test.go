package routes

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
)

// A mock is a registry in memory. Without habits it follows the specification, has no referrers API, and serves only
// the account robot, with tokens.
type mock struct {
	host   string
	habits []habit

	mu           sync.Mutex
	password     string
	repositories map[string]bool
	content      map[string][]byte // by the path below /v2/
	pushed       map[string]bool   // the manifests that have arrived over HTTP, by their content
}

// An exchange is a request to a mock. A habit may change it, or respond to it.
type exchange struct {
	*http.Request
	w    http.ResponseWriter
	m    *mock
	body []byte

	kind             string // token, ping, catalog, tags, manifests, blobs, uploads or referrers
	repository, name string
	query            url.Values
	known            bool                     // the client is robot
	link             func(next string) string // returns the header Link for a query
	spell            func(name string) string // returns a name as a list shows it
}

var objectPath = regexp.MustCompile(`^/v2/(.+?)/(?:blobs/(uploads)|(blobs|manifests|tags|referrers))/(.*)$`)

func newMock(t *testing.T, habits []habit) *mock {
	m := &mock{
		habits: habits, password: "first-password",
		repositories: map[string]bool{}, content: map[string][]byte{}, pushed: map[string]bool{},
	}
	server := httptest.NewServer(m)
	t.Cleanup(server.Close)
	m.host = server.Listener.Addr().String()
	return m
}

// locked calls f while no request is served.
func (m *mock) locked(f func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f()
}

// image stores an image whose only layer is text, and returns its descriptor. subject may be nil.
func (m *mock) image(repository, configType, text string, subject *ocispec.Descriptor, tags ...string) (
	d ocispec.Descriptor,
) {
	config := fmt.Appendf(nil, `{"architecture":"amd64","os":"linux","author":%q}`, text)
	manifest := fields{
		"schemaVersion": 2, "mediaType": ocispec.MediaTypeImageManifest, "annotations": fields{"text": text},
		"config": m.store(repository, "blobs", configType, config),
		"layers": []any{m.store(repository, "blobs", ocispec.MediaTypeImageLayer, []byte(text))},
	}
	if subject != nil {
		manifest["subject"] = subject
	}
	payload, _ := json.Marshal(manifest)
	return m.store(repository, "manifests", ocispec.MediaTypeImageManifest, payload, tags...)
}

func (m *mock) store(repository, kind, mediaType string, content []byte, tags ...string) ocispec.Descriptor {
	d := ocispec.Descriptor{MediaType: mediaType, Digest: digest.FromBytes(content), Size: int64(len(content))}
	m.repositories[repository] = true
	for _, name := range append(tags, d.Digest.String()) {
		m.content[repository+"/"+kind+"/"+name] = content
	}
	return d
}

func (m *mock) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	x := &exchange{Request: r, w: w, m: m, query: r.URL.Query(), spell: strings.Clone}
	x.body, _ = io.ReadAll(r.Body)
	x.link = func(next string) string { return fmt.Sprintf(`<%s?%s>; rel="next"`, r.URL.Path, next) }
	x.kind = map[string]string{"/token": "token", "/v2/": "ping", "/v2/_catalog": "catalog"}[r.URL.Path]
	if path := objectPath.FindStringSubmatch(r.URL.Path); path != nil {
		x.repository, x.kind, x.name = path[1], path[2]+path[3], path[4]
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	x.known = r.Header.Get("Authorization") == "Bearer of-robot" || x.kind == "token" && x.rightPassword()
	if !slices.ContainsFunc(m.habits, func(h habit) bool { return h.responds(x) }) {
		x.serve()
	}
}

func (x *exchange) rightPassword() bool {
	_, password, _ := x.BasicAuth()
	return password == x.m.password
}

func (x *exchange) wrongPassword() bool {
	_, _, given := x.BasicAuth()
	return given && !x.rightPassword()
}

func (x *exchange) reads(kind string) bool {
	return x.known && x.kind == kind && (x.Method == http.MethodGet || x.Method == http.MethodHead)
}

// object returns the requested manifest or blob, or nil.
func (x *exchange) object() []byte { return x.m.content[x.repository+"/"+x.kind+"/"+x.name] }

func (x *exchange) serve() bool {
	switch {
	case x.kind == "token" && x.wrongPassword():
		return x.fail(http.StatusUnauthorized, "UNAUTHORIZED", "wrong password", nil)
	case x.kind == "token" && x.known:
		return x.send(http.StatusOK, fields{"token": "of-robot"})
	case x.kind == "token":
		return x.send(http.StatusOK, fields{"token": "of-nobody"})
	case !x.known:
		return x.challenge("Bearer")
	case x.kind == "ping":
		return x.send(http.StatusOK, fields{})
	case x.kind == "catalog":
		return x.list("repositories", slices.Collect(maps.Keys(x.m.repositories)))
	case x.kind == "uploads":
		return x.upload()
	case x.Method == http.MethodPut:
		x.m.pushed[string(x.body)] = true
		x.m.store(x.repository, "manifests", "", x.body, x.name)
		return x.send(http.StatusCreated, nil)
	case !x.m.repositories[x.repository]:
		return x.fail(http.StatusNotFound, "NAME_UNKNOWN", "no such repository", nil)
	case x.kind == "tags":
		return x.list("tags", x.m.tags(x.repository))
	case x.object() == nil:
		return x.fail(http.StatusNotFound, "MANIFEST_UNKNOWN", "no such object", nil)
	}
	var typed struct{ MediaType string }
	_ = json.Unmarshal(x.object(), &typed) // a blob has no type
	x.w.Header().Set("Content-Type", cmp.Or(typed.MediaType, "application/octet-stream"))
	x.w.Header().Set("Content-Length", strconv.Itoa(len(x.object())))
	x.w.Header().Set("Docker-Content-Digest", digest.FromBytes(x.object()).String())
	_, _ = x.w.Write(x.object())
	return true
}

func (m *mock) tags(repository string) (tags []string) {
	for path := range m.content {
		if tag, is := strings.CutPrefix(path, repository+"/manifests/"); is && !strings.Contains(tag, ":") {
			tags = append(tags, tag)
		}
	}
	return tags
}

func (x *exchange) list(key string, all []string) bool {
	names := []string{}
	for _, name := range all {
		if name = x.spell(name); name > x.query.Get("last") {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	if n, _ := strconv.Atoi(x.query.Get("n")); n > 0 && len(names) > n {
		names = names[:n]
		x.w.Header().Set("Link", x.link(url.Values{"n": {strconv.Itoa(n)}, "last": {names[n-1]}}.Encode()))
	}
	return x.send(http.StatusOK, fields{key: names})
}

// limit makes most the largest and the default size of a page.
func (x *exchange) limit(most int) {
	if n, _ := strconv.Atoi(x.query.Get("n")); n == 0 || n > most {
		x.query.Set("n", strconv.Itoa(most))
	}
}

func (x *exchange) upload() bool {
	blob := x.m.content[x.query.Get("from")+"/blobs/"+x.query.Get("mount")]
	if x.Method == http.MethodPut {
		blob = x.body
	} else if blob == nil {
		x.w.Header().Set("Location", x.URL.Path+"1")
		return x.send(http.StatusAccepted, nil)
	}
	x.m.store(x.repository, "blobs", "", blob)
	return x.send(http.StatusCreated, nil)
}

func (x *exchange) challenge(scheme string) bool {
	x.w.Header().Set("WWW-Authenticate", fmt.Sprintf(`%s realm="http://%s/token"`, scheme, x.Host))
	return x.fail(http.StatusUnauthorized, "UNAUTHORIZED", "not authorized", nil)
}

func (x *exchange) fail(status int, code, message string, detail any) bool {
	return x.send(status, fields{"errors": []fields{{"code": code, "message": message, "detail": detail}}})
}

// send responds, and returns true.
func (x *exchange) send(status int, body fields) bool {
	x.w.Header().Set("Content-Type", "application/json")
	x.w.WriteHeader(status)
	if body != nil {
		_ = json.NewEncoder(x.w).Encode(body) // fails for HEAD
	}
	return true
}
