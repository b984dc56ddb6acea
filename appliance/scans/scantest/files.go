package scantest

import (
	"bytes"
	"cmp"
	"compress/zlib"
	"debug/elf"
	"encoding/binary"
	"fmt"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/oci/ocitest"
)

// Release returns /etc/os-release.
func Release(id, version string) ocitest.File {
	return ocitest.Text("etc/os-release", fmt.Sprintf("ID=%s\nVERSION_ID=%q\n", id, version))
}

// Deb returns the paragraph of an installed package, with further lines.
func Deb(name, version string, more ...string) string {
	lines := []string{"Package: " + name, "Status: install ok installed", "Architecture: amd64", "Version: " + version}
	return strings.Join(append(lines, more...), "\n") + "\n\n"
}

// Dpkg returns the status file of dpkg.
func Dpkg(debs ...string) ocitest.File {
	return ocitest.Text("var/lib/dpkg/status", strings.Join(debs, ""))
}

// Debian returns Debian 13 with two packages. By [Advisories], libssl3 has CVE-2099-0001, which is high and fixed, and
// bash has CVE-2099-0002, which is low and not fixed.
func Debian() []ocitest.File {
	return []ocitest.File{
		Release("debian", "13"), ocitest.Text("etc/debian_version", "13.1\n"),
		Dpkg(Deb("libssl3", "3.5.1-1+b1", "Source: openssl (3.5.1-1)"), Deb("bash", "5.2.37-2")),
	}
}

// Alpine returns a release of Alpine with libssl3.
func Alpine(version string) []ocitest.File {
	return []ocitest.File{
		Release("alpine", version), ocitest.Text("lib/apk/db/installed", "P:libssl3\nV:3.5.1-r0\no:openssl\n\n"),
	}
}

// ContentSet returns the file that names the repository of a layer of Red Hat.
func ContentSet(name string) ocitest.File {
	return ocitest.Text("root/buildinfo/content_manifests/"+name+".json", fmt.Sprintf(`{"content_sets":[%q]}`, name))
}

// Node returns a package of npm below /app.
func Node(name, version string) ocitest.File {
	return ocitest.Text("app/node_modules/"+name+"/package.json", fmt.Sprintf(`{"name":%q,"version":%q}`, name, version))
}

// POM returns the file that identifies a jar.
func POM(group, artifact, version string) ocitest.File {
	return ocitest.Text("META-INF/maven/"+group+"/"+artifact+"/pom.properties",
		"groupId="+group+"\nartifactId="+artifact+"\nversion="+version+"\n")
}

// Jar returns a jar without pom.properties. It has a manifest, and a class in each directory.
func Jar(t testing.TB, name, manifest string, dirs ...string) ocitest.File {
	manifest = "Manifest-Version: 1.0\n" + manifest + "\n"
	files := []ocitest.File{ocitest.Text("META-INF/MANIFEST.MF", strings.ReplaceAll(manifest, "\n", "\r\n"))}
	for _, dir := range dirs {
		files = append(files, ocitest.Text(dir+"/A.class", ""))
	}
	return Zip(t, name, files...)
}

// Spring4Shell returns a jar with the critical CVE-2022-22965. Like the real one, it has no pom.properties.
func Spring4Shell(t testing.TB) ocitest.File {
	return Zip(t, "app/lib/spring-beans-5.3.15.jar", ocitest.Text("META-INF/MANIFEST.MF",
		"Implementation-Title: spring-beans\nImplementation-Version: 5.3.15\n"))
}

// Languages returns a package for each reader of a language. Each has a finding by [Advisories].
func Languages(t testing.TB) []ocitest.File {
	return []ocitest.File{
		Node("lodash", "4.17.20"),
		ocitest.Text("opt/py/PyYAML-5.3.dist-info/METADATA",
			"Metadata-Version: 2.1\nName: PyYAML\nVersion: 5.3\n\nVersion: 9\n"),
		Zip(t, "opt/py/PyYAML-5.1.egg", ocitest.Text("EGG-INFO/PKG-INFO", "Name: PyYAML\nVersion: 5.1\n")),
		ocitest.Text("opt/gems/specifications/rack-2.2.3.gemspec",
			"Gem::Specification.new do |s|\n  s.name = \"rack\".freeze\n  s.version = \"2.2.3\"\nend\n"),
		Zip(t, "opt/shop.war", POM("example", "shop", "1.0"),
			Zip(t, "WEB-INF/lib/log4j-core-2.14.1.jar", POM("org.apache.logging.log4j", "log4j-core", "2.14.1"))),
		GoProgram(t, "usr/bin/server"), RustProgram(t, "usr/bin/clock", `{"name":"time","version":"0.1.44"}`),
		DotNet("Newtonsoft.Json/12.0.3"), Composer("guzzlehttp/psr7", "1.8.2"),
	}
}

// DotNet returns the dependencies of a .NET program with one package, which is given as NAME/VERSION.
func DotNet(library string) ocitest.File {
	return ocitest.Text("app/shop.deps.json", fmt.Sprintf(`{"runtimeTarget":{"name":"net"},
		"targets":{"net":{%q:{"runtime":{"a.dll":{}}}}},"libraries":{%[1]q:{"type":"package"}}}`, library))
}

// Composer returns the list of a PHP project in /srv with one package.
func Composer(name, version string) ocitest.File {
	return ocitest.Text("srv/vendor/composer/installed.json",
		fmt.Sprintf(`{"packages":[{"name":%q,"version":%q}]}`, name, version))
}

// GoProgram returns a program that was built with golang.org/x/net v0.1.0.
func GoProgram(t testing.TB, name string) ocitest.File { return GoProgramOf(t, name, "go1.21.0") }

// GoProgramOf is [GoProgram] with the version of the toolchain.
func GoProgramOf(t testing.TB, name, toolchain string) ocitest.File {
	mark := strings.Repeat("\x00", 16)
	info := []byte("\xff Go buildinf:\x08\x02" + mark)
	for _, text := range []string{toolchain, mark + "dep\tgolang.org/x/net\tv0.1.0\n" + mark} {
		info = append(binary.AppendUvarint(info, uint64(len(text))), text...)
	}
	return Program(t, name, ".go.buildinfo", info)
}

// RustProgram returns a program of cargo-auditable with one crate, which is given as JSON.
func RustProgram(t testing.TB, name, crate string) ocitest.File {
	var b bytes.Buffer
	z := zlib.NewWriter(&b)
	_, err := fmt.Fprintf(z, `{"packages":[%s]}`, crate)
	check(t, cmp.Or(err, z.Close()))
	return Program(t, name, ".dep-v0", b.Bytes())
}

// Program returns an ELF file with one section of data.
func Program(t testing.TB, name, section string, data []byte) ocitest.File {
	const headSize, segmentSize, sectionSize, address = 64, 56, 64, 4096
	const start = headSize + segmentSize + 3*sectionSize
	names, size := []byte("\x00"+section+"\x00"), uint64(len(data))
	var b strings.Builder
	for _, part := range []any{
		elf.Header64{
			Ident: [16]byte{0x7f, 'E', 'L', 'F', 2, 1, 1}, Version: 1, Phoff: headSize, Phentsize: segmentSize, Phnum: 1,
			Shoff: headSize + segmentSize, Shentsize: sectionSize, Shnum: 3, Shstrndx: 2,
		},
		elf.Prog64{Type: uint32(elf.PT_LOAD), Off: start, Vaddr: address, Filesz: size, Memsz: size},
		elf.Section64{},
		elf.Section64{Name: 1, Type: uint32(elf.SHT_PROGBITS), Addr: address, Off: start, Size: size},
		elf.Section64{Type: uint32(elf.SHT_STRTAB), Off: start + size, Size: uint64(len(names))},
		data, names,
	} {
		check(t, binary.Write(&b, binary.LittleEndian, part))
	}
	return ocitest.File{Name: name, Content: b.String(), Mode: 0o755}
}
