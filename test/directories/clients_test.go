//go:build directories

package directories_test

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/test/skerry"
)

// A desk has real clients with a home of their own, a Docker daemon, and an image with 12 layers.
type desk struct {
	*world
	home string
	env  []string
}

func newDesk(t *testing.T) *desk {
	home, err := os.MkdirTemp("", "desk") //nolint:usetesting // the paths of its sockets must be short
	must(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(home) })
	d := &desk{world: newWorld(startSlapd(t, 26405), 1, skerry.Options{}), home: home}
	d.env = []string{
		"PATH=" + os.Getenv("PATH"), "HOME=" + home, "XDG_RUNTIME_DIR=" + home, "SSL_CERT_FILE=" + d.nodes[0].CA,
		"DOCKER_HOST=unix://" + home + "/d.sock", "REGISTRY_AUTH_FILE=" + d.write("auth.json", "{}"),
		"CONTAINERS_STORAGE_CONF=" + d.write("storage.conf",
			fmt.Sprintf("[storage]\ndriver = \"vfs\"\ngraphroot = %q\nrunroot = %q\n", home+"/storage", home+"/run")),
		"CONTAINERS_CONF=" + d.write("containers.conf",
			"[engine]\ncgroup_manager = \"cgroupfs\"\nevents_logger = \"none\"\n"),
	}
	d.dockerd()
	image := d.write("image.tar", d.image())
	d.runs("", "docker", "load", "-i", image)
	d.runs("", "podman", "load", "-i", image)
	return d
}

// dockerd starts a daemon that sees neither the configuration nor the containerd of this machine.
func (d *desk) dockerd() {
	const script = `mount -t tmpfs tmpfs /run
[ ! -d /etc/docker ] || mount -t tmpfs tmpfs /etc/docker
exec dockerd --storage-driver vfs --bridge none --iptables=false --ip6tables=false --host "$DOCKER_HOST" \
	--data-root "$HOME/data" --exec-root "$HOME/exec" --pidfile "$HOME/pid"`
	cmd := exec.CommandContext(context.Background(), "unshare", "--mount", "sh", "-euc", script)
	var log strings.Builder
	cmd.Env, cmd.Stdout, cmd.Stderr, cmd.WaitDelay = d.env, &log, &log, patience
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM}
	must(d.t, cmd.Start())
	d.t.Cleanup(func() {
		_ = cmd.Process.Signal(syscall.SIGTERM)
		_ = cmd.Wait() // ended by us
		if d.t.Failed() {
			d.t.Logf("log of dockerd:\n%s", log.String()[max(0, log.Len()-2000):])
		}
	})
	eventually(d.t, "dockerd", func() error {
		if out, err := d.try("docker", "version"); err != nil {
			return errors.New(out)
		}
		return nil
	})
}

// image returns the image app:1 in the format of docker save.
func (d *desk) image() string {
	pack := func(files map[string]string) string { return string(ocitest.Tar(d.t, ocitest.Files(files)...)) }
	files := map[string]string{}
	var names, ids []string
	for i := range 12 {
		name := fmt.Sprint(i, ".tar")
		files[name] = pack(map[string]string{fmt.Sprint("file", i): name})
		names, ids = append(names, name), append(ids, digest.FromString(files[name]).String())
	}
	list := func(all []string) []byte {
		text, err := json.Marshal(all)
		must(d.t, err)
		return text
	}
	files["config.json"] = fmt.Sprintf(`{"architecture": "amd64", "os": "linux",
		"rootfs": {"type": "layers", "diff_ids": %s}}`, list(ids))
	files["manifest.json"] = fmt.Sprintf(`[{"Config": "config.json", "RepoTags": ["app:1"], "Layers": %s}]`, list(names))
	return pack(files)
}

func (d *desk) try(command ...string) (string, error) {
	cmd := exec.CommandContext(d.t.Context(), command[0], command[1:]...)
	cmd.Env, cmd.Dir = d.env, d.home
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// runs runs a client, which must succeed and print a text.
func (d *desk) runs(text string, command ...string) {
	d.t.Helper()
	if out, err := d.try(command...); err != nil || !strings.Contains(out, text) {
		d.t.Fatalf("%q: %v, want %q:\n%s", command, err, text, out)
	}
}

// fails runs a client, which must fail and print a text.
func (d *desk) fails(text string, command ...string) {
	d.t.Helper()
	if out, err := d.try(command...); err == nil || !strings.Contains(out, text) {
		d.t.Errorf("%q: %v, want a failure and %q:\n%s", command, err, text, out)
	}
}

// push pushes the image as each user, to a new repository.
func (d *desk) push(repo string) {
	d.t.Helper()
	at := d.nodes[0].Addr + "/team/" + repo
	for _, user := range []string{"docker", "job"} {
		d.runs("", "docker", "tag", "app:1", at+"-"+user)
		d.runs("digest: sha256:", "docker", "--config", user, "push", at+"-"+user)
	}
	d.runs("", "podman", "push", "app:1", at+"-podman")
	for _, login := range []string{"--dest-creds=skopeo:" + passwordOf("skopeo"), "--authfile=oc.json"} {
		d.runs("", "skopeo", "copy", login, "docker-archive:"+filepath.Join(d.dir, "image.tar"),
			"docker://"+at+"-"+login[2:6])
	}
}

func (d *desk) wantBinds(when string, want map[string]int) {
	d.t.Helper()
	for user, n := range want {
		if got := d.binds(user); got != n {
			d.t.Errorf("%s: %d binds of %s, want %d", when, got, user, n)
		}
	}
}

// Each client has a user of its own. The users job and skopeo do not log in first, so their first request is a push.
func TestRealClientsPushWithOneBindInAnHour(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	n, once := d.nodes[0], map[string]int{"docker": 1, "job": 1, "podman": 1, "skopeo": 1, "oc": 1}
	var members []string
	for user := range once {
		d.hire(user)
		members = append(members, d.dn(user))
	}
	d.addGroup("Registry Editors", "Teams", members...)
	d.must(d.create("--test", "")...)
	d.must("role", "grant", "registry-editor", "--group", "corp:Registry Editors", "--on", "team")

	d.runs("Login Succeeded", "docker", "--config", "docker", "login", n.Addr, "-u", `CORP\Docker`,
		"-p", passwordOf("docker"))
	d.runs("Login Succeeded", "podman", "login", n.Addr, "-u", "podman@corp.example", "-p", passwordOf("podman"))
	d.runs("Login successful", "oc", "login", n.URL, "--certificate-authority", n.CA, "-u", "oc", "-p", passwordOf("oc"))
	d.runs("oc", "oc", "whoami")
	d.runs("", "oc", "registry", "login", "--registry", n.Addr, "--to", "oc.json")
	must(t, os.Mkdir(d.home+"/job", 0o700))
	must(t, os.WriteFile(d.home+"/job/config.json", fmt.Appendf(nil, `{"auths": {%q: {"auth": %q}}}`, n.Addr,
		base64.StdEncoding.EncodeToString([]byte("job:"+passwordOf("job")))), 0o600))
	if kept := string(d.read(d.home + "/docker/config.json")); !strings.Contains(kept, "identitytoken") ||
		strings.Contains(kept, base64.StdEncoding.EncodeToString([]byte(`CORP\Docker:Company`))[:24]) {
		t.Errorf("docker keeps %s, want a refresh token and no password", kept)
	}
	d.push("first")
	d.wantBinds("after the first push", once)
	n.SetClock(45 * time.Minute)
	d.push("second")
	d.wantBinds("within the hour", once)

	// The machine's clock alone ends the hour, as after a suspend. Clients that have a token cause no bind.
	n.SetClock(61 * time.Minute)
	d.push("third")
	eventually(t, "the next binds", func() error {
		if d.binds("job")+d.binds("podman")+d.binds("skopeo") < 6 {
			return os.ErrDeadlineExceeded
		}
		return nil
	})
	d.wantBinds("after the hour", map[string]int{"docker": 1, "job": 2, "podman": 2, "skopeo": 2, "oc": 1})
	d.refusals()
}

// refusals checks what the clients tell people who cannot log in.
func (d *desk) refusals() {
	n := d.nodes[0]
	d.hire("aged", "forgotten")
	d.agePassword(d.dn("aged"))
	login := func(client, user, password string) []string {
		return []string{client, "login", n.Addr, "-u", user, "-p", password}
	}
	d.fails("your password in corp has expired", login("docker", "aged", passwordOf("aged"))...)
	for _, client := range []string{"docker", "podman", "skopeo", "docker"} {
		d.fails("password", login(client, "forgotten", "an old password")...)
	}
	d.wantBinds("with an old password", map[string]int{"forgotten": 1})
	d.kill()
	d.fails("503", login("docker", "newcomer", "any")...)
	d.push("away")
}
