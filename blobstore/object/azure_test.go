package object_test

import (
	"bytes"
	"encoding/base64"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/blobstore/blobstoretest"
	"skerry.dev/skerry/blobstore/object"
)

// An azure is a container of an account with a hierarchical namespace, as the REST reference of Blob Storage has it:
// each directory is listed as an empty blob, with the metadata hdi_isfolder.
type azure struct {
	mu     sync.Mutex
	blobs  map[string][]byte            // nil is a directory; guarded by mu
	blocks map[string]map[string][]byte // by blob and name; guarded by mu
	lose   int                          // so many answers to lists of blocks; guarded by mu
	old    string                       // a blob that was appended to, which Copy Blob does not replace; guarded by mu

	archived string // the last part of the name of a blob that can be neither read nor replaced; guarded by mu
	refused  string // the last part of a name that cannot be written; guarded by mu
}

func (a *azure) put(w http.ResponseWriter, status int, name string, content []byte) {
	if path.Base(name) == a.refused {
		fail(w, http.StatusForbidden, "AuthorizationFailure")
		return
	}
	if name == a.old {
		fail(w, http.StatusConflict, "InvalidBlobType")
		return
	}
	a.blobs[name] = append([]byte{}, content...)
	for dir := path.Dir(name); dir != "."; dir = path.Dir(dir) {
		a.blobs[dir] = nil
	}
	w.Header().Set("X-Ms-Copy-Status", "success")
	w.Header().Set("X-Ms-Copy-Id", "1")
	w.WriteHeader(status)
}

// content returns the bytes of a blob below the prefix, or nil.
func (a *azure) content(name string) []byte {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.blobs["site/one/"+name]
}

func fail(w http.ResponseWriter, status int, code string) {
	w.Header().Set("X-Ms-Error-Code", code)
	w.WriteHeader(status)
}

// ServeHTTP implements [http.Handler].
func (a *azure) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := bodyOf(r)
	if err != nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	name, q := strings.Trim(strings.TrimPrefix(r.URL.Path, "/account/c"), "/"), r.URL.Query()
	content, known := a.blobs[name]
	switch {
	case known && path.Base(name) == a.archived && (r.Method == http.MethodGet || r.Method == http.MethodPut):
		fail(w, http.StatusConflict, "BlobArchived")
	case q.Get("comp") == "list":
		a.list(w, q.Get("prefix"))
	case q.Get("comp") == "userdelegationkey":
		var key struct{ Start, Expiry string }
		_ = xml.Unmarshal(body, &key) // the SDK wrote it
		fmt.Fprintf(w, "<UserDelegationKey><SignedOid>o</SignedOid><SignedTid>t</SignedTid><SignedStart>%s</SignedStart>"+
			"<SignedExpiry>%s</SignedExpiry><SignedService>b</SignedService><SignedVersion>2020-02-10</SignedVersion>"+
			"<Value>a2V5</Value></UserDelegationKey>", key.Start, key.Expiry)
	case q.Get("comp") == "block":
		if a.blocks[name] == nil {
			a.blocks[name] = map[string][]byte{}
		}
		a.blocks[name][q.Get("blockid")] = body
		w.WriteHeader(http.StatusCreated)
	case q.Get("comp") == "blocklist":
		a.commit(w, name, body)
	case r.Header.Get("X-Ms-Copy-Source") != "":
		from, _ := url.PathUnescape(r.Header.Get("X-Ms-Copy-Source")) // the SDK wrote it
		_, from, _ = strings.Cut(from, "/account/c/")
		a.put(w, http.StatusAccepted, name, a.blobs[from])
	case r.Method == http.MethodPut && r.Header.Get("X-Ms-Blob-Type") == "BlockBlob":
		a.put(w, http.StatusCreated, name, body)
	case r.Method == http.MethodPut:
		fail(w, http.StatusConflict, "BlockCountExceedsLimit") // a blob that is appended to has too few blocks
	case !known:
		fail(w, http.StatusNotFound, "BlobNotFound")
	case r.Method == http.MethodDelete:
		delete(a.blobs, name)
		if path.Base(name) == a.archived {
			a.archived = ""
		}
		w.WriteHeader(http.StatusAccepted)
	default:
		if content == nil {
			w.Header().Set("X-Ms-Meta-Hdi_isfolder", "true")
		}
		w.Header().Set("X-Ms-Blob-Type", "BlockBlob")
		r.Header.Set("Range", r.Header.Get("X-Ms-Range"))
		http.ServeContent(w, r, "", time.Unix(1e9, 0), bytes.NewReader(content))
	}
}

func (a *azure) commit(w http.ResponseWriter, name string, list []byte) {
	var l struct{ Latest []string }
	_ = xml.Unmarshal(list, &l) // the SDK wrote it
	var parts [][]byte
	for _, id := range l.Latest {
		if b, err := base64.StdEncoding.DecodeString(id); err != nil || len(b) == 0 || a.blocks[name][id] == nil {
			fail(w, http.StatusBadRequest, "InvalidBlockList")
			return
		}
		parts = append(parts, a.blocks[name][id])
	}
	all := slices.Concat(parts...)
	if a.lose--; a.lose >= 0 {
		a.put(httptest.NewRecorder(), http.StatusCreated, name, all)
		fail(w, http.StatusInternalServerError, "InternalError")
		return
	}
	a.put(w, http.StatusCreated, name, all)
}

func (a *azure) list(w io.Writer, prefix string) {
	fmt.Fprint(w, "<EnumerationResults><Blobs>")
	for _, name := range slices.Sorted(maps.Keys(a.blobs)) {
		if !strings.HasPrefix(name, prefix) {
			continue
		}
		fmt.Fprintf(w, "<Blob><Name>%s</Name><Properties><Last-Modified>%s</Last-Modified>"+
			"<Content-Length>%d</Content-Length></Properties>", name, time.Unix(1e9, 0).UTC().Format(http.TimeFormat),
			len(a.blobs[name]))
		if a.blobs[name] == nil {
			fmt.Fprint(w, "<Metadata><hdi_isfolder>true</hdi_isfolder></Metadata>")
		}
		fmt.Fprint(w, "</Blob>")
	}
	fmt.Fprint(w, "</Blobs></EnumerationResults>")
}

func openAzure(t *testing.T, a *azure) *object.Store {
	t.Helper()
	a.blobs, a.blocks = map[string][]byte{}, map[string]map[string][]byte{}
	srv := httptest.NewServer(a)
	t.Cleanup(srv.Close)
	s, err := object.Open(t.Context(), object.Config{
		Kind: "azure", Bucket: "c", Prefix: "site/one", Endpoint: srv.URL + "/account", Account: "account", Key: "a2V5",
		Staging: blobstore.Config{Dir: t.TempDir(), Reserve: -1},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	s.Claim("test", true)
	return s
}

// Directories are neither blobs nor in the way of a scrub.
func TestDirectoriesOfAzureAreNoBlobs(t *testing.T) {
	a := new(azure)
	s := openAzure(t, a)
	want := map[digest.Digest]bool{}
	for _, size := range []int{0, 1000, large} {
		data := blobstoretest.Noise(size)
		d := blobstoretest.Push(t, s, data)
		blobstoretest.MustHold(t, s, d, data)
		want[d] = true
	}
	for info, err := range s.All(t.Context()) {
		if err != nil || !want[info.Digest] {
			t.Fatalf("listed: %v, %v", info, err)
		}
		delete(want, info.Digest)
		if err := s.Verify(t.Context(), info.Digest, nil); err != nil {
			t.Error(err)
		}
	}
	if len(want) != 0 {
		t.Errorf("not listed: %v", want)
	}
	if _, _, err := s.PurgeUploads(t.Context(), time.Now()); err != nil {
		t.Errorf("purge: %v", err)
	}
	if _, err := s.Quarantined(t.Context()); err != nil {
		t.Errorf("quarantine: %v", err)
	}
}

func TestAListOfBlocksWhoseAnswerIsLostIsCommitted(t *testing.T) {
	a := &azure{lose: 1}
	s := openAzure(t, a)
	data := blobstoretest.Noise(large)
	blobstoretest.MustHold(t, s, blobstoretest.Push(t, s, data), data)
	if _, err := s.Stat(t.Context(), digest.FromString("unknown")); !errors.Is(err, blobstore.ErrNotFound) {
		t.Errorf("stat of what is not there: %v", err)
	}
}

// Former versions appended large blobs piece by piece.
func TestABlobOfAFormerVersionIsPushedAgain(t *testing.T) {
	a := new(azure)
	s := openAzure(t, a)
	data := blobstoretest.Noise(large)
	d := blobstoretest.Push(t, s, data)
	a.mu.Lock()
	a.old = "site/one/blobs/sha256/" + d.Encoded()[:2] + "/" + d.Encoded()
	a.mu.Unlock()
	blobstoretest.Push(t, s, data)
	blobstoretest.MustHold(t, s, d, data)
}
