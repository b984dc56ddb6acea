package licenses_test

import (
	"bytes"
	"compress/gzip"
	"debug/buildinfo"
	"errors"
	"flag"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"skerry.dev/skerry/appliance/build/licenses"
	"skerry.dev/skerry/test/skerry"
)

var update = flag.Bool("update", false, "write licenses.txt.gz")

func TestTheTextIsUpToDate(t *testing.T) {
	want := generate(t)
	got, err := licenses.Text()
	if err == nil && string(got) == want {
		return
	}
	if !*update {
		t.Fatal(errors.Join(err, errors.New("the linked modules or their licenses have changed; run make licenses")))
	}
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	_, err = io.WriteString(w, want)
	if err := errors.Join(err, w.Close()); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile("licenses.txt.gz", b.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
}

// The list of modules is the linker's, so this test does not depend on the generator.
func TestTheProgramPrintsALicenseForEachLinkedModule(t *testing.T) {
	program := skerry.Binary(t)
	info, err := buildinfo.ReadFile(program)
	if err != nil || len(info.Deps) == 0 {
		t.Fatalf("%s lists no modules: %v", program, err)
	}
	out, err := exec.CommandContext(t.Context(), program, "licenses").Output()
	if err != nil {
		t.Fatal(err)
	}
	wanted := []string{
		"The Go runtime and standard library (LICENSE)", "PatternFly", "https://github.com/hashicorp/raft\n",
		"github.com/prometheus/client_golang (NOTICE)",
	}
	for _, m := range info.Deps {
		wanted = append(wanted, "\n"+m.Path+" (")
	}
	for _, want := range wanted {
		if !bytes.Contains(out, []byte(want)) {
			t.Errorf("skerry licenses lacks %q; run make licenses", want)
		}
	}
}

func TestAModuleNeedsAnAcceptedLicense(t *testing.T) {
	mit := &fstest.MapFile{Data: []byte("Permission is hereby granted,\nfree of charge")}
	for name, c := range map[string]struct {
		files fstest.MapFS
		want  string // the files; "" for an error
	}{
		"no license":       {fstest.MapFS{"license.go": mit}, ""},
		"an empty file":    {fstest.MapFS{"LICENSE": {}}, ""},
		"only a notice":    {fstest.MapFS{"NOTICE": mit}, ""},
		"only a package's": {fstest.MapFS{"a/LICENSE": mit}, ""},
		"other terms":      {fstest.MapFS{"COPYING": {Data: []byte("GNU GENERAL PUBLIC LICENSE")}}, ""},
		"with a notice":    {fstest.MapFS{"LICENCE.md": mit, "NOTICE.txt": {}}, "LICENCE.md NOTICE.txt"},
		"nested licenses":  {fstest.MapFS{"LICENSE": mit, "a/LICENSE": mit, "unlinked/LICENSE": mit}, "LICENSE a/LICENSE"},
	} {
		dir := t.TempDir()
		c.files["a/b/b.go"] = &fstest.MapFile{}
		if err := os.CopyFS(dir, c.files); err != nil {
			t.Fatal(err)
		}
		m := module{Dir: dir, packages: []string{filepath.Join(dir, "a/b")}}
		texts, err := m.texts()
		got := strings.Join(slices.Sorted(maps.Keys(texts)), " ")
		if got != c.want || (err != nil) != (c.want == "") {
			t.Errorf("%s: %q, %v; want %q", name, got, err, c.want)
		}
	}
}
