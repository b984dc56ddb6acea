package sitestest

import (
	"context"
	"encoding/json"
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/appliance/sites/agent"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// A Site is a running registry that follows the centre of its world.
type Site struct {
	*Registry
	Agent *agent.Agent
	Name  string
	// Messages is how many more requests and responses the link carries.
	Messages atomic.Int64
	// Slow, if not nil, is a blob whose download takes a minute.
	Slow atomic.Pointer[digest.Digest]
	// Pods has the images that pods use, or nil.
	Pods atomic.Pointer[sites.Set]
	// Health, Requests and Closing are as in [agent.Config]. They apply from the next [Site.Restart] on.
	Health   func(context.Context) (api.Status, error)
	Requests func() (api.Requests, error)
	Closing  <-chan struct{}

	reports func(seen time.Time)
}

// NewSite returns a registry that has not joined yet. It calls reports whenever it has made a report, with the time
// that the centre will show for it. reports may be nil.
func (w *World) NewSite(name string, reports func(seen time.Time)) *Site {
	s := &Site{Registry: newRegistry(w), Name: name, reports: reports}
	if reports == nil {
		s.reports = func(time.Time) {}
	}
	s.Messages.Store(Plenty)
	s.Restart()
	return s
}

// Join adds the site to the centre. The site polls only once an hour, so a test decides when it syncs.
func (s *Site) Join(byDisk bool) {
	ctx := s.w.T.Context()
	s.w.Centre.EditSite(s.Name, func(o *resource.SiteObject) {
		s.w.Must(json.Unmarshal([]byte(`{"every":"1h"}`), &o.Spec))
	})
	token, err := s.w.Centre.Token(ctx, api.SiteTokenRequest{Site: s.Name, Disk: byDisk, Replace: true})
	s.w.Must(err)
	_, err = s.Agent.Change(ctx, api.CentreChange{
		Action: api.CentreJoin, Disk: byDisk, URL: "http://" + centreHost, Token: token.Token,
	})
	s.w.Must(err)
}

// Restart lets the site lose all that it has not stored.
func (s *Site) Restart() {
	s.stop()
	l := newCentreLink(s)
	s.Agent = agent.New(s.agentConfig(l, l, agentDisk{s}))
	s.run(s.Agent.Lead)
}

func (s *Site) agentConfig(line agent.Line, over http.RoundTripper, disk agent.Disk) agent.Config {
	return agent.Config{
		Meta: s.Meta, Log: slog.New(slog.DiscardHandler), Version: "test", Now: s.w.Now, Confirm: s.confirm,
		Line: line, Transport: over, Disk: disk, Health: s.Health, Requests: s.Requests, Closing: s.Closing,
		Writable: func() error { return nil },
		InUse:    func(context.Context) (meta.InUse, error) { return s.inUse(), nil },
		Admit:    func(context.Context, string, sites.Image) error { return nil },
		Trusted:  func(string) ([]byte, error) { return nil, nil },
	}
}

// Restore stops the site, and gives it the data of a backup. The caller must then call [Site.Restart].
func (s *Site) Restore(b Backup) { s.open(b) }

func (s *Site) inUse() meta.InUse {
	if pods := s.Pods.Load(); pods != nil {
		return pods
	}
	return nil
}

// agentDisk implements [agent.Disk].
type agentDisk struct{ *Site }

// Usage implements [agent.Disk].
func (a agentDisk) Usage() (free, total int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.free, Plenty
}

// Room implements [agent.Disk].
func (a agentDisk) Room(size int64) (need, free int64, onDisks bool) {
	free, _ = a.Usage()
	return size, free, true
}

// Has implements [agent.Disk].
func (a agentDisk) Has(_ context.Context, d digest.Digest) (bool, error) {
	return a.file(d) != nil, nil
}

// Free implements [agent.Disk].
func (a agentDisk) Free(ctx context.Context, _ int64) {
	_ = a.Reclaim(ctx, nil) // the agent looks at the free space again
}

// Reclaim implements [agent.Disk].
func (a agentDisk) Reclaim(ctx context.Context, early *meta.Early) error {
	var named sites.Set
	if err := a.Agent.Protect(&named); err != nil {
		return err
	}
	return a.Collect(ctx, meta.Collect{Early: early, InUse: named.Or(a.inUse())})
}
