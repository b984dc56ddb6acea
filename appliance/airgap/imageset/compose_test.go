package imageset_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/airgap/imageset"
)

const composeFile = `name: shop
x-base: &base
  image: &shared r.test/base:${BASE-1}
  environment: {PASSWORD: "${SECRET:?}", OTHER: hunter2}
include: [other.yaml]
services:
  a: {<<: *base}
  b: {<<: [*base], image: "postgres:$FROM_FILE"}
  c: {image: *shared}
  d:
    image: ${REGISTRY:-${UNUSED}}/${COMPOSE_PROJECT_NAME}:${EMPTY:-2} # a comment
    build: .
  e: {image: "r.test/debug:${DERIVED}", profiles: [other, debug]}
  f: {image: r.test/tools, profiles: [tools]}
  g: {build: ., pre_start: [{image: r.test/init}], volumes: [a, {type: image, source: r.test/data}]}
  h: {extends: {service: a}}
  i: {image: "${PREFIX}team/app"}
  j: {image: "r.test/app:${A:-$NESTED}"}
  k: {image: "r.test/app:${EMPTY}"}
`

const dotEnv = `FROM_FILE=16 # a comment
export REGISTRY=loses.test
EMPTY=
DERIVED="v${FROM_FILE}"
COMPOSE_PROFILES=debug
`

func shell(name string) (string, bool) {
	value, set := map[string]string{"REGISTRY": "r.test"}[name]
	return value, set
}

func newReader() *imageset.Reader { return &imageset.Reader{Env: shell} }

func projectWith(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		write(t, filepath.Join(dir, name), text)
	}
	return dir
}

func TestAComposeFileIsAListOfImages(t *testing.T) {
	onWindows := func(text string) string { return "\ufeff" + strings.ReplaceAll(text, "\n", "\r\n") }
	for _, save := range []func(string) string{strings.Clone, onWindows} {
		text := save(composeFile)
		dir := projectWith(t, map[string]string{".env": save(dotEnv), "a.yml": text, "a.override.yml": ""})
		file, err := newReader().ParseFile(filepath.Join(dir, "a.yml"), []byte(text))
		if err != nil {
			t.Fatal(err)
		}
		if mark, _ := file.Mark([]byte(text)); strings.Contains(mark, "hunter2") {
			t.Error("a password would be saved beside the bundle")
		}
		directory, err := newReader().Open(dir)
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range []*imageset.File{file, directory} {
			set, err := f.Images(t.Context(), nil)
			if err != nil {
				t.Fatal(err)
			}
			const want = "r.test/base:1 docker.io/library/postgres:16 r.test/shop:2 r.test/debug:v16 r.test/init"
			if got := strings.Join(set.Images, " "); got != want {
				t.Errorf("got %s, want %s", got, want)
			}
			wantUnknown(t, f, "include other.yaml", "g: it has only build", "h: extends", "variable PREFIX",
				"variable NESTED", `invalid name "r.test/app:"`)
			for _, note := range []string{"COMPOSE_PROFILES=tools", "a.override.yml", `volume "r.test/data"`} {
				if !strings.Contains(fmt.Sprint(set.Notes), note) {
					t.Errorf("%s is not among %q", note, set.Notes)
				}
			}
		}
	}
}

// wantUnknown checks that exactly these parts make a bundle incomplete, and a registry not ready.
func wantUnknown(t *testing.T, f *imageset.File, parts ...string) {
	t.Helper()
	set, err := f.Images(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	needs, err := f.Needs(t.Context(), nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, got := range [][]string{set.Lacking, needs.Problems} {
		if !slices.EqualFunc(got, parts, strings.Contains) {
			t.Errorf("got %q, want %q", got, parts)
		}
	}
}

func TestAnInvalidComposeFileMakesADirectoryIncomplete(t *testing.T) {
	dir := projectWith(t, map[string]string{"a.yml": "services: {a: {image: a}}", "b.yml": "services: {b: {image: '${'}}"})
	f, err := newReader().Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	wantUnknown(t, f, "b.yml: service b")
}

func TestMistakesInComposeFilesAndValues(t *testing.T) {
	for _, c := range []struct{ name, text, env, want string }{
		{"compose.yaml", "services: {a: {image: [b]}}", "", "service a: line 1: image must be a string"},
		{"compose.yaml", "services: {a: {image: 'b c'}}", "", "not the name of an image"},
		{"compose.yaml", "services: {a: {image: '${B'}}", "", "invalid variable"},
		{"compose.yaml", "services: {a: {image: b}}", "A=1\nB='hunter2", ".env: line 2 is invalid"},
		{"compose.yaml", "services: {a: {image: b}}", "A=1\nB='hunter2\nC=3\n", ".env: line 2 is invalid"},
		{"compose.yaml", "services: {a: {image: b}}", "\ufeff# a\r\nB=${hunter2\r\nC=3", ".env: line 2 is invalid"},
		{"compose.yaml", "services: {a: {image: b}}", "A='1\n2'\nB=${A?}\nC=${D?hunter2}\n", ".env: line 4 is invalid"},
		{"values-prod.yaml", "port: 80\nservices: {a: {image: b}}", "", "helm template"},
		{"values.yaml", "services: {a: {image: {repository: b}}}", "", "helm template"},
		{"-", "app:\n  image:\n    # which\n    repository: b\n", "", "helm template"},
	} {
		dir := projectWith(t, map[string]string{".env": c.env})
		_, err := newReader().ParseFile(filepath.Join(dir, c.name), []byte(c.text))
		if got := fmt.Sprint(err); !strings.Contains(got, c.want) || strings.Contains(got, "hunter2") {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestTheProfilesOfAMergedFileAreNotAppliedAgain(t *testing.T) {
	const written = "name: shop\nservices: {a: {image: a, network_mode: host}, b: {image: b, profiles: [backup]}}"
	merged := strings.Replace(written, "profiles", "networks: {default: null}, profiles", 1)
	for _, c := range []struct {
		name, text string
		images     int
	}{{"compose.yaml", written, 1}, {"-", written, 2}, {"saved.yaml", merged, 2}} {
		f, err := newReader().ParseFile(c.name, []byte(c.text))
		if err != nil {
			t.Fatal(err)
		}
		if set, err := f.Images(t.Context(), nil); err != nil || len(set.Images) != c.images {
			t.Errorf("%+v: got %v, %v", c, set, err)
		}
	}
}
