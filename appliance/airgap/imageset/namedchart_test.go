package imageset_test

import (
	"fmt"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/airgap/imageset"
)

const hauler = "content.hauler.cattle.io/v1"

func object(apiVersion, kind, spec string) string {
	return "---\napiVersion: " + apiVersion + "\nkind: " + kind + "\nmetadata: {name: shop}\nspec: " + spec + "\n"
}

func argo(spec string) string { return object("argoproj.io/v1alpha1", "Application", spec) }

func fluxRelease(spec string) string { return object("helm.toolkit.fluxcd.io/v2", "HelmRelease", spec) }

func fluxSource(kind, spec string) string { return object("source.toolkit.fluxcd.io/v1", kind, spec) }

// farSide returns the needs of a file in an empty registry, and the file that would bring them, on one line.
func farSide(t *testing.T, f *imageset.File) (imageset.Needs, string) {
	t.Helper()
	f.Charts = loadedChart{}
	n, err := f.Needs(t.Context(), nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	need, _, err := imageset.ForMissing(f, n.Missing)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := imageset.Parse(need); err != nil {
		t.Errorf("%v:\n%s", err, need)
	}
	return n, strings.Join(strings.Fields(string(need)), " ")
}

func TestChartsOfDeploymentToolsAreNeeded(t *testing.T) {
	const (
		url      = "'" + chartsURL + "'"
		classic  = "version: 1.9.0 name: app url: https://charts.test/stable"
		registry = "version: 1.9.0 name: app url: oci://r.test/c"
		valued   = "values: a: b: 1 c: true " + classic
		source   = "{repoURL: " + url + ", chart: app, targetRevision: 1.9.0"
		template = "{chart: app, version: 1.9.0, sourceRef: {kind: HelmRepository, name: shop}}"
	)
	pin := "@sha256:" + strings.Repeat("a", 64)
	repository := fluxSource("HelmRepository", "{url: "+url+"}")
	for _, c := range [][2]string{
		{object(hauler, "Charts", "{charts: [{name: app, repoURL: "+url+", version: 1.9.0}]}"), classic},
		{argo("{source: " + source + ", helm: {values: 'a: {b: 1}', parameters: [{name: a.c, value: 'true'}]}}}"), valued},
		{argo("{sources: [{repoURL: git, ref: v}, " + source + ", helm: {valuesObject: {a: {b: 1, c: true}}}}]}"), valued},
		{argo("{source: {repoURL: r.test/c, chart: app, targetRevision: 1.9.0}}"), registry},
		{argo("{source: {repoURL: 'oci://r.test/c/app', path: ., targetRevision: 1.9.0}}"), registry},
		{object("argoproj.io/v1alpha1", "ApplicationSet", "{template: {spec: {source: "+source+"}}}}"), classic},
		{
			object("helm.cattle.io/v1", "HelmChart", "{chart: stable/app, repo: "+url+", version: 1.9.0, "+
				"valuesContent: 'a: {b: 1}', set: {a.c: 'true'}}"), valued,
		},
		{object("helm.cattle.io/v1", "HelmChart", "{chart: 'oci://r.test/c/app', version: 1.9.0}"), registry},
		{fluxRelease("{chart: {spec: "+template+"}, values: {a: {b: 1, c: true}}}") + repository, valued},
		{repository + fluxSource("HelmChart", template) + fluxRelease("{chartRef: {kind: HelmChart, name: shop}}"), classic},
		{
			fluxRelease("{chartRef: {kind: OCIRepository, name: shop}}") +
				fluxSource("OCIRepository", "{url: 'oci://r.test/c/app', ref: {tag: 1.9.0}}"), registry,
		},
		{
			"repositories: [{name: r, url: " + url + "}]\n---\nreleases: [{chart: r/app, version: 1.9.0, " +
				"values: [{a: {b: 1}}], set: [{name: a.c, value: true}]}, {chart: ./off, installed: false}]", valued,
		},
		{"repositories: [{name: r, url: r.test/c, oci: true}]\nreleases: [{chart: r/app, version: 1.9.0}]", registry},
		{
			"helm: {repo: " + url + ", chart: app, version: 1.9.0, values: {a: {b: 1}}}\n" +
				"targetCustomizations: [{helm: {values: {a: {c: true}}}}]", valued,
		},
		{"kind: ZarfPackageConfig\ncomponents: [{charts: [{name: app, url: " + url + ", version: 1.9.0}]}]", classic},
		{"apiVersion: builtin\nkind: HelmChartInflationGenerator\nname: app\nversion: 1.9.0\nrepo: " + url, classic},
		{"r.test/a:1\noci://r.test/c/app:1.9.0\n", registry},
		{"images: ['oci://r.test/c/app:1.9.0" + pin + "']", "version: 1.9.0" + pin},
	} {
		f, err := imageset.Parse([]byte(c[0]))
		if err != nil {
			t.Fatalf("%s\n%v", c[0], err)
		}
		n, need := farSide(t, f)
		mark, _ := f.Mark([]byte(c[0]))
		if len(n.Missing) != 1 || n.Problems != nil || !strings.Contains(need, c[1]) ||
			strings.Contains(fmt.Sprint(n, need, mark), chartPassword) {
			t.Errorf("%s\nneeds %+v\nand %s\nwant %s", c[0], n, need, c[1])
		}
	}
}

func TestChartsThatCannotBeTakenAreNamed(t *testing.T) {
	for _, c := range [][2]string{
		{argo("{source: {repoURL: git.test/a, path: apps/db, helm: {}}}"), "db and its images, because it is in Git"},
		{
			object("argoproj.io/v1alpha1", "ApplicationSet", "{generators: [{list: {elements: [{chart: db}]}}], "+
				"template: {spec: {source: {repoURL: 'https://charts.test', chart: '{{.chart}}'}}}}"), "chart db and",
		},
		{argo("{source: {repoURL: r.test, chart: db, targetRevision: '${V}'}}"), "has a variable"},
		{argo("{source: {repoURL: r.test, chart: db, targetRevision: 1.10}}"), "needs quotes"},
		{object("helm.cattle.io/v1", "HelmChart", "{chart: '"+chartsURL+"/db.tgz?k="+chartPassword+"'}"), "chart db.tgz and"},
		{object("helm.cattle.io/v1", "HelmChart", "{chartContent: H4sI}"), "chartContent"},
		{fluxRelease("{chart: {spec: {chart: db, sourceRef: {kind: HelmRepository, name: a}}}}"), "HelmRepository/a is not"},
		{fluxRelease("{chart: {spec: {chart: ./db, sourceRef: {kind: GitRepository, name: a}}}}"), "chart db and"},
		{fluxSource("OCIRepository", "{url: 'oci://u:"+chartPassword+"@r.test/deploy'}"), "the artifact r.test/deploy and"},
		{
			fluxRelease("{chartRef: {kind: OCIRepository, name: shop}}") +
				fluxSource("OCIRepository", "{url: 'oci://r.test/db', ref: {semver: '*', semverFilter: rc}}"), "semverFilter",
		},
		{"---\nreleases: [{chart: ./db}]", "chart db and"},
		{"---\nkind: ZarfPackageConfig\ncomponents: [{charts: [{name: db, url: 'https://git.test/a.git@1'}]}]", "chart db"},
		{object("helm.crossplane.io/v1beta1", "Release", "{forProvider: {chart: {name: db}}}"), "chart db and"},
		{object("addons.cluster.x-k8s.io/v1alpha1", "HelmChartProxy", "{chartName: db}"), "chart db and"},
		{object("a.test/v1", "Profile", "{helmCharts: [{chartName: a/db}], podLabels: {chart: none}}"), "chart db and"},
	} {
		text := pod("{containers: [{image: r.test/a}]}") + c[0]
		s, err := imagesOf(t, text, nil)
		if err != nil {
			t.Fatalf("%s\n%v", text, err)
		}
		f, _ := imageset.Parse([]byte(text))
		n, _ := farSide(t, f)
		for _, said := range []string{fmt.Sprint(s.Notes), fmt.Sprint(n.Problems)} {
			if !strings.Contains(said, c[1]) || strings.Contains(said, chartPassword) || strings.Contains(said, "chart no") {
				t.Errorf("%s\n%s\nwant %s", c[0], said, c[1])
			}
		}
	}
}

func TestUnknownFieldsAreNamed(t *testing.T) {
	const url, kustomize = "'https://charts.test'", "kustomize.toolkit.fluxcd.io/v1"
	for _, text := range []string{
		argo("{source: {repoURL: " + url + ", chart: app, helm: {novel: 1}}}"),
		argo("{source: {repoURL: " + url + ", chart: app, novel: 1}}"),
		object("argoproj.io/v1alpha1", "ApplicationSet", "{novel: 1}"),
		object("helm.cattle.io/v1", "HelmChart", "{chart: app, repo: "+url+", timeout: 1m, novel: 1}"),
		object(hauler, "Charts", "{charts: [{name: app, repoURL: "+url+", novel: 1}]}"),
		fluxRelease("{chartRef: {kind: OCIRepository, name: shop}, timeout: 1m, novel: 1}") +
			fluxSource("OCIRepository", "{url: 'oci://r.test/c/app'}"),
		fluxSource("novel", "{}"),
		object(kustomize, "Kustomization", "{timeout: 1m, novel: 1}"),
		object(kustomize, "Kustomization", "{sourceRef: {kind: OCIRepository, name: novel}}"),
		"---\nhelm: {repo: " + url + ", chart: app}\ntargetCustomizations: [{novel: 1}]",
		"---\nreleases: [{chart: 'oci://r.test/c/app', timeout: 1, novel: 1}]",
		"---\nkind: ZarfPackageConfig\ncomponents: [{novel: 1}]",
	} {
		f, err := imageset.Parse([]byte(pod("{containers: [{image: r.test/a}]}") + text))
		if err != nil {
			t.Fatalf("%s\n%v", text, err)
		}
		n, _ := farSide(t, f)
		if said := fmt.Sprint(n.Notes); !strings.Contains(said, "novel") || strings.Contains(said, "timeout") {
			t.Errorf("%s\nnotes: %s", text, said)
		}
	}
}

func TestChartsInADirectoryAreNotOverlooked(t *testing.T) {
	t.Chdir(t.TempDir())
	write(t, "a/release.yaml", fluxRelease("{chart: {spec: {chart: app, sourceRef: {kind: HelmRepository, name: shop}}}}"))
	write(t, "b/source.yaml", fluxSource("HelmRepository", "{url: 'https://charts.test'}"))
	write(t, "c/fleet.yaml", "helm: {chart: 'oci://r.test/c/db'}")
	for _, name := range []string{"d/Chart.yaml", "e.tgz", "helmfile.yaml.gotmpl", "helmfile.yaml"} {
		write(t, name, "releases:\n{{ range .apps }}\n- chart: a/b\n")
	}
	f, err := newReader().Open(".")
	if err != nil {
		t.Fatal(err)
	}
	if n, _ := farSide(t, f); len(n.Missing) != 2 || len(n.Problems) != 4 {
		t.Errorf("missing %+v, problems %q", n.Missing, n.Problems)
	}
}

func TestANamedChartTravelsOrIsLacking(t *testing.T) {
	files := newChartServers(t)
	write(t, "app/templates/b.yaml", pod("{containers: [{image: 'r.test/{{ .Values.b }}'}]}")+
		argo("{source: {repoURL: 'https://charts.test', chart: inner}}"))
	writeApp(t, "1.9.0")
	files["files.test/old.tgz"] = pack(t, "app")
	source := "{repoURL: '" + chartsURL + "', targetRevision: 1.9.0, chart: "
	s, err := files.resolve(t, []byte(argo("{sources: ["+source+"gone}, "+source+
		"app, helm: {valuesObject: {b: 'b:2'}, valueFiles: [a.yaml]}}]}")+
		object(hauler, "Images", "{images: [{name: busybox}]}")))
	if err != nil || len(s.Made) != 1 || fmt.Sprint(s.Images) != "[docker.io/library/busybox r.test/app:1 r.test/b:2]" {
		t.Fatalf("%+v, %v", s, err)
	}
	if len(s.Lacking) != 1 || !strings.HasPrefix(s.Lacking[0], "Application shop: the chart gone and its images: not") {
		t.Errorf("lacking: %q", s.Lacking)
	}
	if len(s.Notes) != 2 || !strings.Contains(s.Notes[0], "valueFiles") || !strings.Contains(s.Notes[1], "chart inner") {
		t.Errorf("notes: %q", s.Notes)
	}
}

func TestAFailedChartOfFluxOrK3sIsLacking(t *testing.T) {
	for _, text := range []string{
		fluxRelease("{chart: {spec: {chart: gone, sourceRef: {kind: HelmRepository, name: shop}}}}") +
			fluxSource("HelmRepository", "{url: '"+chartsURL+"'}"),
		object("helm.cattle.io/v1", "HelmChart", "{chart: gone, repo: '"+chartsURL+"'}"),
	} {
		s, err := newChartServers(t).resolve(t, []byte(pod("{containers: [{image: r.test/a}]}")+text))
		if err != nil {
			t.Fatal(err)
		}
		if len(s.Lacking) != 1 || len(s.Notes) != 0 || !strings.Contains(s.Lacking[0], "the chart gone and its images") {
			t.Errorf("%s\nlacking %q, notes %q", text, s.Lacking, s.Notes)
		}
	}
}

func TestTheImagesOfAListedChartAreNeeded(t *testing.T) {
	s, err := newChartServers(t).resolve(t, withRepository(chartsURL, "{name: app}"))
	if err != nil {
		t.Fatal(err)
	}
	f, n := needsOf(t, "r.test/c/app:1.0.0")
	f.Charts = loadedChart(s.Made[0])
	found := map[string][]string{"r.test/c/app:1.0.0": {"r.test/c/app@sha256:a"}}
	if !f.NeedListedCharts(t.Context(), &n, found) || len(n.Images) != 2 || n.Images[1].Name != "r.test/app:1" {
		t.Errorf("%+v", n)
	}
}

func TestEmptyLimitsOfAFileGetNotes(t *testing.T) {
	for text, want := range map[string]string{
		"images: [a]\nplatforms:\n":                        "platforms is empty, so all platforms are taken",
		kind + "  operators: [{packages: []}]":             "mirror.operators[0].packages is empty, so all packages",
		kind + "  platform: {channels: [{maxVersion: ~}]}": "mirror.platform.channels[0].maxVersion is empty",
	} {
		f, err := imageset.Parse([]byte(text))
		if err != nil || len(f.Warnings) != 1 || !strings.HasPrefix(f.Warnings[0], want) {
			t.Errorf("%s: %+v, %v", text, f, err)
		}
	}
}
