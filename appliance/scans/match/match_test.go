package match_test

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/scans/inventory"
	"skerry.dev/skerry/appliance/scans/match"
	"skerry.dev/skerry/appliance/scans/scan"
	"skerry.dev/skerry/appliance/scans/scantest"
)

type files = []ocitest.File

var (
	text, release, node = ocitest.Text, scantest.Release, scantest.Node
	dpkg, deb           = scantest.Dpkg, scantest.Deb
	rpms, rpm           = scantest.RPMs, scantest.RPM

	debian  = files{release("debian", "13"), dpkg(deb("tar", "1", byDebian))} // without findings
	bash    = dpkg(deb("bash", "5"))
	lodash  = node("lodash", "4.17.20")
	rhel    = release("rhel", "9.4")
	openssl = rpm("openssl", "3.0", "Red Hat, Inc.", "/usr/bin/openssl")
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newJob(t *testing.T, rows ...scantest.Row) scan.MatchJob {
	job := scan.MatchJob{Database: t.TempDir(), Inventories: t.TempDir(), Now: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)}
	scantest.Store(t, filepath.Join(job.Database, scan.DatabaseFile), rows...)
	return job
}

// read stores the inventories of an image.
func read(t *testing.T, job scan.MatchJob, layers ...files) scan.Image {
	var all [][]byte
	for _, files := range layers {
		layer := ocitest.Tar(t, files...)
		v, links, err := inventory.Read(t.Context(), bytes.NewReader(layer), scan.ReadJob{}, nil)
		if links != nil {
			v, _, err = inventory.Read(t.Context(), bytes.NewReader(layer), scan.ReadJob{}, links)
		}
		check(t, err)
		check(t, v.Save(scan.InventoryFile(job.Inventories, digest.FromBytes(layer))))
		all = append(all, layer)
	}
	return scantest.Image(all...)
}

func run(t *testing.T, job scan.MatchJob, images ...scan.Image) (r scantest.Records) {
	m, err := match.Open(job, r.Add)
	check(t, err)
	defer m.Close()
	for _, image := range images {
		check(t, m.Match(t.Context(), image))
	}
	return r
}

// summary has the coverage, the reasons of the gaps, NAME<FIX for each finding, and NAME? for each unassessed package.
func summary(r scantest.Records, image int) string {
	result := r.Results[image]
	var words []string
	for _, gap := range result.Gaps {
		words = append(words, string(gap.Reason))
	}
	for _, number := range result.Packages {
		p := r.Packages[number]
		if p.Unassessed != "" {
			words = append(words, p.Name+"?")
		}
		for _, f := range p.Findings {
			words = append(words, p.Name+"<"+f.FixedIn)
		}
	}
	slices.Sort(words)
	return strings.Join(slices.Insert(words, 0, string(result.Coverage)), " ")
}

// A table matches its images together, so that a package which is shared wrongly shows.
type table struct {
	t            *testing.T
	job          scan.MatchJob
	names, wants []string
	images       []scan.Image
}

func newTable(t *testing.T) *table { return &table{t: t, job: newJob(t, scantest.Advisories()...)} }

func (c *table) add(name, want string, layers ...files) *scan.Image {
	c.names, c.wants = append(c.names, name), append(c.wants, want)
	c.images = append(c.images, read(c.t, c.job, layers...))
	return &c.images[len(c.images)-1]
}

func (c *table) check() {
	r := run(c.t, c.job, c.images...)
	for i, want := range c.wants {
		if got := summary(r, i); got != want {
			c.t.Errorf("%s: %s, want %s; %v", c.names[i], got, want, r.Results[i].Gaps)
		}
	}
}

func TestEachReaderLeadsToFindings(t *testing.T) {
	c := newTable(t)
	c.add("dpkg", "Covered bash< libssl3<3.5.2-1", scantest.Debian())
	c.add("removed", "Covered", debian, files{dpkg(deb("tar", "1"), deb("bash", "5", "Status: purge ok config-files"))})
	c.add("to be removed", "Covered bash<", debian, files{dpkg(deb("bash", "5", "Status: deinstall ok installed"))})
	c.add("distroless", "Covered bash<", files{debian[0], text("var/lib/dpkg/status.d/b", "Package: bash\nVersion: 5")})
	c.add("a supplier", "Covered bash<6.root.io", debian, files{dpkg(deb("bash", "5"), deb("tar", "1.root.io"))})
	c.add("ESM", "Covered bash<9+esm1", files{
		release("ubuntu", "16.04"), bash, text("etc/debian_version", "stretch/sid"),
		text("var/lib/ubuntu-advantage/status.json", `{"services":[{"name":"esm-infra","status":"enabled"}]}`),
	})
	c.add("apk", "Covered libssl3<3.5.2-r0", scantest.Alpine("3.23.1"))
	c.add("edge", "Covered libssl3<3.6.0-r0", scantest.Alpine("3.23.1"),
		files{text("etc/apk/repositories", "https://a.example/alpine/v3.23/main\nhttps://a.example/alpine/edge/main\n")})
	c.add("rpm", "Covered openssl<3.5-1", files{rhel, rpms(openssl)})
	c.add("content sets", "Covered bash< openssl<3.1-1", files{rhel, rpms(openssl)}, files{scantest.ContentSet("eus")},
		files{scantest.ContentSet("rhel-9-for-x86_64-baseos-rpms"), rpms(openssl, rpm("bash", "5", "Red Hat", "/b"))})
	c.add("NVR", "Covered openssl<3.1-1", files{rhel, rpms(openssl), text("root/buildinfo/Dockerfile-ubi9-9.0-1",
		"ENV N=ubi9\nLABEL com.redhat.component=\"$N-container\" \"architecture\"=\"x86_64\"")})
	c.add("hard link", "Covered openssl<3.5-1",
		files{rhel, text("objects/1", rpms(openssl).Content), {Name: "usr/share/rpm/Packages.db", HardLink: "objects/1"}})
	c.add("link to a link", "Covered", debian, files{{Name: "1", Symlink: "b.jar"}, {Name: "a.jar", HardLink: "1"}})
	c.add("languages", "Covered Newtonsoft.Json<13.0.1 PyYAML<5.4 PyYAML<5.4 golang.org/x/net<0.7.0 "+
		"guzzlehttp/psr7<1.8.4 lodash<4.17.21 org.apache.logging.log4j:log4j-core<2.15.0 rack<2.2.4 time<0.2.23",
		scantest.Languages(t))
	c.add("a jar by its name", "Covered spring-beans<5.3.18", files{scantest.Spring4Shell(t)})
	c.add("a replaced program", "Covered", debian, files{scantest.GoProgram(t, "run")},
		files{{Name: "run", Content: "#!/bin/sh", Mode: 0o755}})
	c.check()
}

func TestPackagingHidesNoFinding(t *testing.T) {
	const spring, full = "Covered spring-beans<5.3.18", "Covered org.springframework:spring-beans<5.3.18"
	rows := append(scantest.Advisories(), scantest.Patched("pip", "zope.interface", "CVE-2099-0003", "2", "GHSA"))
	c := &table{t: t, job: newJob(t, rows...)}
	jar, pom := scantest.Spring4Shell(t), scantest.POM("org.springframework", "spring-beans", "5.3.15")
	for _, name := range []string{"org.springframework.spring-beans", "org.springframework-spring-beans"} {
		c.add(name, "Covered "+name+"<5.3.18", files{scantest.Zip(t, name+"-5.3.15.jar")})
		c.add(name+" with a POM", full, files{scantest.Zip(t, name+"-5.3.15.jar", pom)})
	}
	c.add("Bazel", spring, files{scantest.Zip(t, "processed_spring-beans-5.3.15.jar")})
	c.add("Jenkins", spring, files{scantest.Zip(t, "git-1.0.hpi", jar)})
	c.add("unpacked", full, files{pom})
	c.add("own .deb", spring, files{debian[0], debian[1], jar, text("var/lib/dpkg/info/tar.md5sums", "0  "+jar.Name)})
	c.add("Python", "Covered Zope_Interface<2", files{text("z.egg-info", "Name: Zope_Interface\nVersion: 1")})
	c.add("not executable", "Covered golang.org/x/net<0.7.0",
		files{text("run", scantest.GoProgram(t, "").Content), text("countries", "MZ")})
	c.add("Yarn", "Incomplete NoReader", debian, files{text("app/.pnp.cjs", "")})
	c.add("not read", "Covered a.phar? status?", debian, files{text("a.phar", ""), text("srv/"+bash.Name, bash.Content)})
	c.add("links", "Covered a.jar?", debian, files{{Name: "a.jar", Symlink: "blob"}, {Name: "b.jar", Symlink: "a.jar"}})
	old := c.add("old Docker", spring, files{jar})
	old.ConfigType = "application/octet-stream"
	old.Layers[0].MediaType = "application/vnd.docker.image.rootfs.diff.tar.gzip"
	c.add("an artifact", "NotApplicable", files{jar}).ConfigType = "application/octet-stream"
	c.check()
}

func TestWhatWasNotCheckedIsNeverCovered(t *testing.T) {
	c := newTable(t)
	for _, r := range [][2]string{{"rhel", "10.0"}, {"fedora", "42"}, {"rhcos", "4.18"}, {"centos", "9"}, {"amzn", ""}} {
		c.add(r[0], "Incomplete UnknownRelease openssl?", files{release(r[0], r[1]), rpms(openssl)})
	}
	c.add("CoreOS", "Incomplete UnknownRelease openssl?",
		files{text(rhel.Name, rhel.Content+"VARIANT_ID=coreos"), rpms(openssl)})
	c.add("content set", "Incomplete UnknownRelease openssl?", files{rhel, rpms(openssl), scantest.ContentSet("new")})
	c.add("too new", "Incomplete UnknownRelease bash?", files{release("debian", "99"), bash})
	c.add("no release", "Incomplete UnknownRelease bash? lodash<4.17.21", files{bash, lodash})
	c.add("too old", "Incomplete EndOfLife bash<", files{release("debian", "9"), bash})
	c.add("no layers", "Incomplete NoPackages")
	c.add("only a program", "Incomplete NoPackages run?", files{scantest.Program(t, "run", ".text", nil)})
	c.add("list removed", "Incomplete NoPackages lodash<4.17.21", debian, files{text("var/lib/.wh.dpkg", ""), lodash})
	for _, damage := range []string{"\x00\x00\n", "Version: 1\n", "Package: tar\nVersion: 1"} {
		c.add("dpkg", "Incomplete DamagedPackageList", debian, files{dpkg(deb("tar", "1"), damage)})
	}
	for name, reason := range map[string]scan.Reason{
		"lib/apk/db/installed": scan.DamagedList, "var/lib/rpm/Packages": scan.DamagedList,
		"var/lib/rpm/rpmdb.sqlite-wal": scan.DamagedList, "usr/share/buildinfo/content-sets.json": scan.DamagedList,
		"app/shop.deps.json": scan.DamagedList, "vendor/composer/installed.json": scan.DamagedList,
		"opt/conda/conda-meta/a.json": scan.NoReader, "opt/bitnami/redis/.spdx-redis.spdx": scan.DamagedList,
	} {
		c.add(name, "Incomplete "+string(reason), debian, files{text(name, strings.Repeat("?", 200))})
	}
	c.add("lost link", "Incomplete LayerDamaged", debian, files{{Name: "a.jar", HardLink: "gone"}})
	c.add("long path", "Incomplete OverLimit", debian, files{text(strings.Repeat("a", 5000), "")})
	c.add("long list", "Incomplete OverLimit", debian,
		files{text("var/lib/dpkg/status.d/a", strings.Repeat("Package: a\n\n", 20_000))})
	many := c.add("many layers", "Incomplete OverLimit", debian)
	many.Layers = slices.Repeat(many.Layers, 1001)
	c.add("absent", "Incomplete LayerAbsent", debian, files{lodash}).Layers[1].Absent = true
	c.add("encrypted", "Incomplete LayerEncrypted", debian, nil).Layers[1].MediaType = "tar+gzip+encrypted"
	c.add("unread", "Pending", debian, nil).Layers[1].Digest = digest.FromString("unread")
	c.add("chart", "NotApplicable", nil).ConfigType = "application/vnd.cncf.helm.config.v1+json"
	c.add("signature", "NotApplicable", nil).Layers[0].MediaType = "application/vnd.dev.cosign.simplesigning.v1+json"
	c.check()

	c = &table{t: t, job: newJob(t, scantest.Rated("A", 1), scantest.Row{"pip::a", "b", "A", `{"VendorIDs":1}`})}
	c.add("language", "Incomplete NoAdvisories lodash?", files{lodash})
	c.add("bad advisory", "Incomplete ReaderCrashed", files{text("b.egg-info", "Name: b\nVersion: 1")})
	c.check()
}

func TestUnassessedPackagesAreListedAndPass(t *testing.T) {
	c := newTable(t)
	c.add("files", "Covered a.jar? b.jar? node? package.json?", debian, files{
		scantest.Zip(t, "a.jar"), text("b.jar", "no zip"), scantest.Program(t, "bin/node", ".text", nil),
		text("test/package.json", "{"), text("esm/package.json", `{"type":"module"}`),
	})
	c.add("versions", "Covered a? b? bash? lodash?", debian,
		files{dpkg(deb("tar", "1"), deb("bash", "new"), deb("b", "")), node("a", ""), node("lodash", "latest")})
	c.add("another manager", "Covered openssl?", debian, files{rpms(openssl)})
	c.check()
}

func TestOnlyACoveredDistributionSpeaksForItsFiles(t *testing.T) {
	const found = " golang.org/x/net<0.7.0"
	c := newTable(t)
	program, sums := scantest.GoProgram(t, "usr/bin/tar"), text("var/lib/dpkg/info/tar:amd64.md5sums", "0  bin/tar\n")
	owned := files{program, sums, debian[0], debian[1]}
	c.add("owned", "Covered", owned)
	c.add("replaced", "Covered"+found, owned, files{program})
	c.add("too old", "Incomplete EndOfLife"+found, owned, files{release("debian", "9")})
	c.add("GitHub", "Covered"+found+" tar?", debian, files{program, sums, dpkg(deb("tar", "1", "Maintainer: GitHub"))})
	c.add("Red Hat", "Covered", files{rhel, program, rpms(rpm("tar", "1", "Red Hat", "/usr/bin/tar"))})
	c.add("EPEL", "Covered"+found+" tar?", files{rhel, program, rpms(rpm("tar", "1", "Fedora Project", "/usr/bin/tar"))})
	c.add("apk", "Covered", scantest.Alpine("3.23"),
		files{program, text("lib/apk/db/installed", "P:tar\nV:1-r0\n"+byAlpine+"\nF:usr/bin\nR:tar\n")})
	c.check()
}

func TestTheLibrariesOfTheDistributionAreListedWithTheirOwner(t *testing.T) {
	job := newJob(t, scantest.Advisories()...)
	const name = "usr/share/shop/package.json"
	library := text(name, lodash.Content)
	r := run(t, job,
		read(t, job, files{
			library, debian[0], dpkg(deb("deb", "1", byDebian)), text("var/lib/dpkg/info/deb.md5sums", "0  "+name),
		}),
		read(t, job, files{library, rhel, rpms(rpm("rpm", "1", "Red Hat", "/"+name))}),
		read(t, job, scantest.Alpine("3.23"), files{
			library,
			text("lib/apk/db/installed", "P:apk\nV:1-r0\n"+byAlpine+"\nF:usr/share/shop\nR:package.json\n\nP:tar\nV:1-r0\n"),
		}))
	for i, owner := range []string{"deb", "rpm", "apk"} {
		want := scan.Package{Type: "node-pkg", Name: "lodash", Version: "4.17.20", Path: "/" + name, Owner: owner}
		listed := func(n uint32) bool { return reflect.DeepEqual(r.Packages[n], want) }
		if !slices.ContainsFunc(r.Results[i].Packages, listed) || summary(r, i) != "Covered" {
			t.Errorf("%s: %s, %+v", owner, summary(r, i), r.Packages)
		}
	}
}

func TestADocumentIsNotADamagedLayer(t *testing.T) {
	c := newTable(t)
	document := []byte(strings.Repeat("SPDXVersion: SPDX-2.3\n", 100))
	v, _, err := inventory.Read(t.Context(), bytes.NewReader(document), scan.ReadJob{}, nil)
	check(t, err)
	check(t, v.Save(scan.InventoryFile(c.job.Inventories, digest.FromBytes(document))))
	attach := func(mediaType, want string, layers ...files) {
		image := c.add(mediaType, want, layers...)
		image.Layers = append(image.Layers, scan.Layer{Digest: digest.FromBytes(document), MediaType: mediaType})
	}
	for _, mediaType := range []string{
		"text/spdx", "text/spdx+xml", "application/spdx+json", "application/vnd.cyclonedx+xml", "application/vnd.cyclonedx",
		"application/vnd.cyclonedx+json; version=1.6", "application/vnd.syft+json", "text/plain",
	} {
		attach(mediaType, "NotApplicable")
		attach(mediaType, "Covered", debian)
	}
	for _, mediaType := range []string{"", "application/octet-stream", "application/vnd.oci.image.layer.v1.tar+json"} {
		attach(mediaType, "Incomplete LayerDamaged")
	}
	c.add("an archive", "Covered lodash<4.17.21", debian, files{lodash}).Layers[1].MediaType = "text/plain"
	c.check()
}

func TestAnEvictedLayerKeepsTheFindingsOfEarlierReaders(t *testing.T) {
	c := newTable(t)
	layer := &c.add("evicted", "Incomplete LayerAbsent lodash<4.17.21", debian, files{lodash}).Layers[1]
	file := scan.InventoryFile(c.job.Inventories, layer.Digest)
	check(t, os.Rename(file, strings.TrimSuffix(file, filepath.Ext(file))+".v1"))
	layer.Absent, layer.Earlier = true, scan.EarlierInventory(c.job.Inventories, layer.Digest)
	c.check()
}

func TestPackagesAreListedWithoutADatabaseAndShared(t *testing.T) {
	job := scan.MatchJob{Inventories: t.TempDir()}
	r := run(t, job, read(t, job, scantest.Debian()), read(t, job, scantest.Debian(), files{lodash}))
	if summary(r, 1) != "Incomplete NoDatabase" || len(r.Packages) != 3 || len(r.Results[1].Packages) != 3 {
		t.Errorf("%+v", r)
	}
}

func TestADamagedInventoryIsReadAgain(t *testing.T) {
	c := newTable(t)
	file := scan.InventoryFile(c.job.Inventories, c.add("cut", "Pending", debian).Layers[0].Digest)
	check(t, os.Truncate(file, 100))
	c.check()
	if _, err := os.Stat(file); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the file stays: %v", err)
	}
}

func TestAnImageWithTooManyFindingsSparesTheOthers(t *testing.T) {
	rows := scantest.Advisories()
	var copies files
	for i := range 500 {
		id := fmt.Sprint("CVE-2098-", i)
		rows = append(rows, scantest.Rated(id, scan.Low), scantest.Patched("npm", "lodash", id, "5.0.0", "GHSA"))
		copies = append(copies, text(id+"/package.json", lodash.Content))
	}
	job := newJob(t, rows...)
	r := run(t, job, read(t, job, copies), read(t, job, debian))
	if gaps := r.Results[0].Gaps; len(gaps) != 1 || gaps[0].Reason != scan.OverLimit || summary(r, 1) != "Covered" {
		t.Errorf("%v, then %s", gaps, summary(r, 1))
	}
}

func TestIDsAndAliasesAreResolved(t *testing.T) {
	dir := newJob(t, scantest.Advisories()...).Database
	_, err := match.Index(dir, func() {})
	check(t, err)
	for name, want := range map[string]string{
		"cve-2022-22965": "CVE-2022-22965", "GHSA-36p3-wjmg-h94x": "CVE-2022-22965", "CVE-2099-0004": "SUSE-SU-2099:1",
		"RHSA-2099:1": "CVE-2099-0001 RHSA-2099:1", "SUSE-SU-2099:1": "SUSE-SU-2099:1",
		"CVE-2022-2296": "", "A": "", "Z": "", "": "", "eus": "",
	} {
		if ids, err := scan.Resolve(filepath.Join(dir, scan.IDsFile), name); err != nil || strings.Join(ids, " ") != want {
			t.Errorf("%q: %q, %v; want %q", name, ids, err, want)
		}
	}
}
