package apiserver_test

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"

	"skerry.dev/skerry/kube/apiserver"
)

// A user may do everything, except in the namespace "closed".
type user struct{}

func (user) String() string   { return "ann" }
func (user) Groups() []string { return nil }
func (user) Allow(_ context.Context, _ apiserver.Verb, repository string) error {
	if strings.HasPrefix(repository, "closed/") {
		return apiserver.ErrForbidden
	}
	return nil
}

const configMapSchema = `{"ConfigMap":{"type":"object","properties":{` +
	`"apiVersion":{"type":"string"},"kind":{"type":"string"},"metadata":{"type":"object"},` +
	`"data":{"type":"object","additionalProperties":{"type":"string"}}},` +
	`"x-kubernetes-group-version-kind":[{"group":"","version":"v1","kind":"ConfigMap"}]}}`

// A world is an API server with ConfigMaps in memory.
type world struct {
	*testing.T
	server *httptest.Server
	done   chan struct{}
	rows   atomic.Int64 // how often a row was made

	mu      sync.Mutex
	version int
	objects map[apiserver.Key]*corev1.ConfigMap
	changes *watch.Broadcaster
	told    []string // to Config.Changed
}

func newWorld(t *testing.T) *world {
	t.Helper()
	w := &world{
		T: t, done: make(chan struct{}), objects: map[apiserver.Key]*corev1.ConfigMap{},
		changes: watch.NewBroadcaster(100, watch.WaitIfChannelFull),
	}
	maps := apiserver.Resource{
		Version: "v1", Name: "configmaps", Singular: "configmap", Kind: "ConfigMap", ShortNames: []string{"cm"},
		Namespaced: true, New: func() runtime.Object { return new(corev1.ConfigMap) },
		Columns: []metav1.TableColumnDefinition{{Name: "Name", Type: "string"}, {Name: "Keys", Type: "integer"}},
		Row: func(o runtime.Object) []any {
			w.rows.Add(1)
			m := o.(*corev1.ConfigMap)
			return []any{m.Name, len(m.Data)}
		},
		Get: w.get, List: w.list, Watch: w.watch, Create: w.create, Update: w.update, Delete: w.delete,
	}
	w.server = httptest.NewServer(apiserver.Handler(apiserver.Config{
		Schemas:   map[string][]byte{"v1": []byte(configMapSchema)},
		Resources: []apiserver.Resource{maps}, Version: "test", Done: w.done, Log: slog.New(slog.DiscardHandler),
		User: func(r *http.Request) (apiserver.User, error) {
			if r.Header.Get("Authorization") == "Bearer wrong" {
				return nil, apierrors.NewUnauthorized("wrong token")
			}
			return user{}, nil
		},
		Changed: func(r *http.Request, _ apiserver.User, _ error) {
			w.mu.Lock()
			defer w.mu.Unlock()
			w.told = append(w.told, r.URL.Path)
		},
	}))
	t.Cleanup(w.server.Close)
	t.Cleanup(w.changes.Shutdown)
	return w
}

func (w *world) put(m *corev1.ConfigMap, e watch.EventType) *corev1.ConfigMap {
	w.version++
	m = m.DeepCopy()
	m.ResourceVersion = strconv.Itoa(w.version)
	key := apiserver.Key{Namespace: m.Namespace, Name: m.Name}
	if e == watch.Deleted {
		delete(w.objects, key)
	} else {
		w.objects[key] = m
	}
	_ = w.changes.Action(e, &apiserver.Shared{Object: m})
	return m
}

func (w *world) get(ctx context.Context, k apiserver.Key) (runtime.Object, error) {
	r := corev1.Resource("configmaps")
	if err := apiserver.Authorize(ctx, apiserver.VerbGet, k.Namespace+"/"+k.Name, r, k); err != nil {
		return nil, err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if m := w.objects[k]; m != nil {
		return m, nil
	}
	return nil, apierrors.NewNotFound(r, k.Name)
}

func (w *world) list(_ context.Context, namespace string, o apiserver.ListOptions) (runtime.Object, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if o.Fields != nil {
		return nil, errors.New("the disk is broken")
	}
	list := &corev1.ConfigMapList{ResourceVersion: strconv.Itoa(w.version)}
	for _, m := range w.objects {
		if (namespace == "" || m.Namespace == namespace) && o.Matches(m) && m.Name > o.Continue {
			list.Items = append(list.Items, *m)
		}
	}
	slices.SortFunc(list.Items, func(a, b corev1.ConfigMap) int { return strings.Compare(a.Name, b.Name) })
	if o.Limit > 0 && int64(len(list.Items)) > o.Limit {
		list.Items = list.Items[:o.Limit]
		list.Continue = list.Items[o.Limit-1].Name
	}
	return list, nil
}

func (w *world) watch(_ context.Context, _ string, o apiserver.ListOptions) (watch.Interface, error) {
	if o.ResourceVersion == "old" {
		return nil, apierrors.NewResourceExpired("this version is too old")
	}
	return w.changes.Watch()
}

func (w *world) create(
	_ context.Context, _ string, obj runtime.Object, o apiserver.WriteOptions,
) (runtime.Object, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	m := obj.(*corev1.ConfigMap)
	if w.objects[apiserver.Key{Namespace: m.Namespace, Name: m.Name}] != nil {
		return nil, apierrors.NewAlreadyExists(corev1.Resource("configmaps"), m.Name)
	}
	if o.DryRun {
		return m, nil
	}
	m.UID = types.UID("uid-" + m.Name)
	m.CreationTimestamp = metav1.NewTime(time.Unix(1e9, 0))
	return w.put(m, watch.Added), nil
}

func (w *world) update(
	_ context.Context, k apiserver.Key, change func(runtime.Object) (runtime.Object, error), o apiserver.WriteOptions,
) (runtime.Object, bool, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	var old runtime.Object
	event := watch.Added
	if m := w.objects[k]; m != nil {
		old, event = m, watch.Modified
	}
	obj, err := change(old)
	if err != nil || o.DryRun {
		return obj, false, err
	}
	return w.put(obj.(*corev1.ConfigMap), event), old == nil, nil
}

func (w *world) delete(_ context.Context, k apiserver.Key, o apiserver.WriteOptions) (runtime.Object, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	r := corev1.Resource("configmaps")
	m := w.objects[k]
	if m == nil {
		return nil, apierrors.NewNotFound(r, k.Name)
	}
	if err := o.Check(r, m); err != nil || o.DryRun {
		return m, err
	}
	return w.put(m, watch.Deleted), nil
}

// An exchange is a request and what its answer must have.
type exchange struct {
	method, path string
	accept, kind string // the media types
	body         string
	status       int
	has          []string
}

// do sends a request and checks the answer.
func (w *world) do(x exchange) {
	w.Helper()
	req, err := http.NewRequestWithContext(w.Context(), x.method, w.server.URL+x.path, strings.NewReader(x.body))
	if err != nil {
		w.Fatal(err)
	}
	req.Header.Set("Accept", x.accept)
	req.Header.Set("Content-Type", x.kind)
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		w.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		w.Fatal(err)
	}
	got := string(body) + resp.Header.Get("Content-Type") + resp.Header.Get("Warning")
	if resp.StatusCode != x.status {
		w.Errorf("%s %s: status %d, want %d: %s", x.method, x.path, resp.StatusCode, x.status, got)
	}
	for _, want := range x.has {
		if !strings.Contains(got, want) {
			w.Errorf("%s %s: no %s in %s", x.method, x.path, want, got)
		}
	}
}
