//go:build clients

package clients

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/test/await"
)

// patience is how long containerd may take to start and to stop.
const patience = 30 * time.Second

// TestContainerdPullsAndPushes has containerd pull through a hosts.toml, as
// Kubernetes nodes do, unpack the image, and push it under another name.
func TestContainerdPullsAndPushes(t *testing.T) {
	t.Parallel()
	b, img := newBox(t), image(t, gzipImage)
	b.skopeoLogin()
	b.copyIn(img, "ctr/app:1")
	b.write("certs.d/"+b.Addr+"/hosts.toml", fmt.Sprintf(
		"server = %q\n[host.%q]\ncapabilities = [\"pull\", \"resolve\", \"push\"]\nca = %q\n", b.URL, b.URL, b.CA))
	ctr := b.containerd()

	hosts := []string{"--hosts-dir", b.path("certs.d"), "--user", b.credentials()}
	ctr(append(append([]string{"images", "pull", "--snapshotter", "native"}, hosts...), b.ref("ctr/app:1"))...)
	if list := ctr("images", "ls"); !strings.Contains(list, img.manifest.String()) {
		t.Errorf("containerd has not %s:\n%s", img.manifest, list)
	}
	ctr(append(append([]string{"images", "push"}, hosts...), b.ref("ctr/again:1"), b.ref("ctr/app:1"))...)
	if got := digest.FromString(b.rawManifest("docker://" + b.ref("ctr/again:1"))); got != img.manifest {
		t.Errorf("pushed %s, want %s", got, img.manifest)
	}
	checkLayout(t, b.copyOut("ctr/again:1"), img)
}

// containerd starts one of the test's own, as root because it mounts, and
// returns what runs ctr with it.
func (b *box) containerd() (ctr func(args ...string) string) {
	b.t.Helper()
	socket := b.containerdWith("ctr", "disabled_plugins = [\"io.containerd.grpc.v1.cri\"]\n", "")
	ctr = func(args ...string) string {
		b.t.Helper()
		name, args := asRoot("ctr", append([]string{"--address", socket}, args...)...)
		return b.run(name, args...)
	}
	ctr("version")
	return ctr
}

// containerdWith starts a containerd in a directory of the box, with keys and tables added to its configuration, and
// returns its socket.
func (b *box) containerdWith(dir, keys, tables string) (socket string) {
	b.t.Helper()
	socket = b.path(dir + ".sock")
	config := b.write(dir+".toml", fmt.Sprintf("version = 2\nroot = %q\nstate = %q\n%s[grpc]\naddress = %q\n%s",
		b.path(dir, "root"), b.path(dir, "state"), keys, socket, tables))
	name, args := asRoot("containerd", "--config", config)
	ctx, cancel := context.WithCancel(context.Background())
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Env, cmd.Dir = b.env, b.home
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
			b.t.Logf("log of containerd:\n%s", &log)
		}
		name, args := asRoot("rm", "-rf", b.path(dir), socket, socket+".ttrpc")
		if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
			b.t.Errorf("remove containerd's files: %v\n%s", err, out)
		}
	})
	awaitFile(b.t, socket)
	return socket
}

// awaitFile waits until there is a file.
func awaitFile(t *testing.T, path string) {
	t.Helper()
	await.Within(patience).Success(t, "a new file", func() error {
		_, err := os.Stat(path)
		return err
	})
}

// asRoot is a command as root runs it.
func asRoot(name string, args ...string) (string, []string) {
	if os.Getuid() == 0 {
		return name, args
	}
	return "sudo", append([]string{"-n", "-E", name}, args...)
}
