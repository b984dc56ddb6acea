package registry_test

import (
	"context"
	"errors"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/registry"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/metatest"
)

var errInterrupted = errors.Join(meta.ErrElection, meta.ErrUnsettled)

// An electingLog fails the next commands of writes.
type electingLog struct {
	metatest.Log
	next    []error
	applies bool // these commands take effect
}

func (l *electingLog) Propose(ctx context.Context, command []byte) ([]byte, error) {
	if len(l.next) == 0 || !meta.OutlastsElections(ctx) {
		return l.Log.Propose(ctx, command)
	}
	err := l.next[0]
	l.next = l.next[1:]
	if l.applies {
		_, _ = l.Log.Propose(ctx, command)
	}
	return nil, err
}

func withElections(t *testing.T, o *others) (*world, *electingLog) {
	t.Helper()
	log := &electingLog{}
	return newWorld(t, func(c *registry.Config) {
		log.DB = c.Meta.DB
		c.Cluster, c.Meta = o, meta.NewStore(log.DB, log, meta.StoreConfig{})
	}), log
}

func TestAnInterruptedLinkIsRepeatedBeforeTheResponse(t *testing.T) {
	o := &others{}
	w, log := withElections(t, o)
	d := digest.FromString("x").String()

	log.next = []error{errInterrupted, errInterrupted}
	w.do("POST", with(uploads, "digest", d), []byte("x")).want(201)
	log.next = []error{errInterrupted}
	w.do("POST", "/v2/c/blobs/uploads/?from=a/b&mount="+d, nil).want(201)
	w.do("GET", "/v2/c/blobs/"+d, nil).want(200)

	log.next = []error{errInterrupted, meta.ErrUnavailable}
	w.do("POST", with(uploads, "digest", d), []byte("x")).want(503).wantHead(remote.HeaderRetry, "false")
	if len(o.pins) != 1 {
		t.Fatalf("%d pins keep the blob of the first attempt", len(o.pins))
	}
	o.pins[0].Release()
}

func TestAnInterruptedManifestIsAcknowledgedOnlyIfItWasApplied(t *testing.T) {
	w, log := withElections(t, &others{})
	w.pushImage("c", "v1")
	w.pushImage("c", "v1") // the first repeated push has an extra command
	m := w.image("a/b", "v1")
	for _, reference := range []string{digest.FromBytes(m).String(), "v1"} {
		path := "/v2/a/b/manifests/" + reference
		put := func(applies bool) answer {
			log.next, log.applies = []error{errInterrupted}, applies
			return w.do("PUT", path, m, typed)
		}
		put(false).want(503).wantHead(remote.HeaderRetry, "true")
		w.do("GET", path, nil).want(404)
		put(true).want(201)
		put(false).want(503) // the earlier push is no proof
	}
}

func TestANewUploadWaitsForALeader(t *testing.T) {
	o := &others{}
	w := newWorld(t, func(c *registry.Config) { c.Cluster, c.Changeable = o, func() error { return errAway } })
	w.do("POST", uploads, nil).want(202)
	o.confirm = func() error { return errAway }
	w.do("POST", uploads, nil).want(503).wantHead(remote.HeaderRetry, "false")
}

func TestANodeCatchesUpBeforeItRejectsAPush(t *testing.T) {
	o := &others{}
	w := withOthers(t, o)
	elsewhere := &world{t: t, meta: w.meta, blobs: w.blobs}
	elsewhere.serve(registry.Handler)
	d := digest.FromString("x")
	o.confirm = func() error {
		elsewhere.do("POST", with(uploads, "digest", d.String()), []byte("x")).want(201)
		return nil
	}
	w.do("POST", "/v2/c/blobs/uploads/?from=a/b&mount="+d.String(), nil).want(201)

	_, err := w.blobs.Remove(t.Context(), d, func() (bool, error) { return false, nil })
	w.must(err)
	w.do("HEAD", "/v2/a/b/blobs/"+d.String(), nil).want(200)

	w.pushImage("team/app", "v1")
	w.quotas(meta.Quota{Name: "small", Namespace: "team", Bytes: 1})
	w.do("POST", "/v2/team/app/blobs/uploads/", nil).want(403)
	o.confirm = func() error { return w.meta.SetQuotas(t.Context(), nil, "") }
	w.do("POST", "/v2/team/app/blobs/uploads/", nil).want(202)
}
