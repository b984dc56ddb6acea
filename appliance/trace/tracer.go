package trace

import (
	"context"
	"log/slog"
	"net/http"
	"strings"
	"time"

	"go.opentelemetry.io/contrib/exporters/autoexport"
	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/sdk/resource"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	oteltrace "go.opentelemetry.io/otel/trace"
	"golang.org/x/time/rate"
)

const (
	// scope is the name of this program in its spans.
	scope = "skerry.dev/skerry"
	// closeMax is how long [Tracer.Close] waits for the receiver of the traces.
	closeMax = 5 * time.Second
	// failuresEvery is the minimum time between two log messages about the export.
	failuresEvery = time.Minute
)

// A Tracer traces requests. A nil Tracer traces nothing. It is safe for concurrent use.
type Tracer struct {
	provider *sdktrace.TracerProvider
	tracer   oteltrace.Tracer
}

// Open returns the Tracer that the OTEL_ variables ask for, or nil if they ask for none. env returns the value of a
// variable. If a value is invalid, Open writes a warning to log and returns nil, as the specification demands. The
// caller must close the Tracer.
func Open(ctx context.Context, env func(string) string, version string, log *slog.Logger) *Tracer {
	if !wanted(env) {
		return nil
	}
	exporter, err := autoexport.NewSpanExporter(ctx)
	if err != nil {
		log.WarnContext(ctx, "requests are not traced; check OTEL_TRACES_EXPORTER and OTEL_EXPORTER_OTLP_PROTOCOL",
			"err", err)
		return nil
	}
	about, err := resource.New(ctx, resource.WithTelemetrySDK(), resource.WithHost(), resource.WithAttributes(
		attribute.String("service.name", "skerry"), attribute.String("service.version", version),
	), resource.WithFromEnv())
	if err != nil { // the rest is usable
		log.WarnContext(ctx, "traces lack attributes; check OTEL_RESOURCE_ATTRIBUTES", "err", err)
	}
	failures := rate.Sometimes{Interval: failuresEvery}
	otel.SetErrorHandler(otel.ErrorHandlerFunc(func(err error) {
		failures.Do(func() { log.WarnContext(ctx, "traces not exported", "err", err) })
	}))
	p := sdktrace.NewTracerProvider(sdktrace.WithBatcher(exporter), sdktrace.WithResource(about))
	return &Tracer{p, p.Tracer(scope)}
}

// wanted reports whether the variables ask for traces.
func wanted(env func(string) string) bool {
	switch exporter := env("OTEL_TRACES_EXPORTER"); {
	case strings.EqualFold(env("OTEL_SDK_DISABLED"), "true"), exporter == "none":
		return false
	case exporter != "":
		return true
	}
	return env("OTEL_EXPORTER_OTLP_ENDPOINT")+env("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT") != ""
}

// Close exports the last spans.
func (t *Tracer) Close() error {
	if t == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), closeMax)
	defer cancel()
	return t.provider.Shutdown(ctx)
}

// Handler serves h, and records a span for each request. It continues the trace in the header traceparent. describe
// returns the route of a request, such as /v2/{name}/tags/list, and its repository. Requests without a route are not
// traced.
func (t *Tracer) Handler(h http.Handler, describe func(*http.Request) (route, repository string)) http.Handler {
	if t == nil {
		return h
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		route, repository := describe(r)
		if route == "" {
			h.ServeHTTP(w, r)
			return
		}
		ctx := propagation.TraceContext{}.Extract(r.Context(), propagation.HeaderCarrier(r.Header))
		ctx, s := t.tracer.Start(ctx, method(r)+" "+route, oteltrace.WithSpanKind(oteltrace.SpanKindServer))
		span, seen := Span{s}, &statusRecorder{ResponseWriter: w}
		defer func() { span.answered(seen.status) }()
		s.SetAttributes(attribute.String("http.request.method", method(r)), attribute.String("http.route", route))
		if repository != "" {
			s.SetAttributes(attribute.String("skerry.repository", repository))
		}
		h.ServeHTTP(seen, r.WithContext(ctx))
	})
}
