package sitestest

import (
	"cmp"
	"context"
	"hash/crc32"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/mirror/cache"
	"skerry.dev/skerry/appliance/mirror/importer"
	"skerry.dev/skerry/appliance/oci/graph"
	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/registry"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/appliance/sites/agent"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

const (
	// centreHost is never resolved.
	centreHost = "centre.test"
	// latency is how long a request travels. It is odd, so that few things happen at the same instant.
	latency = 1009 * time.Microsecond
)

// A centreLink connects a site to its centre. It implements [agent.Line], and carries the requests of the agent.
type centreLink struct {
	*Site
	importer *importer.Importer
	link     remote.Link
	login    atomic.Pointer[agent.Login]
}

func newCentreLink(s *Site) *centreLink {
	l := &centreLink{Site: s}
	parts := importerDeps{link: l}
	l.importer = importer.New(importer.Config{
		Log: slog.New(slog.DiscardHandler), Meta: s.Meta, Upstreams: parts, Client: parts, Cache: parts,
	})
	return l
}

// request calls serve at the centre. The link may lose the request or the response.
func (l *centreLink) request(ctx context.Context, serve func(*Centre) error) error {
	down := &remote.Error{From: centreHost, Status: http.StatusBadGateway}
	if !wait.For(ctx, latency) || l.confirm(ctx) != nil || l.Messages.Add(-1) < 0 {
		return down
	}
	c := l.w.Centre
	c.serving.Lock()
	defer c.serving.Unlock()
	err := serve(c)
	if l.Messages.Add(-1) < 0 {
		return down
	}
	return err
}

// RoundTrip implements [http.RoundTripper].
func (l *centreLink) RoundTrip(r *http.Request) (*http.Response, error) {
	body, err := bodyOf(r)
	if err != nil {
		return nil, err
	}
	if path.Base(r.URL.Path) == api.SiteSync {
		l.reports(l.w.Now().Add(latency))
	}
	var content []byte
	err = l.request(r.Context(), func(c *Centre) (err error) {
		content, err = c.answer(r, body)
		return err
	})
	return respond(httptest.NewRecorder(), r, http.StatusOK, content, err), nil
}

// get reads a manifest or a blob at the centre, with the rights of the site.
func (l *centreLink) get(
	ctx context.Context, repo meta.RepoName, kind string, d digest.Digest,
) (content []byte, err error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, path.Join("/v2", string(repo), kind, d.String()), nil)
	if err != nil {
		return nil, err
	}
	wait.For(ctx, time.Duration(crc32.ChecksumIEEE([]byte(r.URL.Path)))%latency) // a fixed order for concurrent requests
	r.Header.Set("Authorization", "Bearer "+l.login.Load().Secret)
	err = l.request(ctx, func(c *Centre) error {
		_, err := c.Authorizer(nil).Authorize(nil, r, registry.Access{Repo: repo, Action: registry.Pull})
		verdict, _ := admission.New(c.Meta.DB).Manifest(repo, d) // a blob has none
		if err != nil || !verdict.Admitted() {
			return &remote.Error{From: centreHost, Status: http.StatusForbidden}
		}
		if _, content, err = (v2Handler{c.Registry}).read(repo, kind, d.String()); err != nil {
			return &remote.Error{From: centreHost, Status: http.StatusNotFound}
		}
		return nil
	})
	return content, err
}

// Connect implements [agent.Line].
func (l *centreLink) Connect(login *agent.Login, _ *resource.Link) *remote.Link {
	l.login.Store(login)
	return &l.link
}

// Fetch implements [agent.Line].
func (l *centreLink) Fetch(ctx context.Context, i sites.Image, platforms []string) error {
	failed := l.importer.FromCentre(ctx, centreRequest(platforms), centreImage(i))
	s, err := i.Survey(ctx, l.Meta.DB, agentDisk{l.Site}.Has, platforms)
	slices.SortFunc(s.Lost, func(a, b meta.Blob) int { return cmp.Compare(a.Digest, b.Digest) })
	for _, b := range s.Lost {
		err = cmp.Or(err, l.download(ctx, i.Repository, b.Digest))
	}
	return cmp.Or(failed, err)
}

func (l *centreLink) download(ctx context.Context, repo meta.RepoName, d digest.Digest) error {
	if slow := l.Slow.Load(); slow != nil && *slow == d {
		wait.For(ctx, time.Minute)
	}
	content, err := l.get(ctx, repo, "blobs", d)
	if err != nil {
		return err
	}
	return l.writeFile(d, content)
}

// Blobs implements [agent.Line].
func (l *centreLink) Blobs(
	ctx context.Context, images []sites.Image, platforms []string,
) (map[digest.Digest]int64, error) {
	var all []importer.CentreImage
	for _, i := range images {
		all = append(all, centreImage(i))
	}
	return l.importer.BlobsAtCentre(ctx, centreRequest(platforms), all)
}

func centreRequest(platforms []string) importer.CentreRequest {
	return importer.CentreRequest{Actor: sites.Actor, Platforms: platforms, ByRollout: sites.ByRollout}
}

func centreImage(i sites.Image) importer.CentreImage {
	return importer.CentreImage{Repository: i.Repository, Digest: i.Digest, Narrow: i.Source}
}

// importerDeps has those methods of the parts of an importer that rollouts call. The embedded interfaces are nil.
type importerDeps struct {
	importer.Upstreams
	importer.Client
	importer.Cache
	link *centreLink
}

// CheckImport implements [importer.Cache]. A site of these tests has no image policy.
func (id importerDeps) CheckImport(_ context.Context, i meta.Import) error {
	return id.link.Meta.CheckMove(i.Repo, i.Tag)
}

// Ask implements [importer.Upstreams].
func (importerDeps) Ask(_ context.Context, at meta.Origin, f func(remote.Repository) error) error {
	return f(remote.Repository{Name: at.Name})
}

// Manifest implements [importer.Client].
func (id importerDeps) Manifest(ctx context.Context, r remote.Repository, d digest.Digest) (string, []byte, error) {
	payload, err := id.link.get(ctx, meta.RepoName(strings.TrimPrefix(r.Name, centreHost+"/")), "manifests", d)
	return "", payload, err
}

// Listed implements [importer.Client].
func (importerDeps) Listed(_ context.Context, _ remote.Repository, payload []byte) ([]ocispec.Descriptor, error) {
	return manifest.Stored(payload).Manifests, nil
}

// AtCentre implements [importer.Cache].
func (importerDeps) AtCentre(repo meta.RepoName) (meta.Origin, error) {
	return meta.Origin{Name: centreHost + "/" + string(repo), Via: repo}, nil
}

// OrderOf implements [importer.Cache]. The simulated layers are small.
func (importerDeps) OrderOf(context.Context, meta.Origin, int64) cache.Order { return cache.Unordered }

// NoteAttachments implements [importer.Cache]. The simulated sites have no caches.
func (importerDeps) NoteAttachments(context.Context, meta.RepoName, graph.Graph) {}

func (importerDeps) NoteTag(context.Context, meta.Origin, meta.Tag, remote.TagState, error) {}

// ImportManifest implements [importer.Cache].
func (id importerDeps) ImportManifest(ctx context.Context, w cache.ManifestImport, at ...meta.Origin) error {
	m := manifest.Stored(w.Read.Payload)
	refs := m.References()
	i := meta.Import{
		Repo: w.Repo, Tag: w.Tag, Digest: w.Digest, MediaType: refs.MediaType, Payload: w.Read.Payload,
		Manifests: refs.Manifests, Subject: refs.Subject, Origin: at[0], Actor: w.Actor, Again: w.Again,
	}
	if m.Config != nil {
		for _, b := range append(m.Layers, *m.Config) {
			i.Blobs = append(i.Blobs, meta.ImportedBlob{Digest: b.Digest, Size: b.Size})
		}
	}
	return id.link.Meta.Import(ctx, i)
}

// Download implements [importer.Cache].
func (id importerDeps) Download(
	ctx context.Context, repo meta.RepoName, d digest.Digest, _ remote.Priority, _ io.Writer,
) error {
	if id.link.file(d) == nil {
		if err := id.link.download(ctx, repo, d); err != nil {
			return err
		}
	}
	return id.link.Meta.FetchedBlob(ctx, repo, d, int64(len(id.link.file(d))))
}
