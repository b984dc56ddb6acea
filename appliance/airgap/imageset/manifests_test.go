package imageset_test

import (
	"os"
	"slices"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/airgap/imageset"
)

func pod(spec string) string {
	return "apiVersion: v1\nkind: Pod\nmetadata: {name: web}\nspec: " + spec + "\n"
}

func TestManifestsAreAListOfImages(t *testing.T) {
	pinned := "r.test/a:1@sha256:" + strings.Repeat("a", 64)
	const asJSON = `{"apiVersion": "v1", "kind": "Pod", "spec": {"containers": [{"image": "r.test/a"}]}}`
	schema := "apiVersion: apiextensions.k8s.io/v1\nkind: CustomResourceDefinition\nspec: {image: 'r.test/no:1', text: '" +
		strings.Repeat("a, ", 110_000) + "'}\n---\n"
	for name, c := range map[string]struct{ file, want, note string }{
		"containers and volumes": {
			file: "Pulled: r.test/chart:1\n---\n# Source: a\n" + pod("{containers: [{image: nginx}, {image: auto}], "+
				"initContainers: [{image: '"+pinned+"'}], volumes: [{image: {reference: r.test/data}}]}") +
				"status: {image: 'r.test/old:1'}\n---\n",
			want: "docker.io/library/nginx " + pinned + " r.test/data",
		},
		"what an operator starts": {
			file: pod("{containers: [{args: [--image=r.test/a:1, --gpu=vendor.test/gpu:1, --image-policy=Always], " +
				"env: [{name: RELATED_IMAGE_B, value: 'r.test/b:1'}, {name: DB, value: 'db.test/c:1'}, " +
				"{name: BUILDER, value: 'r.test/d:1'}]}]}"),
			want: "r.test/a:1 r.test/b:1 r.test/d:1",
		},
		"custom resources": {
			file: "apiVersion: a.test/v1\nkind: DB\nmetadata: {name: one}\nspec: {image: 'redis:8', os: {image: ubuntu}, " +
				"proxy: {image: team/proxy}, to: {kind: DockerImage, name: r.test/b}}",
			want: "docker.io/library/redis:8 r.test/b", note: "DB one: team/proxy has no tag",
		},
		"several images in one value": {
			file: pod(`{containers: [{env: [{name: IMAGES, value: "4.0=r.test/a:1\n4.1=r.test/a:2,r.test/b"}]}]}`),
			want: "r.test/a:1 r.test/a:2", note: "r.test/b has no tag",
		},
		"names in parts": {
			file: pod("{a: {repository: r.test, image: a, version: v1}, b: {image: {registry: r.test, repository: b, " +
				"tag: '2'}}, c: {image: {repository: stranger/c, tag: '1'}}, images: {d: 'r.test/d:1'}}"),
			want: "r.test/a:v1 r.test/b:2 r.test/d:1", note: "the name of stranger/c:1 is in parts",
		},
		"an option that is off": {
			file: pod("{image: 'r.test/a:1', b: {enabled: false, repository: r.test, image: b, version: v1}}"),
			want: "r.test/a:1", note: "r.test/b:v1, because b is not enabled",
		},
		"a kernel driver": {
			file: "apiVersion: nvidia.com/v1\nkind: ClusterPolicy\nspec: {driver: {repository: r.test, image: driver, " +
				"version: '5', manager: {repository: r.test, image: manager, version: v1}}}",
			want: "r.test/manager:v1", note: "r.test/driver:5-OS",
		},
		"a configuration file": {
			file: "apiVersion: v1\nkind: ConfigMap\n" +
				`data: {a.yaml: "image: r.test/a:1\n# image: r.test/b:1\ninitImage: busybox:1"}`,
			want: "r.test/a:1", note: "busybox:1 has no registry",
		},
		"the output of a build": {
			file: object("build.openshift.io/v1", "BuildConfig", "{output: {to: {kind: DockerImage, name: 'r.test/out:1'}}, "+
				"strategy: {dockerStrategy: {from: {kind: DockerImage, name: 'r.test/base:1'}}}}"),
			want: "r.test/base:1",
		},
		"a list":          {file: `{"apiVersion": "v1", "kind": "List", "items": [` + asJSON + "]}", want: "r.test/a"},
		"values of JSON":  {file: asJSON + "\n" + strings.Replace(asJSON, "/a", "/b", 1), want: "r.test/a r.test/b"},
		"large documents": {file: schema + schema + pod("{containers: [{image: r.test/a}]}"), want: "r.test/a"},
		"a template": {
			file: pod("{containers: [{image: r.test/a}, {image: '{{ .image }}'}]}"),
			want: "r.test/a", note: "Pod web: \"{{ .image }}\" is a pattern or has a variable",
		},
	} {
		s, err := imagesOf(t, c.file, nil)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		notes := strings.Join(s.Notes, "\n")
		if strings.Join(s.Images, " ") != c.want || !strings.Contains(notes, c.note) || c.note == "" && notes != "" {
			t.Errorf("%s: %q with the notes %q; want %s", name, s.Images, notes, c.want)
		}
	}
}

func TestEachFullNameInAValueIsAGuess(t *testing.T) {
	const object = "apiVersion: v1\nkind: ConfigMap\n"
	for fields, want := range map[string]string{
		`data: {a: "g.test/a:1", b: "g.test:5000/b:1", again: "g.test/a:1"}`: "g.test/a:1 g.test:5000/b:1",
		`data: {set.yaml: "a: g.test/a:1 # g.test/old:1\n# b: g.test/b:1"}`:  "g.test/a:1",
		`data: {set.json: '{"a":"g.test/a:1","b":["docker://g.test/b:1"]}'}`: "g.test/a:1 g.test/b:1",
		`data: {v.yaml: "image: {repository: g.test/a, tag: v1}"}`:           "g.test/a:v1",
		`data: {app.ini: "[registry\nhelper = g.test/a:1"}`:                  "g.test/a:1",
		`args: ["--helpers=g.test/a:1,g.test/b:1"]`:                          "g.test/a:1 g.test/b:1",
		`template: {metadata: {annotations: {sidecar: "g.test/a:1"}}}`:       "g.test/a:1",

		`data: {required: "r.test/a:1", url: "https://g.test/a:1", taint: "g.test/a:NoSchedule"}`:   "",
		`data: {noTag: g.test/a, noHost: "team/a:1", noPath: "g.test:5000", invalid: "g.test/A:1"}`: "",
		`metadata: {annotations: {kubectl.kubernetes.io/last-applied-configuration: "g.test/a:1"}}`: "",
	} {
		s, err := imagesOf(t, object+fields+"\n---\n"+pod("{containers: [{image: 'r.test/a:1'}]}"), nil)
		if err != nil {
			t.Fatal(fields, err)
		}

		var got []string
		for _, g := range s.Guesses {
			got = append(got, g.Image)
		}
		if strings.Join(got, " ") != want || !slices.Equal(s.Images, []string{"r.test/a:1"}) {
			t.Errorf("%s: got the guesses %q and the images %q, want the guesses %q", fields, got, s.Images, want)
		}
	}
}

func TestADirectoryOfManifestsIsAListOfImages(t *testing.T) {
	t.Chdir(t.TempDir())
	write(t, "site/a.yaml", pod("{containers: [{image: r.test/a}]}"))
	write(t, "site/below/b.yml", "\ufeff"+pod("{containers: [{image: r.test/b}]}"))
	write(t, "site/._a.yaml", "\x00\x05apiVersion")
	write(t, "site/.git/c.yaml", pod("{containers: [{image: r.test/c}]}"))
	write(t, "site/chart/Chart.yaml", "apiVersion: v2")
	write(t, "site/values.yaml", "image: r.test/d:1")
	if err := os.Symlink("site", ".link"); err != nil {
		t.Fatal(err)
	}
	for _, dir := range []string{"site", ".link", "."} {
		f, err := newReader().Open(dir)
		if err != nil || !imageset.HasFiles(dir) {
			t.Fatal(dir, err)
		}
		s, err := f.Images(t.Context(), nil)
		if err != nil || !slices.Equal(s.Images, []string{"r.test/a", "r.test/b"}) || len(s.Notes) != 2 {
			t.Errorf("%s: %+v, %v", dir, s, err)
		}
	}
	write(t, "site/kustomization.yaml", "images: [{name: r.test/a, newTag: '2'}]")
	if _, err := newReader().Open("site"); err == nil ||
		!strings.Contains(err.Error(), "kustomization.yaml: a kustomi") {
		t.Errorf("with a kustomization: %v", err)
	}
}

func TestAnOCIAddressIsAnImageUnlessItIsASourceOfCharts(t *testing.T) {
	const argoAPI, tagged, bare = "argoproj.io/v1alpha1", "'oci://g.test/a:1'", "'oci://g.test/a'"
	for file, want := range map[string]string{
		object("serving.kserve.io/v1", "InferenceService", "{storageUri: "+tagged+"}"): "g.test/a:1",
		object("extensions.istio.io/v1", "WasmPlugin", "{url: "+tagged+"}"):            "g.test/a:1",
		object("extensions.istio.io/v1", "WasmPlugin", "{url: "+bare+"}"):              "g.test/a has no tag",
		object("a.test/v1", "Model", "{image: "+tagged+"}"):                            "g.test/a:1",
		object("a.test/v1", "Model", "{uri: 'oci://g.test/a:${TAG}'}"):                 "has a variable",
		object(argoAPI, "Workflow", "{args: ["+tagged+"]}"):                            "g.test/a:1",

		object(argoAPI, "AppProject", "{sourceRepos: ["+bare+", "+tagged+"]}"):                       "",
		object(argoAPI, "ApplicationSet", "{generators: [{list: {elements: [{url: "+bare+"}]}}]}"):   "",
		fluxSource("HelmRepository", "{type: oci, url: "+bare+"}"):                                   "",
		object("catalog.cattle.io/v1", "ClusterRepo", "{url: "+bare+"}"):                             "",
		object("helm.openshift.io/v1", "HelmChartRepository", "{connectionConfig: {url: "+bare+"}}"): "",
		pod("{args: [install, " + bare + "], env: [{name: CHARTS, value: " + bare + "}]}"):           "",
	} {
		s, err := imagesOf(t, file+"\n---\n"+pod("{containers: [{image: 'r.test/a:1'}]}"), nil)
		if err != nil {
			t.Fatal(file, err)
		}

		got := slices.Concat(s.Images[:len(s.Images)-1], s.Notes)
		for _, g := range s.Guesses {
			got = append(got, g.Image)
		}
		if len(got) != min(len(want), 1) || !strings.Contains(strings.Join(got, ""), want) {
			t.Errorf("%s\ngot %q, want %q", file, got, want)
		}
	}
}

func TestAnImageWithAVariableIsLacking(t *testing.T) {
	other := "\n---\n" + pod("{containers: [{image: 'r.test/web:1'}]}")
	for _, image := range []string{
		"r.test/a:${TAG}", "r.test/a:$TAG", "r.test/a:${TAG:=4}", "r.test/a:${TAG:?unset}", "r.test/a:${{TAG}}",
		"${REGISTRY}/a:1", "${IMAGE}:${TAG}", "r.test/a@${DIGEST}",
	} {
		for _, spec := range []string{"{containers: [{image: '" + image + "'}]}", "{image: '" + image + "'}"} {
			s, err := imagesOf(t, pod(spec)+other, nil)
			if err != nil || len(s.Images) != 1 || len(s.Lacking) != 1 || !strings.Contains(s.Lacking[0], image) {
				t.Errorf("%s: %+v, %v", spec, s, err)
				continue
			}
			if _, n := needsOf(t, pod(spec)+other); !slices.Equal(n.Problems, s.Lacking) {
				t.Errorf("%s: the far side needs %+v", spec, n)
			}
		}
	}

	for _, spec := range []string{
		"{env: [{name: RELATED_IMAGE_A, value: '${REGISTRY}/a:1'}]}",
		"{image: '${MACHINE_IMAGE}'}", // Cluster API names the disks of virtual machines so
		"{image: 'projects/${PROJECT}/global/images/ubuntu'}",
	} {
		s, err := imagesOf(t, pod(spec)+other, nil)
		if err != nil || len(s.Lacking) > 0 || len(s.Notes) != 1 {
			t.Errorf("%s: %+v, %v", spec, s, err)
		}
	}
}
