package node_test

import (
	"bytes"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/opencontainers/go-digest"
	collectorv1 "go.opentelemetry.io/proto/otlp/collector/trace/v1"
	tracev1 "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/trace"
	"skerry.dev/skerry/test/faketime"
)

// A traceReceiver takes traces by OTLP over HTTP.
type traceReceiver struct {
	mu    sync.Mutex
	raw   bytes.Buffer
	spans map[string]*tracev1.Span // by ID
}

// traced starts a receiver, and returns a tracer for it. close exports what is left.
func traced(t *testing.T) (r *traceReceiver, tracer *trace.Tracer, end func()) {
	t.Helper()
	r = &traceReceiver{spans: map[string]*tracev1.Span{}}
	s := faketime.NewServer(r)
	atEnd(t, s.Close)
	t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", s.URL)
	t.Setenv("OTEL_SERVICE_NAME", "registry-of-the-plant")
	tracer = trace.Open(t.Context(), os.Getenv, "1", slog.New(slog.NewTextHandler(t.Output(), nil)))
	return r, tracer, func() {
		if err := tracer.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// ServeHTTP implements [http.Handler].
func (r *traceReceiver) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	r.mu.Lock()
	defer r.mu.Unlock()
	b, err := io.ReadAll(q.Body)
	var batch collectorv1.ExportTraceServiceRequest
	if err != nil || q.URL.Path != "/v1/traces" || proto.Unmarshal(b, &batch) != nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	r.raw.Write(b)
	for _, resource := range batch.GetResourceSpans() {
		for _, scope := range resource.GetScopeSpans() {
			for _, s := range scope.GetSpans() {
				r.spans[string(s.GetSpanId())] = s
			}
		}
	}
}

// steps returns the spans of a trace, each with those above it. A request to another server is called "ask".
func (r *traceReceiver) steps(id string) (all []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, s := range r.spans {
		if fmt.Sprintf("%x", s.GetTraceId()) != id {
			continue
		}
		var names []string
		for ; s != nil; s = r.spans[string(s.GetParentSpanId())] {
			name := s.GetName()
			if s.GetKind() == tracev1.Span_SPAN_KIND_CLIENT {
				name = "ask"
			}
			names = append(names, name)
		}
		slices.Reverse(names)
		all = append(all, strings.Join(names, " > "))
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// has fails the test if the trace lacks a step.
func (r *traceReceiver) has(t *testing.T, id string, want ...string) {
	t.Helper()
	all := r.steps(id)
	for _, w := range want {
		if !slices.Contains(all, w) {
			t.Errorf("no step %s in\n%s", w, strings.Join(all, "\n"))
		}
	}
}

func traceID(n int) string { return fmt.Sprintf("%032x", n) }

// within returns the header that makes a request part of a trace.
func withinTrace(n int) string { return "00-" + traceID(n) + "-00000000000000aa-01" }

func TestATraceFollowsARequestThroughTheCluster(t *testing.T) {
	r, tracer, end := traced(t)
	all := freeAddresses(t, 4)
	public := all[2:]
	c := startTwo(t, all[:2], func(node int, cfg *appliance.Config) {
		cfg.PeerListen, cfg.Listen, cfg.TLS, cfg.Traces = cfg.Listen, public[node], config.TLSOff, tracer
	})
	ask := func(trace, node int, method, path string, body []byte) string {
		req, err := http.NewRequestWithContext(t.Context(), method, "http://"+public[node]+path, bytes.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		req.SetBasicAuth("admin", c.password)
		req.Header.Set("Traceparent", withinTrace(trace))
		req.Header.Set("Content-Type", manifestType)
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		_ = resp.Body.Close()
		if resp.StatusCode/100 != 2 {
			t.Fatalf("%s %s: %s", method, path, resp.Status)
		}
		return strings.TrimPrefix(resp.Header.Get("Location"), "http://"+public[node])
	}
	content := []byte("content")
	for i := range public { // one of the nodes leads, and the other one forwards its entries
		upload := ask(1, i, http.MethodPost, "/v2/team/app/blobs/uploads/?token=hunter2", nil)
		upload += map[bool]string{true: "&", false: "?"}[strings.Contains(upload, "?")]
		ask(2, 1-i, http.MethodPut, upload+"digest="+digest.FromBytes(content).String(), content)
		ask(3, i, http.MethodPut, fmt.Sprint("/v2/team/app/manifests/", i), manifestOf(content))
	}
	for _, stop := range c.stops {
		stop()
	}
	end()
	const upload, push, entry = "PUT /v2/{name}/blobs/uploads/{id}", "PUT /v2/{name}/manifests/{reference}",
		"commit and apply a log entry"
	r.has(t, traceID(1), "POST /v2/{name}/blobs/uploads/")
	r.has(t, traceID(2), upload+" > ask > "+upload+" > "+entry)
	r.has(t, traceID(3), push+" > "+entry, push+" > "+entry+" > ask > POST /peer/v1/commands")
	for _, secret := range []string{"hunter2", c.password, "Basic"} {
		if bytes.Contains(r.raw.Bytes(), []byte(secret)) {
			t.Errorf("the traces have the secret %q", secret)
		}
	}
	for _, wanted := range []string{"registry-of-the-plant", "skerry.repository", "team/app"} {
		if !bytes.Contains(r.raw.Bytes(), []byte(wanted)) {
			t.Errorf("the traces lack %q", wanted)
		}
	}
}

func TestATraceGoesOnInTheUpstream(t *testing.T) {
	r, tracer, end := traced(t)
	far, near, l := startCacheWith(t, appliance.Config{Data: t.TempDir(), Traces: tracer}, "freshFor: 0s")
	far.putImage("org/app", "1", []byte("{}"), []byte("x"))
	var parents sync.Map
	to := l.to
	l.to = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		parents.Store(r.Header.Get("Traceparent"), true)
		to.ServeHTTP(w, r)
	})
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, near.url+"/v2/plant/org/app/manifests/1", nil)
	if err != nil {
		t.Fatal(err)
	}
	req.SetBasicAuth("admin", near.password)
	req.Header.Set("Traceparent", withinTrace(4))
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	_ = resp.Body.Close()
	near.stop()
	end()
	r.has(t, traceID(4), "GET /v2/{name}/manifests/{reference} > ask")
	passed := false
	parents.Range(func(parent, _ any) bool {
		passed = passed || strings.HasPrefix(parent.(string), "00-"+traceID(4)+"-")
		return !passed
	})
	if !passed {
		t.Error("the upstream did not get the trace")
	}
}
