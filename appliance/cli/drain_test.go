package cli_test

import (
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/test/await"
)

// If the registry stops during a push, the running upload can still commit. Meanwhile /readyz fails, and new requests
// are refused.
func TestAStopLetsAnUploadFinish(t *testing.T) {
	p := launch(t, filepath.Join(t.TempDir(), "data"), nil, "--drain-timeout", "20s")
	up := p.open("drain/app")
	up.begin()
	p.signal(syscall.SIGTERM)
	p.eventually("readiness says no", func() bool {
		status, _, _ := p.do(http.MethodGet, "/readyz", nil)
		return status == http.StatusServiceUnavailable
	})
	if status, _, _ := p.do(http.MethodGet, "/livez", nil); status != http.StatusOK {
		t.Errorf("liveness: status %d while it drains", status)
	}
	if status, _, _ := p.do(http.MethodGet, "/v2/_token", nil); status != http.StatusOK {
		t.Errorf("a token for the rest of the push: status %d", status)
	}
	for _, path := range []string{"/v2/", "/v2/drain/app/tags/list", "/apis/skerry.dev/v1/status"} {
		status, head, body := p.do(http.MethodGet, path, nil)
		if status != http.StatusServiceUnavailable || head.Get("Retry-After") == "" || !strings.Contains(body, "try again") {
			t.Errorf("new request %s: status %d, Retry-After %q, %s", path, status, head.Get("Retry-After"), body)
		}
	}
	status, _, _ := p.do(http.MethodPost, "/v2/drain/app/blobs/uploads/", nil)
	if status != http.StatusServiceUnavailable {
		t.Errorf("new upload: status %d", status)
	}
	up.send(" second")
	if status := up.end(); status != http.StatusAccepted {
		t.Errorf("the upload's PATCH: status %d", status)
	}
	<-time.After(300 * time.Millisecond) // the client computes its digest
	d := digest.FromString(block + " second").String()
	if status, _, body := p.do(http.MethodPut, up.location+"?digest="+d, nil); status != http.StatusCreated {
		t.Errorf("the upload's commit: status %d: %s", status, body)
	}
	if err := p.ended(); err != nil {
		t.Errorf("end: %v", err)
	}
	p = launch(t, p.data, nil)
	if _, _, got := p.do(http.MethodGet, "/v2/drain/app/blobs/"+d, nil); got != block+" second" {
		t.Errorf("after the restart: %d bytes", len(got))
	}
}

// The registry cuts off an upload at the drain timeout. After the restart, the client can resume the upload.
func TestAnUploadThatIsCutCanBeResumed(t *testing.T) {
	p := launch(t, filepath.Join(t.TempDir(), "data"), nil, "--drain-timeout", "300ms")
	up := p.open("drain/app")
	up.begin()
	up.send("XYZ") // too small to be written to the disk yet
	began := time.Now()
	p.signal(syscall.SIGTERM)
	if err := p.ended(); err != nil {
		t.Errorf("end: %v", err)
	}
	if took := time.Since(began); took >= 30*time.Second { // the default
		t.Errorf("it took %s to stop", took)
	}
	if !strings.Contains(p.log.String(), `msg="requests were cut off" public_requests=1`) {
		t.Error("the log does not say that a request was cut off")
	}
	p = launch(t, p.data, nil)
	up.p = p
	if got, want := up.has(), fmt.Sprintf("0-%d", len(block)+2); got != want {
		t.Fatalf("after the restart the upload has %q", got)
	}
	d := digest.FromString(block + "XYZ second").String()
	status, _, body := p.do(http.MethodPut, up.location+"?digest="+d, strings.NewReader(" second"))
	if status != http.StatusCreated {
		t.Errorf("commit: status %d: %s", status, body)
	}
}

// An operator who sends a second signal does not want to wait for the drain.
func TestASecondSignalEndsAtOnce(t *testing.T) {
	p := launch(t, filepath.Join(t.TempDir(), "data"), nil, "--drain-timeout", "1h")
	up := p.open("drain/app")
	up.begin()
	p.signal(syscall.SIGTERM)
	p.eventually("it drains", func() bool {
		status, _, _ := p.do(http.MethodGet, "/readyz", nil)
		return status == http.StatusServiceUnavailable
	})
	p.signal(syscall.SIGTERM)
	err := p.ended()
	var exit *exec.ExitError
	if !errors.As(err, &exit) || exit.Sys().(syscall.WaitStatus).Signal() != syscall.SIGTERM {
		t.Errorf("end: %v, want by SIGTERM", err)
	}
	p = launch(t, p.data, nil)
	up.p = p
	if got, want := up.has(), fmt.Sprintf("0-%d", len(block)-1); got != want {
		t.Errorf("after the restart the upload has %q", got)
	}
}

// Supervisors count every exit code other than 0 as a failure.
func TestAStopWhileStartingIsNoFailure(t *testing.T) {
	t.Parallel()
	peers := await.OwnAddresses(t, 2)
	p := spawn(t, t.TempDir(), nil, "--tls", "self", "--listen", "127.0.0.1:0", "--peers", strings.Join(peers, ","),
		"--cluster-secret", rand.Text()+rand.Text())
	p.eventually("it looks for others", func() bool { return strings.Contains(p.log.String(), "looking for a cluster") })
	p.signal(syscall.SIGTERM)
	if err := p.ended(); err != nil {
		t.Errorf("it ended with %v", err)
	}
}

// Without running requests, a stop must not wait for the drain timeout.
func TestAnIdleStopIsQuick(t *testing.T) {
	var took time.Duration
	for range 5 { // a busy machine delays some stops, a timer delays all
		p := launch(t, filepath.Join(t.TempDir(), "data"), nil)
		began := time.Now()
		p.signal(syscall.SIGTERM)
		if err := p.ended(); err != nil {
			t.Fatalf("end: %v", err)
		}
		if took = time.Since(began); took < 2*time.Second {
			return
		}
	}
	t.Errorf("it took %s", took)
}
