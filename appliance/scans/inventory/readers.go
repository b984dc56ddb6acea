package inventory

import (
	"io"
	"path"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/scans/scan"
)

// A fileParser reads one kind of file. It returns nil if the file says nothing. With an error, it may return a part.
type fileParser func(name string, content *io.SectionReader) (*File, error)

// file calls the parser, and turns a fault of the file into a gap.
func (read fileParser) file(name string, content *io.SectionReader) (*File, error) {
	f, err := read(name, io.NewSectionReader(content, 0, content.Size()))
	if err == nil || Local(err) {
		return f, err
	}
	if f == nil {
		f = &File{}
	}
	f.Gap = gapOf(err, scan.DamagedList)
	return f, nil
}

// ofText returns a reader for a file of text, in the encodings of [plain.Text].
func ofText(read func(name, text string) (*File, error)) fileParser {
	return func(name string, content *io.SectionReader) (*File, error) {
		text, err := plain.ReadAll(content, "the file", textMax)
		if err != nil {
			return nil, err
		}
		return read(name, string(plain.Text(text)))
	}
}

// parserFor returns the reader for a path, or nil.
func (w *walker) parserFor(name string) fileParser {
	dir, base := path.Split(name)
	if read := w.systemParser(dir, base); read != nil {
		return read
	}
	switch {
	case factsReader(name) != nil:
		return ofText(readFacts)
	case base == "package.json":
		return ofText(readNode)
	case endsIn(name, ".dist-info/METADATA", ".egg-info/METADATA", ".egg-info/PKG-INFO", ".egg-info", "EGG-INFO/PKG-INFO"):
		return ofText(readPython)
	case endsIn(name, ".egg"):
		return w.readEgg
	case endsIn(name, ".gemspec") && strings.Contains(name, "/specifications/"):
		return ofText(readRuby)
	case base == "Cargo.lock":
		return ofText(readCargoLock)
	case isSBOM(name):
		return ofText(readSBOM)
	case endsIn(base, ".deps.json"):
		return ofText(readDotNet)
	case base == "installed.json" && path.Base(dir) == "composer":
		return ofText(readComposer)
	case base == "installed.json":
		return ofText(readStrayComposer)
	case isJar(name):
		return w.readJar
	case base == "pom.properties" && strings.Contains(dir, "META-INF/maven/"):
		return ofText(readUnpackedJar)
	case endsIn(name, ".asar", ".phar", ".pex", ".pyz"):
		return unassessed("packed application")
	case endsIn(name, "/var/lib/dpkg/status", "/lib/apk/db/installed", "/rpm/rpmdb.sqlite", "/rpm/Packages",
		"/rpm/Packages.db"):
		return unassessed("package list of another root directory")
	case base == ".bitnami_components.json" && unreadEcosystem(dir, base) != "":
		return ofText(readBitnami)
	case base == "composer.lock" && unreadEcosystem(dir, base) != "":
		return ofText(readComposerLock)
	case unreadEcosystem(dir, base) != "":
		return noReader
	}
	return nil
}

func (w *walker) systemParser(dir, base string) fileParser {
	switch dir {
	case "var/lib/dpkg/", "var/lib/dpkg/info/", "var/lib/dpkg/status.d/":
		if endsIn(base, ".md5sums") {
			return ofText(w.readSums)
		}
		if base == "status" || endsIn(dir, "/status.d/") {
			return ofText(readDpkg)
		}
	case "lib/apk/db/", "usr/lib/apk/db/":
		if base == "installed" {
			return ofText(w.readApk)
		}
	case "var/lib/rpm/", "usr/lib/sysimage/rpm/", "usr/share/rpm/":
		return map[string]fileParser{
			"Packages": w.readRPM, "Packages.db": w.readRPM, "rpmdb.sqlite": w.readRPM, "rpmdb.sqlite-wal": readRPMLog,
		}[base]
	case "var/lib/rpmmanifest/":
		if base == "container-manifest-2" {
			return ofText(readRPMManifest)
		}
	case "root/buildinfo/content_manifests/", "usr/share/buildinfo/":
		if endsIn(base, ".json") {
			return ofText(w.build.readContentSets)
		}
	case "root/buildinfo/":
		if strings.HasPrefix(base, "Dockerfile-") {
			return ofText(w.build.readDockerfile)
		}
	}
	return nil
}

// unreadEcosystem returns the ecosystem that a file belongs to, if there is no reader for it.
func unreadEcosystem(dir, base string) string {
	switch {
	case base == "packages.config", base == "packages.lock.json",
		endsIn(base, ".props") && endsIn(strings.ToLower(base), "packages.props"):
		return "a .NET source project"
	case base == "installed.json", base == "composer.lock" && !strings.Contains(dir, "node_modules/"):
		return "Composer without vendor/composer/installed.json"
	case (base == ".pnp.cjs" || base == ".pnp.js") && !strings.Contains(dir, "node_modules/"):
		return "Yarn Plug'n'Play"
	case endsIn(dir, "conda-meta/") && endsIn(base, ".json"):
		return "conda"
	case base == "Manifest.toml", base == "JuliaManifest.toml",
		strings.HasPrefix(base, "Manifest-v") && endsIn(base, ".toml"):
		return "Julia"
	case strings.HasPrefix(dir, "opt/bitnami/") && base == ".bitnami_components.json":
		return "Bitnami"
	case endsIn(dir, "usr/share/bottlerocket/") && base == "application-inventory.json":
		return "Bottlerocket"
	case strings.HasPrefix(dir, "nix/store/") && base == "libc.so.6":
		return "Nix"
	case dir == "Files/Windows/System32/" && base == "ntdll.dll":
		return "Windows"
	}
	return ""
}

func noReader(name string, _ *io.SectionReader) (*File, error) {
	ecosystem := unreadEcosystem(path.Split(name))
	gap := scan.Gap{Reason: scan.NoReader, Message: "Skerry cannot read the packages of " + ecosystem}
	return &File{Kind: Kind(ecosystem), Gap: &gap}, nil
}

// unassessed returns a reader that only lists a file.
func unassessed(why string) fileParser {
	return func(name string, _ *io.SectionReader) (*File, error) {
		return single(Program, name, Package{Name: path.Base(name), Unassessed: why}), nil
	}
}

func endsIn(name string, suffixes ...string) bool {
	return slices.ContainsFunc(suffixes, func(suffix string) bool { return strings.HasSuffix(name, suffix) })
}

// fields reads lines with a key, "=" and a value, which may have quotes. The last line for a key counts.
func fields(text string) map[string]string {
	values := map[string]string{}
	for line := range strings.Lines(text) {
		if key, value, found := strings.Cut(line, "="); found {
			values[strings.TrimSpace(key)] = strings.Trim(strings.TrimSpace(value), `"'`)
		}
	}
	return values
}
