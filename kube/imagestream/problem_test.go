package imagestream_test

import (
	"bytes"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"skerry.dev/skerry/kube/imagestream"
	"skerry.dev/skerry/meta"
)

// hurried returns a world whose Syncer repeats its attempts quickly.
func hurried(t *testing.T) *world {
	t.Helper()
	w := newWorld(t)
	w.again, w.probe = time.Millisecond, 200*time.Millisecond
	return w
}

// refuses waits until a change of the tag v is set aside with a problem that contains want.
func (w *world) refuses(repo meta.RepoName, want string) {
	w.t.Helper()
	w.until(string(repo)+" is refused with "+want, func() bool {
		problem, err := w.Refused(repo, "v")
		return err == nil && strings.Contains(problem, want)
	})
}

// alerting returns the value that the alert SkerryImageStreamsRefuse reads.
func (w *world) alerting() float64 { return w.gauge("skerry_imagestream_refused_changes") }

func (w *world) unresolved() float64 { return w.gauge("skerry_imagestream_unresolved_tags") }

// gauge returns a metric of the last Syncer. If it has a label, that must be "other".
func (w *world) gauge(name string) float64 {
	w.t.Helper()
	r := prometheus.NewRegistry()
	r.MustRegister(w.metrics.Collectors()...)
	families, err := r.Gather()
	w.must(err)
	for _, f := range families {
		for _, m := range f.GetMetric() {
			if f.GetName() == name && (len(m.GetLabel()) == 0 || m.GetLabel()[0].GetValue() == "other") {
				return m.GetGauge().GetValue()
			}
		}
	}
	return 0
}

func TestEveryLastingFailureIsReported(t *testing.T) {
	const remedy = "oc adm prune images"
	for name, c := range map[string]struct {
		code          int
		message, want string
	}{
		"etcd":       {500, "etcdserver: request is too large", "request is too large); delete tags"},
		"grpc":       {500, "rpc error: code = ResourceExhausted desc = trying to send message larger than max", remedy},
		"API server": {413, "", remedy},
		"full":       {500, "etcdserver: mvcc: database space exceeded", "every attempt fails: etcdserver: mvcc"},
		"webhook":    {500, `failed calling webhook "a.example"`, "every attempt fails: failed calling webhook"},
		"token":      {401, "", "every attempt fails"},
		"conflict":   {409, "", "every attempt fails"},
		"busy":       {429, "", "every attempt fails"},
		"away":       {503, "", "every attempt fails"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var log bytes.Buffer
			w := hurried(t)
			w.message, w.log = c.message, slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn})
			w.answers("imagestreammappings", "team/app", c.code)
			stop := w.run()
			one := w.push("team/app", "v", "one")
			w.refuses("team/app", c.want)
			w.until("the metric counts it", func() bool { return w.alerting() == 1 })
			if rejected, _ := w.metrics.Stuck(); rejected != 1 {
				t.Errorf("the status counts %d rejected changes, want 1", rejected)
			}
			w.answers("imagestreammappings", "team/app", 0)
			w.has("team/app", "v", one)
			w.until("the metric is 0 again", func() bool { return w.alerting() == 0 })
			stop()
			if strings.Count(log.String(), c.want) != 1 {
				t.Errorf("the log must have %q once:\n%s", c.want, &log)
			}
		})
	}
}

// The stream that is too large comes first in its namespace, and is refused for good.
func TestHistoryArrivesAfterALongOutage(t *testing.T) {
	w := hurried(t)
	w.answers("imagestreammappings", "team/a", http.StatusRequestEntityTooLarge)
	w.answers("imagestreammappings", "team/b", http.StatusServiceUnavailable)
	w.run()
	w.push("team/a", "v", "one")
	w.refuses("team/a", "too large")
	one := w.push("team/b", "v", "one")
	w.refuses("team/b", "every attempt fails")
	two := w.push("team/b", "v", "two")
	w.until("all are set aside", func() bool { return len(w.refused()) == 3 })
	w.answers("imagestreammappings", "team/b", 0)
	w.has("team/b", "v", two, one)
}

func TestRefusalReplacesTheOutageThatIsOver(t *testing.T) {
	w := hurried(t)
	w.answers("imagestreammappings", "team/app", http.StatusServiceUnavailable)
	w.run()
	w.push("team/app", "v", "one")
	w.refuses("team/app", "every attempt fails")
	w.answers("imagestreammappings", "team/app", http.StatusRequestEntityTooLarge)
	w.refuses("team/app", "too large")
}

func TestARefusalAlertsOnlyWhileItsProjectExists(t *testing.T) {
	w := hurried(t)
	w.with(func() { w.deleted["team"] = true })
	w.answers("imagestreammappings", "team/app", http.StatusForbidden)
	w.run()
	w.push("team/app", "v", "one")
	w.refuses("team/app", "no namespace")
	w.reuse("team")
	w.until("the new project's refusal alerts", func() bool { return w.alerting() == 1 })
	w.remove("team")
	w.refuses("team/app", "no namespace")
	w.until("the alert ends", func() bool { return w.alerting() == 0 })
}

// The first change has arrived without an answer, and the watch shows it when the Syncer no longer expects it.
func TestFailedChangesStayNewerThanTheStream(t *testing.T) {
	w := hurried(t)
	stop := w.run()
	zero := w.push("team/app", "v", "zero")
	w.has("team/app", "v", zero)
	w.answers("imagestreammappings", "team/app", http.StatusServiceUnavailable)
	one, two := w.push("team/app", "v", "one"), w.push("team/app", "v", "two")
	w.push("team/app", "a", "one") // comes first, and so is the only probe
	w.until("all are set aside", func() bool { return len(w.refused()) == 3 })
	stop()
	w.probe = time.Hour
	stop = w.run()
	w.push("team/other", "v", "zero")
	w.has("team/other", "v", zero) // so the Syncer has listed the streams
	w.tag("team/app", "v", one, zero)
	w.tag("team/app", "last", one)
	w.names("team/app", "last", one)
	stop()
	w.names("team/app", "v", two)
	w.answers("imagestreammappings", "team/app", 0)
	w.probe = 200 * time.Millisecond
	w.run()
	w.has("team/app", "v", two, one, zero)
}

// A lines is a log whose lines a test can wait for. It drops lines while it is full.
type lines chan string

func (l lines) Write(p []byte) (int, error) {
	select {
	case l <- string(p):
	default:
	}
	return len(p), nil
}

func TestRefusedListOfStreamsIsReported(t *testing.T) {
	w, log := newWorld(t), make(lines, 1)
	w.log = slog.NewTextHandler(log, nil)
	w.answers("imagestreams", "", http.StatusForbidden)
	w.run()
	w.until("the log has a line", func() bool { return len(log) > 0 })
	if line := <-log; !strings.Contains(line, "no list") {
		t.Errorf("the log has %q, want the answer of the cluster", line)
	}
	w.until("Check names the answer", func() bool {
		err := imagestream.Check(t.Context(), w.node().Cluster)
		return err != nil && strings.Contains(err.Error(), "no list")
	})
	w.answers("imagestreams", "", 0)
	w.until("Check finds nothing", func() bool { return imagestream.Check(t.Context(), w.node().Cluster) == nil })
}
