package nodeconfig

import (
	"bytes"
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
func (m Machine) InstallLive(s Site, r Runtime) ([]Change, error) {
	mirrors := s.hosts(r.liveDir())
	for _, f := range mirrors {
		if err := m.checkNoOtherMirror(r, f.Path, s.Endpoints[0]); err != nil {
			return nil, err
		}
	}
	return m.Install(Plan{Runtime: r, Files: append(s.certs(r.liveDir()), mirrors...)}, nil)
}

// checkNoOtherMirror returns an error if a file was written for another Skerry. Otherwise the two would overwrite each
// other's files forever.
func (m Machine) checkNoOtherMirror(r Runtime, file string, own Endpoint) error {
	have, _ := read(filepath.Join("/", m.Root, file)) // Install reports these errors
	ours, _ := read(m.record(r, "ours", file))
	if !bytes.HasPrefix(have, []byte(Mark)) || same(have, ours) || mentions(have, own.URL()) {
		return nil
	}
	return fmt.Errorf("%s has another Skerry as its mirror: remove the mirror from one of them, or delete the file", file)
}

// CheckLive returns an error with the remedy unless the runtime's configuration makes it read the files of
// [Machine.InstallLive]. version is the version of containerd, such as 2.1.4.
func (m Machine) CheckLive(s Site, r Runtime, version string) error {
	if r == Podman {
		return nil // the directory is built in
	}
	file := path.Join(r.liveDir(), s.Endpoints[0].Host, "hosts.toml")
	hosts, err := read(filepath.Join("/", m.Root, file))
	if err != nil {
		return err
	}
	if s.CA != nil && hosts != nil && !mentions(hosts, "ca.crt", path.Join(path.Dir(file), "ca.crt")) {
		return fmt.Errorf(`%s does not use the registry's CA: set ca = "ca.crt" in it, or delete it`, file)
	}
	return m.checkConfigPath(r.liveDir(), strings.HasPrefix(version, "1."))
}

// mentions reports whether a TOML text has one of these strings.
func mentions(text []byte, values ...string) bool {
	return slices.ContainsFunc(values, func(value string) bool {
		return strings.Contains(string(text), strconv.Quote(value)) || strings.Contains(string(text), "'"+value+"'")
	})
}
