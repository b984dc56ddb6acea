package imageset_test

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/txtar"

	"skerry.dev/skerry/appliance/airgap/imageset/chart"
)

func TestMain(m *testing.M) {
	if len(os.Args) == 2 && os.Args[1] == chart.Command {
		os.Exit(chart.Main(os.Stdin, os.Stdout))
	}
	m.Run()
}

// charts writes the charts of testdata into a new working directory.
func charts(t *testing.T) {
	t.Helper()
	a, err := txtar.ParseFile("testdata/charts.txtar")
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(t.TempDir())
	for _, f := range a.Files {
		write(t, f.Name, string(f.Data))
	}
}

func TestTheImagesOfAChartAreThoseOfItsTemplates(t *testing.T) {
	charts(t)
	write(t, "stack-1.0.0.tgz", pack(t, "stack"))
	write(t, "site.yaml", "windows: {enabled: true}\nmetrics: {enabled: false}\nprometheus: r.test/site:1\n")
	const operator = "stack/operator:v0.90.0 stack/reloader:v0.90.0 "
	for entry, want := range map[string]string{
		"path: ingress":         "ingress/controller:v1.15.1 ingress/certgen:v1.6.0",
		"path: stack-1.0.0.tgz": "stack/metrics:v2.20.0 " + operator + "stack/prometheus:v3.9.0",
		"path: stack, valuesFiles: [site.yaml], values: {prometheus: 'r.test/own:2'}": "stack/windows:v2.20.0 " +
			operator + "own:2",
		"path: certs, kubeVersion: 1.33.2, apiVersions: [route.openshift.io/v1]": "certs/controller:v1.21.0 " +
			"certs/solver:v1.21.0 certs/kubectl:v1.33.2",
	} {
		s, err := imagesOf(t, kind+"  helm: {local: [{name: app, "+entry+"}]}", nil)
		if err != nil || strings.Join(s.Images, " ") != "r.test/"+strings.ReplaceAll(want, " ", " r.test/") {
			t.Errorf("%s: %+v, %v; want %s", entry, s, err, want)
		}
	}
	f, err := newReader().Open("stack-1.0.0.tgz")
	if err != nil {
		t.Fatal(err)
	}
	if s, err := f.Images(t.Context(), nil); err != nil || len(s.Images) != 4 {
		t.Errorf("a chart in the place of the file: %+v, %v", s, err)
	}
}

func TestAChartSaysWhatItLeavesOpen(t *testing.T) {
	t.Chdir(t.TempDir())
	write(t, "app/Chart.yaml", "apiVersion: v2\nname: app\nversion: 1.0.0\n"+
		"annotations: {artifacthub.io/images: '[{image: r.test/runner:1}, {image: r.test/extra:1}]'}\n")
	write(t, "app/values.yaml", "image: {repository: stranger/app, tag: '1'}\n")
	write(t, "app/templates/a.yaml", `{{ if .Values.fail }}{{ fail "choose a size" }}{{ end }}
{apiVersion: a.test/v1, kind: Runner, spec: {with: [true, 8080, "r.test/runner:2"]}}`)
	const app = kind + "  helm: {local: [{name: app, path: app, "
	s, err := imagesOf(t, app+"imagePaths: ['{.spec.with[*]}', '{.spec.none}']}]}", nil)
	if err != nil || !slices.Equal(s.Images, []string{"r.test/runner:2"}) {
		t.Fatalf("%+v, %v", s, err)
	}
	if len(s.Notes) != 2 || !strings.Contains(s.Notes[0], "{.spec.none}") || !strings.Contains(s.Notes[1], "extra:1") {
		t.Errorf("notes: %q", s.Notes)
	}
	if s, err = imagesOf(t, app+"}]}", nil); err != nil || !strings.Contains(strings.Join(s.Notes, ""), "shows no image") {
		t.Errorf("without an image: %+v, %v", s, err)
	}
	for entry, want := range map[string]string{
		"values: {fail: true}":   "chart app: execution error at (app/templates/a.yaml:1:24): choose a size",
		"imagePaths: ['{.a[}']":  "chart app: imagePaths: \"{.a[}\": expected a JSONPath",
		"valuesFiles: [no.yaml]": "chart app: open no.yaml",
	} {
		if _, err := imagesOf(t, app+entry+"}]}", nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", entry, err, want)
		}
	}
}

func TestAVariableInAChartCostsOnlyItsImage(t *testing.T) {
	t.Chdir(t.TempDir())
	writeApp(t, "1.0.0")
	write(t, "app/templates/b.yaml", pod("{containers: [{image: 'r.test/b:${TAG}'}]}"))
	const file = kind + "  helm: {local: [{name: app, path: app}]}"
	want := []string{
		`chart app: Pod web: "r.test/b:${TAG}" has a variable; replace it in the chart's values, or in app/templates/b.yaml`,
	}

	s, err := imagesOf(t, file, nil)
	if err != nil || len(s.Images) != 1 || len(s.Made) != 1 || !slices.Equal(s.Lacking, want) {
		t.Errorf("%+v, %v", s, err)
	}
	if _, n := needsOf(t, file); len(n.Images) != 2 || !slices.Equal(n.Problems, want) {
		t.Errorf("the far side needs %+v", n)
	}
}

// pack returns the archive of the chart in a directory.
func pack(t *testing.T, dir string) string {
	t.Helper()
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	w := tar.NewWriter(z)
	top := t.TempDir()
	err := errors.Join(os.CopyFS(filepath.Join(top, dir), os.DirFS(dir)), w.AddFS(os.DirFS(top)), w.Close(), z.Close())
	if err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func write(t *testing.T, name, text string) {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, []byte(text), 0o644)); err != nil {
		t.Fatal(err)
	}
}
