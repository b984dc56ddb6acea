package cache_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/mirror/cache"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/registry"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// A vendor is an upstream that decides for each image whether it needs a login. It also is the host mirror.test, which
// needs none. Both have only the repository of app.
type vendor struct {
	mu        sync.Mutex
	images    map[digest.Digest]ocitest.Image // the roots
	open      map[digest.Digest]bool          // the roots that need no login
	mirrored  map[digest.Digest]bool          // the roots that the mirror has
	tags      map[string]digest.Digest
	openTags  map[string]digest.Digest // other images that clients without a login get for these tags
	anonymous int                      // the status for manifests without a login, or 0; lists share it, except 429
	away      bool
	delivers  func() // called while the account gets a manifest

	questions, refused, requests int // the first two count requests without a login
}

func (v *vendor) locked(f func()) {
	v.mu.Lock()
	defer v.mu.Unlock()
	f()
}

func (v *vendor) add(tag string, i ocitest.Image, open bool) ocitest.Image {
	v.locked(func() {
		v.images[i.Digest], v.open[i.Digest] = i, open
		if tag != "" {
			v.tags[tag] = i.Digest
			delete(v.openTags, tag)
		}
	})
	return i
}

func (v *vendor) RoundTrip(r *http.Request) (*http.Response, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.requests++
	if v.away {
		return unreachable(r, nil)
	}

	w := httptest.NewRecorder()
	v.serve(w, r)
	if r.URL.Path != "/v2/" && r.Header.Get("Authorization") == "" {
		if v.questions++; w.Code != http.StatusOK {
			v.refused++
		}
	}
	response := w.Result()
	response.Request = r
	return response, nil
}

func (v *vendor) serve(w *httptest.ResponseRecorder, r *http.Request) {
	dir, name := path.Split(r.URL.Path)
	kind := path.Base(dir)
	isMirror, loggedIn := r.URL.Host == "mirror.test", r.Header.Get("Authorization") != ""
	sees := func(root digest.Digest) bool {
		if isMirror {
			return v.mirrored[root]
		}
		return loggedIn || v.open[root]
	}
	resolve := func(tag string) digest.Digest {
		if d, has := v.openTags[tag]; has && !loggedIn && !isMirror {
			return d
		}
		return v.tags[tag]
	}

	listsDespiteLimit := v.anonymous == http.StatusTooManyRequests && kind == "tags"
	switch {
	case r.URL.Path == "/v2/":
		if !loggedIn && !isMirror {
			w.Header().Set("WWW-Authenticate", `Basic realm="up"`)
			w.WriteHeader(http.StatusUnauthorized)
		}
	case !loggedIn && !isMirror && v.anonymous != 0 && !listsDespiteLimit:
		w.WriteHeader(v.anonymous)
	case !strings.HasPrefix(dir, "/v2/org/app/"):
		w.WriteHeader(http.StatusNotFound)
	case kind == "tags":
		tags := []string{}
		for tag, d := range v.tags {
			if sees(d) {
				tags = append(tags, tag)
			}
		}
		_ = json.NewEncoder(w).Encode(map[string]any{"tags": tags})
	case kind == "referrers":
		list := ocispec.Index{MediaType: ocispec.MediaTypeImageIndex, Manifests: []ocispec.Descriptor{}}
		list.SchemaVersion = 2
		for d, i := range v.images {
			if sees(d) && bytes.Contains(i.Payload, []byte(`"subject"`)) && bytes.Contains(i.Payload, []byte(name)) {
				list.Manifests = append(list.Manifests, i.Descriptor)
			}
		}
		w.Header().Set("Content-Type", ocispec.MediaTypeImageIndex)
		_ = json.NewEncoder(w).Encode(list)
	default:
		wanted := digest.Digest(name)
		if !strings.Contains(name, ":") {
			wanted = resolve(name)
		}
		if loggedIn && kind == "manifests" && r.Method == http.MethodGet && v.delivers != nil {
			v.delivers()
		}
		v.serveObject(w, r, wanted, sees)
	}
}

func (v *vendor) serveObject(w http.ResponseWriter, r *http.Request, d digest.Digest, sees func(digest.Digest) bool) {
	for root, i := range v.images {
		if content, has := i.Contents()[d]; has && sees(root) {
			new(fakeRegistry).serve(w, r, content)
			return
		}
	}
	w.WriteHeader(http.StatusNotFound)
}

// A plant has three nodes with the real registry API and one metadata store. The first node leads. Its upstream is a
// vendor, for which it has an account.
type plant struct {
	*world
	vendor   vendor
	handlers [3]http.Handler
}

func inPlant(t *testing.T, test func(*plant)) {
	inWorld(t, resource.Upstream{}, func(w *world) {
		p := &plant{world: w, vendor: vendor{
			images: map[digest.Digest]ocitest.Image{}, tags: map[string]digest.Digest{}, openTags: map[string]digest.Digest{},
			open: map[digest.Digest]bool{}, mirrored: map[digest.Digest]bool{},
		}}
		w.line = &p.vendor
		w.withAccount()
		for n := range p.handlers {
			p.restart(n)
		}
		defer p.pass(time.Minute) // the questions of impatient clients end
		test(p)
	})
}

func (p *plant) restart(node int) {
	c := p.newCache(p.line)
	if node == 0 {
		p.stop()
		p.start()
		c = p.cache
	}

	var err error
	p.handlers[node], err = registry.Handler(p.t.Context(), registry.Config{
		Meta: p.meta, Blobs: servedBlobs{disk: &p.disk}, Secret: "secret", Origins: c, Private: c, Auth: guests{c},
	})
	p.must(err)
}

// These are the users of a plant.
const guest, member = "guest", "member"

// guests authorizes as a role for everybody does. The user member has a role of its own.
type guests struct{ cache *cache.Cache }

func (g guests) Authorize(_ http.ResponseWriter, r *http.Request, need ...registry.Access) (registry.Caller, error) {
	if user, _, _ := r.BasicAuth(); user == member {
		return registry.Caller{Name: member}, nil
	}

	who := new(auth.Principal)
	caller, err := registry.Caller{Name: guest, Rights: who}, registry.Withheld(r)
	if err == nil {
		err = g.cache.CheckPull(r, who, need[0].Repo)
	}
	if _, is := errors.AsType[*registry.WithheldError](err); is {
		err = &registry.RefusalError{Err: &registry.DeniedError{Reason: "not public"}, Caller: caller, Withheld: true}
	}
	return caller, err
}

// get requests a path of app, or with a leading slash any path.
func (p *plant) get(node int, user, what string) *httptest.ResponseRecorder {
	if !strings.HasPrefix(what, "/") {
		what = "/v2/" + app + "/" + what
	}
	r := httptest.NewRequestWithContext(p.t.Context(), http.MethodGet, what, nil)
	r.SetBasicAuth(user, "")

	w := httptest.NewRecorder()
	p.handlers[node].ServeHTTP(w, r)
	return w
}

// manifest returns the digest of the manifest that a user gets, or "".
func (p *plant) manifest(node int, user string, reference any) digest.Digest {
	if w := p.get(node, user, fmt.Sprint("manifests/", reference)); w.Code == http.StatusOK {
		return digest.FromBytes(w.Body.Bytes())
	}
	return ""
}

// parts returns the paths of the manifests and blobs of an image that a user gets, and of those that it does not get.
func (p *plant) parts(node int, user string, i ocitest.Image) (got, missed []string) {
	paths := []string{"manifests/" + i.Digest.String()}
	for _, platform := range i.Platforms() {
		paths = append(paths, "manifests/"+platform.Digest.String())
		for _, b := range platform.Blobs {
			paths = append(paths, "blobs/"+b.Digest.String())
		}
	}

	for _, what := range slices.Compact(paths) {
		if p.get(node, user, what).Code == http.StatusOK {
			got = append(got, what)
		} else {
			missed = append(missed, what)
		}
	}
	return got, missed
}

// storeUnchecked stores an image as release 1.10 does. With a state, it does so as 1.11, and then upgrades the node.
func (p *plant) storeUnchecked(tag string, i ocitest.Image, state string) {
	ctx := p.t.Context()
	if state != "" {
		doc := fmt.Appendf(nil, `{"visibility": %s, "origin": "up.test/org/app"}`, state)
		_, err := p.meta.PutResource(ctx, meta.Resource{Kind: "UpstreamPrivacy", Name: app, Doc: doc})
		p.must(err)
	}

	stored := meta.Import{
		Repo: app, Tag: meta.Tag(tag), Digest: i.Digest, MediaType: i.MediaType, Payload: i.Payload,
		Actor: meta.ActorImport, Origin: meta.Origin{Name: "up.test/org/app", Via: app},
	}
	for _, b := range i.Blobs {
		stored.Blobs = append(stored.Blobs, meta.ImportedBlob{Digest: b.Digest, Size: b.Size})
	}
	for _, platform := range i.Entries {
		stored.Manifests = append(stored.Manifests, platform.Digest)
	}
	p.must(p.meta.Import(ctx, stored))

	for _, level := range []uint16{meta.BaseLevel, meta.Level} {
		_, err := p.meta.PutNode(ctx, meta.Node{Server: "n1", Name: "n1", Level: level}, "")
		p.must(err)
	}
}

// settle waits until the leader has asked its questions, and has deleted the needless records.
func (p *plant) settle() { p.pass(7 * time.Minute) }
