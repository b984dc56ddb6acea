package nodecmd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/nodeconfig"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/blobstore/durable"
)

// trustStores has the clients of a machine, and the directories below which they look for CA certificates.
type trustStores struct {
	root    string // "" means /
	user    string // the home directory of a user other than root, for per-user files; "" for root
	clients []string
}

// These are the clients that skerry trust can configure.
const (
	podman     = "podman" // also skopeo, buildah and CRI-O
	docker     = "docker"
	containerd = "containerd"
	system     = "system"
)

// findTrustStores returns the places for the named clients. If clients is empty, it uses the installed clients.
func findTrustStores(clients []string, root string) (trustStores, error) {
	p := trustStores{clients: clients}
	var err error
	switch {
	case root != "":
		p.root, err = filepath.Abs(root)
	case os.Geteuid() != 0:
		p.user, err = os.UserHomeDir()
	}
	if err != nil {
		return p, err
	}
	for _, name := range clients {
		if !slices.Contains([]string{podman, docker, containerd, system}, name) {
			return p, cmdutil.Usagef("client %q: expected podman, docker, containerd or system; "+
				"for a registry, give HOST:PORT", name)
		}
	}
	for _, name := range []string{podman, docker, containerd} {
		if len(clients) == 0 && p.hasClient(name) {
			p.clients = append(p.clients, name)
		}
	}
	if len(p.clients) == 0 {
		return p, errors.New("podman, docker and containerd not found: specify the clients to configure, or system")
	}
	return p, nil
}

// hasClient reports whether a client is installed.
func (s trustStores) hasClient(client string) bool {
	dirs := []string{"etc/" + client}
	if client == podman {
		dirs = []string{"etc/containers", "usr/share/containers"}
	}
	for _, dir := range dirs {
		if st, err := os.Stat(s.path(dir)); err == nil && st.IsDir() {
			return true
		}
	}
	_, err := exec.LookPath(client)
	return err == nil && s.root == ""
}

func (s trustStores) path(elem ...string) string {
	return filepath.Join(append([]string{"/", s.root}, elem...)...)
}

// A trustFile is a file that a client needs to trust one host. If mark is not empty, an existing file that does not
// begin with mark belongs to the administrator, and must not be changed.
type trustFile struct {
	path    string
	content []byte
	mark    string
}

// hostsMark is the first line of each hosts.toml that skerry trust writes.
const hostsMark = "# Written by skerry trust.\n"

// files returns the files of a client for a host, in the order in which they must be written.
func (s trustStores) files(client, host string, ca []byte) []trustFile {
	switch client {
	case podman:
		dir := s.path("etc", "containers", "certs.d", host)
		if s.user != "" {
			dir = filepath.Join(s.user, ".config", "containers", "certs.d", host)
		}
		return []trustFile{{path: filepath.Join(dir, "ca.crt"), content: ca}}
	case docker:
		dir := s.path("etc", "docker", "certs.d", host)
		if s.user != "" {
			dir = filepath.Join(s.user, ".config", "docker", "certs.d", host)
		}
		return []trustFile{{path: filepath.Join(dir, "ca.crt"), content: ca}}
	case containerd:
		dir := s.path("etc", "containerd", "certs.d", host)
		// If the host lacks an image, containerd asks the server. Without a CA for the server, a missing image would be
		// reported as a certificate error. Some releases of containerd require a host in each file.
		toml := fmt.Sprintf(hostsMark+"server = %q\nca = \"ca.crt\"\n\n[host.%[1]q]\n  ca = \"ca.crt\"\n", "https://"+host)
		return []trustFile{ // ca.crt comes first, because hosts.toml refers to it
			{path: filepath.Join(dir, "ca.crt"), content: ca},
			{path: filepath.Join(dir, "hosts.toml"), content: []byte(toml), mark: hostsMark},
		}
	}
	name := "skerry-" + strings.NewReplacer(":", "_", "[", "", "]", "").Replace(host) + ".crt"
	dir, _ := s.systemStore()
	return []trustFile{{path: filepath.Join(dir, name), content: ca}}
}

// systemStore returns the directory for additional CAs of the system, and the command that activates them. It uses Red
// Hat's layout if that directory exists, and Debian's otherwise.
func (s trustStores) systemStore() (dir string, update []string) {
	dir = s.path("etc", "pki", "ca-trust", "source", "anchors")
	if st, err := os.Stat(dir); err == nil && st.IsDir() {
		return dir, []string{"update-ca-trust", "extract"}
	}
	return s.path("usr", "local", "share", "ca-certificates"), []string{"update-ca-certificates"}
}

// add writes the files that are missing or differ. After an error, the files written so far stay, and the next run
// continues from there.
func (s trustStores) add(ctx context.Context, w io.Writer, hosts []string, ca []byte) error {
	return s.forEachFile(ctx, w, hosts, ca, func(f trustFile) (string, error) {
		have, err := plain.ReadBytes(f.path, plain.FileBytesMax)
		switch {
		case err == nil && bytes.Equal(have, f.content), fromNodeConfig(have):
			return "unchanged", nil
		case err == nil && !bytes.HasPrefix(have, []byte(f.mark)):
			return "", fmt.Errorf("%s was not written by skerry and is unchanged: add this line at its top, and to "+
				"its host\n  ca = %q", f.path, filepath.Join(filepath.Dir(f.path), "ca.crt"))
		case err != nil && !errors.Is(err, fs.ErrNotExist):
			return "", err
		}
		return "written", s.write(f)
	})
}

// write writes a file that the clients of all users can read, unless it is for one user.
func (s trustStores) write(f trustFile) error {
	if s.user == "" {
		if err := durable.MkdirPublic(filepath.Dir(f.path)); err != nil {
			return err
		}
	}
	return cmdutil.ReplaceFile(f.path, f.content, 0o644)
}

// warnOfHiddenFiles prints a warning for each client whose other users cannot read the CA. Only root reads the files
// for containerd and for the system, which copies them.
func (s trustStores) warnOfHiddenFiles(c *cli.Context, hosts []string) {
	for _, client := range s.clients {
		if s.user != "" || client == containerd || client == system {
			continue
		}

		var files []string
		for _, host := range hosts {
			files = append(files, s.files(client, host, nil)[0].path)
		}
		printWarnings(c, nodeconfig.Runtime(client), nodeconfig.HiddenDirectories(s.root, files...))
	}
}

// fromNodeConfig reports whether a file is a hosts.toml of skerry node-config that refers to ca.crt as well.
func fromNodeConfig(content []byte) bool {
	return bytes.HasPrefix(content, []byte(nodeconfig.Mark)) && bytes.Contains(content, []byte(`"ca.crt"`))
}

// remove deletes the files that add writes, and the directory of a host if it is then empty.
func (s trustStores) remove(ctx context.Context, w io.Writer, hosts []string) error {
	return s.forEachFile(ctx, w, hosts, nil, func(f trustFile) (string, error) {
		have, err := plain.ReadBytes(f.path, plain.FileBytesMax)
		if errors.Is(err, fs.ErrNotExist) {
			return "unchanged", nil
		}
		if err != nil {
			return "", err
		}
		if fromNodeConfig(have) {
			return "", fmt.Errorf("%s needs the CA: run skerry node-config --remove first", f.path)
		}
		if !bytes.HasPrefix(have, []byte(f.mark)) {
			return "", fmt.Errorf("%s was not written by skerry and is unchanged", f.path)
		}
		if err := durable.Remove(f.path); err != nil {
			return "", err
		}
		if filepath.Base(filepath.Dir(filepath.Dir(f.path))) == "certs.d" {
			_ = durable.Remove(filepath.Dir(f.path)) // fails if the directory has other files
		}
		return "removed", nil
	})
}

// forEachFile calls do for every file, and prints the result. If system is among the clients, it then updates the
// system's CAs.
func (s trustStores) forEachFile(
	ctx context.Context, w io.Writer, hosts []string, ca []byte, do func(trustFile) (string, error),
) error {
	for _, client := range s.clients {
		for _, host := range hosts {
			files := s.files(client, host, ca)
			if ca == nil {
				slices.Reverse(files)
			}
			for _, f := range files {
				done, err := do(f)
				if errors.Is(err, fs.ErrPermission) {
					err = fmt.Errorf("%w: run it as root (with sudo)", err)
				}
				if err != nil {
					return fmt.Errorf("trust for %s: %w", client, err)
				}
				cmdutil.Row(w, client, done, f.path)
			}
		}
	}
	if !slices.Contains(s.clients, system) {
		return nil
	}
	return s.update(ctx, w) // even if no file has changed, because the last update may have failed
}

// update runs the command that activates the system's CAs. With --root, it only prints the command.
func (s trustStores) update(ctx context.Context, w io.Writer) error {
	_, update := s.systemStore()
	if s.root != "" {
		cmdutil.Row(w, system, "to be run in "+s.root, strings.Join(update, " "))
		return nil
	}
	if out, err := exec.CommandContext(ctx, update[0], update[1:]...).CombinedOutput(); err != nil { //nolint:gosec // ours
		return fmt.Errorf("%s: %w\n%s", strings.Join(update, " "), err, out)
	}
	cmdutil.Row(w, system, "run", strings.Join(update, " "))
	return nil
}
