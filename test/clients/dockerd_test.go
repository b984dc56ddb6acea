//go:build clients

package clients

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
)

// dockerd starts a Docker daemon of the test's own, which takes the directory etc of the box for /etc/docker: a test
// may put daemon.json and certs.d into it. The docker commands of the box use the daemon from then on.
func (b *box) dockerd(etc string) {
	b.t.Helper()
	socket := b.path("d.sock")
	// The daemon would use the containerd of this machine if that runs.
	const script = `mount --bind "$1" /etc/docker
[ ! -d /run/containerd ] || mount -t tmpfs tmpfs /run/containerd
shift
exec "$@"`
	name, args := asRoot("unshare", "--mount", "sh", "-euc", script, "sh", b.mkdir(etc),
		"dockerd", "--storage-driver", "vfs", "--bridge", "none", "--iptables=false", "--ip6tables=false",
		"--data-root", b.path("dockerd/data"), "--exec-root", b.path("dockerd/exec"), "--pidfile", b.path("dockerd/pid"),
		"--host", "unix://"+socket, "--group", fmt.Sprint(os.Getgid()))
	ctx, cancel := context.WithCancel(context.Background())
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Env = append(b.env[:len(b.env):len(b.env)], "SSL_CERT_FILE=") // it has certs.d
	cmd.Dir = b.home
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = patience
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	var log strings.Builder
	cmd.Stdout, cmd.Stderr = &log, &log
	if err := cmd.Start(); err != nil {
		b.t.Fatal(err)
	}
	b.t.Cleanup(func() {
		cancel()
		_ = cmd.Wait() // ended by us
		if b.t.Failed() {
			b.t.Logf("log of dockerd:\n%s", &log)
		}
		name, args := asRoot("rm", "-rf", b.path("dockerd"), socket)
		if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
			b.t.Errorf("remove dockerd's files: %v\n%s", err, out)
		}
	})
	b.env = append(b.env, "DOCKER_HOST=unix://"+socket)
	awaitFile(b.t, socket)
	b.run("docker", "version")
}
