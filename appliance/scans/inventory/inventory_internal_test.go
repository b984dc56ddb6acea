package inventory

import (
	"bytes"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"maps"
	mathrand "math/rand/v2"
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"

	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/scans/scan"
	"skerry.dev/skerry/appliance/scans/scantest"
)

// list reads a layer with a small budget, which lower may reduce.
func list(t *testing.T, layer []byte, lower func(*walker)) *Inventory {
	var links scan.Links
	for range 2 {
		w := newWalker(scan.ReadJob{}, links)
		w.left.bytes = 20 << 20
		w.buffers[0] = sharedBuffer
		if lower != nil {
			lower(w)
		}
		v, wanted, err := w.read(t.Context(), bytes.NewReader(layer))
		if err != nil {
			t.Fatal(err)
		}
		if links = wanted; links == nil {
			return v
		}
	}
	t.Fatal("the layer needs a third read")
	return nil
}

var sharedBuffer = make([]byte, inMemoryMax)

func TestALayerEndsAtItsLimits(t *testing.T) {
	bomb := scantest.Zip(t, "a.jar", ocitest.Text("b.jar", strings.Repeat("0", 1<<20)), ocitest.Text("c", ""))
	for want, lower := range map[string]func(*walker){
		"too many bytes":    func(w *walker) { w.left.bytes = 100_000 },
		"too many files":    func(w *walker) { w.left.entries = 0 },
		"too many packages": func(w *walker) { w.left.weight = 100 },
	} {
		gap := list(t, ocitest.Tar(t, bomb), lower).Gap
		if gap == nil || gap.Reason != scan.OverLimit || !strings.Contains(gap.Message, want) {
			t.Errorf("%v, want %s", gap, want)
		}
	}
	for range nestingMax {
		bomb = scantest.Zip(t, "a.jar", bomb)
	}
	if gap := list(t, ocitest.Tar(t, bomb), nil).Files[0].Gap; gap == nil || gap.Reason != scan.OverLimit {
		t.Errorf("nested jars: %v", gap)
	}
}

func TestOrdinaryEntriesCostOnlyTheirHashes(t *testing.T) {
	const n = 500
	classes := make([]string, 2*n)
	var all []ocitest.File
	for i := range n {
		name := fmt.Sprintf("opt/app-root/src/node_modules/icons-%d/dist/esm/Icon%d", i%2, i) // not sorted
		all = append(all, ocitest.File{Name: name, Mode: 0o775},
			ocitest.File{Name: name + "a", HardLink: name, Mode: 0o775},
			ocitest.File{Name: name + "b", Symlink: "c"}, ocitest.Text(path.Dir(name)+"/.wh."+fmt.Sprint(i), ""),
			ocitest.Text(name+"d/package.json", `{"type":"module"}`))
		classes[2*i], classes[2*i+1] = fmt.Sprint("a/b", i), fmt.Sprint("a/c", i)
	}
	all = append(all, scantest.Jar(t, "a-1.jar", "", classes...))
	v := list(t, ocitest.Tar(t, all...), func(w *walker) { w.left.entries = len(all) })
	if v.Gap != nil || len(v.Files) != 1 || v.Weight > 8*6*n+1000 {
		t.Errorf("%v, %d files, weight %d", v.Gap, len(v.Files), v.Weight)
	}
}

// If this test fails, the readers have changed. Raise scan.ReaderVersion, unless no release has the present one, or
// stored inventories are still complete. Then update the checksum.
func TestChangedReadersGetANewVersion(t *testing.T) {
	text, err := json.Marshal(list(t, ocitest.Tar(t, samples(t)...), nil).Files)
	const want = "version 4: a565a5a0"
	if got := fmt.Sprintf("version %d: %x", scan.ReaderVersion, crc32.ChecksumIEEE(text)); err != nil || got != want {
		t.Errorf("%s, want %s; %v", got, want, err)
	}
}

func TestALargeFileLeavesNothingOnTheDisk(t *testing.T) {
	program, dir := scantest.GoProgram(t, "../../run"), t.TempDir()
	program.Content += strings.Repeat("0", inMemoryMax)
	v := list(t, zstd.EncodeTo(nil, ocitest.Tar(t, program)), func(w *walker) { w.dir = dir })
	left, _ := os.ReadDir(dir)
	if len(left) > 0 || len(v.Files) != 1 || v.Files[0].Path != "run" || v.Files[0].Kind != Go {
		t.Errorf("%+v; files: %v", v, left)
	}
}

func TestAFileSystemIsNotAnEmptyLayer(t *testing.T) {
	zeros := make([]byte, 10240)
	if gap := list(t, zeros, nil).Gap; gap != nil {
		t.Errorf("an empty archive: %v", gap)
	}
	copy(zeros[1024:], "\xe2\xe1\xf5\xe0")
	if gap := list(t, zeros, nil).Gap; gap == nil || gap.Reason != scan.LayerDamaged {
		t.Errorf("EROFS: %v", gap)
	}
}

func TestAJarCanBeSearchedWithoutItsGroup(t *testing.T) {
	v := list(t, ocitest.Tar(t, scantest.Zip(t, "com.typesafe.akka.akka-actor_2.13-2.6.0.jar")), nil)
	if p := v.Files[0].Packages[0]; p.Source != "akka-actor_2.13" {
		t.Errorf("%+v", p)
	}
}

func TestTheNameOfAJarIsSplit(t *testing.T) {
	for _, want := range [][2]string{
		{"log4j-1.2-api", "2.17.1"}, {"zstd-jni", "1.5.5-1"}, {"json", "20231013"}, {"guava", "31.1-jre"},
	} {
		if n := parseJarName(want[0] + "-" + want[1] + ".jar"); [2]string{n.artifact, n.version} != want {
			t.Errorf("%+v, want %s", n, want)
		}
	}
}

// The model is a map of paths, from which a layer first removes, and to which it then adds.
func TestMergeAgreesWithAModel(t *testing.T) {
	random := mathrand.New(mathrand.NewPCG(1, 2))
	dirs := []string{"a", "ab", "a/b", "a/b/c", "ab/c"}
	var layers []*Inventory
	model := map[string]string{}
	for n := range 200 {
		dir, version := dirs[random.IntN(len(dirs))], fmt.Sprint(n)
		added := ocitest.Text(dirs[random.IntN(len(dirs))]+"/package.json", scantest.Node("a", version).Content)
		var removal ocitest.File
		switch random.IntN(7) {
		case 0:
			dir, removal.Name = "", ".wh..wh..opq"
		case 1, 2:
			removal.Name = dir + "/.wh..wh..opq"
		case 3, 4:
			removal.Name = path.Dir(dir) + "/.wh." + path.Base(dir)
		default:
			removal = ocitest.File{Name: dir, Symlink: "elsewhere"}
		}
		maps.DeleteFunc(model, func(name, _ string) bool { return dir == "" || strings.HasPrefix(name, dir+"/") })
		model[added.Name] = version
		layers = append(layers, list(t, ocitest.Tar(t, added, removal), nil))
		got, files := map[string]string{}, Merge(layers)
		for _, f := range files {
			got[f.Path] = f.Packages[0].Version
		}
		if !maps.Equal(got, model) || len(files) != len(model) {
			t.Fatalf("layer %d: %v, want %v", n, got, model)
		}
	}
}

// samples has a file for each reader, except for those of programs, which are Trivy's.
func samples(f testing.TB) []ocitest.File {
	text := ocitest.Text
	all := slices.Concat(scantest.Debian(), scantest.Alpine("3.23"), scantest.Languages(f), []ocitest.File{
		scantest.RPMs(scantest.RPM("a", "1", "SUSE", "/a")), scantest.ContentSet("a"), scantest.Spring4Shell(f),
		text("var/lib/dpkg/info/a.md5sums", "0  a\n"), text(lsbRelease, "DISTRIB_ID=Ubuntu\nDISTRIB_RELEASE=24.04"),
		text(redHatRelease, "CentOS release 6.10"), text(apkRepositories, "/alpine/v3.23/main"),
		text("Cargo.lock", "[[package]]\nname = \"a\"\nversion = \"1.0.0\"\n"),
		text("a.cdx.json", `{"components":[{"purl":"pkg:npm/%40a/b@1.0.0?c=d"}]}`),
		text("a.spdx", "SPDXVersion: SPDX-2.3\nExternalRef: PACKAGE-MANAGER purl pkg:deb/debian/a@1\n"),
		scantest.Jar(f, "a.jar", "Bundle-Name: Apache B\nBundle-SymbolicName: org.b.c\nBundle-Version: 1.0", "org/b"),
		text("a/composer/installed.json", `[{"name":"a/b","version":"dev-main"}]`),
		text(ubuntuPro, `{"services":[{"name":"esm-infra"}]}`),
		text("root/buildinfo/Dockerfile-a-1-1", `com.redhat.component="a" architecture=${b}c`),
		text("var/lib/rpmmanifest/container-manifest-2", "a\t1-1\t0\t0\tv\t(none)\t0\tnoarch\t0\ta-1-1.src.rpm\n"),
	})
	return slices.DeleteFunc(all, func(file ocitest.File) bool { return file.Mode != 0 })
}

func FuzzReaders(f *testing.F) {
	files := samples(f)
	for i, file := range files {
		f.Add(uint8(i), file.Content)
	}
	f.Fuzz(func(t *testing.T, i uint8, content string) {
		v := list(t, ocitest.Tar(t, ocitest.Text(files[int(i)%len(files)].Name, content)), nil)
		if v.Gap != nil && v.Gap.Reason != scan.OverLimit {
			t.Errorf("one file has ended the layer: %v", v.Gap)
		}
		for _, file := range v.Files {
			if slices.ContainsFunc(file.Packages, func(p Package) bool { return p.Name == "" || len(p.Name) > fieldMax }) {
				t.Errorf("%+v", file)
			}
		}
	})
}

func FuzzGoVersion(f *testing.F) {
	f.Add("v1.24.4 (Red Hat 1.24.4-1.el9_6)")
	f.Add("go1.25rc1")
	f.Fuzz(func(t *testing.T, toolchain string) {
		if p := standardLibrary(toolchain); p.Unassessed == "" && standardLibrary(p.Version) != p {
			t.Errorf("%q is not a plain version", p.Version)
		}
	})
}

func FuzzLayer(f *testing.F) {
	f.Add(ocitest.Layer(f, scantest.Debian()...))
	f.Add(ocitest.Tar(f, ocitest.Text("a/.wh.b", ""), ocitest.Text("b", "{}"),
		ocitest.File{Name: "package.json", HardLink: "b"}, ocitest.File{Name: "c", Symlink: "b"}))
	f.Fuzz(func(t *testing.T, layer []byte) {
		v := list(t, layer, nil)
		if files := Merge([]*Inventory{v, v}); len(files) != len(v.Files) {
			t.Errorf("a layer over itself has %d files, not %d", len(files), len(v.Files))
		}
	})
}

func TestAByteOrderMarkHidesNoRelease(t *testing.T) {
	file := ocitest.Text(osRelease, "\ufeffID=debian\nVERSION_ID=13\n")
	if got := list(t, ocitest.Tar(t, file), nil).Files[0].Facts; got != (Facts{"debian", "13"}) {
		t.Errorf("got %+v, want Debian 13", got)
	}
}
