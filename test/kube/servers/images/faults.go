package main

import (
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"

	imagev1 "github.com/openshift/api/image/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/apiserver/pkg/endpoints/handlers/responsewriters"
	"k8s.io/apiserver/pkg/endpoints/request"
)

const faultsMax = 1 << 16 // bytes of a request

// A fault is an answer in place of the right one.
type fault struct {
	Verb      string `json:"verb"`      // of the API: get, list, watch, create, update, patch, delete; all when empty
	Resource  string `json:"resource"`  // with its subresource, as in imagestreams/status; all when empty
	Namespace string `json:"namespace"` // all when empty
	Status    int    `json:"status"`    // of the answer: 409, 429, 500, …; 0 gives none until the client goes
	Times     int    `json:"times"`     // how many requests it affects; all when 0
	After     bool   `json:"after"`     // do what was asked, and only then answer so
}

func (f fault) affects(i *request.RequestInfo) bool {
	resource := i.Resource
	if i.Subresource != "" {
		resource += "/" + i.Subresource
	}
	return i.IsResourceRequest && (f.Verb == "" || f.Verb == i.Verb) && (f.Resource == "" || f.Resource == resource) &&
		(f.Namespace == "" || f.Namespace == i.Namespace)
}

// faults are what tests want to go wrong now.
type faults struct {
	writes atomic.Int64 // requests so far that are not a GET

	mu      sync.Mutex // guards both
	wanted  []fault
	expired chan struct{} // closed when all watches end
}

// control is what tests talk to.
func (f *faults) control() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("PUT /faults", func(w http.ResponseWriter, r *http.Request) {
		var wanted []fault
		if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, faultsMax)).Decode(&wanted); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		f.mu.Lock()
		defer f.mu.Unlock()
		f.wanted = wanted
	})
	mux.HandleFunc("GET /writes", func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(f.writes.Load()) // whoever does not read it has gone
	})
	mux.HandleFunc("POST /expire", func(http.ResponseWriter, *http.Request) {
		f.mu.Lock()
		defer f.mu.Unlock()
		close(f.expired)
		f.expired = make(chan struct{})
	})
	return mux
}

// next takes the fault that affects a request, if any.
func (f *faults) next(i *request.RequestInfo) *fault {
	f.mu.Lock()
	defer f.mu.Unlock()
	n := slices.IndexFunc(f.wanted, func(f fault) bool { return f.affects(i) })
	if n < 0 {
		return nil
	}
	found := f.wanted[n]
	switch found.Times {
	case 0:
	case 1:
		f.wanted = slices.Delete(f.wanted, n, n+1)
	default:
		f.wanted[n].Times--
	}
	return &found
}

// wrap puts faults before everything else that a server does.
func (f *faults) wrap(
	next http.Handler, resolver request.RequestInfoResolver, codecs runtime.NegotiatedSerializer,
) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		info, err := resolver.NewRequestInfo(r)
		if err != nil {
			next.ServeHTTP(w, r)
			return
		}
		if r.Method != http.MethodGet {
			f.writes.Add(1)
		}
		fault := f.next(info)
		if fault == nil {
			next.ServeHTTP(w, r)
			return
		}
		if fault.After {
			next.ServeHTTP(&discardWriter{header: http.Header{}}, r)
		}
		resource := imagev1.Resource(info.Resource)
		switch fault.Status {
		case 0:
			<-r.Context().Done()
			panic(http.ErrAbortHandler) // closes the connection, without an answer
		case http.StatusConflict:
			err = apierrors.NewConflict(resource, info.Name, errors.New("a test wants it so"))
		case http.StatusTooManyRequests:
			err = apierrors.NewTooManyRequests("a test wants it so", 1)
		default:
			err = apierrors.NewGenericServerResponse(fault.Status, info.Verb, resource, info.Name, "a test wants it so", 0, true)
		}
		responsewriters.ErrorNegotiated(err, codecs, imagev1.GroupVersion, w, r)
	})
}

// discardWriter discards a response.
type discardWriter struct{ header http.Header }

func (w *discardWriter) Header() http.Header       { return w.header }
func (*discardWriter) Write(b []byte) (int, error) { return len(b), nil }
func (*discardWriter) WriteHeader(int)             {}

// follow passes on what w sees until watches expire; then the client has to list again.
func (f *faults) follow(w watch.Interface) watch.Interface {
	f.mu.Lock()
	defer f.mu.Unlock()
	x := &expiringWatch{Interface: w, out: make(chan watch.Event), stopped: make(chan struct{})}
	go x.run(f.expired) // ends with the client's request, which calls Stop
	return x
}

// An expiringWatch is a watch that can expire.
type expiringWatch struct {
	watch.Interface
	out     chan watch.Event
	once    sync.Once
	stopped chan struct{}
}

func (x *expiringWatch) ResultChan() <-chan watch.Event { return x.out }

func (x *expiringWatch) Stop() {
	x.once.Do(func() { close(x.stopped) })
	x.Interface.Stop()
}

func (x *expiringWatch) run(expired <-chan struct{}) {
	defer close(x.out)
	for {
		var event watch.Event
		var more bool
		select {
		case event, more = <-x.Interface.ResultChan():
			if !more {
				return
			}
		case <-expired:
			status := apierrors.NewResourceExpired("a test wants it so").Status()
			event = watch.Event{Type: watch.Error, Object: &status}
		case <-x.stopped:
			return
		}
		select {
		case x.out <- event:
		case <-x.stopped:
			return
		}
		if event.Type == watch.Error {
			return
		}
	}
}
