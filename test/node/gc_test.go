package node_test

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/test/faketime"
)

// Who is switched off before the day is over collects all the same.
func TestGarbageIsCollectedSoonAfterAStart(t *testing.T) {
	faketime.Parallel(t)
	cfg := appliance.Config{Data: filepath.Join(t.TempDir(), "data"), Grace: time.Millisecond}
	n := start(t, cfg)
	if status, answer := n.putBlob("a/b", []byte("junk")); status != http.StatusCreated {
		t.Fatalf("push: %d %s", status, answer)
	}
	n.stop() // there is only one early collection, so the garbage must be there before the start
	cfg.CollectFirst = 300 * time.Millisecond
	n = start(t, cfg)
	eventually(t, "it is collected", func() bool { // nobody asks for it, which would keep it
		st, err := n.a.Parts().Meta.Stats()
		return err == nil && st.Blobs == 0
	})
}

// A copy that was made a moment ago is still in use when its image is deleted.
func TestABlobInUseIsRemovedSoonAfter(t *testing.T) {
	faketime.Parallel(t)
	data := t.TempDir()
	n := start(t, appliance.Config{Data: data})
	content := layer(8, 4096)
	d := n.putImage("a/b", "1", []byte("{}"), content)
	release, err := pinBlob(t, n.a, digest.FromBytes(content))
	if err != nil {
		t.Fatal(err)
	}
	n.want(http.StatusAccepted, http.MethodDelete, "/v2/a/b/manifests/"+d.String(), "", nil)
	n.collectNow(false)
	if _, err := os.Stat(blobFile(data, content)); err != nil {
		t.Errorf("a blob in use was removed: %v", err)
	}
	release()
	eventually(t, "the blob is gone", func() bool {
		_, err := os.Stat(blobFile(data, content))
		return errors.Is(err, os.ErrNotExist)
	})
}
