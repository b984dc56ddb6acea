package replicate_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"skerry.dev/skerry/appliance/storage/replicate"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/meta"
)

func TestAJobCanWaitForTheFileOfItsBlob(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newCluster(t, timing(), "").nodes[0]
		f := n.claim("repo", "quay.example/repo", content(1, mib))
		f.half = func() { wait.For(t.Context(), time.Millisecond) }
		r, err := n.Store().OpenFrom(t.Context(), f.Blob, f.upstream())
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(r.Close(), replicate.AwaitPublished(t.Context(), r)); err != nil || !n.has(f.Digest) {
			t.Errorf("the blob is not on the disk (%v)", err)
		}
	})
}

func TestAPullDoesNotWaitBehindTheDownloadsOfManyJobs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newCluster(t, timing(), "").nodes[0]
		ctx, cancel := context.WithCancel(t.Context())
		var jobs sync.WaitGroup
		defer jobs.Wait()
		defer cancel()
		for i := range 70 {
			f := n.claim(meta.RepoName(fmt.Sprint("mirror", i)), "quay.example/mirror", fmt.Append(nil, i))
			f.slow = make(chan struct{})
			from := f.upstream()
			from.OfJob = true
			jobs.Go(func() { _, _ = n.Store().OpenFrom(ctx, f.Blob, from) }) // fails at the end of the test
		}
		pulled := n.claim("repo", "quay.example/repo", content(1, 1000))
		synctest.Wait()
		began := time.Now()
		if _, err := pulled.read(); err != nil || time.Since(began) > time.Second {
			t.Errorf("the pull took %v (%v)", time.Since(began), err)
		}
	})
}
