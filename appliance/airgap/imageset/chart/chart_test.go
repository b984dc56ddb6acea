package chart_test

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/airgap/imageset/chart"
	"skerry.dev/skerry/appliance/plain"
)

func TestMain(m *testing.M) {
	if len(os.Args) == 2 && os.Args[1] == chart.Command {
		os.Exit(chart.Main(os.Stdin, os.Stdout))
	}
	m.Run()
}

// app writes a chart with one template, and further files as pairs of name and text.
func app(t *testing.T, template string, more ...string) chart.Request {
	t.Helper()
	dir := t.TempDir()
	files := append([]string{"Chart.yaml", about, "templates/a.yaml", template}, more...)
	for i := 0; i < len(files); i += 2 {
		name := filepath.Join(dir, files[i])
		err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, []byte(files[i+1]), 0o644))
		if err != nil {
			t.Fatal(err)
		}
	}
	return chart.Request{Path: dir}
}

const about = "apiVersion: v2\nname: app\nversion: 1.0.0\n"

func TestTemplatesReachNothingOutside(t *testing.T) {
	schemas := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		t.Error("the schema of the values was fetched")
	}))
	defer schemas.Close()
	q := app(t, `[{{ getHostByName "localhost" }}] {{ lookup "v1" "Secret" "" "" }} [{{ .Files.Get "../x" }}]`,
		"values.schema.json", `{"$ref": "`+schemas.URL+`"}`, "../x", "outside", "templates/NOTES.txt", "thanks")
	r, err := chart.Render(t.Context(), q)
	if got := r.Manifests["app/templates/a.yaml"]; err != nil || got != "[] map[] []" || len(r.Manifests) != 1 {
		t.Errorf("got %q, %v", r.Manifests, err)
	}
}

func TestAChartThatHelmRefusesGivesTheReason(t *testing.T) {
	for want, q := range map[string]chart.Request{
		"a.yaml:1:3): name a host; if the chart needs a value": app(t, `{{ required "name a host" .Values.host }}`),
		`function "env" not defined`:                           app(t, `{{ env "HOME" }}`),
		"subchart db is missing: run helm dependency build": app(t, "", "Chart.yaml",
			about+"dependencies: [{name: db, version: 1.0.0}]"),
		"is for Kubernetes <1.2, not for": app(t, "", "Chart.yaml", about+"kubeVersion: <1.2"),
		"Chart.yaml file is missing":      {Path: t.TempDir()},
	} {
		if _, err := chart.Render(t.Context(), q); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
}

func TestAChartIsRenderedForTheKubernetesOfHelmsRelease(t *testing.T) {
	path, err := exec.CommandContext(t.Context(), "go", "list", "-m", "-f", "{{.GoMod}}", "helm.sh/helm/v4").Output()
	if err != nil {
		t.Fatal(err)
	}
	required, err := os.ReadFile(strings.TrimSpace(string(path)))
	if err != nil {
		t.Fatal(err)
	}
	_, clientVersion, _ := strings.Cut(string(required), "k8s.io/client-go v0.")
	minor, _, _ := strings.Cut(clientVersion, ".")
	want := "v1." + minor + ".0"

	r, err := chart.Render(t.Context(), app(t, "{{ .Capabilities.KubeVersion.Version }}"))
	if got := r.Manifests["app/templates/a.yaml"]; err != nil || got != want || r.Assumptions.KubeVersion != want {
		t.Errorf("got %q and %+v (%v), want %s: update assumedVersion", got, r.Assumptions, err, want)
	}
}

func TestAChartEndsAtALimit(t *testing.T) {
	const endless = `{{ range 1000000000 }}{{ range 1000000000 }}{{ end }}{{ end }}`
	_, err := chart.RenderWithin(t.Context(), app(t, endless), 300*time.Millisecond, 1<<30)
	if !errors.Is(err, plain.ErrLimit) || !strings.Contains(err.Error(), "limit of 300ms") {
		t.Errorf("a loop: %v", err)
	}
	_, err = chart.RenderWithin(t.Context(), app(t, `{{ $a := repeat 300000000 "a" }}`+endless+`{{ $a }}`), time.Minute,
		200<<20)
	if !errors.Is(err, plain.ErrLimit) || !strings.Contains(err.Error(), "200 MiB of memory") {
		t.Errorf("a large text: %v", err)
	}
	// Go cannot recover from a request for more memory than there are addresses.
	_, err = chart.Render(t.Context(), app(t, `{{ repeat 200000000000000 "a" }}`))
	if err == nil || !strings.Contains(err.Error(), "rendering has crashed (exit status 2): fatal error: ") {
		t.Errorf("a crash: %v", err)
	}
}

func TestALibraryIsOnlyPacked(t *testing.T) {
	r, err := chart.Render(t.Context(), app(t, "a: b", "Chart.yaml", about+"type: library"))
	if err != nil || len(r.Archive) == 0 || len(r.Manifests) > 0 {
		t.Errorf("%d bytes, %q, %v", len(r.Archive), r.Manifests, err)
	}
}

// The version of gobwas/glob decides this, and other modules can raise it above Helm's (ADR 9).
func TestAGlobFindsTheFilesThatHelmFinds(t *testing.T) {
	q := app(t, `{{ range $name, $_ := .Files.Glob "files/**/a.txt" }}{{ $name }};{{ end }}`,
		"files/a.txt", "top", "files/sub/a.txt", "nested")
	r, err := chart.Render(t.Context(), q)
	if got := r.Manifests["app/templates/a.yaml"]; err != nil || got != "files/a.txt;files/sub/a.txt;" {
		t.Errorf("got %q, %v", got, err)
	}
}
