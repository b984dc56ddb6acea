//go:build cluster

package cluster

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os/exec"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
)

// A worker is a client that sends each request to a random node.
type worker struct {
	*chaosRun
	number int
	rand   *rand.Rand
	client *http.Client
	recent []blob // blobs of its recent images, deleted or not, for reuse
}

// A reply is the answer to a request. The status is 0 if there was no answer.
type reply struct {
	node   string
	status int
	head   http.Header
	body   []byte
}

func (r reply) ok() bool     { return r.status >= 200 && r.status < 300 }
func (r reply) warned() bool { return r.head.Get("Warning") != "" }

// String formats a reply for messages.
func (r reply) String() string { return fmt.Sprintf("%s answers %d %.300s", r.node, r.status, r.body) }

// outcome returns the outcome of a write. Any write that was not clearly refused may have taken effect.
func (r reply) outcome() outcome {
	switch {
	case r.ok():
		return done
	case r.status >= 400 && r.status < 500:
		return refused
	}
	return unknown
}

// ask sends a request to a random node.
func (w *worker) ask(method, path string, head http.Header, body []byte) reply {
	all := *w.targets.Load()
	return w.askOf(all[w.rand.IntN(len(all))], method, path, head, body)
}

func (w *worker) askOf(n target, method, path string, head http.Header, body []byte) reply {
	ctx, cancel := context.WithTimeout(context.Background(), w.patience) // not cancelled by the end of the run
	defer cancel()
	r := reply{node: n.name}
	req, err := http.NewRequestWithContext(ctx, method, n.url+path, bytes.NewReader(body))
	if err != nil {
		w.writes.addViolation("%v", err)
		return r
	}
	maps.Copy(req.Header, head)
	req.SetBasicAuth("admin", w.password)
	w.asked.Add(1)
	resp, err := w.client.Do(req)
	if err != nil {
		return r
	}
	defer resp.Body.Close()
	if r.body, err = io.ReadAll(resp.Body); err == nil {
		r.status, r.head = resp.StatusCode, resp.Header
	}
	return r
}

// run performs random operations until stop is closed.
func (w *worker) run(stop <-chan struct{}) {
	for {
		select {
		case <-stop:
			return
		case <-time.After(time.Duration(w.rand.IntN(60)) * time.Millisecond):
		}
		switch n := w.rand.IntN(100); {
		case n < 22 && w.writes.count() < w.room.Load():
			w.pushTagged()
		case n < 30:
			w.move()
		case n < 36:
			w.untag()
		case n < 70:
			w.readTag()
		case n < 86:
			w.pull()
		case n < 92:
			w.churn()
		case n < 98:
			w.remove()
		default:
			w.collect()
		}
	}
}

// tag returns one of the few tags for which all workers compete. The tags change with each epoch, which keeps their
// histories short.
func (w *worker) tag() (repo, tag string) {
	return fmt.Sprint("team/app", w.rand.IntN(2)), fmt.Sprintf("t%d.%d", w.epoch.Load(), w.rand.IntN(3))
}

// pushTagged pushes a new image.
func (w *worker) pushTagged() {
	repo, tag := w.tag()
	if a := w.upload(repo); a != nil {
		w.write(a, tag)
	}
}

// move points a tag to an existing image.
func (w *worker) move() {
	repo, tag := w.tag()
	if a := w.writes.randomArtifact(w.rand, func(a *artifact) bool { return a.repo == repo }); a != nil {
		w.write(a, tag)
	}
}

// write pushes a manifest under a shared tag, and records the write in the history.
func (w *worker) write(a *artifact, tag string) {
	d := tagOperation{key: a.repo + ":" + tag, write: true, value: a.digest.String()}
	call := w.clock.Add(1)
	r := w.put(a, tag)
	w.record(w.number, d, call, r.outcome(), "")
	if r.ok() {
		w.writes.addManifest(a)
	}
}

func (w *worker) put(a *artifact, ref string) reply {
	r := w.ask(http.MethodPut, "/v2/"+a.repo+"/manifests/"+ref,
		http.Header{"Content-Type": {ocispec.MediaTypeImageManifest}}, a.manifest)
	if r.outcome() == refused && w.long {
		w.writes.addViolation("push of %s to %s, whose blobs were acknowledged: %s", a.digest, a.repo, r)
	}
	return r
}

// untag deletes a tag. A 404 counts as a read that found no value.
func (w *worker) untag() {
	repo, tag := w.tag()
	d := tagOperation{key: repo + ":" + tag, write: true}
	call := w.clock.Add(1)
	r := w.ask(http.MethodDelete, "/v2/"+repo+"/manifests/"+tag, nil, nil)
	f := r.outcome()
	if r.status == http.StatusNotFound {
		d.write, f = false, done
	}
	w.record(w.number, d, call, f, "")
}

// readTag reads a tag.
func (w *worker) readTag() {
	repo, tag := w.tag()
	all := *w.targets.Load()
	w.readTagAt(all[w.rand.IntN(len(all))], repo, tag)
}

// readTagAt reads a tag from one node. It reports whether the answer was definite and had no warning.
func (w *worker) readTagAt(n target, repo, tag string) bool {
	call := w.clock.Add(1)
	r := w.askOf(n, http.MethodGet, "/v2/"+repo+"/manifests/"+tag, nil, nil)
	f, value := refused, ""
	switch {
	case r.warned():
		f = warned
	case r.status == http.StatusOK:
		f, value = done, digest.FromBytes(r.body).String()
	case r.status == http.StatusNotFound:
		f = done
	}
	w.record(w.number, tagOperation{key: repo + ":" + tag}, call, f, value)
	return f == done
}

// pull reads an acknowledged image. The image may be unavailable, but it must not be missing or wrong.
func (w *worker) pull() {
	a := w.writes.randomArtifact(w.rand, func(*artifact) bool { return true })
	if a == nil {
		return
	}
	w.checkRead(a, "manifest "+a.digest.String(), a.manifest, w.ask(http.MethodGet, manifestPath(a), nil, nil))
	for _, b := range a.blobs {
		w.checkRead(a, "blob "+b.digest.String(), b.bytes(), w.ask(http.MethodGet, blobPath(a.repo, b.digest), nil, nil))
	}
}

func (w *worker) checkRead(a *artifact, what string, want []byte, r reply) {
	switch {
	case r.status == http.StatusOK && !bytes.Equal(r.body, want) && !w.writes.mayBeCorrupt(digest.FromBytes(want)):
		w.writes.addViolation("%s of %s has other bytes: %d from %s", what, a.repo, len(r.body), r.node)
	case r.outcome() == refused && !r.warned() && w.writes.has(a):
		w.writes.addViolation("%s of %s was acknowledged: %s", what, a.repo, r)
	}
}

// churn pushes an image into the worker's own repository, for remove to delete.
func (w *worker) churn() {
	if a := w.upload(w.ownRepo()); a != nil {
		if r := w.put(a, "c"+a.digest.Encoded()[:8]); r.ok() {
			w.writes.addManifest(a)
		}
	}
}

func (w *worker) ownRepo() string { return fmt.Sprint("own/w", w.number) }

// remove deletes an image from the worker's own repository by digest, with its tag.
func (w *worker) remove() {
	a := w.writes.randomArtifact(w.rand, func(a *artifact) bool { return a.repo == w.ownRepo() })
	if a == nil {
		return
	}
	w.writes.forget(a)
	if r := w.ask(http.MethodDelete, manifestPath(a), nil, nil); r.ok() {
		w.writes.deleted(a)
	}
}

// collect runs a garbage collection on a random node.
func (w *worker) collect() {
	all := *w.targets.Load()
	n := all[w.rand.IntN(len(all))]
	ctx, cancel := context.WithTimeout(context.Background(), w.patience)
	defer cancel()
	_ = exec.CommandContext(ctx, w.cluster.bin, "gc", "--data", n.data).Run() // the node may be down
}

func manifestPath(a *artifact) string { return "/v2/" + a.repo + "/manifests/" + a.digest.String() }

func blobPath(repo string, d digest.Digest) string { return "/v2/" + repo + "/blobs/" + d.String() }

// pathOf returns the path and query of the Location header, which are valid on any node.
func pathOf(r reply) string {
	u, err := url.Parse(r.head.Get("Location"))
	if err != nil {
		return "/"
	}
	return u.RequestURI()
}
