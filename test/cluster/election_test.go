//go:build cluster

package cluster

import (
	"net/http"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/oci/ocitest"
)

// TestWritesOutlastALongElection kills the leader while another voter responds, but cannot store its vote.
func TestWritesOutlastALongElection(t *testing.T) {
	t.Parallel()
	c := newClusterOnDisks(t, "a", "b", "c")
	lost := c.leader(c.nodes[0])
	at, slow := c.without(lost)[0], c.without(lost)[1]
	at.push("team/app", "v1")
	resume := sync.OnceFunc(slow.disk.resume)
	t.Cleanup(resume)
	slow.disk.hang()
	lost.Kill()
	time.AfterFunc(5*time.Second, resume)

	var writes sync.WaitGroup
	defer writes.Wait()
	writes.Go(func() {
		if _, err := at.attempt("token", "create", "ci"); err != nil {
			t.Error(err)
		}
	})
	if _, err := at.tryPush("team/app", "v2"); err != nil {
		t.Error(err)
	}
}

func TestWithoutAQuorumEachWriteFailsSoon(t *testing.T) {
	t.Parallel()
	c := newCluster(t, "a", "b", "c")
	at := c.without(c.leader(c.nodes[0]))[0]
	old := at.push("team/app", "v1")
	file := filepath.Join(t.TempDir(), "file")
	writeFile(t, file, []byte("content"))
	c.isolate(at)

	var writes sync.WaitGroup
	defer writes.Wait()
	failsSoon := func(what string, limit time.Duration, fails func() bool) {
		writes.Go(func() {
			begun := time.Now()
			failed := fails()
			t.Logf("%s: %v", what, time.Since(begun))
			if !failed || time.Since(begun) > limit {
				t.Errorf("%s has not failed within %v", what, limit)
			}
		})
	}
	deletion := ocitest.Request{Method: http.MethodDelete, Path: "/v2/team/app/manifests/" + old.digest.String()}
	for _, r := range append(ocitest.NewImage("new", []byte("layer")).Requests("team/app", "v2"), deletion) {
		failsSoon(r.Method+" "+r.Path, 5*time.Second, func() bool {
			status, _, _, _ := at.try(r.Method, r.Path, http.Header{"Content-Type": {r.ContentType}}, r.Body)
			return status == http.StatusServiceUnavailable
		})
	}
	for _, args := range [][]string{{"upload", "team/files:v1", file}, {"copy", "team/app:v1", "team/app:v3"}} {
		failsSoon(args[0], 15*time.Second, func() bool { // with the start of the program, and its reads
			_, err := at.attempt(args...)
			return err != nil
		})
	}
}
