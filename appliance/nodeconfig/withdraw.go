package nodeconfig

import (
	"bytes"
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"regexp"
	"slices"
)

// WithdrawMirrors removes the mirrors of [Machine.InstallLive] that the site no longer has, and reopens the fallbacks
// that it no longer closes. It adds nothing, so the site needs no endpoint and no CA.
func (m Machine) WithdrawMirrors(s Site, r Runtime) ([]Change, error) {
	m.inPod = true
	known, err := m.known(r)
	if err != nil {
		return nil, err
	}
	var jobs []fileChange
	for _, file := range known {
		if path.Base(file) == "ca.crt" {
			continue // it is for the registry's own images
		}
		j, err := m.job(r, File{Path: file})
		if err != nil {
			return nil, err
		}
		mirrored, closed := m.mirrorState(s, path.Dir(file))
		if !mirrored {
			jobs = append(jobs, j)
		} else if !closed && !j.left && bytes.HasPrefix(j.have, []byte(Mark+"\nserver = ")) {
			more, err := m.reopen(r, j)
			if err != nil {
				return nil, err
			}
			jobs = append(jobs, more...)
		}
	}
	return m.apply(r, jobs, nil)
}

// reopen plans the changes that give a closed hosts.toml its fallback.
func (m Machine) reopen(r Runtime, closed fileChange) (jobs []fileChange, err error) {
	_, hosts, _ := bytes.Cut(closed.have, []byte("\n[host."))
	open := File{Path: closed.path, Content: append([]byte(Mark+"\n[host."), hosts...)}
	files, _ := m.keepOwnHostSettings(r, []File{open}) // the next InstallLive has the same warnings

	for _, f := range files {
		j, err := m.job(r, f)
		if err != nil {
			return nil, err
		}
		jobs = append(jobs, j)
	}
	return jobs, nil
}

// mirrorState reports whether the site needs a directory of certs.d, and whether that has no fallback. After a change
// between the default and named mirrors, the old directories serve until the new ones are written.
func (m Machine) mirrorState(s Site, dir string) (mirrored, closed bool) {
	parent, name := path.Split(dir)
	unwritten := func(registry string) bool { return !exists(filepath.Join("/", m.Root, parent, registry, "hosts.toml")) }
	if name == "_default" {
		return !s.Named || slices.ContainsFunc(s.Upstreams, func(u Upstream) bool { return unwritten(u.Registry) }), false
	}

	at := slices.IndexFunc(s.Upstreams, func(u Upstream) bool { return u.Registry == name })
	if at < 0 {
		return !s.Named, false
	}
	return true, s.Upstreams[at].closed()
}

// Disconnect undoes [Machine.InstallLive] and [Machine.SetAddress] for a registry that no longer exists. It also
// removes the mirrors that skerry node-config has written for this host alone.
func (m Machine) Disconnect(host string, r Runtime) ([]Change, error) {
	m.inPod = true
	changes, err := m.reconcileFiles(r, nil, nil)
	if err != nil {
		return nil, err
	}
	for _, file := range glob(filepath.Join("/", m.Root), r.liveDir()+"/*/hosts.toml") {
		more, failed := removeMirrorOf(host, file)
		changes, err = append(changes, more...), errors.Join(err, failed)
	}
	more, failed := m.removeAddresses(host)
	return append(changes, more...), errors.Join(err, failed)
}

// removeMirrorOf removes an unedited hosts.toml whose only mirror is host.
func removeMirrorOf(host, file string) ([]Change, error) {
	text, err := read(file)
	match := regexp.MustCompile(`"https://(` + regexp.QuoteMeta(host) + `(?::\d+)?)"`).FindSubmatch(text)
	if match == nil || string(match[1]) == filepath.Base(filepath.Dir(file)) {
		return nil, err
	}

	s := Site{Endpoints: []Endpoint{{Host: string(match[1])}}}
	ca := filepath.Join(filepath.Dir(file), mirrorCA)
	if mentions(text, mirrorCA) {
		s.CA = []byte{}
	}
	if !supersedes(s.hostsTOML(mirrorCA, true), text) && !supersedes(s.hostsTOML(mirrorCA, false), text) {
		return nil, fmt.Errorf("%s still names %s among other settings: remove that host from the file", file, host)
	}
	if err := discard(file); err != nil {
		return nil, err
	}
	return []Change{{Path: file, Done: removed}}, discard(ca)
}
