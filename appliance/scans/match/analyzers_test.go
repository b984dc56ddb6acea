package match_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/scans/scantest"
)

// imageAnalyzers returns the analyzers that "trivy image" can use, from the source of the Trivy in go.mod.
func imageAnalyzers(t *testing.T) (names []string) {
	dir, err := exec.CommandContext(t.Context(), "go", "list", "-m", "-f", "{{.Dir}}", "github.com/aquasecurity/trivy").
		Output()
	check(t, err)
	file := filepath.Join(strings.TrimSpace(string(dir)), "pkg/fanal/analyzer/const.go")
	source, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.SkipObjectResolution)
	check(t, err)
	var disabled []string
	for node := range ast.Preorder(source) {
		switch spec, is := node.(*ast.ValueSpec); {
		case !is:
		case spec.Type != nil:
			names = append(names, strings.TrimPrefix(spec.Names[0].Name, "Type"))
		case spec.Names[0].Name == "TypeLockfiles" || spec.Names[0].Name == "TypeConfigFiles":
			for _, element := range spec.Values[0].(*ast.CompositeLit).Elts {
				disabled = append(disabled, strings.TrimPrefix(element.(*ast.Ident).Name, "Type"))
			}
		}
	}
	return slices.DeleteFunc(names, func(name string) bool { return slices.Contains(disabled, name) })
}

const (
	// These analyzers find no packages, or Trivy needs an option to use them.
	withoutPackages = `DpkgLicense LicenseFile Secret Executable ApkCommand HistoryDockerfile ImageConfigSecret RpmArchive`
	// These only say which advisories apply. An image with packages of an unknown release is incomplete.
	ofReleases = `OSRelease Alpine Amazon Azure CBLMariner Debian Photon CentOS Rocky Alma Fedora Oracle RedHatBase SUSE
		Ubuntu UbuntuESM CoreOS ApkRepo RedHatContentManifestType RedHatDockerfileType RapidFortCurated`
)

func TestEachAnalyzerOfTrivyHasAReaderOrAGap(t *testing.T) {
	c := newTable(t)
	known := strings.Fields(withoutPackages + " " + ofReleases)
	add := func(analyzer, want string, layer ...ocitest.File) {
		known = append(known, analyzer)
		c.add(analyzer, want, debian, layer)
	}
	languages := scantest.Languages(t)
	add("NodePkg", "Covered lodash<4.17.21", languages[0])
	add("PythonPkg", "Covered PyYAML<5.4", languages[1])
	add("PythonPkgEgg", "Covered PyYAML<5.4", languages[2])
	add("GemSpec", "Covered rack<2.2.4", languages[3])
	add("Jar", "Covered org.apache.logging.log4j:log4j-core<2.15.0", languages[4])
	add("GoBinary", "Covered golang.org/x/net<0.7.0", languages[5])
	add("RustBinary", "Covered time<0.2.23", languages[6])
	add("DotNetCore", "Covered Newtonsoft.Json<13.0.1", languages[7])
	add("ComposerVendor", "Covered guzzlehttp/psr7<1.8.4", languages[8])
	add("Cargo", "Covered time<0.2.23", text("src/Cargo.lock",
		"version = 3\n\n[[package]]\nname = \"time\"\nversion = \"0.1.44\"\n\n[metadata]\nversion = \"9\"\n"))
	add("SBOM", "Covered lodash<4.17.21", text("a.cdx.json", `{"components":[{"purl":"pkg:npm/lodash@4.17.20"}]}`))
	add("Dpkg", "Covered bash<", bash)
	add("Apk", "Covered libssl3<3.5.2-r0 tar?", scantest.Alpine("3.23")...)
	add("Rpm", "Covered openssl<3.5-1 tar?", rhel, rpms(openssl))
	add("Rpmqa", "Covered a?",
		text("var/lib/rpmmanifest/container-manifest-2", "a\t1-1\t0\t0\tv\t(none)\t0\tnoarch\t0\ta-1-1.src.rpm\n"))
	for analyzer, names := range map[string]string{
		"Nuget":         "a/packages.config a/packages.lock.json",
		"PackagesProps": "a/Directory.Packages.props a/packages.props", "Julia": "a/Manifest.toml a/Manifest-v1.11.toml",
		"ComposerVendor": "a/installed.json", "CondaPkg": "a/envs/b/conda-meta/c-1-0.json",
		"BottlerocketInventory": "x86_64-bottlerocket-linux-gnu/sys-root/usr/share/bottlerocket/application-inventory.json",
	} {
		for name := range strings.FieldsSeq(names) {
			add(analyzer, "Incomplete NoReader", text(name, `{"packages":[]}`))
		}
	}
	c.add("another installed.json", "Covered", debian, files{text("a/installed.json", `{"date":"today"}`)})
	c.check()

	theirs := imageAnalyzers(t)
	slices.Sort(theirs)
	slices.Sort(known)
	if known = slices.Compact(known); !slices.Equal(theirs, known) {
		t.Errorf("give each new analyzer a reader or a gap\nTrivy has     %s\nthe test has  %s", theirs, known)
	}
}

func TestAnSBOMInAnImageAddsWhatNoOtherFileHas(t *testing.T) {
	rows := append(scantest.Advisories(), scantest.Patched("bitnami", "redis", "CVE-2099-0003", "7.0.12", "BIT"),
		scantest.Patched("npm", "@shop/cart", "CVE-2099-0003", "2.0.0", "GHSA"))
	c := &table{t: t, job: newJob(t, rows...)}
	spdx := func(name string, urls ...string) ocitest.File {
		return text(name, `{"packages":[{"externalRefs":[{"referenceLocator":"`+
			strings.Join(urls, `"},{"referenceLocator":"`)+`"}]}]}`)
	}
	const spring = "pkg:maven/org.springframework/spring-beans@5.3.15?type=jar"
	const components = "opt/bitnami/.bitnami_components.json"
	redis := spdx("opt/bitnami/redis/.spdx-redis.spdx", "pkg:bitnami/redis@7.0.12-1")
	c.add("all components", "Covered", debian, files{redis, text(components, `{"redis": {"version": "7"}}`)})
	c.add("another component", "Incomplete NoReader", debian, files{redis, text(components, `{"redis": {}, "gosu": {}}`)})
	c.add("Bitnami", "Covered redis<7.0.12", debian,
		files{spdx("opt/bitnami/redis/.spdx-redis.spdx", "cpe:2.3:a:redis", "pkg:bitnami/redis@7.0.11-0?arch=amd64")})
	c.add("nested", "Covered @shop/cart<2.0.0 node?", debian, files{text("a.cdx.json",
		`{"metadata":{"component":{"purl":"pkg:oci/shop@sha256%3A1"}},
		"components":[{"purl":"pkg:generic/node@22","components":[{"purl":"pkg:npm/%40shop/cart@1.0.0"}]}]}`)})
	c.add("text", "Covered org.springframework:spring-beans<5.3.18", debian,
		files{text("a.spdx", "SPDXVersion: SPDX-2.3\nExternalRef: PACKAGE-MANAGER purl "+spring+"\n")})
	c.add("XML", "Covered lodash<4.17.21", debian, files{text("a.cdx", "<bom><purl>pkg:npm/lodash@4.17.20</purl></bom>")})
	repeats := []string{spring, "pkg:npm/lodash@4.17.20", "pkg:deb/debian/tar@1", "pkg:gem/rack@2.2.3"}
	c.add("repeats", "Covered lodash<4.17.21 rack<2.2.4 spring-beans<5.3.18", debian,
		files{lodash, scantest.Spring4Shell(t), spdx("a.spdx.json", repeats...), spdx("b.spdx.json", repeats...)})
	c.add("of a system", "Incomplete NoReader bash?", debian, files{spdx("a.spdx.json", "pkg:deb/debian/bash@5")})
	c.add("a source package", "Covered libssl3<3.5.2-r0", scantest.Alpine("3.23"),
		files{spdx("a.spdx.json", "pkg:apk/alpine/openssl@3.5.1-r0")})
	c.add("only licences", "Covered", debian, files{text("LICENSE.spdx", "SPDXVersion: SPDX-2.3\n")})
	c.add("of a wheel", "Covered", debian, files{spdx("a-1.dist-info/sboms/a.spdx.json", spring)})
	c.add("corrupt", "Covered a.cdx.json?", debian, files{text("a.cdx.json", "{")})
	c.check()
}
