package machine

import (
	"bytes"
	"context"
	"embed"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"skerry.dev/skerry/test/skerry"
)

// Address is the address of the machine. Pods can reach it.
const Address = "10.99.0.1"

// Programs of the machine that a test can stop and start.
const (
	DNS       = "coredns"
	Kubelet   = "kubelet"
	APIServer = "kube-apiserver"
)

//go:embed keep.sh boot.sh
var scripts embed.FS

// A Machine is a running cluster. It is safe for concurrent use.
type Machine struct {
	// Home is the working directory of all commands. It has the same path for the test and on the machine. Its
	// entry "packaging" is a link to that folder of the project.
	Home string

	state string // the directory with all files of the machine
	pid   string // of the first process
	pause []byte // a static program that waits for SIGTERM
}

// Start boots a machine, and waits until its node is ready. The machine ends with the test, or when the process of the
// test dies. If the test fails, Start shows pods, events and the ends of the logs.
func Start(t testing.TB) *Machine {
	t.Helper()
	return start(t)
}

// start boots a machine with these variables for boot.sh.
func start(t testing.TB, variables ...string) *Machine {
	t.Helper()
	if os.Getuid() != 0 {
		t.Fatal("a kubelet needs root: run make kubelet")
	}
	for _, name := range []string{Kubelet, DNS, "etcd", "kubectl", "containerd", "runc", "iptables", "curl", "gcc"} {
		if _, err := exec.LookPath(name); err != nil {
			t.Fatalf("%v: make kubelet installs it", err)
		}
	}
	// Not t.TempDir: keep.sh removes the directory, and the paths of sockets must be short.
	state, err := os.MkdirTemp("", "skerry-machine-") //nolint:usetesting // see above
	check(t, err)
	m := &Machine{Home: filepath.Join(state, "home"), state: state}
	if err := m.prepare(skerry.ModuleRoot(t), skerry.Binary(t)); err != nil {
		t.Fatal(errors.Join(err, os.RemoveAll(state)))
	}
	m.boot(t, variables)
	m.keepLogs(t)
	t.Cleanup(func() {
		if t.Failed() {
			m.report(t)
		}
	})
	return m
}

// prepare writes the files that the scripts need.
func (m *Machine) prepare(root, binary string) error {
	program, err := os.ReadFile(binary)
	if err != nil {
		return err
	}
	if m.pause, err = compilePause(m.file("pause")); err != nil {
		return err
	}
	return errors.Join(
		os.CopyFS(m.state, scripts), os.Mkdir(m.file("log"), 0o755), os.Mkdir(m.Home, 0o755),
		os.Symlink(filepath.Join(root, "packaging"), filepath.Join(m.Home, "packaging")),
		os.Mkdir(m.file("bin"), 0o755), os.Symlink(binary, m.file("bin", "skerry")),
		os.WriteFile(m.file("skerry.tar"), skerryImage(program).archive(SkerryImage), 0o644),
		os.WriteFile(m.file("pause.tar"), m.Pause().archive("localhost/pause:1"), 0o644),
	)
}

// boot runs keep.sh until the test ends.
func (m *Machine) boot(t testing.TB, variables []string) {
	t.Helper()
	var problems bytes.Buffer
	keeper := exec.Command("bash", m.file("keep.sh"), m.state)
	keeper.Env = append(m.environment(), variables...)
	keeper.Stderr = &problems
	keeper.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // an interrupt of the test must not end the cleanup
	lifeline, err := keeper.StdinPipe()
	check(t, err)
	check(t, keeper.Start())
	t.Cleanup(func() {
		if err := errors.Join(lifeline.Close(), keeper.Wait()); err != nil {
			t.Errorf("remove the machine: %v\n%s", err, &problems)
		}
	})
	Await(t, "the machine has booted", func() error {
		if _, err := os.Stat(m.file("log")); err != nil {
			t.Fatal("keep.sh has ended")
		}
		if _, err := os.Stat(m.file("failed")); err == nil {
			t.Fatalf("the machine did not boot:\n%s", tails(m.file("log", "*.log"), podLines))
		}
		_, err := os.Stat(m.file("ready"))
		return err
	})
	pid, err := os.ReadFile(m.file("pid"))
	check(t, err)
	m.pid = strings.TrimSpace(string(pid))
}

func (m *Machine) environment() []string {
	return []string{
		"PATH=" + m.file("bin") + ":" + os.Getenv("PATH") + ":/usr/sbin", "HOME=" + m.Home, "TERM=dumb",
		"KUBECONFIG=/etc/kubernetes/super-admin.conf",
		"GOGC=400", // Kubernetes' programs need less CPU; containers do not inherit it
	}
}

func (m *Machine) file(parts ...string) string {
	return filepath.Join(m.state, filepath.Join(parts...))
}

// Stop kills a program of the machine, such as [DNS]. The program stays stopped until [Machine.Start].
func (m *Machine) Stop(t testing.TB, program string) {
	t.Helper()
	m.Run(t, fmt.Sprintf(`pid=$(cat /run/machine/%s.pid); rm /run/machine/%[1]s.pid; kill -KILL $pid
		while [ -e /proc/$pid ]; do sleep 0.1; done`, program))
}

// Start starts a program that was stopped. It does not wait until the program serves. Kubelet gets the flags of
// KUBELET_EXTRA_ARGS in /etc/default/kubelet.
func (m *Machine) Start(t testing.TB, program string) {
	t.Helper()
	m.Run(t, fmt.Sprintf(`[ ! -e /run/machine/%s.pid ]; echo %[1]s >/run/machine/start
		until [ -e /run/machine/%[1]s.pid ]; do sleep 0.1; done`, program))
}

// PowerOff stops kubelet and kills all containers, as a power cut does. The control plane, DNS and containerd go on,
// and no written data is lost. The pods are then not ready.
func (m *Machine) PowerOff(t testing.TB) {
	t.Helper()
	m.Stop(t, Kubelet)
	m.Await(t, `ctr="ctr --namespace k8s.io tasks"
		for task in $($ctr list --quiet); do $ctr kill --all --signal KILL $task || true; done
		[ -z "$($ctr list --quiet)" ]`, "")
	m.Run(t, `kubectl get pods --all-namespaces --no-headers | while read -r namespace name _; do
		kubectl patch pod --namespace $namespace $name --subresource status \
			--patch '{"status": {"conditions": [{"type": "Ready", "status": "False"}]}}'
	done`)
}

// PowerOn starts kubelet after [Machine.PowerOff]. Kubelet starts all pods again, at new addresses.
func (m *Machine) PowerOn(t testing.TB) {
	t.Helper()
	m.Start(t, Kubelet)
}

// Volume returns the directory of a bound claim. It has the same path for the test and on the machine.
func (m *Machine) Volume(t testing.TB, namespace, claim string) string {
	t.Helper()
	name := m.Run(t, fmt.Sprintf("kubectl get pvc -n %s %s -o jsonpath={.spec.volumeName}", namespace, claim))
	if name == "" {
		t.Fatalf("the claim %s has no volume yet", claim)
	}
	return m.VolumeDir(name)
}

// VolumeDir returns the directory of a PersistentVolume. Their names are local-1 to local-6.
func (m *Machine) VolumeDir(name string) string { return m.file("volumes", name) }

// Dial connects from the machine to an IP address: of a Service, of a pod, or of the machine itself.
func (m *Machine) Dial(ctx context.Context, network, address string) (conn net.Conn, err error) {
	if host, _, _ := net.SplitHostPort(address); net.ParseIP(host) == nil {
		return nil, fmt.Errorf("dial %s: give an IP address and a port", address)
	}
	err = m.inside(func() (err error) {
		conn, err = new(net.Dialer).DialContext(ctx, network, address)
		return err
	})
	return conn, err
}

// Listen listens on a free port of [Address] until the test ends.
func (m *Machine) Listen(t testing.TB) (l net.Listener) {
	t.Helper()
	check(t, m.inside(func() (err error) {
		l, err = net.Listen("tcp", Address+":0")
		return err
	}))
	t.Cleanup(func() { _ = l.Close() }) // a server may have closed it
	return l
}

// inside calls do in the network namespace of the machine. A socket stays in the namespace where it was created.
func (m *Machine) inside(do func() error) error {
	there, err := os.Open("/proc/" + m.pid + "/ns/net")
	if err != nil {
		return err
	}
	defer there.Close()
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	home, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return err
	}
	defer home.Close()
	if err := unix.Setns(int(there.Fd()), unix.CLONE_NEWNET); err != nil {
		return fmt.Errorf("enter the network of the machine: %w", err)
	}
	err = do()
	if back := unix.Setns(int(home.Fd()), unix.CLONE_NEWNET); back != nil {
		panic(fmt.Sprintf("a thread must leave the network of the machine: %v", back))
	}
	return err
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
