package main

import (
	"debug/buildinfo"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"
)

// The bill of materials has each module of the program, with a version and a checksum. This test is the program.
func TestBillOfMaterials(t *testing.T) {
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	info, err := buildinfo.ReadFile(program)
	if err != nil {
		t.Fatal(err)
	}
	j := buildJob{
		out: t.TempDir(), stage: t.TempDir(), version: "1.2.3+5.gabc", archs: []string{"amd64"}, time: time.Unix(0, 0).UTC(),
	}
	if err := os.Symlink(program, j.stagePath("skerry-amd64")); err != nil {
		t.Fatal(err)
	}
	if err := j.boms(); err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(filepath.Join(j.out, "skerry_1.2.3+5.gabc_amd64.cdx.json"))
	if err != nil {
		t.Fatal(err)
	}
	var b bom
	if err := json.Unmarshal(text, &b); err != nil {
		t.Fatal(err)
	}
	if b.Format != "CycloneDX" || b.Metadata.Timestamp != "1970-01-01T00:00:00Z" ||
		b.Metadata.Component.URL != "pkg:golang/skerry.dev/skerry/packaging/build@1.2.3%2B5.gabc" {
		t.Errorf("the head is %+v, %+v", b.Format, b.Metadata)
	}
	if n := len(b.Components); len(info.Deps) < 10 || n != len(info.Deps)+3 || len(b.Dependencies[0].DependsOn) != n {
		t.Errorf("%d components for %d modules, the standard library and two npm packages", n, len(info.Deps))
	}
	if c := b.Components[len(b.Components)-2]; c.URL != "pkg:npm/%40patternfly/patternfly@6.7.0" || len(c.Licenses) != 1 {
		t.Errorf("the stylesheet of the web console is %+v", c)
	}
	i := slices.IndexFunc(b.Components, func(c component) bool { return c.Name == "github.com/goreleaser/nfpm/v2" })
	if i < 0 {
		t.Fatal("nfpm is missing")
	}
	if c := b.Components[i]; c.Version == "" || len(c.Hashes) != 1 || len(c.Hashes[0].Content) != 64 {
		t.Errorf("nfpm is %+v", c)
	}
}
