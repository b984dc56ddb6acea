//go:build scans

package scans

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os/exec"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"

	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/scans/scan"
	"skerry.dev/skerry/appliance/scans/scantest"
	"skerry.dev/skerry/test/skerry"
)

// A trivyResult has the packages of an operating system, or of a language.
type trivyResult struct {
	Type     string
	Packages []struct {
		Name, SrcName, SrcVersion, SrcRelease, Modularitylabel string
		SrcEpoch                                               int
	}
	Vulnerabilities []struct{ VulnerabilityID, PkgName, InstalledVersion, FixedVersion, Severity, Status string }
}

func (s *site) trivyResults(repo string) []trivyResult {
	out, err := s.trivy(repo).Output()
	check(s.t, err)
	var r struct{ Results []trivyResult }
	check(s.t, json.Unmarshal(out, &r))
	return r.Results
}

// advise gives each package that Trivy lists a vulnerability. A package of a distribution also gets one that is fixed
// in exactly its version.
func (s *site) advise(r trivyResult, except map[string]bool) {
	const open, closed = "CVE-2098-0001", "CVE-2098-0002"
	languages := map[string]string{
		"gobinary": "go", "rustbinary": "cargo", "node-pkg": "npm", "python-pkg": "pip", "gemspec": "rubygems",
		"jar": "maven", "cargo": "cargo", "bitnami": "bitnami", "dotnet-core": "nuget", "composer-vendor": "composer",
	}
	releases := map[string]string{
		"debian": "debian 13", "alpine": "alpine 3.23", "sles": "SUSE Linux Enterprise 15.7",
		"cbl-mariner": "CBL-Mariner 2.0", "ubuntu": "ubuntu 24.04",
	}
	rows := []scantest.Row{scantest.Rated(open, scan.Critical), scantest.Rated(closed, scan.Low)}
	for _, p := range r.Packages {
		if except[p.Name] {
			continue
		}
		version := strings.TrimPrefix(fmt.Sprint(p.SrcEpoch, ":", p.SrcVersion, "-", p.SrcRelease), "0:")
		source, future := cmp.Or(p.SrcName, p.Name), "99:1-1"
		switch r.Type {
		case "redhat":
			if module := strings.Split(p.Modularitylabel, ":"); len(module) > 2 {
				p.Name = module[0] + ":" + module[1] + "::" + p.Name
			}
			rows = append(rows, scantest.Row{"Red Hat", p.Name, open, `{"Entries":[
				{"Affected":[1],"FixedVersion":"99:1-1","Arches":["x86_64"],"Cves":[{"Severity":2}]},
				{"Affected":[1],"FixedVersion":"98:1-1","Arches":["s390x"],"Cves":[{"Severity":3}]}]}`})
			continue
		case "sles":
			source = p.Name
		case "alpine":
			future = "99999999-r0"
		case "python-pkg", "dotnet-core":
			p.Name = strings.ToLower(p.Name)
		}
		if language := languages[r.Type]; language != "" {
			rows = append(rows, scantest.Patched(language, p.Name, open, "9999.0.0", "GHSA-all"))
		} else {
			rows = append(rows, scantest.Fixed(releases[r.Type], source, open, future),
				scantest.Fixed(releases[r.Type], source, closed, strings.TrimSuffix(version, "-")))
		}
	}
	s.store(rows...)
}

// moduleDir returns the directory of a Go module, whose test data are real files.
func moduleDir(t *testing.T, module string) string {
	out, err := exec.CommandContext(t.Context(), "go", "mod", "download", "-json", module).Output()
	check(t, err)
	var m struct{ Dir string }
	check(t, json.Unmarshal(out, &m))
	return m.Dir
}

// realImages have files that other programs wrote.
func realImages(t *testing.T) map[string][]files {
	trivy := moduleDir(t, "github.com/aquasecurity/trivy") + "/pkg/"
	parsers := trivy + "dependency/parser/"
	programs := slices.Concat(tree(t, skerry.Binary(t), "skerry"),
		tree(t, parsers+"golang/binary/testdata", "go"), tree(t, parsers+"rust/binary/testdata", "rust"))
	for i := range programs {
		programs[i].Mode = 0o755
	}
	images := map[string][]files{
		"debian":   {thisDebian(t)},
		"programs": {programs},
		"alpine":   {scantest.Alpine("3.23.1"), tree(t, trivy+"fanal/analyzer/pkg/apk/testdata/apk", "lib/apk/db/installed")},
		"python":   {tree(t, trivy+"fanal/analyzer/language/python/packaging/testdata", "opt")},
		"node":     {tree(t, trivy+"fanal/analyzer/language/nodejs", "opt")},
		"ruby":     {tree(t, parsers+"ruby/gemspec/testdata", "gems/specifications")},
		"cargo":    {tree(t, parsers+"rust/cargo/testdata/cargo_v3.lock", "src/Cargo.lock")},
		"bitnami": {tree(t, trivy+"fanal/analyzer/sbom/testdata/elasticsearch.spdx.json",
			"opt/bitnami/elasticsearch/.spdx-elasticsearch.spdx")},
		"java": {tree(t, parsers+"java/jar/testdata/maven.war", "app.war")},

		"dotnet":         {dotNetLists(t, "shared"), dotNetProgram(t)},
		"dotnet-sdk":     {dotNetLists(t, "sdk")},
		"dotnet-samples": {tree(t, parsers+"dotnet/core_deps/testdata", "app")},
		"composer":       composerProject(t),
		"composer-sample": {tree(t, trivy+"fanal/analyzer/language/php/composer/testdata/composer-vendor/happy",
			"vendor/composer")},
	}
	databases := moduleDir(t, "github.com/knqyf263/go-rpmdb@v0.1.1") + "/pkg/testdata/"
	rhel := scantest.Release("rhel", "9.4")
	for file, release := range map[string]ocitest.File{
		"centos5-plain/Packages": rhel, "centos7-many/Packages": rhel, "centos8-modularitylabel/Packages": rhel,
		"ubi8-s390x/Packages": rhel, "fedora35-plus-mongo/rpmdb.sqlite": rhel,
		"cbl-mariner-2.0/rpmdb.sqlite": scantest.Release("mariner", "2.0"),
		"sle15-bci/Packages.db":        scantest.Release("sles", "15.7"),
	} {
		images[path.Dir(file)] = []files{{release}, tree(t, databases+file, "var/lib/rpm/"+path.Base(file))}
	}
	return images
}

// madeImages have their findings in the advisories of scantest.
func madeImages(t *testing.T) map[string][]files {
	text, rpms, rhel := ocitest.Text, scantest.RPMs, scantest.Release("rhel", "9.4")
	openssl, bash := scantest.RPM("openssl", "3.0", "Red Hat", "/a"), scantest.RPM("bash", "5", "Red Hat", "/b")
	return map[string][]files{
		"languages":  {scantest.Languages(t)},
		"whiteouts":  {scantest.Languages(t), {text("opt/.wh..wh..opq", ""), text("usr/bin/.wh.clock", "")}},
		"distroless": {scantest.Debian()[:2], {text("var/lib/dpkg/status.d/bash", "Package: bash\nVersion: 5\n")}},
		"supplier":   {scantest.Debian(), {scantest.Dpkg(scantest.Deb("bash", "5"), scantest.Deb("tar", "1.root.io"))}},
		"edge":       {scantest.Alpine("3.23.1"), {text("etc/apk/repositories", "https://a.example/alpine/edge/main\n")}},
		"esm": {{
			text("etc/lsb-release", "DISTRIB_ID=Ubuntu\nDISTRIB_RELEASE=16.04\n"), scantest.Dpkg(scantest.Deb("bash", "5")),
			text("var/lib/ubuntu-advantage/status.json", `{"services":[{"name":"esm-infra","status":"enabled"}]}`),
		}},
		"azure": {{scantest.Release("mariner", "2.0"), text("var/lib/rpmmanifest/container-manifest-2",
			"bash\t1-1\t0\t0\tMicrosoft Corporation\t(none)\t0\tx86_64\t0\tbash-1-1.src.rpm\n")}},
		"content-sets": {
			{rhel, rpms(openssl)},
			{scantest.ContentSet("eus")},
			{scantest.ContentSet("rhel-9-for-x86_64-baseos-rpms"), rpms(openssl, bash)},
		},
		"nvr": {{rhel, rpms(openssl), text("root/buildinfo/Dockerfile-ubi9-9.0-1",
			"FROM scratch\nLABEL com.redhat.component=\"ubi9-container\" \"architecture\"=\"x86_64\"\n")}},
		"hard-link": {
			{rhel, text("objects/1", rpms(openssl).Content), {Name: "var/lib/rpm/Packages.db", HardLink: "objects/1"}},
		},
		"replaced":     {{scantest.GoProgram(t, "run")}, {{Name: "run", Content: "#!/bin/sh\n", Mode: 0o755}}},
		"spring4shell": {{scantest.Spring4Shell(t)}},
	}
}

// intended has the packages in which only one side finds something.
var intended = map[string]string{
	"dotnet-samples": "Skerry: Microsoft.NETCore.App.Runtime.linux-x64", // Trivy 0.70 skips a runtimepack
	"hard-link":      "Skerry: openssl",
	"replaced":       "Trivy: golang.org/x/net, Trivy: stdlib",
	"spring4shell":   "Skerry: spring-beans",
}

// pushMixed compresses the first layer with gzip, and the others with zstd.
func (s *site) pushMixed(repo string, layers []files) {
	packed := [][]byte{ocitest.Layer(s.t, layers[0]...)}
	for _, layer := range layers[1:] {
		packed = append(packed, zstd.EncodeTo(nil, ocitest.Tar(s.t, layer...)))
	}
	s.push(repo, packed...)
}

func TestTrivyHasTheSameFindings(t *testing.T) {
	s := newSite(t)
	var repos []string
	for repo, layers := range realImages(t) {
		repos = append(repos, repo)
		s.pushMixed(repo, layers)
		for _, result := range s.trivyResults(repo) {
			s.advise(result, dotNetProjects(layers))
		}
	}
	for repo, layers := range madeImages(t) {
		repos = append(repos, repo)
		s.pushMixed(repo, layers)
	}
	s.pushDatabase(s.packDatabase())
	s.Must("scanner", "create", "--database", "db:2")
	equal := 0
	for _, repo := range repos {
		equal += s.compare(repo)
	}
	for _, repo := range []string{"dotnet", "dotnet-sdk", "composer"} {
		if s.await(repo, time.Time{}).Images.Covered != 1 {
			t.Errorf("%s is not covered", repo)
		}
	}
	t.Logf("%d equal findings in %d images", equal, len(repos))
}

// compare returns the number of the findings that both sides have.
func (s *site) compare(repo string) (equal int) {
	type finding struct{ name, version, id, fixed, severity, status string }
	sides := map[finding][]string{}
	for _, result := range s.trivyResults(repo) {
		for _, v := range result.Vulnerabilities {
			f := finding{v.PkgName, v.InstalledVersion, v.VulnerabilityID, v.FixedVersion, v.Severity, v.Status}
			sides[f] = []string{"Trivy"}
		}
	}
	for _, v := range s.await(repo, time.Time{}).Items[0].Platforms[0].Findings {
		severity := strings.ToUpper(strings.Replace(v.Severity, "unrated", "unknown", 1))
		f := finding{v.Package, v.Version, v.ID, v.FixedIn, severity, v.Status}
		sides[f] = slices.Compact(append(sides[f], "Skerry"))
	}
	var different []string
	for f, who := range sides {
		if len(who) == 1 {
			s.t.Logf("%s: only %s has %v", repo, who[0], f)
			different = append(different, who[0]+": "+f.name)
		}
	}
	equal = len(sides) - len(different)
	slices.Sort(different)
	if got := strings.Join(slices.Compact(different), ", "); got != intended[repo] || len(sides) == 0 {
		s.t.Errorf("%s, with %d findings: the differences are %q, want %q", repo, len(sides), got, intended[repo])
	}
	return equal
}
