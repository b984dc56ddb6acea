package node_test

import (
	"bytes"
	"fmt"
	"maps"
	"net/http"
	"path"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/storage/backup"
	"skerry.dev/skerry/test/fakes3"
	"skerry.dev/skerry/test/faketime"
)

// A storeFault answers a request in the place of the object store, or returns false.
type storeFault func(w http.ResponseWriter, r *http.Request) bool

// A faultyS3 is an object store that can have a fault.
type faultyS3 struct {
	*fakes3.Store
	storage config.Storage
	fault   atomic.Pointer[storeFault]
}

func openFaultyS3(t *testing.T) *faultyS3 {
	t.Helper()
	s := &faultyS3{Store: fakes3.New()}
	srv := faketime.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if f := s.fault.Load(); f == nil || !(*f)(w, r) {
			s.ServeHTTP(w, r)
		}
	}))
	atEnd(t, srv.Close)
	s.storage = config.Storage{Kind: "s3", Bucket: "images", Endpoint: srv.URL, KeyID: "good", Key: "secret"}
	return s
}

// fail sets the fault of the store.
func (s *faultyS3) fail(f storeFault) { s.fault.Store(&f) }

// lose gives the downloads of one blob a fault, until the blob is written again.
func (s *faultyS3) lose(content []byte, f storeFault) {
	s.fail(func(w http.ResponseWriter, r *http.Request) bool {
		if path.Base(r.URL.Path) != digest.FromBytes(content).Encoded() {
			return false
		}
		if r.Method == http.MethodPut {
			s.fault.Store(nil)
		}
		return r.Method == http.MethodGet && f(w, r)
	})
}

// blobsOf returns the objects of a store, without the marks, which change by themselves.
func blobsOf(s *fakes3.Store) map[string][]byte {
	all := s.Objects()
	maps.DeleteFunc(all, func(key string, _ []byte) bool { return strings.Contains(key, "/marks/") })
	return all
}

func s3Error(status int, code string) storeFault {
	return func(w http.ResponseWriter, _ *http.Request) bool {
		w.WriteHeader(status)
		fmt.Fprintf(w, "<Error><Code>%s</Code><Message>%s</Message></Error>", code, code)
		return true
	}
}

// ofDownloads limits a fault to the downloads of blobs with at least so many bytes.
func (s *faultyS3) ofDownloads(size int, f storeFault) storeFault {
	return func(w http.ResponseWriter, r *http.Request) bool {
		return r.Method == http.MethodGet && strings.Contains(r.URL.Path, "/blobs/") &&
			len(s.Objects()[r.URL.Path[1:]]) >= size && f(w, r)
	}
}

// endsAfter serves only the first bytes of content.
func endsAfter(content []byte, size int) storeFault {
	return func(w http.ResponseWriter, r *http.Request) bool {
		var first int
		_, _ = fmt.Sscanf(r.Header.Get("Range"), "bytes=%d-", &first) // 0 without a range
		w.Header().Set("Content-Length", fmt.Sprint(len(content)-first))
		_, _ = w.Write(content[min(first, size):size])
		return true
	}
}

func (n *node) scrubbed() (api.ScrubReport, error) {
	return n.client().Scrub(n.t.Context(), api.ScrubRequest{}, func(api.ScrubReport) {})
}

// awaitProblem waits until the status has a word, or until it no longer has it.
func (n *node) awaitProblem(word string, want bool) {
	n.t.Helper()
	waitFor(n.t, func() error {
		if got := n.verdict(); strings.Contains(got, word) != want {
			return fmt.Errorf("the status has %s: %t, want %t: %s", word, !want, want, got)
		}
		return nil
	})
}

func newBackupDir(t *testing.T) *backup.Dir {
	t.Helper()
	dir := t.TempDir()
	if err := backup.Init(t.Context(), dir, backup.Owner{}); err != nil {
		t.Fatal(err)
	}
	d, err := backup.OpenDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = d.Close() })
	return d
}

// storeOutages returns failures of the whole store. The last two lead to the buckets empty and foreign.
func storeOutages(s *faultyS3, empty, foreign *fakes3.Store) map[string]storeFault {
	return map[string]storeFault{
		"resets":               func(http.ResponseWriter, *http.Request) bool { panic(http.ErrAbortHandler) },
		"500":                  s3Error(500, "InternalError"),
		"503":                  s3Error(503, "ServiceUnavailable"),
		"wrong key":            s3Error(403, "InvalidAccessKeyId"),
		"no bucket":            s3Error(404, "NoSuchBucket"),
		"no blob is found":     s.ofDownloads(0, s3Error(404, "NoSuchKey")),
		"each blob fails":      s.ofDownloads(0, s3Error(500, "InternalError")),
		"each blob is denied":  s.ofDownloads(0, s3Error(403, "AccessDenied")),
		"each blob ends early": s.ofDownloads(0, endsAfter(make([]byte, mib), 0)),
		"large blobs fail":     s.ofDownloads(1000, s3Error(500, "InternalError")),
		"empty bucket":         func(w http.ResponseWriter, r *http.Request) bool { empty.ServeHTTP(w, r); return true },
		"another registry":     func(w http.ResponseWriter, r *http.Request) bool { foreign.ServeHTTP(w, r); return true },
	}
}

func TestAnOutageOfTheStoreIsNoLoss(t *testing.T) {
	t.Parallel()
	for name := range storeOutages(nil, nil, nil) {
		faketime.Run(t, name, func(t *testing.T) {
			s3, empty, foreign := openFaultyS3(t), fakes3.New(), fakes3.New()
			n := start(t, appliance.Config{Data: t.TempDir(), Storage: s3.storage})
			layers := [][]byte{layer(1, 300_000), layer(2, 300_000), []byte("small")}
			for i, content := range layers {
				n.push("team/app", fmt.Sprint(i), content)
			}
			foreign.Add(map[string][]byte{
				"images/skerry.json": []byte(`{"format":1,"owner":"another"}`),
				"images/blobs/sha256/aa/" + strings.Repeat("a", 64): []byte("of another registry"),
			})
			objects := func() any { return []any{blobsOf(s3.Store), blobsOf(empty), blobsOf(foreign)} }
			before, snapshots := objects(), newBackupDir(t)

			s3.fail(storeOutages(s3, empty, foreign)[name])
			r, err := n.scrubbed()
			if err == nil || len(r.Missing)+len(r.Damaged)+len(r.Unreadable) > 0 {
				t.Errorf("scrub: %+v, %v", r, err)
			}
			_, err = snapshots.Add(t.Context(), n.client().BackupChanges, 0)
			if points, _ := snapshots.Points(); err == nil || len(points) > 0 {
				t.Errorf("backup: %d snapshots, %v", len(points), err)
			}
			s, err := n.client().Status(t.Context())
			if err != nil || len(s.Missing)+len(s.Lacking) > 0 || strings.Contains(fmt.Sprint(s), "BlobsUnreadable") {
				t.Errorf("status: %+v, %v", s, err)
			}
			if !reflect.DeepEqual(objects(), before) {
				t.Error("a bucket has changed")
			}

			s3.fault.Store(nil)
			n.awaitProblem("StorageFails", false)
			for _, content := range layers {
				n.pull(content)
			}
			if r, err := n.scrubbed(); err != nil || r.Blobs != 3 || r.TotalBlobs != 3 {
				t.Errorf("scrub after the outage: %+v, %v", r, err)
			}
			if added, err := snapshots.Add(t.Context(), n.client().BackupChanges, 0); err != nil || added.NewBlobs != 3 {
				t.Errorf("backup after the outage: %+v, %v", added, err)
			}
		})
	}
}

func TestTheStatusNamesDownloadsThatKeepFailing(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"each blob fails", "each blob is denied", "large blobs fail"} {
		faketime.Run(t, name, func(t *testing.T) {
			s3 := openFaultyS3(t)
			n := start(t, appliance.Config{Data: t.TempDir(), Storage: s3.storage})
			for i, content := range [][]byte{layer(1, 300_000), layer(2, 300_000), []byte("small")} {
				n.push("team/app", fmt.Sprint(i), content)
			}

			s3.fail(storeOutages(s3, nil, nil)[name])
			if code, _ := n.do(http.MethodGet, blobPath("team/app", layer(1, 300_000)), "", nil); code < 500 {
				t.Errorf("pull: status %d", code)
			}
			n.awaitProblem("downloads of blobs fail", true)
			s3.fault.Store(nil)
			n.awaitProblem("StorageFails", false)
		})
	}
}

func TestOneUnreadableObjectCostsOnlyItsImages(t *testing.T) {
	t.Parallel()
	content := layer(1, 300_000)
	for name, f := range map[string]storeFault{
		"hollow": s3Error(404, "NoSuchKey"), "archived": s3Error(403, "InvalidObjectState"),
		"disabled key": s3Error(400, "KMS.DisabledException"), "short": endsAfter(content, 100_000),
	} {
		faketime.Run(t, name, func(t *testing.T) {
			s3 := openFaultyS3(t)
			n := start(t, appliance.Config{Data: t.TempDir(), Storage: s3.storage})
			n.push("team/app", "old", content)
			n.push("team/app", "new", layer(2, 300_000))
			s3.lose(content, f)

			if r, err := n.scrubbed(); err != nil || r.Blobs != 1 || len(r.Unreadable) != 1 ||
				len(r.Lacking) != 1 || r.Lacking[0].Image != "team/app:old" {
				t.Errorf("scrub: %+v, %v", r, err)
			}
			added, err := newBackupDir(t).Add(t.Context(), n.client().BackupChanges, 0)
			if err != nil || added.NewBlobs != 1 || !strings.Contains(fmt.Sprintf("%+v", added), "team/app:old") {
				t.Errorf("backup: %+v, %v", added, err)
			}
			n.awaitProblem("BlobsUnreadable", true)

			s3.fault.Store(nil) // for example, the object is restored from the archive
			n.pull(content)
			n.awaitProblem("BlobsUnreadable", false)
		})
	}
}

func TestACheckForABlobCostsOneRequest(t *testing.T) {
	faketime.Parallel(t)
	s3, content := openFaultyS3(t), layer(1, 300_000)
	n := start(t, appliance.Config{Data: t.TempDir(), Storage: s3.storage})
	n.push("team/app", "v1", content)

	const checks = 20
	var requests atomic.Int64
	s3.fail(func(_ http.ResponseWriter, r *http.Request) bool {
		if strings.Contains(r.URL.Path, "/blobs/") {
			requests.Add(1)
		}
		return false
	})
	for range checks {
		n.want(http.StatusOK, http.MethodHead, blobPath("team/app", content), "", nil)
	}
	if got := requests.Load(); got >= 2*checks { // the node's sample may add a few
		t.Errorf("%d requests for %d checks", got, checks)
	}
}

// No read has failed on the node before, as on another node of a cluster.
func TestEachKindOfPushRepairsAnUnreadableObject(t *testing.T) {
	t.Parallel()
	content := layer(1, 300_000)
	for name, push := range map[string]func(n *node, b *bundle.Bundle){
		"push": func(n *node, _ *bundle.Bundle) {
			n.want(http.StatusNotFound, http.MethodHead, blobPath("team/app", content), "", nil)
			n.push("team/app", "v1", content)
		},
		"mount": func(n *node, _ *bundle.Bundle) {
			mount := "/v2/team/other/blobs/uploads/?from=team/app&mount=" + digestOf(content)
			n.want(http.StatusAccepted, http.MethodPost, mount, "", nil)
			n.push("team/other", "v1", content)
		},
		"bundle": func(n *node, b *bundle.Bundle) {
			client := socketClient(n.data)
			_, err := bundle.Loader{To: bundle.Target{HTTP: client.HTTP, Base: client.Base}}.Load(n.t.Context(), b)
			n.noError(err)
		},
	} {
		faketime.Run(t, name, func(t *testing.T) {
			s3 := openFaultyS3(t)
			n := start(t, appliance.Config{Data: t.TempDir(), Storage: s3.storage})
			n.push("team/app", "v1", content)
			b := bundleOf(t, n, "team/app:v1")
			s3.lose(content, s3Error(404, "NoSuchKey"))
			push(n, b)
			n.pull(content)
		})
	}
}

func TestALostPartOfAnObjectIsKnownAfterARestart(t *testing.T) {
	faketime.Parallel(t)
	s3, content := openFaultyS3(t), layer(1, 300_000)
	cfg := appliance.Config{Data: t.TempDir(), Storage: s3.storage}
	n := start(t, cfg)
	n.push("team/app", "v1", content)
	s3.lose(content, func(w http.ResponseWriter, r *http.Request) bool { // the last byte can be read
		return r.Header.Get("Range") != "bytes=299999-" && endsAfter(content, 100_000)(w, r)
	})
	if r, err := n.scrubbed(); err != nil || len(r.Unreadable) != 1 {
		t.Fatalf("scrub: %+v, %v", r, err)
	}

	n.stop()
	n = start(t, cfg)
	n.awaitProblem("BlobsUnreadable", true)
	n.want(http.StatusNotFound, http.MethodHead, blobPath("team/app", content), "", nil)
	n.push("team/app", "v1", content)
	n.pull(content)
	n.awaitProblem("BlobsUnreadable", false)
	if left := blobsOf(s3.Store); len(left) != 2 {
		t.Errorf("%d objects, want the blob and the owner's name", len(left))
	}
}

func TestAnUnreadableObjectOfACacheIsFetchedAgain(t *testing.T) {
	faketime.Parallel(t)
	s3, content := openFaultyS3(t), layer(1, 300_000)
	far, near, _ := startCacheWith(t, appliance.Config{Data: t.TempDir(), Storage: s3.storage}, "")
	far.push("org/app", "1", content)
	near.want(http.StatusOK, http.MethodGet, "/v2/plant/org/app/manifests/1", "", nil)
	near.want(http.StatusOK, http.MethodGet, blobPath("plant/org/app", content), "", nil)
	waitFor(t, func() error {
		if r, err := near.scrubbed(); err != nil || r.Blobs != 1 {
			return fmt.Errorf("scrub: %+v, %w", r, err)
		}
		return nil
	})

	s3.lose(content, s3Error(403, "InvalidObjectState"))
	got := near.want(http.StatusOK, http.MethodGet, blobPath("plant/org/app", content), "", nil)
	if !bytes.Equal([]byte(got), content) {
		t.Errorf("pulled %d other bytes", len(got))
	}
	near.awaitProblem("BlobsUnreadable", false)
}
