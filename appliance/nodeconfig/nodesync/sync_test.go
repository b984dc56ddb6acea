package nodesync_test

import (
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"skerry.dev/skerry/appliance/nodeconfig"
	"skerry.dev/skerry/appliance/nodeconfig/nodesync"
	"skerry.dev/skerry/kube"
)

const (
	config = "/etc/containerd/config.toml"
	certs  = "/etc/containerd/certs.d/"
	host   = "example.com" // httptest's certificate has this name; nothing resolves it
)

// A world is a machine in a directory, a registry on loopback, and the cluster that describes them.
type world struct {
	nodesync.Syncer
	t       *testing.T
	address netip.AddrPort
	values  map[string]string // of all ConfigMaps
	runtime string
	failure error
	objects map[string]object // by resource
}

func (w *world) ServiceAddress(context.Context, kube.Name) (netip.AddrPort, error) {
	return w.address, nil
}

func (w *world) ConfigMapValue(_ context.Context, _ kube.Name, key string) (string, error) {
	return w.values[key], w.failure
}

func (w *world) ContainerRuntime(context.Context, string) (string, error) { return w.runtime, nil }

func newWorld(t *testing.T) *world {
	registry := httptest.NewTLSServer(http.NotFoundHandler())
	t.Cleanup(registry.Close)
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: registry.Certificate().Raw})
	w := &world{
		t: t, address: netip.MustParseAddrPort(registry.Listener.Addr().String()),
		values: map[string]string{"ca.crt": string(ca)}, runtime: "containerd://2.1.4",
	}
	w.Syncer = nodesync.Syncer{
		Cluster: w, Host: host, Machine: nodeconfig.Machine{Root: t.TempDir()}, Runtime: nodeconfig.Containerd,
		Log: slog.New(slog.DiscardHandler),
	}
	w.write("/etc/hosts", "")
	w.write(config, "version = 2\n"+configPath(pluginV2, certs))
	return w
}

func (w *world) write(file, text string) {
	w.t.Helper()
	file = filepath.Join(w.Machine.Root, file)
	if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(text), 0o600)); err != nil {
		w.t.Fatal(err)
	}
}

// read returns the text of a file, or "" if it is missing.
func (w *world) read(file string) string {
	text, _ := os.ReadFile(filepath.Join(w.Machine.Root, file))
	return string(text)
}

func (w *world) want(file, text string) {
	w.t.Helper()
	if got := w.read(file); got != text {
		w.t.Errorf("%s is %q, want %q", file, got, text)
	}
}

// sync runs a round, whose error must contain problem. "" means no error.
func (w *world) sync(problem string) {
	w.t.Helper()
	if _, err := w.Sync(w.t.Context()); (err == nil) != (problem == "") || !strings.Contains(fmt.Sprint(err), problem) {
		w.t.Fatalf("the round ends with %v, want %q", err, problem)
	}
}

func (w *world) endpoint() string { return fmt.Sprintf("%s:%d", host, w.address.Port()) }

const pluginV2, pluginV3 = "io.containerd.grpc.v1.cri", "io.containerd.cri.v1.images"

func configPath(plugin, dir string) string {
	return fmt.Sprintf("[plugins.%q.registry]\nconfig_path = %q\n", plugin, dir)
}

func TestStaleAddressesAreReplaced(t *testing.T) {
	w := newWorld(t)
	const ours = "127.0.0.1 example.com # skerry node-sync\n"
	const others = "::1\tlocalhost\n\n# 127.0.0.9 example.com\n127.0.0.9 a.example.com\n"
	for _, c := range []struct{ have, want string }{
		{others, others + ours},
		{ours + others, ours + others},
		{"::1 localhost", "::1 localhost\n" + ours},
		{"127.0.0.8 EXAMPLE.com\n" + others + "::1 example.com # a long comment\n", others + ours},
		{"127.0.0.8 a example.com b # why\n", "127.0.0.8 a b # why\n" + ours},
	} {
		w.write("/etc/hosts", c.have)
		w.sync("")
		w.want("/etc/hosts", c.want)
	}
}

func TestCAIsKeptCurrent(t *testing.T) {
	w := newWorld(t)
	dir := certs + w.endpoint()
	w.write(dir+"/ca.crt", "stale")
	w.write(dir+"/hosts.toml", "# Written by skerry trust.\nca = \"ca.crt\"\n")
	w.sync("")
	w.want(dir+"/ca.crt", w.values["ca.crt"])
	w.values["storage-ca-bundle.pem"] = "bucket\n"
	w.sync("")
	w.want(dir+"/ca.crt", w.values["ca.crt"]+"\nbucket\n")
	w.write(dir+"/hosts.toml", `ca = "/etc/old/ca.crt"`)
	w.sync("does not use the registry's CA")
}

func TestFailedRoundKeepsTheFiles(t *testing.T) {
	w := newWorld(t)
	w.sync("")
	ca := w.values["ca.crt"]
	w.failure = errors.New("timeout")
	w.sync("timeout")
	w.failure, w.values = nil, nil
	w.sync("unknown authority")
	w.want(certs+w.endpoint()+"/ca.crt", ca)
}

func TestMirrorsComeAndGo(t *testing.T) {
	w := newWorld(t)
	for _, c := range []struct {
		mirrors []string
		dir     string
	}{{nil, ""}, {[]string{"far.test"}, "far.test"}, {[]string{"*"}, "_default"}, {nil, ""}} {
		w.Mirrors = c.mirrors
		w.sync("")
		for _, dir := range []string{"far.test", "_default"} {
			if got := w.read(certs + dir + "/hosts.toml"); strings.Contains(got, w.endpoint()) != (dir == c.dir) {
				t.Errorf("with the mirrors %q, %s has %q", c.mirrors, dir, got)
			}
		}
	}
	w.Mirrors, w.NoFallback = []string{"far.test"}, true
	for problem, text := range map[string]string{
		"another Skerry":        nodeconfig.Mark + `[host."https://skerry.other.svc:5000"]`,
		"not written by skerry": "# mine",
	} {
		w.write(certs+"far.test/hosts.toml", text)
		w.sync(problem)
		w.want(certs+"far.test/hosts.toml", text)
	}
}

func TestTheFallbackComesAndGoes(t *testing.T) {
	w := newWorld(t)
	w.Mirrors = []string{"far.test"}
	for _, w.NoFallback = range []bool{false, true, false} {
		w.sync("")
		got := w.read(certs + "far.test/hosts.toml")
		if strings.Contains(got, `server = "https://`+w.endpoint()) != w.NoFallback {
			t.Errorf("with NoFallback %t: %s", w.NoFallback, got)
		}
	}
}

func TestNotReadyUnlessContainerdReadsTheFiles(t *testing.T) {
	const v2, v3, imports = "version = 2\n", "version = 3\n", "imports = ['conf.d/*.toml', 'config.toml']\n"
	const list = "/etc/containerd/certs.d:/etc/docker/certs.d"
	const unrelated = "[plugins.'" + pluginV2 + "']\nenable_cdi = true"
	good := configPath(pluginV2, certs)
	for name, c := range map[string]struct{ version, main, imported, problem string }{
		"no configuration":        {"1.7.0", "", "", "version = 2"},
		"another directory":       {"1.7.0", v2 + configPath(pluginV2, "/opt"), "", `looks for hosts in "/opt"`},
		"the new format":          {"2.1.4", v3 + configPath(pluginV3, certs), "", ""},
		"the wrong plugin":        {"2.1.4", v3 + good, "", pluginV3},
		"no version":              {"1.7.0", good, "", "[plugins.cri.registry]"},
		"a list in 1":             {"1.7.0", v2 + configPath(pluginV2, list), "", ""},
		"a list in 2":             {"2.2.0", v2 + configPath(pluginV2, list), "", list},
		"set by an import":        {"1.7.0", v2 + imports, good, ""},
		"an import replaces in 1": {"1.7.0", v2 + imports + good, unrelated, "In /etc/containerd/conf.d/a.toml"},
		"an import merges in 2":   {"2.1.4", v2 + imports + good, unrelated, ""},
		"an invisible import":     {"2.1.4", v2 + "imports = ['/run/a.toml']\n" + good, "", "cannot check"},
		"legacy mirrors":          {"1.7.0", v2 + "[plugins.'" + pluginV2 + "'.registry.mirrors.a]", "", "remove these"},
		"invalid":                 {"1.7.0", "[", "", config},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.runtime = "containerd://" + c.version
			w.write(config, c.main)
			w.write("/etc/containerd/conf.d/a.toml", c.imported)
			w.sync(c.problem)
		})
	}
}

func TestTheRuntimeOfKubeletCounts(t *testing.T) {
	w := newWorld(t)
	w.runtime = "docker://28.0.0"
	w.sync("not supported")

	const k3s = "/var/lib/rancher/k3s/agent/etc/containerd/"
	w.runtime = "containerd://2.0.5-k3s1"
	w.sync("machines.runtime to k3s or rke2")
	w.Runtime = nodeconfig.K3s
	w.write(k3s+"config.toml", "version = 3\n"+configPath(pluginV3, k3s+"certs.d"))
	w.sync("")
	w.want(k3s+"certs.d/"+w.endpoint()+"/ca.crt", w.values["ca.crt"])

	w.runtime = "cri-o://1.34.0"
	w.sync("machines.runtime to cri-o")
	w.Runtime = nodeconfig.Podman
	w.sync("")
	w.want("/etc/containers/certs.d/"+w.endpoint()+"/ca.crt", w.values["ca.crt"])
}

// A resultLog calls itself when the result of a round is logged.
type resultLog func()

func (logged resultLog) Write(line []byte) (int, error) {
	if strings.Contains(string(line), `msg="machine `) {
		logged()
	}
	return len(line), nil
}

func TestProbesGetTheLastResult(t *testing.T) {
	for want, failure := range map[int]error{http.StatusOK: nil, http.StatusServiceUnavailable: errors.New("timeout")} {
		w := newWorld(t)
		w.failure = failure
		logged := make(chan struct{})
		w.Log = slog.New(slog.NewTextHandler(resultLog(sync.OnceFunc(func() { close(logged) })), nil))
		probes, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		var running sync.WaitGroup
		running.Go(func() { _ = w.Run(t.Context(), probes) }) // it returns nil when the test ends
		t.Cleanup(running.Wait)
		<-logged
		resp, err := http.Get("http://" + probes.Addr().String() + "/readyz")
		if err != nil || resp.StatusCode != want {
			t.Fatalf("after the result %v, the probe gets %v, %v", failure, resp, err)
		}
		_ = resp.Body.Close()
	}
}
