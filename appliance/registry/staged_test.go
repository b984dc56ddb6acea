package registry_test

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/registry"
	"skerry.dev/skerry/blobstore"
)

// begin begins an upload that can go on, or goes on with it, and returns where.
func (w *world) begin(repo string, content []byte, has int) (location string) {
	w.t.Helper()
	a := w.do(http.MethodPost, "/v2/"+repo+"/blobs/uploads/?digest="+digest.FromBytes(content).String(), nil,
		head{"Upload-Length", strconv.Itoa(len(content))})
	a.want(http.StatusAccepted).wantHead("Upload-Offset", strconv.Itoa(has))
	return a.location()
}

// Whoever begins the same upload again need not know where it was, and the registry may have been started anew.
func TestAnUploadGoesOnByItsDigest(t *testing.T) {
	w := newWorld(t)
	content := bytes.Repeat([]byte("0123456789"), 1000)
	at := w.begin("a", content, 0)
	w.do(http.MethodPatch, at, content[:1]).want(http.StatusAccepted)
	if again := w.begin("a", content, 1); again != at {
		t.Errorf("it goes on at %s, and was at %s", again, at)
	}
	w.do(http.MethodPatch, at, content[1:6000]).want(http.StatusAccepted)
	w.begin("b", content, 0) // that is another's
	w.openBlobs(blobstore.Config{Dir: filepath.Join(w.dir, "blobs"), Reserve: -1, Soft: 100, High: 100, Critical: 100})
	w.serve(registry.Handler)
	at = w.begin("a", content, 6000)
	w.do(http.MethodPatch, at, content[6000:], head{"Content-Range", "6000-9999"}).want(http.StatusAccepted)
	w.do(http.MethodPut, with(at, "digest", digest.FromBytes(content).String()), nil).want(http.StatusCreated)
	w.do(http.MethodGet, "/v2/a/blobs/"+digest.FromBytes(content).String(), nil).want(http.StatusOK)
	w.begin("a", content, 0)
}

// One who comes back before the registry has noticed that it went waits for what it sent then.
func TestAnUploadWaitsForWhoHoldsIt(t *testing.T) {
	w := newWorld(t)
	content := bytes.Repeat([]byte("0123456789"), 1000)
	u, err := w.blobs.Stage(scope, digest.FromBytes(content), int64(len(content)))
	w.must(err)
	_, err = u.Write(content[:5000])
	w.must(err)
	synctest.Test(t, func(*testing.T) {
		time.AfterFunc(10*time.Second, func() { w.must(u.Close()) })
		w.begin("a/b", content, 5000)
	})
	u, err = w.blobs.Stage(scope, digest.FromBytes(content), int64(len(content)))
	w.must(err)
	synctest.Test(t, func(*testing.T) { // not for ever
		w.begin("a/b", content, 0)
	})
	w.must(u.Close())
}

// Whoever held it may have come to the end: then nothing need be sent again.
func TestAnUploadThatIsDoneMeanwhileIsABlob(t *testing.T) {
	w := newWorld(t)
	content := []byte("content")
	d, size := digest.FromBytes(content), int64(7)
	u, err := w.blobs.Stage(scope, d, size)
	w.must(err)
	_, err = u.Write(content)
	w.must(err)
	synctest.Test(t, func(*testing.T) {
		time.AfterFunc(10*time.Second, func() {
			pin, err := u.Commit(t.Context(), d)
			w.must(err)
			defer pin.Release()
			w.must(w.meta.LinkBlob(t.Context(), "a/b", d, size, "anonymous"))
		})
		w.do(http.MethodPost, "/v2/a/b/blobs/uploads/?digest="+d.String(), nil, head{"Upload-Length", "7"}).want(201)
	})
}

// What came need not come again when there is room, unless it takes the last of it.
func TestAFullDiskKeepsWhatCanGoOn(t *testing.T) {
	onAUsedDisk(t)
	w := newWorld(t)
	content := bytes.Repeat([]byte("0123456789"), 1000)
	at := w.begin("a/b", content, 0)
	w.do(http.MethodPatch, at, content[:6000]).want(http.StatusAccepted)
	tooMuch := func() {
		t.Helper()
		r := httptest.NewRequest(http.MethodPatch, at, broken(nil))
		r.ContentLength = 8 << 40
		rec := httptest.NewRecorder()
		if w.h.ServeHTTP(rec, r); rec.Code != http.StatusInsufficientStorage {
			t.Errorf("8 TiB: %d", rec.Code)
		}
	}
	tooMuch()
	w.begin("a/b", content, 6000)
	w.openBlobs(blobstore.Config{Dir: filepath.Join(w.dir, "blobs"), Reserve: -1, Soft: 1, High: 1, Critical: 1})
	w.serve(registry.Handler)
	tooMuch()
	w.noUploads()
}
