package node_test

import (
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"skerry.dev/skerry/test/fakes3"
	"skerry.dev/skerry/test/faketime"
	"skerry.dev/skerry/test/skerry"
)

// ownerKey is the key of the object that names the owner of the bucket "images".
const ownerKey = "images/skerry.json"

// An endpoint is the address of an object store. A test can let it lead to another store.
type endpoint struct {
	atomic.Pointer[fakes3.Store]
	url string

	// marks gets the writes of marks instead, if it is set.
	marks atomic.Pointer[fakes3.Store]
}

func (e *endpoint) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	store := e.Load()
	if marks := e.marks.Load(); marks != nil && strings.Contains(r.URL.Path, "/marks/") {
		store = marks
	}
	store.ServeHTTP(w, r)
}

func openEndpoint(t *testing.T) *endpoint {
	t.Helper()
	e := new(endpoint)
	e.Store(fakes3.New())
	srv := faketime.NewServer(e)
	atEnd(t, srv.Close)
	e.url = srv.URL
	return e
}

// settings returns the variables that put the blobs into a bucket at e.
func (e *endpoint) settings(t *testing.T, bucket string) []string {
	t.Helper()
	key := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(key, []byte("secret"), 0o600); err != nil {
		t.Fatal(err)
	}
	return []string{
		"SKERRY_STORAGE=s3", "SKERRY_STORAGE_BUCKET=" + bucket, "SKERRY_STORAGE_ENDPOINT=" + e.url,
		"SKERRY_STORAGE_KEY_ID=good", "SKERRY_STORAGE_KEY_FILE=" + key, "SKERRY_STORAGE_DISABLE_REDIRECT=true",
	}
}

// leadToCopy lets e lead to a copy of its store, without the objects whose keys have one of the parts.
func (e *endpoint) leadToCopy(without ...string) *fakes3.Store {
	objects := e.Load().Objects()
	maps.DeleteFunc(objects, func(key string, _ []byte) bool {
		return slices.ContainsFunc(without, func(part string) bool { return strings.Contains(key, part) })
	})
	copied := fakes3.New()
	copied.Add(objects)
	e.Store(copied)
	return copied
}

// A process is a node that runs as the real program.
type process struct {
	*skerry.Server
	t *testing.T
}

// newProcess prepares a node with these variables.
func newProcess(t *testing.T, name string, env ...string) process {
	t.Helper()
	s := skerry.New(t, skerry.Options{Args: []string{"--node", name}})
	p := process{s, t}
	p.configure(env...)
	return p
}

// startProcess starts the first node of a registry.
func startProcess(t *testing.T, env ...string) process {
	t.Helper()
	p := newProcess(t, "n1", env...)
	p.Restart()
	return p
}

// configure replaces the variables of the next start, and of commands.
func (p process) configure(env ...string) {
	p.Options.Env = append([]string{"SKERRY_DATA=" + p.Options.Data, "SKERRY_VOTE_AFTER=100ms"}, env...)
}

// invite prepares a node that joins p at its start.
func (p process) invite(name string, env ...string) process {
	p.t.Helper()
	next := newProcess(p.t, name, env...)
	token := strings.TrimSpace(p.Must("cluster", "token", "create", "-q"))
	next.Options.Args = append(next.Options.Args, "--join", p.URL, "--token", token)
	next.Password = p.Password
	return next
}

// restore stops p, and starts a registry from its backup with these variables.
func (p process) restore(env ...string) process {
	p.t.Helper()
	archive := filepath.Join(p.t.TempDir(), "backup.tar")
	p.Run("backup", "create", archive) // exits with 3 if it lacks blobs
	p.Stop()

	next := newProcess(p.t, "n1", env...)
	next.Password = p.Password
	next.Run("restore", "--take-over", archive)
	next.Restart()
	return next
}

// pushes waits until p has accepted an image whose tag and layer are name.
func (p process) pushes(name string) {
	p.t.Helper()
	p.Await("a push", func() error { return p.Push("team/app", name, []byte(name)) })
}

// pulls waits until p serves the image of [process.pushes].
func (p process) pulls(name string) {
	p.t.Helper()
	p.Await("a pull", func() error { return p.Pull("team/app", name, []byte(name)) })
}

// shows waits until the status has a text, and returns the status as JSON.
func (p process) shows(text string) (status string) {
	p.t.Helper()
	p.Await("the status", func() error {
		if status, _ = p.Run("status", "-o", "json"); !strings.Contains(status, text) {
			return fmt.Errorf("no %q in %s", text, status)
		}
		return nil
	})
	return status
}

// failsWith checks that a command fails with a text, and returns its output.
func (p process) failsWith(text string, args ...string) string {
	p.t.Helper()
	out, code := p.Run(args...)
	if code == 0 || !strings.Contains(strings.Join(strings.Fields(out), " "), text) {
		p.t.Errorf("skerry %q: exit code %d, want a failure with %q: %s", args, code, text, out)
	}
	return out
}
