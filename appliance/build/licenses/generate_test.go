package licenses_test

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const preface = `Licenses and notices

Skerry is under the Apache License 2.0. It contains the Go runtime and standard
library, Go modules, and the assets of the web console. Each text below follows
the list of the components that it applies to. A build may omit some modules.
"go version -m PROGRAM" lists the modules of a build with their versions.

The following modules are entirely or partly under the Mozilla Public License
2.0. Skerry uses them unmodified. Get their source code from these repositories,
or with "go mod download -json MODULE@VERSION":

%s
The container image also has Mozilla's root certificates, under the same
license. Their source is the module golang.org/x/crypto/x509roots/fallback, in
https://go.googlesource.com/crypto.
`

// A section is one text, with the components that have it.
type section struct {
	components []string
	text       string
}

// A document has each text once, even if its copies differ in white space.
type document struct {
	sections []*section
	byText   map[string]*section
	sources  []string // of the modules under the MPL
}

// generate returns the text that the program must embed. Only modules under the MPL have a version in it, so most
// upgrades do not change it.
func generate(t *testing.T) string {
	t.Helper()
	d := document{byText: map[string]*section{}}
	d.add("Skerry", readSource(t, "LICENSE"))
	d.add("The web console", readSource(t, "appliance/console/static/LICENSES.txt"))
	for _, m := range linkedModules(t) {
		if err := d.addModule(m); err != nil {
			t.Fatal(err)
		}
	}
	var b strings.Builder
	fmt.Fprintf(&b, preface, strings.Join(slices.Compact(d.sources), ""))
	rule := strings.Repeat("#", 80)
	for _, s := range d.sections {
		fmt.Fprintf(&b, "\n%s\n%s\n%s\n\n%s\n", rule, strings.Join(s.components, "\n"), rule, s.text)
	}
	return b.String()
}

func (d *document) addModule(m *module) error {
	texts, err := m.texts()
	if err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(texts)) {
		if m.Path == "golang.org/x/sys" { // it has the same files as Go, and distributions remove those from GOROOT
			d.add("The Go runtime and standard library ("+name+")", texts[name])
		}
		d.add(m.Path+" ("+name+")", texts[name])
		if strings.Contains(oneLine(texts[name]), mozilla) {
			elements := strings.Split(m.Path, "/")
			repository := strings.Join(elements[:min(3, len(elements))], "/")
			d.sources = append(d.sources, fmt.Sprintf("  %s@%s\n    https://%s\n", m.Path, m.Version, repository))
		}
	}
	return nil
}

func (d *document) add(component, text string) {
	key := oneLine(text)
	s := d.byText[key]
	if s == nil {
		s = &section{text: strings.Trim(strings.ReplaceAll(text, "\r\n", "\n"), "\n")}
		d.byText[key] = s
		d.sections = append(d.sections, s)
	}
	s.components = append(s.components, component)
}

func readSource(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
