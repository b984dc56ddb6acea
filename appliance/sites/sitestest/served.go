package sitestest

import (
	"context"
	"net/http"
	"sync"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/mirror/cache"
	"skerry.dev/skerry/appliance/registry"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/appliance/sites/agent"
	"skerry.dev/skerry/appliance/storage/replicate"
	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// This file has registries for tests of the line. Their blob store, their transfers and their /v2/ are real.

// Handler returns /v2/ and the routes for sites. /v2/ has only the blobs that are pushed through it.
func (c *Centre) Handler() http.Handler {
	routes := http.NewServeMux()
	routes.Handle("/v2/", c.serve(registry.Config{Blobs: c.openDisk()}))
	routes.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		content, err := bodyOf(r)
		if err == nil {
			content, err = c.answer(r, content)
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		_, _ = w.Write(content) // the site may have gone
	})
	return routes
}

func (r *Registry) openDisk() *blobstore.Store {
	disk, err := blobstore.Open(blobstore.Config{Dir: r.w.Dir(), Reserve: -1, Soft: 100, High: 100, Critical: 100})
	r.w.Must(err)
	r.w.T.Cleanup(func() { r.w.Must(disk.Close()) })
	return disk
}

func (r *Registry) serve(cfg registry.Config) http.Handler {
	cfg.Meta, cfg.Secret = r.Meta, "test"
	h, err := registry.Handler(r.w.T.Context(), cfg)
	r.w.Must(err)
	return h
}

// A Ship is a running registry that reaches its upstream and its centre over a transport.
type Ship struct {
	*Site
	Upstream *Upstream // its Registry is not used
	V2       http.Handler

	disk *blobstore.Store
}

// NewShip returns a registry that has not joined yet, and that mirrors nothing.
func (w *World) NewShip(over http.RoundTripper) *Ship {
	s := &Ship{Site: &Site{Registry: newRegistry(w), Name: "ship"}}
	s.disk = s.openDisk()
	self := meta.Node{Server: "ship.disk", Name: "ship", Role: meta.RoleFull, Level: meta.Level, Capacity: Plenty}
	_, err := s.Meta.PutNode(w.T.Context(), self, User)
	w.Must(err)
	var noPeers struct{ replicate.Peers }
	copies, err := replicate.New(replicate.Config{Meta: s.Meta, Bytes: s.disk, Peers: noPeers})
	w.Must(err)
	s.Upstream = &Upstream{Registry: s.Registry, client: s.NewJobs(&s.Pods, nil)}
	s.Upstream.connect(over, copies.Store())
	s.V2 = s.serve(registry.Config{Blobs: copies.Store(), Origins: s.Upstream.Cache})
	s.Agent = agent.New(s.agentConfig(shipLine{s: s}, over, shipDisk{agentDisk{s.Site}, s.disk}))

	var running sync.WaitGroup
	w.T.Cleanup(running.Wait)
	for _, run := range []func(context.Context) error{copies.Run, s.Upstream.Importer.Run, s.Agent.Lead} {
		running.Go(func() {
			if err := run(w.T.Context()); err != nil {
				w.T.Error(err)
			}
		})
	}
	return s
}

// shipLine implements the methods of [agent.Line] that a site with enough space calls.
type shipLine struct {
	agent.Line
	s *Ship
}

// Connect implements [agent.Line].
func (l shipLine) Connect(_ *agent.Login, limits *resource.Link) *remote.Link {
	return l.s.Upstream.Cache.Follow(cache.Centre{Host: centreHost}, limits)
}

// Fetch implements [agent.Line].
func (l shipLine) Fetch(ctx context.Context, i sites.Image, platforms []string) error {
	return l.s.Upstream.Importer.FromCentre(ctx, centreRequest(platforms), centreImage(i))
}

type shipDisk struct {
	agentDisk
	disk *blobstore.Store
}

// Has implements [agent.Disk].
func (s shipDisk) Has(ctx context.Context, d digest.Digest) (bool, error) {
	_, missing := s.disk.Stat(ctx, d)
	return missing == nil, nil
}
