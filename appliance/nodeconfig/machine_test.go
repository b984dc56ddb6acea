package nodeconfig_test

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/nodeconfig"
)

const (
	daemonJSON = "/etc/docker/daemon.json"
	hostsTOML  = "/etc/containerd/certs.d/_default/hosts.toml"
)

// A node is a machine whose root is a temporary directory.
type node struct {
	nodeconfig.Machine
	t *testing.T
}

func newNode(t *testing.T) node {
	return node{Root: t.TempDir(), t: t}
}

// install installs the plan of a site for a runtime, and returns the outcome for each file that has changed.
func (n node) install(s nodeconfig.Site, r nodeconfig.Runtime) (changed string) {
	n.t.Helper()
	changes, err := n.Install(s.Plan(r), nil)
	return n.said(changes, err)
}

func (n node) remove(r nodeconfig.Runtime) (changed string) {
	n.t.Helper()
	changes, err := n.Remove(r)
	return n.said(changes, err)
}

func (n node) said(changes []nodeconfig.Change, err error) (changed string) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
	for _, c := range changes {
		if c.Done != "unchanged" {
			changed += c.Done + " " + strings.TrimPrefix(c.Path, n.Root) + "\n"
		}
	}
	return changed
}

func (n node) write(path, content string) {
	n.t.Helper()
	path = filepath.Join(n.Root, path)
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(content), 0o600)); err != nil {
		n.t.Fatal(err)
	}
}

// etc returns the content of every file below /etc, by path.
func (n node) etc() map[string]string {
	n.t.Helper()
	all := map[string]string{}
	err := filepath.WalkDir(filepath.Join(n.Root, "etc"), func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		b, err := os.ReadFile(path)
		all[strings.TrimPrefix(path, n.Root)] = string(b)
		return err
	})
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		n.t.Fatal(err)
	}
	return all
}

func (n node) want(path, content string) {
	n.t.Helper()
	if got := n.etc()[path]; got != content {
		n.t.Errorf("%s is\n%s\nwant\n%s", path, got, content)
	}
}

// For each runtime with files, the test installs a plan, repeats it without a change, installs a plan for fewer nodes,
// and removes it. The original bytes must be back, with no files left over.
func TestThereAndBack(t *testing.T) {
	for _, r := range nodeconfig.Runtimes() {
		if r == nodeconfig.OpenShift || r == nodeconfig.Talos {
			continue
		}
		t.Run(string(r), func(t *testing.T) {
			n, site := newNode(t), threeNodes()
			n.write(daemonJSON, `{"log-driver":"journald", "registry-mirrors":["https://other.example"], "a": {"n": 1e3}}`)
			n.write("/etc/rancher/k3s/registries.yaml", "# ours\nmirrors: {docker.io: {endpoint: [https://x]}}\n")
			n.write("/etc/containers/certs.d/a.example:5000/ca.crt", "an older one")
			before := n.etc()
			if changed := n.install(site, r); !strings.HasPrefix(changed, "written ") {
				t.Errorf("the first time changed %q", changed)
			}
			if changed := n.install(site, r); changed != "" {
				t.Errorf("the second time changed %s", changed)
			}
			site.Endpoints = site.Endpoints[:1]
			n.install(site, r)
			for path, content := range n.etc() {
				if strings.Contains(path+content, "b.example") {
					t.Errorf("%s still has a node that is gone:\n%s", path, content)
				}
			}
			n.remove(r)
			if after := n.etc(); !maps.Equal(before, after) {
				t.Errorf("after the way back there is %q, want %q", after, before)
			}
			if changed := n.remove(r); changed != "" {
				t.Errorf("the second way back changed %s", changed)
			}
		})
	}
}

// A shared file keeps the settings of other programs, with their order and comments, even if they change later.
func TestSharedFilesKeepWhatOthersWrote(t *testing.T) {
	n, site := newNode(t), threeNodes()
	site.Endpoints = site.Endpoints[:1]
	n.write(daemonJSON, "{\n\t\"log-driver\": \"journald\",\n\t\"registry-mirrors\": [\"https://other.example\"]\n}\n")
	n.install(site, nodeconfig.Docker)
	n.want(daemonJSON, `{
  "log-driver": "journald",
  "registry-mirrors": [
    "https://a.example:5000",
    "https://other.example"
  ]
}
`)
	n.write(daemonJSON, `{"debug": true, "registry-mirrors": ["https://a.example:5000", "https://new.example"]}`)
	site.Endpoints[0].Host = "z.example"
	n.install(site, nodeconfig.Docker)
	n.want(daemonJSON, `{
  "debug": true,
  "registry-mirrors": [
    "https://z.example",
    "https://new.example"
  ]
}
`)
	n.write(daemonJSON, `{"debug": false, "registry-mirrors": ["https://z.example"]}`)
	n.remove(nodeconfig.Docker)
	n.want(daemonJSON, "{\n  \"debug\": false\n}\n")

	const registries = "/etc/rancher/k3s/registries.yaml"
	n.write(registries, "# by hand\nconfigs:\n  z.example: # ours\n    auth: {username: u, password: p}\n")
	n.install(site, nodeconfig.K3s)
	n.want(registries, `# by hand
configs:
  z.example: # ours
    auth: {username: u, password: p}
    tls:
      ca_file: /etc/rancher/k3s/skerry.crt
mirrors:
  '*':
    endpoint:
      - https://z.example
`)
	if info, err := os.Stat(filepath.Join(n.Root, registries)); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("a file with passwords became %v (%v)", info.Mode(), err)
	}
}

// If an administrator's file has a path of the plan, Install fails before it writes anything.
func TestOthersFilesAreNotReplaced(t *testing.T) {
	n := newNode(t)
	n.write(hostsTOML, "server = \"https://mirror.example\"\n")
	n.write(daemonJSON, "{broken")
	before := n.etc()
	_, err := n.Install(threeNodes().Plan(nodeconfig.Containerd), nil)
	if err == nil || !strings.Contains(err.Error(), "not written by skerry") {
		t.Errorf("another's hosts.toml: %v", err)
	}
	_, err = n.Install(threeNodes().Plan(nodeconfig.Docker), nil)
	if err == nil || !strings.Contains(err.Error(), "daemon.json is not JSON") {
		t.Errorf("a broken daemon.json: %v", err)
	}
	if after := n.etc(); !maps.Equal(before, after) {
		t.Errorf("there is %q, want %q", after, before)
	}
}

// If the check fails, Install restores all files, including its records.
func TestFailedCheckTakesAllBack(t *testing.T) {
	n, site := newNode(t), threeNodes()
	n.write(daemonJSON, `{"debug": true}`)
	pristine := n.etc()
	n.install(site, nodeconfig.Docker)
	before := n.etc()
	site.Endpoints = site.Endpoints[1:]
	wrong := errors.New("dockerd does not like it")
	if _, err := n.Install(site.Plan(nodeconfig.Docker), func() error { return wrong }); !errors.Is(err, wrong) {
		t.Errorf("got %v, want %v", err, wrong)
	}
	if after := n.etc(); !maps.Equal(before, after) {
		t.Errorf("there is %q, want %q", after, before)
	}
	n.remove(nodeconfig.Docker)
	if after := n.etc(); !maps.Equal(pristine, after) {
		t.Errorf("after the way back there is %q, want %q", after, pristine)
	}
}

// If an installed file was edited, Remove keeps it, and Install saves it before writing it again.
func TestChangedFilesAreKept(t *testing.T) {
	n, site := newNode(t), threeNodes()
	n.install(site, nodeconfig.Containerd)
	mine := n.etc()[hostsTOML] + "# and more\n"
	n.write(hostsTOML, mine)
	if changed := n.remove(nodeconfig.Containerd); !strings.Contains(changed, nodeconfig.Left+" "+hostsTOML) {
		t.Errorf("the way back says %q", changed)
	}
	n.want(hostsTOML, mine)
	n.want(filepath.Dir(hostsTOML)+"/skerry.crt", certificate) // the edited file names it
	n.install(site, nodeconfig.Containerd)
	n.remove(nodeconfig.Containerd)
	n.want(hostsTOML, mine)
}

// If two tables name the same registry, podman silently uses the one that it reads last.
func TestConflictsAreNamed(t *testing.T) {
	n := newNode(t)
	n.write("/etc/containers/registries.conf", "[[registry]]\nlocation = \"quay.io\"\nblocked = true\n"+
		"[[registry.mirror]]\nlocation = \"r.team.example:5443\"\n")
	n.write("/etc/containers/registries.conf.d/z.conf", "[[registry]]\nprefix = 'r.team.example:5443'\nlocation = \"x\"\n")
	n.install(threeNodes(), nodeconfig.Podman)
	notes, lost := n.Conflicts(nodeconfig.Podman)
	got := strings.ReplaceAll(strings.Join(notes, "\n"), n.Root, "")
	const want = "/etc/containers/registries.conf has settings for quay.io, too: " +
		"those in /etc/containers/registries.conf.d/skerry.conf count\n" +
		"/etc/containers/registries.conf.d/z.conf has settings for r.team.example:5443, too: " +
		"those in /etc/containers/registries.conf.d/z.conf count"
	if got != want || !lost {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

// Settings for a single registry override the default for all registries.
func TestRegistriesThatArePassedByAreNamed(t *testing.T) {
	for r, file := range map[nodeconfig.Runtime]string{
		nodeconfig.Containerd: "/etc/containerd/certs.d/docker.io/hosts.toml",
		nodeconfig.Docker:     "/etc/docker/certs.d/docker.io/ca.crt",
		nodeconfig.K3s:        "/etc/rancher/k3s/registries.yaml",
	} {
		n := newNode(t)
		n.install(threeNodes(), r)
		if notes, _ := n.Conflicts(r); len(notes) > 0 {
			t.Errorf("%s: alone there is %q", r, notes)
		}
		n.remove(r)
		n.write(file, "mirrors: {docker.io: {endpoint: ['https://own.example']}}\n")
		n.install(threeNodes(), r)
		notes, lost := n.Conflicts(r)
		if !lost || len(notes) != 1 || !strings.Contains(notes[0], "settings for docker.io alone") {
			t.Errorf("%s: there is %q", r, notes)
		}
	}
}

// K3s applies a mirror's rewrite to each of its endpoints.
func TestNoEndpointUnderARewriteOfOthers(t *testing.T) {
	const registries = "/etc/rancher/k3s/registries.yaml"
	named := threeNodes()
	named.Named, named.Upstreams = true, []nodeconfig.Upstream{{Name: "docker.io", Registry: "docker.io"}}
	for _, c := range []struct {
		name, registry string
		site           nodeconfig.Site
		lost           bool
	}{
		{"for the registry that is wanted", "docker.io", named, true},
		{"for all, while one is wanted", `"*"`, named, false},
		{"for all, while all are wanted", `"*"`, threeNodes(), true},
	} {
		n := newNode(t)
		theirs := "  " + c.registry + ":\n    endpoint:\n      - https://harbor.example\n" +
			"    rewrite:\n      ^(.*)$: hub/$1\n"
		n.write(registries, "mirrors:\n"+theirs)
		before := n.etc()
		n.install(c.site, nodeconfig.K3s)
		if got := n.etc()[registries]; !strings.Contains(got, theirs) {
			t.Errorf("%s: their mirror became\n%s", c.name, got)
		}
		notes, lost := n.Conflicts(nodeconfig.K3s)
		if lost != c.lost || c.lost && !strings.Contains(notes[0], "has a rewrite") {
			t.Errorf("%s: it is said: %q", c.name, notes)
		}
		n.remove(nodeconfig.K3s)
		if after := n.etc(); !maps.Equal(before, after) {
			t.Errorf("%s: after the way back there is %q, want %q", c.name, after, before)
		}
	}
}
