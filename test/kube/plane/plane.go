package plane

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"skerry.dev/skerry/test/await"
)

const (
	readyMax = 2 * time.Minute // a busy machine takes its time
)

// aggregator is as whom the API server comes to those that serve a part of its API.
const aggregator = "aggregator"

// Issuer is who signs tokens of service accounts.
const Issuer = "https://kubernetes.default.svc"

// A Plane is one control plane. It ends with its test, and its methods are for the test's
// own goroutine.
type Plane struct {
	URL   string // of the API server
	Admin string // kubeconfig of who may everything

	t         testing.TB
	dir       string
	authority authority
	etcd      string // address
	server    *program
}

// Start starts a control plane and waits until it is ready.
func Start(t testing.TB) *Plane {
	t.Helper()
	p := &Plane{t: t, dir: t.TempDir(), etcd: await.FreeAddress(t)}
	address := await.FreeAddress(t)
	p.URL = "https://" + address
	p.authority = newAuthority(t, p.dir)
	p.authority.issue(t, "server", "kube-apiserver")
	p.authority.issue(t, "accounts", "service accounts")
	p.authority.issue(t, "aggregator", aggregator)
	p.Admin = p.Kubeconfig("admin", "system:masters")

	// Nothing here outlives the test, so nothing is synced.
	launch(t, "etcd", "--data-dir", p.file("etcd"), "--unsafe-no-fsync", "--logger", "zap", "--log-level", "error",
		"--listen-client-urls", "http://"+p.etcd, "--advertise-client-urls", "http://"+p.etcd,
		"--listen-peer-urls", "http://127.0.0.1:0")
	p.StartServer()
	p.StartControllers("namespace,serviceaccount,serviceaccount-token,clusterrole-aggregation,statefulset")
	p.await("get", "serviceaccount", "default")
	return p
}

// StartControllers starts controllers of Kubernetes. Commas separate their names.
func (p *Plane) StartControllers(names string) {
	p.t.Helper()
	launch(p.t, "kube-controller-manager", "--kubeconfig", p.Admin, "--leader-elect=false", "--secure-port", "0",
		"--controllers", names,
		"--service-account-private-key-file", p.file("accounts.key"), "--root-ca-file", p.file("ca.crt"),
		"--kube-api-qps", "400", "--kube-api-burst", "800")
}

func (p *Plane) file(name string) string { return filepath.Join(p.dir, name) }

// StartServer starts the API server where it was, and waits until it is ready.
func (p *Plane) StartServer() {
	p.t.Helper()
	_, port, _ := net.SplitHostPort(strings.TrimPrefix(p.URL, "https://"))
	p.server = launch(p.t, "kube-apiserver", "--etcd-servers", "http://"+p.etcd,
		"--bind-address", "127.0.0.1", "--secure-port", port, "--endpoint-reconciler-type", "none",
		"--tls-cert-file", p.file("server.crt"), "--tls-private-key-file", p.file("server.key"),
		"--client-ca-file", p.file("ca.crt"), "--authorization-mode", "Node,RBAC",
		"--enable-admission-plugins", "NodeRestriction",
		"--api-audiences", "api-server", // not the issuer, as on EKS
		"--service-account-issuer", Issuer, "--service-account-signing-key-file", p.file("accounts.key"),
		"--service-account-key-file", p.file("accounts.key"), "--service-cluster-ip-range", "10.0.0.0/24",
		"--proxy-client-cert-file", p.file("aggregator.crt"), "--proxy-client-key-file", p.file("aggregator.key"),
		"--requestheader-client-ca-file", p.file("ca.crt"), "--requestheader-allowed-names", aggregator,
		"--requestheader-username-headers", "X-Remote-User", "--requestheader-group-headers", "X-Remote-Group",
		"--requestheader-extra-headers-prefix", "X-Remote-Extra-")
	awaitListener(p.t, "the API server", strings.TrimPrefix(p.URL, "https://"))
	p.await("get", "--raw", "/readyz")
}

// awaitListener waits until a server accepts connections, which costs much less CPU than runs of kubectl.
func awaitListener(t testing.TB, server, address string) {
	t.Helper()
	await.Within(readyMax).Success(t, server, func() error {
		c, err := net.Dial("tcp", address)
		if err != nil {
			return err
		}
		return c.Close()
	})
}

// StopServer ends the API server: nobody listens there any more.
func (p *Plane) StopServer() { p.server.kill() }

// Pause has the API server take connections and requests, and answer none.
func (p *Plane) Pause() { p.signal(syscall.SIGSTOP) }

// Resume ends Pause.
func (p *Plane) Resume() { p.signal(syscall.SIGCONT) }

func (p *Plane) signal(s syscall.Signal) {
	p.t.Helper()
	if err := p.server.cmd.Process.Signal(s); err != nil {
		p.t.Fatalf("signal kube-apiserver: %v", err)
	}
}

// Kubectl runs kubectl as who may everything, and returns what it says.
func (p *Plane) Kubectl(args ...string) string {
	p.t.Helper()
	out, err := p.try(args...)
	if err != nil {
		p.t.Fatal(err)
	}
	return out
}

// Apply makes or changes an object.
func (p *Plane) Apply(document string) {
	p.t.Helper()
	file := p.file("object.json")
	if err := os.WriteFile(file, []byte(document), 0o600); err != nil {
		p.t.Fatal(err)
	}
	p.Kubectl("apply", "--filename", file)
}

func (p *Plane) try(args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), readyMax)
	defer cancel()
	cmd := exec.CommandContext(ctx, "kubectl", args...)
	cmd.Env = append(os.Environ(), thrifty, "KUBECONFIG="+p.Admin, "HOME="+p.dir) // where it keeps its cache
	var out, problem bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &problem
	if err := cmd.Run(); err != nil {
		return "", fmt.Errorf("kubectl %s: %w: %s", strings.Join(args, " "), err, &problem)
	}
	return strings.TrimSpace(out.String()), nil
}

// await runs kubectl until it succeeds.
func (p *Plane) await(args ...string) {
	p.t.Helper()
	await.Within(readyMax).Success(p.t, "a ready control plane", func() error {
		_, err := p.try(args...)
		return err
	})
}

// Kubeconfig makes a file with which somebody of these groups comes to the API server.
func (p *Plane) Kubeconfig(user string, groups ...string) string {
	p.t.Helper()
	p.authority.issue(p.t, "user-"+user, user, groups...)
	path := p.file(user + ".kubeconfig")
	text := fmt.Sprintf(`apiVersion: v1
kind: Config
current-context: test
contexts: [{name: test, context: {cluster: test, user: test}}]
clusters: [{name: test, cluster: {server: %q, certificate-authority: ca.crt}}]
users: [{name: test, user: {client-certificate: %q, client-key: %q}}]
`, p.URL, "user-"+user+".crt", "user-"+user+".key")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		p.t.Fatal(err)
	}
	return path
}
