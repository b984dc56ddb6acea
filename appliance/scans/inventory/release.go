package inventory

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"golang.org/x/mod/semver"
)

// These files describe the operating system.
const (
	osRelease       = "etc/os-release"
	vendorOSRelease = "usr/lib/os-release"
	lsbRelease      = "etc/lsb-release"
	redHatRelease   = "etc/redhat-release"
	alpineRelease   = "etc/alpine-release"
	debianVersion   = "etc/debian_version"
	apkRepositories = "etc/apk/repositories"
	ubuntuPro       = "var/lib/ubuntu-advantage/status.json"
	rapidFort       = "usr/share/rapidfort/curated.json"
)

// Facts are what a file says about the operating system. Family is Trivy's name for the distribution.
type Facts struct{ Family, Version string }

// A Release is the operating system of an image.
type Release struct {
	Facts
	Repository string // the release whose repositories Alpine uses
	RapidFort  bool   // this supplier has patched the image, and has its own advisories
}

func (r Release) String() string { return strings.TrimSpace(r.Family + " " + r.Version) }

// ReleaseOf returns the operating system that the files of [Merge] describe. Without one, the family is "".
func ReleaseOf(files []*File) Release {
	facts := map[string]Facts{}
	for _, f := range files {
		if f.Facts.Family != "" {
			facts[f.Path] = f.Facts
		}
	}
	r := Release{Facts: cmp.Or(
		facts[osRelease], facts[vendorOSRelease], facts[lsbRelease], facts[redHatRelease], facts[alpineRelease],
		facts[debianVersion], facts[apkRepositories],
	)}
	_, r.RapidFort = facts[rapidFort]
	switch r.Family {
	case "debian":
		r.Version = cmp.Or(facts[debianVersion].Version, r.Version)
	case "alpine":
		r.Repository = facts[apkRepositories].Version
	case "ubuntu":
		r.Version += facts[ubuntuPro].Version
	}
	return r
}

func readFacts(name, text string) (*File, error) {
	return &File{Facts: factsReader(name)(strings.TrimSpace(text))}, nil
}

// factsReader returns the function that reads a file about the operating system, or nil for another file.
func factsReader(name string) func(text string) Facts {
	switch name {
	case osRelease, vendorOSRelease:
		return readOSRelease
	case lsbRelease:
		return readLSBRelease
	case redHatRelease:
		return readRedHatRelease
	case alpineRelease:
		return func(text string) Facts { return Facts{"alpine", text} }
	case debianVersion:
		return func(text string) Facts { return Facts{"debian", text} }
	case apkRepositories:
		return readApkRepositories
	case rapidFort:
		return func(string) Facts { return Facts{Family: "rapidfort"} }
	case ubuntuPro:
		return readUbuntuPro
	}
	return nil
}

func readOSRelease(text string) Facts {
	values := fields(text)
	families := map[string]string{
		"rhel": "redhat", "almalinux": "alma", "ol": "oracle", "amzn": "amazon", "mariner": "cbl-mariner",
		"opensuse": "opensuse-leap", "sle-micro": "slem", "sl-micro": "slem", "sle-micro-rancher": "slem",
	}
	family := cmp.Or(families[values["ID"]], values["ID"], "linux")
	switch { // these have the ID of a distribution whose advisories do not describe them
	case family == "centos" && strings.Contains(values["NAME"]+values["PRETTY_NAME"], "Stream"),
		family == "centos" && semver.Compare("v"+values["VERSION_ID"], "v9") >= 0:
		family = "centos-stream"
	case values["VARIANT_ID"] == "coreos":
		family = "coreos"
	}
	return Facts{family, values["VERSION_ID"]}
}

func readLSBRelease(text string) Facts {
	values := fields(text)
	return Facts{strings.ToLower(values["DISTRIB_ID"]), values["DISTRIB_RELEASE"]}
}

// readRedHatRelease reads a line such as "CentOS release 6.10 (Final)".
func readRedHatRelease(text string) Facts {
	name, rest, _ := strings.Cut(text, " release ")
	version, _, _ := strings.Cut(rest, " ")
	families := map[string]string{
		"Red Hat Enterprise Linux": "redhat", "Red Hat Enterprise Linux Server": "redhat", "CentOS": "centos",
		"CentOS Linux": "centos", "Rocky Linux": "rocky", "AlmaLinux": "alma",
	}
	return Facts{cmp.Or(families[name], name), version}
}

// readApkRepositories finds the newest release among the repositories.
func readApkRepositories(text string) (newest Facts) {
	for line := range strings.Lines(text) {
		line, _, _ = strings.Cut(line, "#")
		_, rest, _ := strings.Cut(line, "/alpine/")
		switch release, _, _ := strings.Cut(rest, "/"); {
		case release == "edge":
			return Facts{"alpine", release}
		case semver.Compare(release, "v"+newest.Version) > 0:
			newest = Facts{"alpine", strings.TrimPrefix(release, "v")}
		}
	}
	return newest
}

// readUbuntuPro returns the suffix of a release with Expanded Security Maintenance.
func readUbuntuPro(text string) Facts {
	type service struct{ Name, Status string }
	var status struct{ Services []service }
	if json.Unmarshal([]byte(text), &status) == nil && slices.Contains(status.Services, service{"esm-infra", "enabled"}) {
		return Facts{"ubuntu", "-ESM"}
	}
	return Facts{}
}
