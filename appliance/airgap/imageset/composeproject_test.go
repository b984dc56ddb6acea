package imageset_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/airgap/imageset"
)

func service(name string) string {
	return fmt.Sprintf("services: {%s: {image: 'r.test/%[1]s:${V:-latest}'}}\n", name)
}

func TestComposeFilesTakeTheSettingsOfTheirProject(t *testing.T) {
	type texts = map[string]string
	const (
		both   = "compose.yaml addons/worker.yaml"
		listed = "V=2\nCOMPOSE_FILE=compose.yaml:addons/worker.yaml"
	)
	for name, c := range map[string]struct {
		files, shell        texts
		given, images, says string
	}{
		"a given override":     {given: both, images: "app:2 worker:2", says: "put an empty .env"},
		"a directory":          {given: ".", images: "app:2 worker:latest", says: "if it is an override"},
		"the reverse order":    {given: "addons/worker.yaml compose.yaml", images: "app:2 worker:latest"},
		"a project of its own": {files: texts{"addons/.env": "V=3"}, given: ".", images: "app:2 worker:3"},
		"a given file with its own .env": {
			files: texts{"addons/.env": "V=3"}, given: both, images: "app:2 worker:3", says: "r.test/worker:2, which",
		},
		"a default name": {
			files: texts{"db/compose.yaml": service("db")}, given: "compose.yaml db/compose.yaml",
			images: "app:2 db:latest", says: "if it is an override",
		},
		"listed files":       {files: texts{".env": listed}, given: both, images: "app:2 worker:2"},
		"a listed directory": {files: texts{".env": listed}, given: ".", images: "app:2 worker:2"},
		"an unread file": {
			files: texts{".env": listed}, given: "compose.yaml", images: "app:2", says: "addons/worker.yaml, which COMPOSE_FILE",
		},
		"a list above its files": {
			files: texts{".env": "V=2\nCOMPOSE_PATH_SEPARATOR=,\nCOMPOSE_FILE=addons/worker.yaml,compose.yaml"},
			given: "addons", images: "worker:2", says: "compose.yaml, which COMPOSE_FILE",
		},
		"a listed file alone, with its own .env": {
			files: texts{".env": listed, "addons/.env": "V=3"}, given: "addons/worker.yaml", images: "worker:3",
		},
		"its directory alone": {files: texts{".env": listed, "addons/.env": "V=3"}, given: "addons", images: "worker:3"},
		"its whole project":   {files: texts{".env": listed, "addons/.env": "V=3"}, given: ".", images: "app:2 worker:2"},
		"a list in the shell": {
			shell: texts{"COMPOSE_FILE": "addons/worker.yaml"}, given: "addons/worker.yaml", images: "worker:2",
		},
		"profiles": {
			files: texts{
				".env": "V=2\nCOMPOSE_PROFILES=p", "addons/worker.yaml": "services: {w: {image: r.test/w, profiles: [p]}}",
			},
			given: both, images: "app:2 w",
		},
		"the name of the project": {
			files: texts{
				"a.yaml": "name: shop\n" + service("a"), "b.yaml": "services: {b: {image: r.test/$COMPOSE_PROJECT_NAME}}",
			},
			given: "a.yaml b.yaml", images: "a:2 shop",
		},
		"other files of variables": {
			files: texts{"a.env": "V=4", "b.env": "V=${V}5"}, shell: texts{"COMPOSE_ENV_FILES": "a.env,b.env"},
			given: both, images: "app:45 worker:45",
		},
		"no file of variables": {
			shell: texts{"COMPOSE_DISABLE_ENV_FILE": "1"}, given: both, images: "app:latest worker:latest",
		},
		"an absent file of variables": {
			shell: texts{"COMPOSE_ENV_FILES": "a.env"}, given: "compose.yaml", images: "app:2", says: "a.env",
		},
		"an override that the list excludes": {
			files: texts{".env": "V=2\nCOMPOSE_FILE=compose.yaml", "docker-compose.override.yml": service("o")},
			given: "compose.yaml", images: "app:2",
		},
		"a default override": {
			files: texts{"docker-compose.override.yml": service("o")}, given: "compose.yaml", images: "app:2",
			says: "docker-compose.override.yml: it can change",
		},
	} {
		t.Run(name, func(t *testing.T) {
			files := texts{".env": "V=2", "compose.yaml": service("app"), "addons/worker.yaml": service("worker")}
			maps.Copy(files, c.files)
			t.Chdir(projectWith(t, files))
			reader := &imageset.Reader{Env: func(name string) (string, bool) { return c.shell[name], c.shell[name] != "" }}
			set, err := joinedBy(t, reader, strings.Fields(c.given)...).Images(t.Context(), nil)
			if err != nil {
				t.Fatal(err)
			}

			images := strings.ReplaceAll(strings.Join(slices.Sorted(slices.Values(set.Images)), " "), "r.test/", "")
			said := slices.Concat(set.Notes, set.Warnings, set.Lacking)
			if images != c.images || len(said) != min(len(c.says), 1) || !strings.Contains(fmt.Sprint(said), c.says) {
				t.Errorf("got %s and %q, want %s and %q", images, said, c.images, c.says)
			}
		})
	}
}

func TestAnOverrideInADirectoryNeedsNoImage(t *testing.T) {
	dir := projectWith(t, map[string]string{
		".env":         "COMPOSE_FILE=compose.yaml:addons/p.yaml\nCOMPOSE_PROFILES=p",
		"compose.yaml": service("app"), "addons/p.yaml": "services: {app: {profiles: [p]}}",
		"other/compose.yaml": "services: {db: {restart: always}}",
	})
	reader := &imageset.Reader{Env: func(string) (string, bool) { return "", false }}
	file, err := reader.Open(dir)
	if err != nil {
		t.Fatal(err)
	}

	set, err := file.Images(t.Context(), nil)
	if err != nil || len(set.Notes) != 1 {
		t.Errorf("got %q and %v, want only the note about the other project", set.Notes, err)
	}
}
