//go:build vm

package vm_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"skerry.dev/skerry/test/await"
	"skerry.dev/skerry/test/skerry"
)

// timeout limits a boot, a command or a wait.
const timeout = 10 * time.Minute

// dataDisk is the device of QEMU that attaches the second disk, which has the label "data".
const dataDisk = "virtio-blk-pci,drive=data"

// A machine is a virtual machine. Its network leads nowhere, except for two ports on the loopback interface.
type machine struct {
	t             *testing.T
	image, dir    string
	ssh, registry string // the forwarded ports
	tunnels       int    // how many were opened

	qemu    *exec.Cmd // nil while the power is off
	monitor io.Writer
}

func newMachine(t *testing.T) *machine {
	t.Helper()
	m := &machine{t: t, image: os.Getenv("SKERRY_VM"), dir: t.TempDir()}
	ports := await.FreePorts(t, 2)
	m.ssh, m.registry = strconv.Itoa(ports[0]), strconv.Itoa(ports[1])
	if m.image == "" {
		t.Fatal("SKERRY_VM is not set: run make vm")
	}
	for _, args := range [][]string{
		{"cp", "--sparse=always", m.image + "/root.img", m.dir},
		{"/usr/sbin/mke2fs", "-q", "-t", "ext4", "-L", "data", m.dir + "/data.img", "3G"},
	} {
		if out, err := exec.CommandContext(t.Context(), args[0], args[1:]...).CombinedOutput(); err != nil {
			t.Fatalf("%v: %v\n%s", args, err, out)
		}
	}
	t.Cleanup(func() {
		if t.Failed() {
			console, _ := os.ReadFile(filepath.Join(m.dir, "console"))
			journal, _ := m.try(nil, "journalctl -u skerry -n 50")
			t.Logf("console:\n%s\njournal:\n%s", console, journal)
		}
		m.cutPower()
	})
	return m
}

// boot switches the machine on with further devices, and waits until it accepts commands.
func (m *machine) boot(devices ...string) {
	m.t.Helper()
	args := []string{
		"-accel", "tcg", "-m", "2048", "-nodefaults", "-display", "none", "-monitor", "stdio", "-serial", "file:console",
		"-kernel", m.image + "/kernel", "-initrd", m.image + "/initrd",
		"-append", "root=/dev/vda ro console=ttyS0 quiet net.ifnames=0 mitigations=off cryptomgr.notests",
		"-drive", "file=root.img,format=raw,if=none,id=root", "-drive", "file=data.img,format=raw,if=none,id=data",
		"-netdev", fmt.Sprintf("user,id=net,restrict=on,hostfwd=tcp:127.0.0.1:%s-:22,hostfwd=tcp:127.0.0.1:%s-:5000",
			m.ssh, m.registry),
	}
	always := []string{"virtio-blk-pci,drive=root", "virtio-rng-pci", "virtio-net-pci,netdev=net,romfile="}
	for _, device := range append(always, devices...) {
		args = append(args, "-device", device)
	}
	qemu := exec.Command("qemu-system-x86_64", args...)
	qemu.Dir, qemu.Stderr = m.dir, os.Stderr
	qemu.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	monitor, err := qemu.StdinPipe()
	if err := errors.Join(err, qemu.Start()); err != nil {
		m.t.Fatal(err)
	}
	m.qemu, m.monitor = qemu, monitor
	m.await("true")
}

// attach plugs a device into the running machine.
func (m *machine) attach(device string) {
	m.t.Helper()
	if _, err := fmt.Fprintln(m.monitor, "device_add", device); err != nil {
		m.t.Fatal(err)
	}
}

func (m *machine) cutPower() {
	if m.qemu != nil {
		_ = m.qemu.Process.Kill()
		_ = m.qemu.Wait()
		m.qemu = nil
	}
}

// login returns an ssh command for root, with further options or a script.
func (m *machine) login(ctx context.Context, args ...string) *exec.Cmd {
	return exec.CommandContext(ctx, "ssh", append([]string{
		"-F", "none", "-i", m.image + "/key", "-p", m.ssh, "-oBatchMode=yes", "-oIdentitiesOnly=yes", "-oLogLevel=error",
		"-oStrictHostKeyChecking=no", "-oUserKnownHostsFile=/dev/null", "-oConnectTimeout=20",
		"-oKexAlgorithms=curve25519-sha256", "root@127.0.0.1",
	}, args...)...)
}

// tunnel returns a loopback address of the machine that leads to a server of the test, until the power is cut.
func (m *machine) tunnel(server string) string {
	m.t.Helper()
	m.tunnels++
	port := 6000 + m.tunnels
	address := fmt.Sprint("127.0.0.1:", port)
	ssh := m.login(m.t.Context(), "-N", "-R", address+":"+server)
	ssh.Stderr = os.Stderr
	if err := ssh.Start(); err != nil {
		m.t.Fatal(err)
	}
	m.t.Cleanup(func() { _ = ssh.Wait() }) // the end of the test has killed it
	m.await(fmt.Sprintf("grep ':%04X ' /proc/net/tcp", port))
	return address
}

// try runs a shell script as root in the machine.
func (m *machine) try(input []byte, script string) (string, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(m.t.Context()), timeout) // the cleanup needs it
	defer cancel()
	cmd := m.login(ctx, "set -e; "+script)
	cmd.Stdin = bytes.NewReader(input)
	out, err := cmd.CombinedOutput()
	return strings.TrimSpace(string(out)), err
}

func (m *machine) run(script string) string {
	m.t.Helper()
	out, err := m.try(nil, script)
	if err != nil {
		m.t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return out
}

// await repeats a script until it succeeds.
func (m *machine) await(script string) {
	m.t.Helper()
	await.Within(timeout).Success(m.t, script, func() error {
		if out, err := m.try(nil, script); err != nil {
			return fmt.Errorf("%w\n%s", err, out)
		}
		return nil
	})
}

// install installs the package that make vm has built into a directory.
func (m *machine) install(dir string) {
	m.t.Helper()
	files, _ := filepath.Glob(filepath.Join(skerry.ModuleRoot(m.t), "bin", "vm", dir, "*.deb"))
	if len(files) != 1 {
		m.t.Fatalf("bin/vm/%s has the packages %v: run make vm", dir, files)
	}
	deb, err := os.ReadFile(files[0])
	if err != nil {
		m.t.Fatal(err)
	}
	if out, err := m.try(deb, "cat >skerry.deb; dpkg -i skerry.deb; sync; systemctl is-active skerry"); err != nil {
		m.t.Fatalf("install %s: %v\n%s", files[0], err, out)
	}
}
