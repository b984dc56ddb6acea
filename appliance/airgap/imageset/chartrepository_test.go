package imageset_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/airgap/imageset"
)

const (
	chartPassword = "opensesame"
	chartsURL     = "https://ann:" + chartPassword + "@charts.test/stable"
)

// chartServers has files by their host and path. Only charts.test must get the password, and it repeats it in errors.
type chartServers map[string]string

func (files chartServers) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	_, password, _ := r.BasicAuth()
	text, is := files[r.URL.Host+r.URL.Path]
	switch {
	case (password == chartPassword) != (r.URL.Host == "charts.test"):
		http.Error(w, r.URL.String(), http.StatusUnauthorized)
	case !is:
		http.Error(w, r.URL.String(), http.StatusNotFound)
	default:
		_, _ = w.WriteString(text)
	}
	return w.Result(), nil
}

// writeApp writes a chart with one image into the directory app.
func writeApp(t *testing.T, version string) {
	t.Helper()
	write(t, "app/Chart.yaml", "apiVersion: v2\nname: app\nversion: "+version+"\n")
	write(t, "app/templates/a.yaml", pod("{containers: [{image: r.test/app:1}]}"))
}

func newChartServers(t *testing.T) chartServers {
	t.Helper()
	t.Chdir(t.TempDir())
	writeApp(t, "1.9.0")
	old := pack(t, "app")
	writeApp(t, "1.10.0+a")
	newest := pack(t, "app")
	return chartServers{
		"files.test/old.tgz": old, "charts.test/stable/new.tgz": newest, "charts.test/stable/new.tgz.prov": "-----BEGIN PGP",
		"charts.test/page/index.yaml": "<html>" + chartPassword,
		"charts.test/stable/index.yaml": `entries:
  app:
  - {version: 1.9.0, urls: ["https://files.test/old.tgz"]}
  - {version: 1.10.0+a, urls: [new.tgz], digest: "` + digest.FromString(newest).Encoded() + `"}
  - {version: 2.0.0-rc.1, urls: [gone.tgz]}
  - {version: 0.1.0, urls: [new.tgz], digest: abc}
  - {version: 0.2.0, urls: ["http://files.test/old.tgz"]}
  - {version: 0.3.0, urls: [new.tgz]}`,
	}
}

func withRepository(url, chart string) []byte {
	return fmt.Appendf(nil, "%s  helm: {repositories: [{name: r, url: '%s', charts: [%s]}]}", kind, url, chart)
}

func (files chartServers) resolve(t *testing.T, text []byte) (*imageset.Set, error) {
	f, err := imageset.Parse(text)
	if err != nil {
		return nil, err
	}
	f.Updates.HTTP = &http.Client{Transport: files}
	return f.Images(t.Context(), nil)
}

func TestChartsComeFromAClassicRepository(t *testing.T) {
	files := newChartServers(t)
	for chart, want := range map[string]struct {
		tag, file string
		blobs     int
	}{
		"":                           {"1.10.0_a", "charts.test/stable/new.tgz", 3},
		"{name: app, version: ~1.9}": {"1.9.0", "files.test/old.tgz", 2},
	} {
		s, err := files.resolve(t, withRepository(chartsURL, chart))
		if err != nil || len(s.Made) != 1 || len(s.Images) != 1 || strings.Contains(fmt.Sprint(s.Notes), chartPassword) {
			t.Fatalf("%s: %+v, %v", chart, s, err)
		}
		m := s.Made[0]
		if m.Image != "/charts/app:"+want.tag || len(m.Blobs) != want.blobs || string(m.Blobs[1]) != files[want.file] {
			t.Errorf("%s: got %s with %s, want %v", chart, m.Image, m.Manifests, want)
		}
	}
}

func TestErrorsOfAChartRepositoryHaveNoCredentials(t *testing.T) {
	files := newChartServers(t)
	for want, text := range map[string][]byte{
		"repository r: chart ap: not found": withRepository(chartsURL, "{name: ap}"),
		`the newest are ["2.0.0-rc.1"`:      withRepository(chartsURL, "{name: app, version: 3.0.0}"),
		"expected a version or a range":     withRepository(chartsURL, "{name: app, version: new}"),
		"gone.tgz returned 404":             withRepository(chartsURL, "{name: app, version: 2.0.0-rc.1}"),
		"does not match its digest":         withRepository(chartsURL, "{name: app, version: 0.1.0}"),
		"uses plain HTTP":                   withRepository(chartsURL, "{name: app, version: 0.2.0}"),
		"has app 1.10.0+a instead":          withRepository(chartsURL, "{name: app, version: 0.3.0}"),
		"is not an index of charts":         withRepository(chartsURL+"/../page", ""),
		"give credentials in url":           withRepository("https://charts.test?k="+chartPassword, ""),
		"only charts.test gets them":        withRepository("https://"+chartPassword+"@charts.test?k="+chartPassword, ""),
		"percent-encode":                    withRepository("https://ann:1/"+chartPassword+"@charts.test", ""),
		"remove the credentials":            withRepository("oci://ann:"+chartPassword+"@charts.test", ""),
		"charts.test/stable":                []byte(chartsURL),
	} {
		_, err := files.resolve(t, text)
		if got := fmt.Sprint(err); !strings.Contains(got, want) || strings.Contains(got, chartPassword) {
			t.Errorf("%v, want %s", err, want)
		}
	}
}

// A loadedChart is a registry that has one chart, or none.
type loadedChart bundle.Made

func (c loadedChart) Tags(_ context.Context, repository string) ([]string, error) {
	return strings.Fields(strings.TrimPrefix(c.Image, "/"+repository+":")), nil
}

func (c loadedChart) Tagged(context.Context, string, string) ([]byte, error) {
	if c.Manifests == nil {
		return nil, nil
	}
	return c.Manifests[0], nil
}

func (c loadedChart) Blob(context.Context, string, ocispec.Descriptor) ([]byte, error) {
	return c.Blobs[1], nil
}

func TestTheFarSideReadsChartsFromItsRegistry(t *testing.T) {
	text := withRepository(chartsURL, "{name: app, values: {metrics: false}}")
	s, err := newChartServers(t).resolve(t, text)
	if err != nil {
		t.Fatal(err)
	}
	f, _ := imageset.Parse(text)
	f.Charts = loadedChart(s.Made[0])
	if n, err := f.Needs(t.Context(), nil, nil); err != nil || len(n.Images) != 2 || len(n.Missing) > 0 {
		t.Errorf("with the chart: %+v, %v", n, err)
	}
	f.Charts = loadedChart{}
	n, err := f.Needs(t.Context(), nil, nil)
	if err != nil || len(n.Missing) != 1 {
		t.Fatalf("without the chart: %+v, %v", n, err)
	}
	need, _, _ := imageset.ForMissing(f, n.Missing)
	mark, _ := f.Mark(text)
	if saved := string(need) + mark; strings.Contains(saved, chartPassword) ||
		!strings.Contains(saved, "url: https://charts.test/stable") || !strings.Contains(saved, "metrics: false") {
		t.Errorf("the files on the disk have\n%s", saved)
	}
}

func TestALocalChartTravels(t *testing.T) {
	t.Chdir(t.TempDir())
	const local = kind + "  helm: {local: [{name: a, path: app}"
	writeApp(t, "1.0.0")
	write(t, "other.tgz", pack(t, "app"))
	first, err := imagesOf(t, local+"]}", nil)
	if err != nil || len(first.Made) != 1 || os.Chtimes("app/Chart.yaml", time.Time{}, time.Unix(9, 0)) != nil {
		t.Fatalf("%+v, %v", first, err)
	}
	again, err := imagesOf(t, local+", {name: b, path: app}]}", nil)
	if err != nil || !reflect.DeepEqual(again.Made, first.Made) {
		t.Errorf("the same files give another chart (%v)", err)
	}
	_, err = imagesOf(t, local+", {name: b, path: other.tgz}]}", nil)
	if !strings.Contains(fmt.Sprint(err), "two different charts would become charts/app:1.0.0") {
		t.Errorf("two archives of one version: %v", err)
	}
	write(t, "app/Chart.lock", "dependencies: [{name: db, repository: '"+chartsURL+"'}]")
	if s, err := imagesOf(t, local+"]}", nil); err != nil || len(s.Made) > 0 || len(s.Lacking) != 1 {
		t.Errorf("a chart with credentials: %+v, %v", s, err)
	}
}

func TestARangeMustNotSelectTheChartOfAnotherSource(t *testing.T) {
	t.Chdir(t.TempDir())
	servers := chartServers{}
	for host, version := range map[string]string{"stable.test": "1.4.0", "preview.test": "1.9.0"} {
		writeApp(t, version)
		servers[host+"/app.tgz"] = pack(t, "app")
		servers[host+"/index.yaml"] = "entries: {app: [{version: " + version + ", urls: [app.tgz]}]}"
	}
	write(t, "preview.tgz", servers["preview.test/app.tgz"])

	const preview = "{name: p, url: 'https://preview.test', charts: [{name: app}]}"
	stable := func(charts string) string {
		return kind + "  helm:\n    repositories:\n    - {name: s, url: 'https://stable.test', charts: [" + charts + "]}\n"
	}
	application := func(host, version string) string {
		return argo("{source: {repoURL: 'https://"+host+"', chart: app, targetRevision: '"+version+"'}}") + "\n---\n"
	}

	for file, isLacking := range map[string]bool{
		application("stable.test", "1.x") + application("preview.test", "1.x"):  true,
		application("stable.test", "~1.4") + application("preview.test", "1.x"): false,

		stable("{name: app, version: 1.x}") + "    - " + preview:                          true,
		stable("{name: app}") + "    - " + preview:                                        true,
		stable("{name: app, version: 1.x}") + "    local: [{name: p, path: preview.tgz}]": true,
		stable("{name: app, version: 1.4.0}") + "    - " + preview:                        false,
		stable("") + "    - " + preview:                                                   false,
	} {
		s, err := servers.resolve(t, []byte(file))
		if err != nil || len(s.Made) != 2 {
			t.Fatalf("%s\n%+v, %v", file, s, err)
		}
		const want = "selects 1.9.0 of another source; set its version to 1.4.0"
		if isLacking && !strings.Contains(fmt.Sprint(s.Lacking), want) || !isLacking && len(s.Lacking) > 0 {
			t.Errorf("%s\nlacks %q", file, s.Lacking)
		}
	}
}
