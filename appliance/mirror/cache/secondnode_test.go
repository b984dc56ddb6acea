package cache_test

import (
	"context"
	"net/http"
	"time"

	"skerry.dev/skerry/appliance/registry"
	"skerry.dev/skerry/meta"
)

// atCutOffNode sends the requests of do to a second node, which cannot reach the upstream. The first node fetches.
func (f *factory) atCutOffNode(do func()) {
	noLine := new(fakeRegistry)
	noLine.away.Store(true)

	first := f.handler
	f.handler = f.newHandler(secondOrigins{f.newCache(noLine)}, secondNode{first: first})
	do()
	f.handler = first
}

type secondOrigins struct{ registry.Origins }

func (secondOrigins) Node(context.Context, meta.RepoName) string { return "first" }

// losingOrigins notices at a time that the first node is gone.
type losingOrigins struct {
	registry.Origins
	at time.Time
}

func (o losingOrigins) Node(context.Context, meta.RepoName) string {
	if time.Now().Before(o.at) {
		return "first"
	}
	return "second"
}

// secondNode has the part of [registry.Cluster] that pulls need.
type secondNode struct {
	registry.Cluster
	first http.Handler // nil if that node is unreachable
}

func (secondNode) Node() string                              { return "second" }
func (secondNode) ConfirmRead(context.Context) (bool, error) { return false, nil }

func (s secondNode) Forward(w http.ResponseWriter, r *http.Request, _ string) error {
	if s.first == nil {
		return meta.ErrNotFound
	}

	s.first.ServeHTTP(w, r)
	return nil
}
