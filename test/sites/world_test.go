//go:build sites

package sites_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"skerry.dev/skerry/test/skerry"
)

// A registry is a centre or a site.
type registry struct {
	*skerry.Server
	t    *testing.T
	name string // as a site
}

// A row is a site in the table.
type row struct {
	Name, State, Problem, Error string
	Ready, Images               int
	Notes                       []string
}

func start(t *testing.T, o skerry.Options) *registry {
	t.Helper()
	o.Data = filepath.Join(t.TempDir(), "d")
	o.Env = append(o.Env, "SKERRY_DATA="+o.Data)
	return &registry{Server: skerry.Start(t, o), t: t}
}

// settleNodes waits until the nodes are a settled cluster; see [skerry.Settled].
func settleNodes(nodes ...*registry) {
	nodes[0].t.Helper()
	var all []*skerry.Server
	for _, n := range nodes {
		all = append(all, n.Server)
	}
	skerry.Settle(all...)
}

// json runs a command, and decodes what it prints after its hints.
func (r *registry) json(v any, args ...string) {
	r.t.Helper()
	out := r.Must(append(args, "-o", "json")...)
	if err := json.Unmarshal([]byte(out), v); err != nil {
		r.t.Fatalf("skerry %q: %v\n%s", args, err, out)
	}
}

// token runs site add or site token.
func (r *registry) token(args ...string) string {
	r.t.Helper()
	var got struct{ Token string }
	r.json(&got, append([]string{"site"}, args...)...)
	return got.Token
}

// site starts a registry that joins r and asks each second.
func (r *registry) site(name string, args ...string) *registry {
	r.t.Helper()
	s := start(r.t, skerry.Options{})
	s.name = name
	s.Must("site", "join", r.URL, r.token(append([]string{"add", name, "--every", "1s"}, args...)...))
	return s
}

// push pushes images, given as REPOSITORY:TAG=CONTENT.
func (r *registry) push(images ...string) {
	r.t.Helper()
	for _, image := range images {
		repo, tag, content := split(image)
		if err := r.Push(repo, tag, content); err != nil {
			r.t.Fatal(err)
		}
	}
}

func split(image string) (repo, tag string, content []byte) {
	name, text, _ := strings.Cut(image, "=")
	repo, tag, _ = strings.Cut(name, ":")
	return repo, tag, []byte(text)
}

// serves returns an error unless the registry has the images. An image without content must be absent.
func (r *registry) serves(images ...string) error {
	for _, image := range images {
		repo, tag, content := split(image)
		if len(content) > 0 {
			if err := r.Pull(repo, tag, content); err != nil {
				return fmt.Errorf("%s: %w", image, err)
			}
		} else if code, _, _ := r.Do(http.MethodHead, "/v2/"+repo+"/manifests/"+tag, nil, nil); code != http.StatusNotFound {
			return fmt.Errorf("%s has the status %d, want 404", image, code)
		}
	}
	return nil
}

func (r *registry) has(images ...string) {
	r.t.Helper()
	if err := r.serves(images...); err != nil {
		r.t.Fatal(err)
	}
}

// digest returns the image of a tag, as REPOSITORY:DIGEST for serves.
func (r *registry) digest(image string) string {
	repo, tag, _ := split(image)
	_, header, _ := r.Do(http.MethodHead, "/v2/"+repo+"/manifests/"+tag, nil, nil)
	return repo + ":" + header.Get("Docker-Content-Digest")
}

// await waits until the table of the centre shows a site in a state, with a text in its problem.
func (r *registry) await(site, state, problem string) (got row) {
	r.t.Helper()
	r.Await(site+" is "+state, func() error {
		code, _, body := r.Do(http.MethodGet, "/apis/skerry.dev/v1/reports/sites/"+site, nil, nil)
		got = row{}
		if err := json.Unmarshal(body, &got); err != nil || got.State != state || !strings.Contains(got.Problem, problem) {
			return fmt.Errorf("%d %s", code, body)
		}
		return nil
	})
	return got
}

// says runs a command, and checks its exit code and a part of its output.
func (r *registry) says(code int, text string, args ...string) {
	r.t.Helper()
	if out, got := r.Run(args...); got != code || !strings.Contains(out, text) {
		r.t.Fatalf("skerry %q: exit code %d, want %d and %q in:\n%s", args, got, code, text, out)
	}
}

func (r *registry) apply(kind, name, rest string) {
	r.t.Helper()
	file := filepath.Join(r.t.TempDir(), "object.yaml")
	doc := fmt.Sprintf("apiVersion: skerry.dev/v1\nkind: %s\nmetadata: {name: %s}\n%s\n", kind, name, rest)
	if err := os.WriteFile(file, []byte(doc), 0o600); err != nil {
		r.t.Fatal(err)
	}
	r.Must("apply", "-f", file)
}

// restore replaces the data of a registry by a backup.
func (r *registry) restore(backup string) {
	r.t.Helper()
	r.Kill()
	if err := os.RemoveAll(r.Options.Data); err != nil {
		r.t.Fatal(err)
	}
	password := r.Password
	r.Must("restore", "--data", r.Options.Data, backup)
	r.Restart()
	r.Password = password
}
