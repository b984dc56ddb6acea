//go:build cluster

package cluster

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io/fs"
	"net/http"
	"path/filepath"
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"
)

// checkFinalState checks the final state, after all faults have ended and all workers have stopped.
func (x *chaosRun) checkFinalState(w *worker) {
	x.t.Helper()
	x.eventually("all nodes follow", func() error { return x.checkNoWarnings(w) })
	x.readAllTags(w)
	x.check(x.t)
	for _, n := range *x.targets.Load() {
		x.audit(w, n)
	}
	for _, n := range x.nodes {
		x.eventually(n.name+" finds nothing wrong", func() error { return x.checkNode(n) })
	}
	x.eventually("all metadata are the same", x.same)
	for _, n := range x.nodes {
		x.killNode(n)
	}
	images := len(x.writes.kept)
	gone := len(x.writes.gone)
	x.t.Logf("%d images are kept, %d were deleted", images, gone)
	for _, wrong := range x.writes.violations {
		x.t.Error(wrong)
	}
	if images < 10 {
		x.t.Errorf("only %d images were acknowledged", images)
	}
}

// checkNode runs skerry check on a node. It tolerates a lost blob if no client relies on it. Such a blob was
// unacknowledged or unreferenced when the disk of its node was lost.
func (x *chaosRun) checkNode(n *node) error {
	out, err := n.attempt("check", "-o", "json")
	var problems []struct{ Invariant, Where, What string }
	if broken := json.Unmarshal([]byte(out), &problems); broken != nil {
		return fmt.Errorf("check: %w: %w", err, broken)
	}
	for _, p := range problems {
		lost, is := strings.CutSuffix(p.What, " is held by no node")
		if !is || x.writes.needsBlob(digest.Digest(lost), x.long) {
			return fmt.Errorf("%v", p)
		}
	}
	return nil
}

// checkNoWarnings returns an error unless each node answers without a warning.
func (x *chaosRun) checkNoWarnings(w *worker) error {
	for _, n := range *x.targets.Load() {
		if !w.readTagAt(n, "team/app0", "t0.0") {
			return fmt.Errorf("%s does not", n.name)
		}
	}
	return nil
}

// readAllTags reads every tag from every node.
func (x *chaosRun) readAllTags(w *worker) {
	keys := map[[2]string]bool{}
	for e := range x.epoch.Load() + 1 {
		for i := range 6 {
			keys[[2]string{fmt.Sprint("team/app", i%2), fmt.Sprintf("t%d.%d", e, i/2)}] = true
		}
	}
	for key := range keys {
		for _, n := range *x.targets.Load() {
			if !w.readTagAt(n, key[0], key[1]) {
				x.t.Errorf("%s does not tell what %s:%s is", n.name, key[0], key[1])
			}
		}
	}
}

// audit reads all acknowledged content from one node, and checks that deleted manifests are gone.
func (x *chaosRun) audit(w *worker, n target) {
	seen := map[digest.Digest]bool{}
	read := func(repo string, b blob) {
		if seen[b.digest] {
			return
		}
		seen[b.digest] = true
		r := w.askOf(n, http.MethodGet, blobPath(repo, b.digest), nil, nil)
		if r.status != http.StatusOK || !bytes.Equal(r.body, b.bytes()) {
			x.writes.addViolation("in the end, blob %s of %s, %d bytes: %s", b.digest, repo, b.size, short(r))
		}
	}
	for _, a := range x.writes.kept {
		r := w.askOf(n, http.MethodGet, manifestPath(a), nil, nil)
		if r.status != http.StatusOK || !bytes.Equal(r.body, a.manifest) {
			x.writes.addViolation("in the end, manifest %s of %s: %s", a.digest, a.repo, r)
		}
		for _, b := range a.blobs {
			read(a.repo, b)
		}
	}
	for _, a := range x.writes.gone {
		if r := w.askOf(n, http.MethodGet, manifestPath(a), nil, nil); r.status != http.StatusNotFound {
			x.writes.addViolation("in the end, the deleted manifest %s of %s: %s", a.digest, a.repo, r)
		}
	}
	for repo, blobs := range x.writes.loose {
		for _, b := range blobs {
			if x.long {
				read(repo, b)
			}
		}
	}
}

func short(r reply) string {
	if r.status == http.StatusOK {
		return fmt.Sprintf("%s answers %d bytes", r.node, len(r.body))
	}
	return r.String()
}

// same compares the metadata of all nodes. It returns an error while their log indexes differ. It fails the test if two
// nodes have different metadata at the same index.
func (c *cluster) same() error {
	type sum struct {
		Index  uint64        `json:"index"`
		Digest digest.Digest `json:"digest"`
	}
	seen := map[uint64]sum{}
	for _, n := range c.nodes {
		out, err := n.attempt("cluster", "digest", "-o", "json")
		if err != nil {
			return err
		}
		var s sum
		if err := json.Unmarshal([]byte(out), &s); err != nil {
			return err
		}
		if other, is := seen[s.Index]; is && other != s {
			c.t.Fatalf("at index %d the metadata of %s is %s, that of others %s", s.Index, n.name, s.Digest, other.Digest)
		}
		seen[s.Index] = s
	}
	if len(seen) > 1 {
		return fmt.Errorf("they are at %v", seen)
	}
	return nil
}

// underReplicated returns how many blobs of kept artifacts are on fewer than two disks, and describes one of them. It
// reads the disks, because the numbers that nodes report date from their last full scan.
func (x *chaosRun) underReplicated() (blobs int, one string) {
	x.writes.mu.Lock()
	kept := slices.Clone(x.writes.kept)
	x.writes.mu.Unlock()
	copies := map[string]int{}
	for _, n := range x.nodes {
		_ = filepath.WalkDir(n.Options.Data, func(path string, e fs.DirEntry, err error) error {
			if err == nil && e.Type().IsRegular() && !strings.Contains(path, "quarantine") {
				copies[e.Name()]++
			}
			return nil // a file that is deleted during the walk counts as absent
		})
	}
	for _, a := range kept {
		for _, b := range a.blobs {
			if n := copies[b.digest.Encoded()]; n < 2 {
				blobs++
				one = fmt.Sprintf("%s of %s is on %d", b.digest, a.repo, n)
			}
		}
	}
	return blobs, one
}
