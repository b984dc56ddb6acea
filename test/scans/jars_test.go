//go:build scans

package scans

import (
	"cmp"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/scans/scan"
	"skerry.dev/skerry/appliance/scans/scantest"
)

// A debianJar is a jar of a Debian package, with the names under which Debian's Maven repository links to it.
type debianJar struct {
	file  string
	names []string // as group:artifact
}

// debianJars returns the jars of the unpacked packages, by their file names.
func debianJars(t *testing.T) map[string]*debianJar {
	all := map[string]*debianJar{}
	for bin := range strings.FieldsSeq(os.Getenv("JARS")) {
		repository := filepath.Join(bin, "../share/maven-repo")
		check(t, fs.WalkDir(os.DirFS(repository), ".", func(link string, _ fs.DirEntry, err error) error {
			file, dangling := filepath.EvalSymlinks(filepath.Join(repository, link))
			if err != nil || dangling != nil || path.Ext(link) != ".jar" {
				return err
			}
			group, artifact := path.Split(path.Dir(path.Dir(link)))
			jar := cmp.Or(all[path.Base(file)], &debianJar{file: file})
			jar.names = append(jar.names, strings.ToLower(strings.ReplaceAll(path.Clean(group), "/", ".")+":"+artifact))
			all[path.Base(file)] = jar
			return nil
		}))
	}
	if len(all) < 100 {
		t.Fatalf("JARS leads to only %d jars; use make scans", len(all))
	}
	return all
}

// unassessed has the jars without findings. The first has no version, and nothing in the second leads to its group.
const unassessed = "derbynet.jar serializer-2.7.2.jar"

// Each name has a vulnerability, and so have two namesakes of it. Each jar is copied, so no package owns it.
func TestRealJarsGetOnlyTheirOwnFindings(t *testing.T) {
	s, jars := newSite(t), debianJars(t)
	rows := []scantest.Row{scantest.Rated("CVE-2098-0003", scan.Critical)}
	var layer files
	for base, jar := range jars {
		copied := tree(t, jar.file, "opt/"+base)[0]
		if !strings.Contains(copied.Content, ".class") { // a jar of translations fits every group
			delete(jars, base)
			continue
		}
		layer = append(layer, copied)
		for _, name := range jar.names {
			_, artifact, _ := strings.Cut(name, ":")
			for _, name := range []string{name, "org.jenkins-ci.plugins:" + artifact, "com.stranger:" + artifact} {
				rows = append(rows, scantest.Patched("maven", name, "CVE-2098-0003", "99999999", "GHSA-all"))
			}
		}
	}
	s.store(rows...)
	s.push("jars", ocitest.Layer(t, layer...))
	s.pushDatabase(s.packDatabase())
	s.Must("scanner", "create", "--database", "db:2")
	found := map[string][]string{}
	for _, f := range s.await("jars", time.Time{}).Items[0].Platforms[0].Findings {
		base, names := path.Base(f.Path), strings.ToLower(cmp.Or(f.Assumed, f.Package))
		found[base] = append(found[base], strings.Split(names, scan.AssumedSeparator)...)
	}
	for base, jar := range jars {
		own := func(name string) bool { return slices.Contains(jar.names, name) }
		expected := !slices.Contains(strings.Fields(unassessed), base)
		if slices.ContainsFunc(found[base], own) != expected || len(slices.DeleteFunc(slices.Clone(found[base]), own)) > 0 {
			t.Errorf("%s is %s, but has the findings of %s", base, slices.Compact(jar.names), found[base])
		}
	}
	t.Logf("%d of %d jars have findings", len(found), len(jars))
}
