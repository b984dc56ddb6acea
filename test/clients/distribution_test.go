//go:build clients

package clients

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
)

// distribution starts the registry that most others are made of, and returns how it is reached.
func distribution(t *testing.T) *http.Transport {
	t.Helper()
	return distributionIn(t, home(t))
}

// distributionIn starts one with a directory of its own: its data is in dir/data.
func distributionIn(t *testing.T, dir string) *http.Transport {
	t.Helper()
	socket, config := dir+"/socket", dir+"/config.yml"
	if err := os.WriteFile(config, fmt.Appendf(nil, distributionConfig, dir, socket), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("registry", "serve", config)
	var log strings.Builder
	cmd.Stdout, cmd.Stderr = &log, &log
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait() // ended by us
		if t.Failed() {
			t.Logf("log of distribution's registry:\n%s", &log)
		}
	})
	awaitFile(t, socket)
	return &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", socket)
	}}
}

const distributionConfig = `version: 0.1
log: {level: error, accesslog: {disabled: true}}
storage: {filesystem: {rootdirectory: %s/data}}
http: {net: unix, addr: %s, secret: test}
`
