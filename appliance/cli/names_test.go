package cli_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"skerry.dev/skerry/test/skerry"
)

// A nameWorld is a registry in which the tag 1 of each repository has a file with the name of that repository.
type nameWorld struct {
	*testing.T
	server  *skerry.Server
	browser *http.Client
	digests map[string]string // of the tag 1, by repository
}

// A nameRow is a name as a person types it. write is "" if a target is rejected, and remove if a deletion is.
type nameRow struct{ typed, read, write, remove string }

func newNameWorld(t *testing.T) *nameWorld {
	data := t.TempDir()
	w := &nameWorld{T: t, digests: map[string]string{}}
	w.server = skerry.Start(t, skerry.Options{Data: data, Plain: true, Env: []string{"SKERRY_DATA=" + data}})

	for _, repo := range []string{
		"shop/api", "v.test-5000/shop/api", "plant/shop/api", "quay/a/b", "loaded.test/a/b", "docker.io/library/web",
		"hub/library/db", "hub/old", "hub/library/old",
	} {
		w.digests[repo] = regexp.MustCompile(`sha256:\w+`).FindString(w.server.Must("upload", repo+":1", w.file(repo)))
	}
	for repo := range w.digests {
		w.server.Must("role", "grant", "system:image-puller", "--group", "all", "--on", repo)
	}
	for name, registry := range map[string]string{"plant": "p.test:5000", "quay": "quay.io", "hub": "docker.io"} {
		w.server.Must("apply", "-f", w.file(fmt.Sprintf("apiVersion: skerry.dev/v1\nkind: Upstream\nmetadata: {name: %s}\n"+
			"spec: {registry: %q, offline: true, plainNames: true}\n", name, registry)))
	}

	jar, _ := cookiejar.New(nil) // never fails
	w.browser = &http.Client{Jar: jar}
	w.page("/console/signin", url.Values{"name": {w.server.User}, "password": {w.server.Password}})
	return w
}

func (w *nameWorld) file(content string) string {
	name := filepath.Join(w.TempDir(), "name")
	if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
		w.Fatal(err)
	}
	return name
}

// run returns the output of a command, or "" if it fails.
func (w *nameWorld) run(args ...string) string {
	out, code := w.server.Run(args...)
	if code != 0 {
		w.Logf("%q: %s", args, out)
		return ""
	}
	return out
}

// page returns the path to which a page or a form of the console leads.
func (w *nameWorld) page(path string, form url.Values) string {
	method := http.MethodGet
	if form != nil {
		method = http.MethodPost
	}
	req, err := http.NewRequestWithContext(w.Context(), method, w.server.URL+path, strings.NewReader(form.Encode()))
	if err != nil {
		w.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")

	resp, err := w.browser.Do(req)
	if err != nil {
		w.Fatal(err)
	}
	defer resp.Body.Close()
	return resp.Request.URL.Path
}

// owner returns the repository whose image a text names.
func (w *nameWorld) owner(text string) string {
	for repo, d := range w.digests {
		if strings.Contains(text, strings.TrimPrefix(d, "sha256:")[:12]) {
			return repo
		}
	}
	return ""
}

// field returns the first value of a field in JSON.
func field(text, name string) (value string) {
	if match := regexp.MustCompile(`"` + name + `": ("[^"]*")`).FindStringSubmatch(text); match != nil {
		_ = json.Unmarshal([]byte(match[1]), &value) // an invalid value fails the test
	}
	return value
}

// readers return the repository that a name reads.
func (w *nameWorld) readers() map[string]func(name string) string {
	return map[string]func(string) string{
		"show":        func(name string) string { return w.owner(w.run("show", name+":1")) },
		"ls":          func(name string) string { return w.owner(w.run("ls", name)) },
		"ls of tags":  func(name string) string { return w.owner(w.run("ls", name+":1*")) },
		"tag history": func(name string) string { return w.owner(w.run("tag", "history", name+":1")) },
		"copy": func(name string) string {
			return w.owner(field(w.run("copy", name+":1", "copies/app", "-o", "json"), "digest"))
		},
		"tag create, rm and undelete": func(name string) string {
			repo := field(w.run("tag", "create", name+":1", "new", "-o", "json"), "repository")
			w.run("rm", repo+":new")
			if !strings.Contains(w.run("deleted", name), repo+":new") {
				return "no deleted tag"
			}
			defer w.run("rm", repo+":new")
			return field(w.run("undelete", name+":new", "-o", "json"), "repository")
		},
		"block and unblock": func(name string) string {
			w.run("block", name+":1", "--yes", "--reason", "test")
			return w.owner(w.run("unblock", name+":1"))
		},
		"download": func(name string) string {
			dir := w.TempDir()
			w.run("download", name+":1/name", dir)
			content, _ := os.ReadFile(filepath.Join(dir, "name")) // a missing file fails the test
			return string(content)
		},
		"role list": func(name string) string {
			return field(w.run("role", "list", "--on", name, "-o", "json"), "on")
		},
		"mv": func(name string) string {
			out, _ := w.server.Run("mv", name, "moved/app", "--dry-run") // the refusal for a cache names it, too
			return regexp.MustCompile(`(?s)^.*?(?:move (\S+) to|(\S+) is a cache).*$`).ReplaceAllString(out, "$1$2")
		},
		"rollout": func(name string) string {
			w.run("rollout", "create", "r", name+":1")
			defer w.run("rollout", "delete", "r")
			return w.owner(w.run("rollout", "show", "r", "-o", "json"))
		},
		"the console's page": func(name string) string {
			last := w.page("/console/images/"+name+":1", nil)
			return strings.TrimSuffix(strings.TrimPrefix(last, "/console/images/"), ":1")
		},
	}
}

// writers return the repository into which a name writes, or "" if it is rejected. They must leave no image.
func (w *nameWorld) writers() map[string]func(name string) string {
	undo := func(repo string) string {
		w.run("rm", repo+":2")
		return repo
	}
	return map[string]func(string) string{
		"copy": func(name string) string {
			return undo(field(w.run("copy", "copies/app:1", name+":2", "-o", "json"), "repository"))
		},
		"upload": func(name string) string {
			d := field(w.run("upload", name+":2", w.file(w.TempDir()), "-o", "json"), "digest")
			return undo(field(w.run("show", d, "-o", "json"), "repository"))
		},
		"the console's copy": func(name string) string {
			last := w.page("/console/images/copies/app:1/-/copy", url.Values{"typed": {name + ":2"}, "asked": {""}})
			if repo, copied := strings.CutSuffix(last, ":2"); copied {
				return undo(strings.TrimPrefix(repo, "/console/images/"))
			}
			return ""
		},
	}
}

func TestEachCommandFormAndObjectResolvesEachName(t *testing.T) {
	w := newNameWorld(t)
	const web = "docker.io/library/web"
	own := w.server.Addr + "/"
	rows := []nameRow{
		{"shop/api", "shop/api", "shop/api", "shop/api"},
		{own + "shop/api", "shop/api", "shop/api", "shop/api"},
		{"v.test:5000/shop/api", "v.test-5000/shop/api", "", ""},
		{"P.test:5000/shop/api", "plant/shop/api", "", ""},
		{"quay/a/b", "quay/a/b", "quay/a/b", "quay/a/b"},
		{"quay.io/a/b", "quay/a/b", "quay.io/a/b", ""},
		{"loaded.test:443/a/b", "loaded.test/a/b", "", ""},
		{web, web, web, web},
		{"docker.io/web", web, web, ""},
		{own + "docker.io/web", web, web, ""},
		{"index.docker.io/web", web, "index.docker.io/web", ""},
		{"hub/db", "hub/library/db", "hub/library/db", ""},
		{"hub/old", "hub/old", "hub/old", "hub/old"},
		{"hub/library/old", "hub/library/old", "hub/library/old", "hub/library/old"},
	}

	for _, row := range rows {
		for way, read := range w.readers() {
			if got := read(row.typed); got != row.read {
				t.Errorf("%s reads %s from %q, want %q", way, row.typed, got, row.read)
			}
		}

		out, _ := w.server.Run("rm", row.typed+":1", "--dry-run")
		if got := w.owner(out); got != row.remove || !strings.Contains(out, row.read+":1") {
			t.Errorf("rm takes %s for %q, want %q, and a line with %s: %s", row.typed, got, row.remove, row.read, out)
		}
	}

	for _, row := range rows {
		for way, write := range w.writers() {
			if got := write(row.typed); got != row.write {
				t.Errorf("%s writes %s to %q, want %q", way, row.typed, got, row.write)
			}
		}
	}
}
