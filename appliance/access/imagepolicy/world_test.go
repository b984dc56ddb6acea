package imagepolicy_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/access/imagepolicy"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/trust"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/metatest"
)

const (
	acceptAll = `{"type": "insecureAcceptAnything"}`
	rejectAll = `{"type": "reject"}`
)

// A world is a site of centre.example in fake time. Its namespace cache is a cache of quay.example.
type world struct {
	*testing.T
	policy *imagepolicy.Policy
	store  *meta.Store
	blobs  sync.Map // the content by digest
	resign func()   // ends the leadership

	writes, reads       atomic.Int64 // of commands, and of blobs
	readTime, clockAway atomic.Int64 // durations
	diskFails, logFails atomic.Bool
}

func inWorld(t *testing.T, test func(*world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := &world{T: t, resign: func() {}}
		w.store = metatest.OpenWith(t, metatest.Config{Before: func(context.Context) error {
			if w.writes.Add(1); w.logFails.Load() {
				return meta.ErrUnavailable
			}
			return nil
		}})
		now := func() time.Time { return time.Now().Add(time.Duration(w.clockAway.Load())) }
		w.policy = imagepolicy.New(imagepolicy.Config{
			Objects: w, Storage: w, Meta: w.store, Log: slog.New(slog.DiscardHandler), Now: now, Latest: now,
			Confirm:    func(context.Context) error { return nil },
			CentreHost: func() string { return "centre.example" },
			Upstream: func(repo meta.RepoName) (string, bool) {
				path, cached := strings.CutPrefix(string(repo), "cache/")
				return "quay.example/" + path, cached
			},
		})
		defer func() { w.resign() }()
		test(w)
	})
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (w *world) Ours(host string) bool { return host == "registry.example" }

func (w *world) ConfigMap(name string) (map[string][]byte, error) {
	r, err := w.store.Resource(resource.ConfigMapKind, resource.ConfigMapNamespace, name)
	if err != nil {
		return nil, err
	}
	return resource.ConfigMapData(r.Doc)
}

// ReadBlob may ask an upstream, so only a push may call it.
func (w *world) ReadBlob(_ context.Context, _ meta.RepoName, d digest.Digest, _ int) ([]byte, error) {
	w.Errorf("blob %s may be requested from an upstream", d)
	return nil, meta.ErrUnavailable
}

func (w *world) OpenStored(_ context.Context, d digest.Digest) (io.ReadSeekCloser, error) {
	w.reads.Add(1)
	time.Sleep(time.Duration(w.readTime.Load())) //nolint:forbidigo // of a bubble
	stored, _ := w.blobs.Load(d)
	content, ok := stored.([]byte)
	if !ok || w.diskFails.Load() {
		return nil, errors.New("the disk fails")
	}
	return openBlob{bytes.NewReader(content)}, nil
}

type openBlob struct{ *bytes.Reader }

func (openBlob) Close() error { return nil }

// lead starts a new leadership.
func (w *world) lead() {
	w.resign()
	ctx, cancel := context.WithCancel(w.Context())
	var running sync.WaitGroup
	running.Go(func() {
		if err := w.policy.Lead(ctx); err != nil {
			w.Error(err)
		}
	})
	w.resign = func() {
		cancel()
		running.Wait()
	}
}

func (w *world) pass(d time.Duration) {
	time.Sleep(d) //nolint:forbidigo // of a bubble
	synctest.Wait()
}

// setPolicy stores a policy. scopes are pairs of a scope and its requirement.
func (w *world) setPolicy(pushes bool, otherwise string, scopes ...string) {
	var entries []string
	for pair := range slices.Chunk(scopes, 2) {
		entries = append(entries, fmt.Sprintf("%q: [%s]", pair[0], pair[1]))
	}
	text := fmt.Sprintf(`{"default": [%s], "transports": {"docker": {%s}}}`, otherwise, strings.Join(entries, ","))
	_, err := w.store.PutResource(w.Context(), meta.Resource{
		Kind: resource.ConfigMapKind, Namespace: resource.ConfigMapNamespace, Name: resource.ImagePolicy,
		Doc: fmt.Appendf(nil, `{"data": {"pushes": "%t", "policy.json": %q}}`, pushes, text),
	})
	must(w.T, err)
}

func (w *world) deletePolicy() {
	err := w.store.DeleteResource(w.Context(), resource.ConfigMapKind, resource.ConfigMapNamespace, resource.ImagePolicy)
	if !errors.Is(err, meta.ErrNotFound) {
		must(w.T, err)
	}
}

func (w *world) push(repo meta.RepoName, tag meta.Tag, i ocitest.Image) ocitest.Image {
	return w.pushAs("ann", repo, tag, i)
}

func (w *world) pushAs(actor string, repo meta.RepoName, tag meta.Tag, i ocitest.Image) ocitest.Image {
	put := meta.PutManifest{Repo: repo, Digest: i.Digest, MediaType: i.MediaType, Payload: i.Payload, Actor: actor}
	if tag != "" {
		put.Tags = []meta.Tag{tag}
	}
	for _, entry := range i.Entries {
		put.Manifests = append(put.Manifests, w.pushAs(actor, repo, "", entry).Digest)
	}
	for _, b := range i.Blobs {
		w.blobs.Store(b.Digest, b.Content)
		must(w.T, w.store.LinkBlob(w.Context(), repo, b.Digest, b.Size, actor))
		put.Blobs = append(put.Blobs, b.Digest)
	}
	must(w.T, w.store.PutManifest(w.Context(), put))
	return i
}

// importAs stores only the manifest of an image, as if it came from vendor.example/app.
func (w *world) importAs(actor string, repo meta.RepoName, tag meta.Tag, i ocitest.Image) {
	imported := meta.Import{
		Repo: repo, Tag: tag, Digest: i.Digest, MediaType: i.MediaType, Payload: i.Payload, Actor: actor,
		Origin: meta.Origin{Name: "vendor.example/app"},
	}
	for _, b := range i.Blobs {
		imported.Blobs = append(imported.Blobs, meta.ImportedBlob{Digest: b.Digest, Size: b.Size})
	}
	for _, entry := range i.Entries {
		imported.Manifests = append(imported.Manifests, entry.Digest)
	}
	must(w.T, w.store.Import(w.Context(), imported))
}

func signatureTag(i ocitest.Image) meta.Tag { return meta.Tag(trust.Tag(i.Digest)) }

// sign stores a signature that calls the repository name.
func (w *world) sign(s signer, repo meta.RepoName, i ocitest.Image, name string) {
	w.push(repo, signatureTag(i), s.sign(name, i.Digest))
}

func (w *world) wantVerdict(repo meta.RepoName, tag meta.Tag, i ocitest.Image, state, text string) {
	w.Helper()
	m, err := w.store.Manifest(repo, i.Digest)
	must(w.T, err)
	v := w.policy.Verdict(w.Context(), repo, tag, m)
	if v.State != state || !strings.Contains(fmt.Sprint(v.SignedBy, v.Reason), text) {
		w.Errorf("%s:%s has the verdict %+v, want %s with %q", repo, tag, v, state, text)
	}
}

func (w *world) review() *api.PolicyReview { return w.policy.Status().Review }

// wantReview compares the rejected and the unknown tags, which are separated by spaces.
func (w *world) wantReview(rejected, unknown string) {
	w.Helper()
	is := func(tags api.PolicyTags, want string) bool {
		return strings.Join(tags.Names, " ") == want && tags.Count == len(tags.Names)
	}
	if r := w.review(); r == nil || !is(r.Rejected, rejected) || !is(r.Unknown, unknown) {
		w.Fatalf("the review is %+v, want the rejected tags %q and the unknown ones %q", r, rejected, unknown)
	}
}

func (w *world) wantNoReview(when string) {
	w.Helper()
	if r := w.review(); r != nil {
		w.Fatalf("%s, the review is %+v, want none", when, r)
	}
}
