package scans_test

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/images/catalog"
	"skerry.dev/skerry/appliance/registry"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/metatest"
)

// A gateWorld has its Scanner in the metadata, and serves pulls with the real handler.
type gateWorld struct {
	*world
	log        *journal
	registry   http.Handler
	noQuorum   atomic.Bool
	clockError atomic.Int64 // a time.Duration
}

// A journal is a log that keeps its commands. So each prefix of it is a backup.
type journal struct {
	metatest.Log
	mu       sync.Mutex
	commands [][]byte
}

func (j *journal) Propose(ctx context.Context, command []byte) ([]byte, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	result, err := j.Log.Propose(ctx, command)
	if err == nil {
		j.commands = append(j.commands, command)
	}
	return result, err
}

func (j *journal) applied() [][]byte {
	j.mu.Lock()
	defer j.mu.Unlock()
	return slices.Clone(j.commands)
}

// machines lets every caller pull, without further rights.
type machines struct{}

func (machines) Authorize(http.ResponseWriter, *http.Request, ...registry.Access) (registry.Caller, error) {
	return registry.Caller{Name: "machine"}, nil
}

func newGateWorld(t testing.TB) *gateWorld {
	w := &gateWorld{world: newWorld(t)}
	w.cfg.Now = func() time.Time { return time.Now().Add(time.Duration(w.clockError.Load())) }
	w.cfg.Spec = func() (resource.ScannerSpec, error) {
		r, err := w.store.Resource(resource.ScannerKind, "", resource.SingleName)
		if err != nil {
			return resource.ScannerSpec{}, api.ErrNoScanner
		}
		return resource.ReadScanner(r.Doc)
	}
	w.openStore(nil)
	return w
}

// openStore restarts the node with new metadata, to which it applies some commands first.
func (w *gateWorld) openStore(commands [][]byte) {
	w.stop()
	db := metatest.Open(w).DB
	w.Cleanup(func() { w.stop() })
	w.log = &journal{DB: db, Before: func(context.Context) error {
		if w.noQuorum.Load() {
			return errors.New("no quorum")
		}
		return nil
	}}
	for _, c := range commands {
		_, err := w.log.Propose(w.Context(), c)
		w.must(err)
	}
	w.store = meta.NewStore(db, w.log, meta.StoreConfig{})
	w.cfg.Meta, w.cfg.Resolve = w.store, catalog.New(catalog.Config{Meta: w.store}).Resolve
	var err error
	w.registry, err = registry.Handler(w.Context(), registry.Config{
		Meta: w.store, Blobs: struct{ registry.Blobs }{}, Secret: "secret", Auth: machines{},
	})
	w.must(err)
	w.restart()
}

// putScanner stores the Scanner, or deletes it if spec is nil.
func (w *gateWorld) putScanner(spec *resource.ScannerSpec) {
	if spec == nil {
		if err := w.store.DeleteResource(w.Context(), resource.ScannerKind, "", resource.SingleName); !meta.Absent(err) {
			w.must(err)
		}
		return
	}
	spec.Database, spec.Node = "db:2", "a"
	doc, err := json.Marshal(resource.ScannerObject{Spec: *spec})
	w.must(err)
	_, err = w.store.PutResource(w.Context(),
		meta.Resource{Kind: resource.ScannerKind, Name: resource.SingleName, Doc: doc})
	w.must(err)
}

// apply is putScanner with all that the control API does afterwards.
func (w *gateWorld) apply(spec *resource.ScannerSpec) {
	w.putScanner(spec)
	w.must(admission.SyncGate(w.Context(), w.store, maps.All(map[string]resource.Upstream(nil))))
	w.service.ObjectsChanged()
}

// removeDeleted makes all deletions final.
func (w *gateWorld) removeDeleted() {
	_, err := w.store.Collect(w.Context(), meta.Collect{Now: true})
	w.must(err)
}

// pull requests the manifest REPOSITORY:TAG or REPOSITORY@DIGEST.
func (w *gateWorld) pull(name string) *httptest.ResponseRecorder {
	at := strings.IndexAny(name, ":@")
	response := httptest.NewRecorder()
	w.registry.ServeHTTP(response,
		httptest.NewRequestWithContext(w.Context(), http.MethodGet, "/v2/"+name[:at]+"/manifests/"+name[at+1:], nil))
	return response
}
