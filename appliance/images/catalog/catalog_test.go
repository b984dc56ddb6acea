package catalog_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/images/catalog"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/metatest"
)

// world is a catalog of metadata that a single node decides about. Its clock moves with each push.
type world struct {
	*testing.T
	*catalog.Catalog
	store *meta.Store
	now   time.Time
	blobs map[digest.Digest][]byte
	inUse func() (meta.InUse, error)
}

func newWorld(t *testing.T) *world {
	w := &world{T: t, now: time.Unix(1_800_000_000, 0), blobs: map[digest.Digest][]byte{}}
	w.store = metatest.OpenWith(t, metatest.Config{Now: func() time.Time { return w.now }})
	w.inUse = func() (meta.InUse, error) { return nil, nil } //nolint:nilnil // there is no cluster
	read := func(_ context.Context, _ meta.RepoName, d digest.Digest, _ int) ([]byte, error) {
		return w.blobs[d], nil
	}
	w.Catalog = catalog.New(catalog.Config{
		Meta: w.store, Log: slog.New(slog.DiscardHandler), Blob: read,
		InUse:  func(context.Context) (meta.InUse, error) { return w.inUse() },
		Shared: func() bool { return false },
	})
	return w
}

// push pushes an image for linux/arm64 with a layer of so many bytes, and returns its digest.
func (w *world) push(repo, tag string, layer int64) digest.Digest {
	w.Helper()
	w.now = w.now.Add(time.Hour)
	config := fmt.Appendf(nil, `{"os":"linux","architecture":"arm64","config":{"User":%q}}`, repo+tag)
	d := digest.FromBytes(config)
	w.blobs[d] = config
	l := digest.FromString(fmt.Sprint(repo, tag, layer))
	for d, size := range map[digest.Digest]int64{d: int64(len(config)), l: layer} {
		if err := w.store.LinkBlob(w.Context(), meta.RepoName(repo), d, size, "ann"); err != nil {
			w.Fatal(err)
		}
	}
	const kind = "application/vnd.oci.image.manifest.v1+json"
	payload := fmt.Appendf(nil, `{"schemaVersion":2,"mediaType":%q,"config":{"mediaType":`+
		`"application/vnd.oci.image.config.v1+json","digest":%q,"size":%d},"layers":[{"digest":%q,"size":%d}]}`,
		kind, d, len(config), l, layer)
	m := meta.PutManifest{
		Repo: meta.RepoName(repo), Digest: digest.FromBytes(payload), MediaType: kind, Payload: payload,
		Blobs: []digest.Digest{d, l}, Actor: "ann",
	}
	if tag != "" {
		m.Tags = []meta.Tag{meta.Tag(tag)}
	}
	if err := w.store.PutManifest(w.Context(), m); err != nil {
		w.Fatal(err)
	}
	return m.Digest
}

// names reads all pages of repositories and joins their names. Every page but the last must be full.
func (w *world) names(v api.Viewer, q api.RepositoriesQuery) string {
	w.Helper()
	var all []string
	for {
		p, err := w.Repositories(w.Context(), v, q)
		if err != nil {
			w.Fatal(err)
		}
		for _, r := range p.Items {
			all = append(all, string(r.Name))
		}
		if p.Continue == "" {
			return strings.Join(all, " ")
		}
		if len(p.Items) != q.Limit {
			w.Errorf("%+v: a page of %d items is followed by another one", q, len(p.Items))
		}
		if strings.Contains(p.Continue, "secret") && v.MayPull != nil {
			w.Errorf("the token %q has a name that the viewer must not see", p.Continue)
		}
		q.Continue = p.Continue
	}
}

func TestRepositoriesInEveryOrderAndPageSize(t *testing.T) {
	w := newWorld(t)
	for i, repo := range []string{"b/two", "secret/x", "a", "b", "secret/z", "b/one", "bb", "c-d/e"} {
		w.push(repo, "1", int64(1000*(1+i*5%8)))
	}
	everybody := api.Viewer{}
	ann := api.Viewer{MayPull: func(_ context.Context, repo meta.RepoName) (bool, error) {
		return !strings.HasPrefix(string(repo), "secret"), nil
	}}
	for _, c := range []struct {
		v    api.Viewer
		q    api.RepositoriesQuery
		want string
	}{
		{everybody, api.RepositoriesQuery{}, "a b b/one b/two bb c-d/e secret/x secret/z"},
		{ann, api.RepositoriesQuery{}, "a b b/one b/two bb c-d/e"},
		{ann, api.RepositoriesQuery{Within: "b"}, "b b/one b/two"},
		{ann, api.RepositoriesQuery{Prefix: "b"}, "b b/one b/two bb"},
		{ann, api.RepositoriesQuery{Prefix: "c-"}, "c-d/e"},
		{ann, api.RepositoriesQuery{Match: "*/*e"}, "b/one c-d/e"},
		{ann, api.RepositoriesQuery{Sort: api.ByPushed}, "c-d/e bb b/one b a b/two"},
		{ann, api.RepositoriesQuery{Sort: api.BySize}, "b bb c-d/e a b/one b/two"},
		{ann, api.RepositoriesQuery{Larger: 3500}, "b bb c-d/e"},
		{ann, api.RepositoriesQuery{Untagged: true}, ""},
		{ann, api.RepositoriesQuery{Match: "b"}, "b"},
		{ann, api.RepositoriesQuery{Match: "b/*", Sort: api.ByPushed}, "b/one b/two"},
	} {
		for limit := 1; limit < 9; limit++ {
			c.q.Limit = limit
			if got := w.names(c.v, c.q); got != c.want {
				t.Errorf("%+v: %q, want %q", c.q, got, c.want)
			}
		}
	}
}

func TestTagsInEveryOrderAndPageSize(t *testing.T) {
	w := newWorld(t)
	old := w.push("app", "3", 50)
	for i, tag := range []string{"1", "10", "2", "3"} {
		w.push("app", tag, int64(100*(4-i)))
	}
	for _, c := range []struct {
		q    api.TagsQuery
		want string
	}{
		{api.TagsQuery{}, "1 10 2 3"},
		{api.TagsQuery{Prefix: "1"}, "1 10"},
		{api.TagsQuery{Match: "1?"}, "10"},
		{api.TagsQuery{Sort: api.ByPushed}, "3 2 10 1"},
		{api.TagsQuery{Sort: api.BySize}, "1 10 2 3"},
		{api.TagsQuery{Before: w.now}, "1 10 2"},
		{api.TagsQuery{Untagged: true}, old.String()},
	} {
		for limit := 1; limit < 6; limit++ {
			c.q.Repository, c.q.Limit, c.q.Continue = "app", limit, ""
			var all []string
			for more := true; more; more = c.q.Continue != "" {
				p, err := w.Tags(t.Context(), api.Viewer{}, c.q)
				if err != nil {
					t.Fatal(err)
				}
				for _, i := range p.Items {
					name := string(i.Tag)
					if name == "" {
						name = i.Digest.String()
					}
					all = append(all, name)
					if c.q.Prefix == "" && (len(i.Platforms) != 1 || i.Platforms[0] != "linux/arm64") {
						t.Errorf("%s runs on %v", name, i.Platforms)
					}
				}
				c.q.Continue = p.Continue
			}
			if got := strings.Join(all, " "); got != c.want {
				t.Errorf("%+v: %q, want %q", c.q, got, c.want)
			}
		}
	}
}

func TestHistoryIsForThoseWhoMayPull(t *testing.T) {
	w := newWorld(t)
	first, second := w.push("team/app", "1", 50), w.push("team/app", "1", 60)
	w.push("secret/app", "1", 50)
	ann := api.Viewer{MayPull: func(_ context.Context, repo meta.RepoName) (bool, error) {
		return repo == "team/app", nil
	}}
	events, err := w.History(t.Context(), ann, "team/app", "1")
	if err != nil || len(events) != 2 || events[0].Digest != second || events[1].Digest != first {
		t.Errorf("history %+v, %v; want %s and %s", events, err, second, first)
	}
	_, refused := w.History(t.Context(), ann, "secret/app", "1")
	_, unknown := w.History(t.Context(), ann, "secret/none", "1")
	if !errors.Is(refused, meta.ErrNotFound) ||
		strings.ReplaceAll(refused.Error(), "app", "none") != unknown.Error() {
		t.Errorf("a repository that ann may not see: %v; one that does not exist: %v; want the same", refused, unknown)
	}
}

// running names the images that a cluster uses.
type running struct {
	digest digest.Digest
	tag    meta.Tag
}

func (r running) Manifest(_ meta.RepoName, d digest.Digest) bool { return d == r.digest }
func (r running) Tag(_ meta.RepoName, t meta.Tag) bool           { return t == r.tag }

func TestImageSaysWhetherTheClusterUsesIt(t *testing.T) {
	w := newWorld(t)
	d := w.push("app", "1", 50)
	for _, c := range []struct {
		used meta.InUse
		err  error
		want string
	}{
		{nil, nil, ""},
		{running{}, nil, "no"},
		{running{digest: d}, nil, "yes"},
		{running{tag: "1"}, nil, "yes"},
		{nil, errors.New("no response"), "unknown"},
	} {
		w.inUse = func() (meta.InUse, error) { return c.used, c.err }
		i, err := w.Image(t.Context(), api.Viewer{}, "app", "1")
		if err != nil || i.InUse != c.want {
			t.Errorf("cluster uses %v, %v: in use %q, %v; want %q", c.used, c.err, i.InUse, err, c.want)
		}
	}
}

// An index shows the platforms that are missing here, and leaves out attestations.
func TestImageOfSeveralPlatforms(t *testing.T) {
	w := newWorld(t)
	arm := w.push("app", "", 50)
	attestation := w.push("app", "", 7)
	missing := digest.FromString("missing")
	const kind = "application/vnd.oci.image.index.v1+json"
	payload := fmt.Appendf(nil, `{"schemaVersion":2,"mediaType":%q,"manifests":[`+
		`{"digest":%q,"platform":{"os":"linux","architecture":"arm64","variant":"v8"}},`+
		`{"digest":%q,"platform":{"os":"linux","architecture":"s390x"}},`+
		`{"digest":%q,"platform":{"os":"unknown","architecture":"unknown"}}]}`, kind, arm, missing, attestation)
	err := w.store.PutManifest(t.Context(), meta.PutManifest{
		Repo: "app", Digest: digest.FromBytes(payload), MediaType: kind, Payload: payload, Tags: []meta.Tag{"latest"},
		Manifests: []digest.Digest{arm, missing, attestation}, Actor: "ann",
	})
	if err != nil {
		t.Fatal(err)
	}
	i, err := w.Image(t.Context(), api.Viewer{}, "app", "")
	if err != nil || len(i.Platforms) != 2 {
		t.Fatalf("platforms %+v, %v; want 2", i.Platforms, err)
	}
	first, second := i.Platforms[0], i.Platforms[1]
	if first.Platform != "linux/arm64/v8" || first.Config == nil || first.Config.User != "app" || len(first.Layers) != 1 {
		t.Errorf("the image for arm64 is %+v", first)
	}
	if second.Platform != "linux/s390x" || !second.Missing {
		t.Errorf("the missing image is %+v", second)
	}
	if len(i.History) != 1 || i.History[0].By != "ann" {
		t.Errorf("history %+v", i.History)
	}
	p, err := w.Tags(t.Context(), api.Viewer{}, api.TagsQuery{Repository: "app", Untagged: true})
	if err != nil || len(p.Items) != 0 {
		t.Errorf("without a tag: %+v, %v; want none, because the index needs them", p.Items, err)
	}
}

func TestOnlyAdministratorsSeeNodes(t *testing.T) {
	w := newWorld(t)
	for _, name := range []string{"one", "two"} {
		n := meta.Node{Server: name, Name: name, Address: name + ":5000", Role: meta.RoleFull, Level: meta.Level}
		if _, err := w.store.PutNode(t.Context(), n, "ann"); err != nil {
			t.Fatal(err)
		}
	}
	w.push("app", "1", 50)
	i, err := w.Image(t.Context(), api.Viewer{Admin: true}, "app", "1")
	want := []api.NodeCopies{{Node: "one", Blobs: 2, Of: 2}, {Node: "two", Of: 2}}
	if err != nil || !slices.Equal(i.Nodes, want) {
		t.Errorf("an administrator sees %+v, %v; want %+v", i.Nodes, err, want)
	}
	if i, err = w.Image(t.Context(), api.Viewer{}, "app", "1"); err != nil || i.Nodes != nil {
		t.Errorf("another user sees %+v, %v", i.Nodes, err)
	}
	if _, err := w.DiskUsage(t.Context(), api.Viewer{}); !errors.Is(err, api.ErrForbidden) {
		t.Errorf("another user asks for the disk: %v", err)
	}
}

// TestAnImageSaysWhyItsStreamRefusesIt is how people learn of it who push, but may not see the state of the cluster.
func TestAnImageSaysWhyItsStreamRefusesIt(t *testing.T) {
	w := newWorld(t)
	if err := w.store.OpenOutbox(t.Context(), "cluster"); err != nil {
		t.Fatal(err)
	}
	w.push("team/app", "v1", 10)
	w.push("team/app", "v2", 10)
	const why = "requested usage of storage exceeds the maximum limit per openshift.io/Image"
	all, _, err := w.store.Messages(meta.Message{}, 1)
	if err == nil {
		err = w.store.SetAside(t.Context(), all, why)
	}
	if err != nil {
		t.Fatal(err)
	}
	for tag, want := range map[string]string{"v1": why, "v2": ""} {
		if i, err := w.Image(t.Context(), api.Viewer{}, "team/app", tag); err != nil || i.StreamError != want {
			t.Errorf("%s: %q (%v), want %q", tag, i.StreamError, err, want)
		}
	}
}

func TestListsAskNoOtherRegistry(t *testing.T) {
	w := newWorld(t)
	w.push("team/app", "1", 50)
	m, err := w.store.TagManifest("team/app", "1")
	if err != nil {
		t.Fatal(err)
	}
	config := []byte(`{"os":"linux","architecture":"s390x"}`)
	d := digest.FromBytes(config)
	w.blobs[d] = config // as another registry delivers it
	payload := fmt.Appendf(nil, `{"schemaVersion":2,"mediaType":%q,"config":{"mediaType":`+
		`"application/vnd.oci.image.config.v1+json","digest":%q,"size":%d},"layers":[]}`, m.MediaType, d, len(config))
	err = w.store.Import(t.Context(), meta.Import{
		Repo: "cache/app", Tag: "1", Digest: digest.FromBytes(payload), MediaType: m.MediaType, Payload: payload,
		Blobs: []meta.ImportedBlob{{Digest: d, Size: int64(len(config))}}, Origin: meta.Origin{Name: "far.example/app"},
	})
	if err != nil {
		t.Fatal(err)
	}
	p, err := w.Tags(t.Context(), api.Viewer{}, api.TagsQuery{Repository: "cache/app"})
	if err != nil || len(p.Items) != 1 || len(p.Items[0].Platforms) != 0 {
		t.Errorf("%+v, %v; want one image whose platform is unknown", p.Items, err)
	}
}
