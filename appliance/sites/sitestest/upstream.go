package sitestest

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"time"

	"skerry.dev/skerry/appliance/mirror/cache"
	"skerry.dev/skerry/appliance/mirror/importer"
	"skerry.dev/skerry/appliance/objects"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/trust"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// The name of the Upstream object, and its registry.
const (
	UpstreamName = "up"
	UpstreamHost = "up.test"
)

// pollTakes is enough for the first update of all mirrors.
const pollTakes = 6 * time.Second

// An Upstream is another registry, with the real cache and the real importer that read from it.
type Upstream struct {
	*Registry
	Cache    *cache.Cache
	Importer *importer.Importer

	client    *Jobs
	effective objects.Effective
}

// NewUpstream gives the registry an empty upstream.
func (j *Jobs) NewUpstream() *Upstream {
	u := &Upstream{Registry: newRegistry(j.w), client: j}
	u.connect(v2Handler{u.Registry}, singleNode{jobs: j})
	return u
}

// connect creates the cache and the importer.
func (u *Upstream) connect(over http.RoundTripper, blobs cache.Blobs) {
	j := u.client
	u.Configure("[]", false)
	log := slog.New(slog.DiscardHandler)
	node := singleNode{jobs: j}
	c, err := cache.New(cache.Config{
		Inbound: new(remote.Link), Log: log, Meta: j.Meta, Now: j.w.Now, ReadIndex: j.confirm,
		Objects: node, Nodes: node, Leadership: node, Zones: node, Storage: node, Blobs: blobs, GC: node, Kubernetes: node,
		Admit: func(trust.Image, ...func() ([]trust.Signature, error)) (v trust.Verdict, err error) { return v, nil },
		Audit: func(context.Context, meta.Import, trust.Verdict, error) {},
	})
	j.w.Must(err)
	c.Client, err = remote.New(remote.Config{
		Name: "test", Transport: func(string, bool, bool) (http.RoundTripper, error) { return over, nil },
	})
	j.w.Must(err)
	j.w.Must(j.Meta.BeginEvictions(j.w.T.Context()))
	u.Cache = c
	u.Importer = importer.New(importer.Config{
		Log: log, Meta: j.Meta, Objects: node, Cluster: node, Upstreams: c, Client: c.Client, Cache: c, Links: c.Links,
		Keep: j.GC.KeepImported,
	})
}

// Configure sets spec.mirror, which is JSON, and spec.offline.
func (u *Upstream) Configure(mirror string, offline bool) {
	const doc = `{"metadata":{"name":%q},"spec":{"registry":%q,"mirror":%s,"offline":%t}}`
	object, err := resource.ReadUpstream(fmt.Appendf(nil, doc, UpstreamName, UpstreamHost, mirror, offline))
	u.w.Must(err)
	u.effective.Upstreams = objects.Upstreams{}.With(UpstreamName, object)
	u.client.effective.Store(new(u.effective))
}

// SetMirror gives a repository a mirror for its digests and its tags.
func (u *Upstream) SetMirror(source, mirror string) {
	read := func(by string) objects.Set[resource.Mirrors] {
		const doc = `{"kind":"Image%sMirrorSet","spec":{"image%[1]sMirrors":[{"source":%q,"mirrors":[%q]}]}}`
		rules, err := resource.ReadMirrors(fmt.Appendf(nil, doc, by, source, mirror))
		u.w.Must(err)
		return objects.Set[resource.Mirrors]{}.With("test", rules)
	}
	u.effective.DigestMirrors, u.effective.TagMirrors = read("Digest"), read("Tag")
	u.client.effective.Store(new(u.effective))
}

// Poll updates all mirrors once.
func (u *Upstream) Poll() {
	ctx, cancel := context.WithTimeout(u.w.T.Context(), pollTakes)
	defer cancel()
	u.w.Must(u.Importer.Run(ctx))
}
