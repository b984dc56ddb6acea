//go:build packaging

package test_test

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"

	gomodule "golang.org/x/mod/module"
	"golang.org/x/mod/zip"

	"skerry.dev/skerry/appliance/build"
	"skerry.dev/skerry/test/skerry"
)

// installedVersion is constant, because it is part of the keys of the build cache.
const installedVersion = "v0.0.0-20260101000000-0123456789ab"

// A module archive lacks symbolic links, nested modules and untracked files. It also limits file names and sizes.
func TestGoInstallFromAModuleArchive(t *testing.T) {
	bin := t.TempDir()
	cmd := exec.CommandContext(t.Context(), "go", "install", "-ldflags=-s -w", module+"@"+installedVersion)
	cmd.Dir = t.TempDir()
	cmd.Env = append(os.Environ(), "GOBIN="+bin, "GOFLAGS="+installFlags(), "GOMODCACHE="+cacheOfDependencies(t),
		"GOPROXY=file://"+proxyOfCheckout(t), "GONOPROXY=none", "GOSUMDB=off", "GOTOOLCHAIN=local")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("go install: %v\n%s", err, out)
	}
	program := filepath.Join(bin, "skerry")
	for command, want := range map[string]string{
		"version":  build.Version() + "+g0123456789ab",
		"licenses": "Mozilla Public License",
	} {
		if out := output(t, program, command); !strings.Contains(out, want) {
			t.Errorf("skerry %s lacks %q:\n%.500s", command, want, out)
		}
	}
	s := skerry.Start(t, skerry.Options{Binary: program})
	layer := []byte("a layer")
	if err := errors.Join(s.Push("team/app", "1", layer), s.Pull("team/app", "1", layer)); err != nil {
		t.Fatal(err)
	}
}

// installFlags returns the flags of this test's build, so that all libraries come from the build cache. Skerry's own
// packages now have a version, and must be compiled again. That is faster without optimization.
func installFlags() string {
	ownPackages := regexp.MustCompile(`'-gcflags=\./[^']*'|-gcflags=work=\S*`)
	return ownPackages.ReplaceAllString(os.Getenv("GOFLAGS"), "") +
		" -modcacherw '-gcflags=" + module + "/...=-N -l -dwarf=false'"
}

// cacheOfDependencies returns a module cache with links to the user's modules. Skerry's archive must not get into the
// user's cache, where the next run would find it.
func cacheOfDependencies(t *testing.T) string {
	t.Helper()
	output(t, "go", "mod", "graph") // downloads the go.mod files that only go install reads
	shared, private := output(t, "go", "env", "GOMODCACHE"), t.TempDir()
	if err := os.MkdirAll(filepath.Join(private, "cache/download"), 0o700); err != nil {
		t.Fatal(err)
	}
	for _, pattern := range []string{"*.*", "cache/download/*.*"} {
		hosts, _ := fs.Glob(os.DirFS(shared), pattern) // the pattern is valid
		for _, host := range hosts {
			if filepath.Base(host) == filepath.Dir(module) {
				continue
			}
			if err := os.Symlink(filepath.Join(shared, host), filepath.Join(private, host)); err != nil {
				t.Fatal(err)
			}
		}
	}
	return private
}

// proxyOfCheckout returns a directory for GOPROXY with one module, which has the files that git tracks.
func proxyOfCheckout(t *testing.T) string {
	t.Helper()
	var files []zip.File
	for name := range strings.SplitSeq(strings.Trim(output(t, "git", "-C", "..", "ls-files", "-z"), "\x00"), "\x00") {
		files = append(files, trackedFile(name))
	}
	var archive bytes.Buffer
	if err := zip.Create(&archive, gomodule.Version{Path: module, Version: installedVersion}, files); err != nil {
		t.Fatal(err)
	}
	goMod, err := os.ReadFile("../go.mod")
	if err != nil {
		t.Fatal(err)
	}
	info := []byte(`{"Version":"` + installedVersion + `"}`)
	proxy := t.TempDir()
	err = os.CopyFS(filepath.Join(proxy, module), fstest.MapFS{
		"@latest":                          {Data: info},
		"@v/list":                          {},
		"@v/" + installedVersion + ".info": {Data: info},
		"@v/" + installedVersion + ".mod":  {Data: goMod},
		"@v/" + installedVersion + ".zip":  {Data: archive.Bytes()},
	})
	if err != nil {
		t.Fatal(err)
	}
	return proxy
}

// A trackedFile is a path in the checkout.
type trackedFile string

func (f trackedFile) Path() string                 { return string(f) }
func (f trackedFile) Lstat() (fs.FileInfo, error)  { return os.Lstat(filepath.Join("..", f.Path())) }
func (f trackedFile) Open() (io.ReadCloser, error) { return os.Open(filepath.Join("..", f.Path())) }

// output runs a command, and returns its standard output.
func output(t *testing.T, name string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), name, args...)
	cmd.Stderr = t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v", cmd, err)
	}
	return strings.TrimSpace(string(out))
}
