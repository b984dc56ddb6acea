package nodeconfig

import (
	"bytes"
	"fmt"
	"net/netip"
	"net/url"
	"path/filepath"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/plain"
)

// DockerFile is docker's configuration file.
const DockerFile = "/etc/docker/daemon.json"

// dockerdSettings are the administrator's settings that docker's containerd store ignores for a registry with a mirror
// in hosts.toml.
type dockerdSettings struct {
	insecure       []string // as host[:port]
	insecureRanges []netip.Prefix
	mirrors        []string // the URLs of other mirrors of Docker Hub
}

// daemonJSON has the settings of [DockerFile] that matter here.
type daemonJSON struct {
	Mirrors  []string `json:"registry-mirrors"`
	Insecure []string `json:"insecure-registries,omitempty"`
}

// readDockerdSettings reads docker's configuration file and flags. It omits the mirrors that lead to the site.
func (m Machine) readDockerdSettings(s Site) (d dockerdSettings, err error) {
	file := DockerFile
	if named := flagValues(m.DockerdFlags, "--config-file"); len(named) > 0 {
		file = named[len(named)-1]
	}
	j, err := m.job(Docker, File{Path: file})
	if err != nil {
		return d, err
	}
	var own daemonJSON
	if text := plain.Text(j.base); len(bytes.TrimSpace(text)) > 0 {
		if err := plain.UnmarshalJSON(text, &own); err != nil {
			return d, fmt.Errorf("%s: %w", file, err)
		}
	}

	for _, entry := range append(own.Insecure, flagValues(m.DockerdFlags, "--insecure-registry")...) {
		if _, host, found := strings.Cut(entry, "://"); found {
			entry = host
		}
		if prefix, err := netip.ParsePrefix(entry); err == nil {
			d.insecureRanges = append(d.insecureRanges, prefix)
		} else if isHost(entry) && entry != hub && !slices.Contains(d.insecure, entry) {
			d.insecure = append(d.insecure, entry)
		}
	}

	for _, mirror := range own.Mirrors {
		if host := hostOf(mirror); host != "" && !s.hasEndpoint(host) {
			d.mirrors = append(d.mirrors, strings.TrimRight(mirror, "/"))
		}
	}
	return d, nil
}

// flagValues returns all values of a flag, which can have the forms --flag=VALUE and --flag VALUE.
func flagValues(args []string, flag string) (values []string) {
	for i, arg := range args {
		if value, found := strings.CutPrefix(arg, flag+"="); found {
			values = append(values, value)
		} else if i > 0 && args[i-1] == flag {
			values = append(values, arg)
		}
	}
	return values
}

// hostOf returns the host[:port] of a URL, or "" if the URL is invalid.
func hostOf(address string) string {
	u, err := url.Parse(address)
	if err != nil {
		return ""
	}
	return u.Host
}

// isHost reports whether a text is a host[:port], and so a safe name for a directory in certs.d.
func isHost(text string) bool {
	return text != "" && !strings.ContainsAny(text[:1], "._") && hostOf("//"+text) == text
}

// isInsecure reports whether docker accepts plain HTTP and any certificate from a registry. It resolves no names.
func (d dockerdSettings) isInsecure(registry string) bool {
	name := (&url.URL{Host: registry}).Hostname()
	if name == "localhost" || slices.Contains(d.insecure, registry) {
		return true
	}

	address, err := netip.ParseAddr(name)
	if err != nil {
		return false
	}
	inRange := slices.ContainsFunc(d.insecureRanges, func(r netip.Prefix) bool { return r.Contains(address) })
	return inRange || address.IsLoopback()
}

// mirrorFields returns the settings for one of the mirrors. docker gives them the certificates of Docker Hub.
func (d dockerdSettings) mirrorFields(mirror, hubFields string) string {
	unverified := strings.HasPrefix(mirror, "https:") && d.isInsecure(hostOf(mirror))
	if unverified && !strings.Contains(hubFields, "skip_verify =") {
		return skipVerify + hubFields
	}
	return hubFields
}

// rangeWarnings names each range of insecure registries, because a range cannot have a directory.
func (d dockerdSettings) rangeWarnings() (all []string) {
	for _, r := range d.insecureRanges {
		if !r.Addr().IsLoopback() {
			all = append(all, fmt.Sprintf("with the containerd image store, the mirror disables the range %s of "+
				"insecure-registries: add each of its registries there as HOST:PORT, and run this command again", r))
		}
	}
	return all
}

// Effect is like [Runtime.Effect], for changes that were just made. A reload of docker applies only the settings that
// its file has, so it cannot remove the last mirror.
func (m Machine) Effect(r Runtime, changes []Change) string {
	file := filepath.Join(m.Root, DockerFile)
	withdrawn := slices.Contains(changes, Change{file, removed}) || slices.Contains(changes, Change{file, restored})
	text, _ := read(file) // in doubt, a restart is right
	if withdrawn && !mentions(text, "registry-mirrors") {
		return "docker keeps the mirror until it restarts (systemctl restart docker): " +
			"that stops its containers, unless live-restore is on"
	}
	return r.Effect()
}
