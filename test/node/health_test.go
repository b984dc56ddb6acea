package node_test

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/test/faketime"
	"skerry.dev/skerry/tls/tlstest"
)

func TestALayerThatTheScrubMissesIsCritical(t *testing.T) {
	faketime.Parallel(t)
	const findings = "skerry_health_findings"
	n := startWithMetrics(t, appliance.Config{})
	content := []byte("this file will be deleted")
	n.push("team/app", "1", content)
	before := n.metric(findings, "level", "critical") // not 0 if the data directory is in memory
	hex := strings.TrimPrefix(digestOf(content), "sha256:")
	if err := os.Remove(filepath.Join(n.data, "storage", "blobs", "sha256", hex[:2], hex)); err != nil {
		t.Fatal(err)
	}
	n.want(http.StatusOK, http.MethodPost, "/apis/skerry.dev/v1/scrub", "application/json", []byte("{}"))
	got := n.metric(findings, "level", "critical")
	if got != before+1 || !strings.Contains(n.status(), `"image":"team/app:1"`) {
		t.Errorf("%v critical findings, and %v before; the status is %s", got, before, n.status())
	}
	n.push("team/app", "1", content)
	if got := n.metric(findings, "level", "critical"); got != before {
		t.Errorf("%v critical findings after a new push, want %v", got, before)
	}
}

func TestACertificateDoesNotExpireByADoubtfulClock(t *testing.T) {
	t.Parallel() // fake time has no monotonic clock
	var step atomic.Uint64
	cert, key := tlstest.SelfSigned(t, tlstest.Template("site", "localhost", "127.0.0.1")).Write(t, t.TempDir(), "tls")
	n := startWithMetrics(t, appliance.Config{
		TLS: config.TLSFiles, TLSCert: cert, TLSKey: key,
		Clock: func() time.Time { return steppedForward(time.Now(), step.Load()) },
	})
	n.reaches(1, "skerry_health_service", "of", "pulls", "answer", "yes")

	step.Store(2 * 365 * 24 * 3600)
	n.reaches(1, "skerry_health_service", "of", "pulls", "answer", "unknown")

	succeeds(t, "the clock is accepted", func() error { return n.a.Parts().Cluster.AcceptClock(t.Context(), "admin") })
	n.reaches(1, "skerry_health_service", "of", "pulls", "answer", "no")
	n.reaches(1, "skerry_health_problems", "level", "critical", "reason", "CertificateExpired")
}
