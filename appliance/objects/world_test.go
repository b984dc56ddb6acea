package objects_test

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/appliance/objects"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/metatest"
)

// A node is Objects over a real database, with a log that commits at once.
type node struct {
	*objects.Objects
	t *testing.T

	follower atomic.Bool
	full     atomic.Bool  // the log refuses commands
	loads    atomic.Int64 // calls of Changed
	messages lockedText   // of the logger
}

func newNode(t *testing.T, change ...func(*objects.Config)) *node {
	t.Helper()
	n := &node{t: t}
	dir, err := datadir.Open(t.TempDir())
	n.must(err)
	t.Cleanup(func() { n.must(dir.Close()) })
	store := metatest.OpenWith(t, metatest.Config{Before: n.refuseIfFull})
	cfg := objects.Config{
		Settings: config.Config{Node: "one", Data: dir.Path}, Live: new(config.Live), Dir: dir,
		Log: slog.New(slog.NewTextHandler(&n.messages, nil)), Cluster: n, Now: time.Now,
		Meta: store, Addr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 5000},
		Facts: facts{store.DB}, Changed: func(_, _ *objects.Effective) { n.loads.Add(1) },
		Check: func(resource.Document) error { return nil }, Activity: store.Changed,
		WebhookWarning: func(context.Context, resource.Webhook, objects.WebhookChange) string { return "" },
	}
	for _, c := range change {
		c(&cfg)
	}
	cfg.Live.Set(cfg.Settings)
	n.start(cfg)
	return n
}

// start replaces the Objects, as a restart does.
func (n *node) start(cfg objects.Config) {
	n.t.Helper()
	n.Objects = objects.New(cfg)
	n.must(n.Init(n.t.Context(), nil))
}

// run calls Run until the test ends. The test must run in a bubble of synctest.
func (n *node) run() {
	done := make(chan error)
	go func() { done <- n.Run(n.t.Context()) }()
	n.t.Cleanup(func() { n.must(<-done) })
}

func (n *node) Leading() bool          { return !n.follower.Load() }
func (*node) Spread(context.Context)   {}
func (*node) FollowedElsewhere() error { return nil }

func (n *node) refuseIfFull(context.Context) error {
	if n.full.Load() {
		return meta.ErrFull
	}
	return nil
}

func (n *node) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

// object returns a JSON document. name is NAMESPACE/NAME for a kind with namespaces.
func object(kind, name, spec string) string {
	k, _ := resource.KindOf(kind)
	namespace, name := k.Place(name)
	return fmt.Sprintf(`{"apiVersion": %q, "kind": %q, "metadata": {"namespace": %q, "name": %q}, "spec": %s}`,
		k.APIVersion(), kind, namespace, name, spec)
}

// apply applies an object as a user of this node does.
func (n *node) apply(kind, name, spec string) api.Applied {
	n.t.Helper()
	applied, err := n.Operator().ApplyObject(n.t.Context(), api.ApplyRequest{Document: object(kind, name, spec)}, "")
	n.must(err)
	return applied
}

// delete deletes an object as a user of this node does.
func (n *node) delete(kind, name string) {
	n.t.Helper()
	n.must(n.Operator().DeleteObject(n.t.Context(), api.ObjectName{Kind: kind, Name: name}, ""))
}

// store only writes an object to the metadata, as another node does.
func (n *node) store(kind, name, spec string) {
	n.t.Helper()
	r := meta.Resource{Kind: kind, Name: name, Doc: []byte(object(kind, name, spec))}
	_, err := n.Meta.PutResource(n.t.Context(), r)
	n.must(err)
}

// facts are those of a node without problems.
type facts struct{ db *meta.DB }

func (facts) Config(_ []byte, since resource.Since) (resource.ConfigFacts, error) {
	return resource.ConfigFacts{Serving: true, Since: since}, nil
}

func (facts) Pruner(_ []byte, since resource.Since) (resource.PrunerFacts, error) {
	return resource.PrunerFacts{Since: since}, nil
}

func (facts) Image([]byte) (resource.ImageFacts, error)      { return resource.ImageFacts{}, nil }
func (facts) Webhook([]byte) (resource.WebhookStatus, error) { return resource.WebhookStatus{}, nil }
func (f facts) Key() any                                     { return f.db.ResourceGeneration() }

// lockedText is a [strings.Builder] that is safe for concurrent use.
type lockedText struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *lockedText) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *lockedText) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}
