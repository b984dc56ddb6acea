package nodeconfig

import (
	"bytes"
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// liveDir returns the certs.d that the runtime reads at each pull.
func (r Runtime) liveDir() string {
	switch r {
	case K3s, RKE2:
		return "/var/lib/rancher/" + string(r) + "/agent/etc/containerd/certs.d"
	case Podman:
		return adminDir + "/certs.d"
	default:
		return ContainerdDir
	}
}

// InstallLive is like [Machine.Install], but writes only into the runtime's certs.d, so that no restart is needed. The
// site must have one endpoint. The runtime must be Containerd, K3s, RKE2, or Podman with a site that mirrors nothing.
// A registry that has the administrator's own hosts.toml gets no mirror. The returned plan is for [Machine.Judge].
func (m Machine) InstallLive(s Site, r Runtime) (Plan, []Change, error) {
	m.inPod = true
	p := Plan{Runtime: r, live: true}
	var contested error
	mirrors := s.hosts(r.liveDir())
	for _, f := range slices.Clone(mirrors) {
		if path.Base(f.Path) != "hosts.toml" {
			continue
		}
		dir := path.Dir(f.Path)
		have, _ := read(filepath.Join("/", m.Root, f.Path)) // Install reports this error
		foreign := have != nil && !bytes.HasPrefix(have, []byte(Mark))
		if foreign {
			p.bypasses = append(p.bypasses, f.Path+" was not written by skerry and is left unchanged: "+
				"move it away to get the mirror")
		}
		err := m.checkNoOtherMirror(r, f.Path, s.Endpoints[0])
		contested = errors.Join(contested, err)
		if foreign || err != nil {
			mirrors = slices.DeleteFunc(mirrors, func(other File) bool { return path.Dir(other.Path) == dir })
		}
	}

	mirrors, p.warnings = m.keepOwnHostSettings(r, mirrors)
	p.Files = append(s.certs(r.liveDir()), mirrors...)
	changes, err := m.Install(p, nil)
	return p, changes, errors.Join(err, contested, m.checkOwnCA(s, r))
}

// checkNoOtherMirror returns an error if a file was written for another Skerry. Otherwise the two would overwrite each
// other's files forever.
func (m Machine) checkNoOtherMirror(r Runtime, file string, own Endpoint) error {
	have, _ := read(filepath.Join("/", m.Root, file)) // Install reports these errors
	ours, _ := read(m.record(r, "ours", file))
	if !bytes.HasPrefix(have, []byte(Mark)) || same(have, ours) || mentions(have, own.URL()) {
		return nil
	}
	return fmt.Errorf("%s has another Skerry as its mirror: remove the mirror from one of them, or run "+
		"skerry node-config --remove on the machine", file)
}

// checkOwnCA returns an error if a hosts.toml for the registry's own name hides its CA.
func (m Machine) checkOwnCA(s Site, r Runtime) error {
	if r == Podman {
		return nil // it reads no hosts.toml
	}
	file := path.Join(r.liveDir(), s.Endpoints[0].Host, "hosts.toml")
	hosts, err := read(filepath.Join("/", m.Root, file))
	if err != nil {
		return err
	}
	if s.CA != nil && hosts != nil && !mentions(hosts, "ca.crt", path.Join(path.Dir(file), "ca.crt")) {
		return fmt.Errorf(`%s does not use the registry's CA: set ca = "ca.crt" in it, or delete it`, file)
	}
	return nil
}

// mentions reports whether a TOML text has one of these strings.
func mentions(text []byte, values ...string) bool {
	return slices.ContainsFunc(values, func(value string) bool {
		return strings.Contains(string(text), strconv.Quote(value)) || strings.Contains(string(text), "'"+value+"'")
	})
}
