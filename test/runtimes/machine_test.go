//go:build runtimes

package runtimes

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"skerry.dev/skerry/test/await"
	"skerry.dev/skerry/test/skerry"
)

const patience = 3 * time.Minute

// hosts is /etc/hosts. The addresses are not those of localhost, because runtimes check no certificates there.
const hosts = `127.0.0.1 localhost
10.7.0.1 registry.example
10.7.0.2 second.example
10.7.0.3 third.example
10.7.0.4 quay.io
10.7.0.5 registry-1.docker.io docker.io
10.7.0.6 plain.example
10.7.0.7 untrusted.example
`

// TestMain runs the tests with their own network, mounts and processes.
func TestMain(m *testing.M) {
	const inside = "RUNTIMES_INSIDE"
	if os.Getenv(inside) != "" {
		os.Exit(m.Run())
	}

	// The shell remains as the first process, and reaps the orphans.
	const script = `ip link set lo up; ip address add 10.7.0.1/24 dev lo; "$@"; exit`
	args := []string{"--net", "--pid", "--mount-proc", "--kill-child", "sh", "-ec", script, "sh"}
	runtime.LockOSThread() // for Pdeathsig
	again := exec.Command("unshare", append(args, os.Args...)...)
	again.Env = []string{inside + "=1"}
	for _, name := range []string{"PATH", "SKERRY_BINARY", "DOCKERD"} {
		again.Env = append(again.Env, name+"="+os.Getenv(name))
	}
	again.Stdout, again.Stderr = os.Stdout, os.Stderr
	again.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := again.Run(); err != nil {
		fmt.Fprintln(os.Stderr, "run the tests in namespaces:", err)
		os.Exit(1)
	}
}

// A machine has the runtimes, without any configuration. Its commands run in /run/work.
type machine struct {
	t       *testing.T
	dockerd *daemon
	flags   string // of dockerd
}

const workDir = "/run/work"

func newMachine(t *testing.T) *machine {
	t.Helper()
	m := &machine{t: t}
	for _, dir := range []string{"/run", "/var/lib", "/usr/local/share"} {
		m.mount("tmpfs", dir, "mode=755")
	}
	for _, dir := range []string{workDir, "/run/bin", "/run/etc/upper", "/run/etc/work"} {
		m.check(os.MkdirAll(dir, 0o755))
	}
	m.mount("overlay", "/etc", "lowerdir=/etc,upperdir=/run/etc/upper,workdir=/run/etc/work")

	t.Setenv("HOME", workDir)
	t.Setenv("PATH", "/run/bin:"+os.Getenv("PATH"))
	t.Setenv("CONTAINERS_HELPER_BINARY_DIR", m.run(`dirname "$(command -v netavark)"`))
	m.check(os.Symlink(skerry.Binary(t), "/run/bin/skerry"))
	m.run(`rm -rf /etc/docker /etc/containerd /etc/containers /etc/skerry /etc/hosts /etc/ssl/certs/*
		: >/etc/ca-certificates.conf
		mkdir -p /etc/docker .docker/cli-plugins
		ln -s "$(command -v docker-buildx)" .docker/cli-plugins
		ln -s /usr/bin/env /run/bin/sudo
		[ -z "$DOCKERD" ] || { "$DOCKERD" --version; ln -s "$DOCKERD" /run/bin/dockerd; }`)
	m.write("/etc/hosts", hosts)
	return m
}

func (m *machine) check(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatal(err)
	}
}

func (m *machine) mount(kind, dir, options string) {
	m.t.Helper()
	m.check(syscall.Mount(kind, dir, kind, 0, options))
	m.t.Cleanup(func() { m.check(syscall.Unmount(dir, syscall.MNT_DETACH)) })
}

func (m *machine) write(file, content string) {
	m.t.Helper()
	if !filepath.IsAbs(file) {
		file = filepath.Join(workDir, file)
	}
	m.check(os.MkdirAll(filepath.Dir(file), 0o755))
	m.check(os.WriteFile(file, []byte(content), 0o644))
}

// try runs a script, and returns all its output.
func (m *machine) try(script string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, "sh", "-ec", script)
	cmd.Dir, cmd.WaitDelay = workDir, time.Second
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s", script, err, out)
	}
	return strings.TrimSpace(string(out)), err
}

func (m *machine) run(script string) string {
	m.t.Helper()
	out, err := m.try(script)
	m.check(err)
	return out
}

// refuse runs a script that must fail with a message.
func (m *machine) refuse(script, message string) {
	m.t.Helper()
	out, err := m.try(script)
	if err == nil {
		m.t.Fatalf("%s succeeded:\n%s", script, out)
	}
	m.says(out, message)
}

func (m *machine) says(out, want string) {
	m.t.Helper()
	if !strings.Contains(out, want) {
		m.t.Fatalf("want %q in:\n%s", want, out)
	}
}

func (m *machine) await(script string) {
	m.t.Helper()
	await.Within(patience).WithBackoff().Success(m.t, script, func() error {
		_, err := m.try(script)
		return err
	})
}

// manual returns the first command on a page of the manual that begins with a text. pairs replace its examples.
func (m *machine) manual(page, start string, pairs ...string) string {
	m.t.Helper()
	text, err := os.ReadFile(filepath.Join(skerry.ModuleRoot(m.t), "appliance", "doc", page))
	m.check(err)

	for line := range strings.Lines(strings.ReplaceAll(string(text), "\\\n", "")) {
		command := strings.TrimPrefix(strings.TrimSpace(line), "$ ")
		if strings.HasPrefix(line, "    ") && strings.HasPrefix(command, start) {
			return strings.NewReplacer(pairs...).Replace(command)
		}
	}
	m.t.Fatalf("%s has no command %q", page, start)
	return ""
}

// A daemon is a program that runs until the test ends, or until it is stopped.
type daemon struct {
	*os.Process
	log  string // the file with its output
	stop func()
}

func (m *machine) start(command string) *daemon {
	m.t.Helper()
	log, err := os.CreateTemp(workDir, "*.log")
	m.check(err)
	defer log.Close()

	ctx, cancel := context.WithCancel(context.Background())
	cmd := exec.CommandContext(ctx, "sh", "-c", "exec "+command)
	cmd.Dir, cmd.Stdout, cmd.Stderr, cmd.WaitDelay = workDir, log, log, patience
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	d := &daemon{log: log.Name(), stop: sync.OnceFunc(func() {
		cancel()
		_ = cmd.Wait() // it reports the signal
	})}
	m.check(cmd.Start())
	d.Process = cmd.Process

	m.t.Cleanup(func() {
		if m.t.Failed() {
			m.t.Logf("%s:\n%s", command, m.run("tail -n 10 "+d.log))
		}
		d.stop()
	})
	return d
}
