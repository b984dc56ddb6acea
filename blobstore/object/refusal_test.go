package object_test

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/blobstore/blobstoretest"
	"skerry.dev/skerry/blobstore/object"
	"skerry.dev/skerry/blobstore/object/backend"
)

// storeKey is the key for S3 and for Azure.
const storeKey = "YSBrZXkgb2YgYSBzdG9yZQ=="

// A refusal is the answer of an object store to the requests that match; nil matches all.
type refusal struct {
	status        int
	code, message string
	match         func(*http.Request) bool
}

// answer writes the refusal in the form of the API that r belongs to.
func (f *refusal) answer(w http.ResponseWriter, r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body) // otherwise the client may see a broken connection first
	w.Header().Set("X-Ms-Error-Code", f.code)
	w.WriteHeader(f.status)
	if strings.Contains(r.URL.Path, "/storage/v1/") {
		fmt.Fprintf(w, `{"error": {"code": %d, "message": %q}}`, f.status, f.code+": "+f.message)
		return
	}
	fmt.Fprintf(w, "<Error><Code>%s</Code><Message>%s</Message></Error>", f.code, f.message)
}

// refusing returns a store of a kind that has one blob, and answers with f from then on.
func refusing(t *testing.T, kind backend.Kind, f refusal) (*object.Store, digest.Digest) {
	t.Helper()
	var on atomic.Bool
	var store http.Handler
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if on.Load() && r.URL.Path != "/v1/token" && (f.match == nil || f.match(r)) {
			f.answer(w, r)
			return
		}
		store.ServeHTTP(w, r)
	}))
	t.Cleanup(srv.Close)
	cfg := backend.Settings{Kind: kind, Bucket: "b", Endpoint: srv.URL}
	switch kind {
	case "s3":
		store = &s3{objects: map[string][]byte{}, parts: map[string]map[int][]byte{}, keys: map[string]string{}}
		cfg.KeyID, cfg.Key = "k", storeKey
	case "azure":
		store = &azure{blobs: map[string][]byte{}, blocks: map[string]map[string][]byte{}}
		cfg.Bucket, cfg.Endpoint, cfg.Account, cfg.Key = "c", srv.URL+"/account", "account", storeKey
	default:
		store = &google{objects: map[string][]byte{}}
		t.Setenv("GCE_METADATA_HOST", srv.Listener.Addr().String()) // nobody else is asked
		cfg.Key = workloadIdentity(t, srv.URL, "the pod's token", nil)
	}
	s, err := object.Open(t.Context(), object.Config{
		Settings: cfg, Staging: blobstore.Config{Dir: t.TempDir(), Reserve: -1},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	s.Claim("test", true)
	d := blobstoretest.Push(t, s, []byte("x"))
	on.Store(true)
	return s, d
}

// ways returns what a registry does with a store that has the blob d.
func ways(t *testing.T, s *object.Store, d digest.Digest) map[string]func() error {
	t.Helper()
	commit := func(size int) error {
		u, err := s.Create("r", digest.SHA256, -1)
		if err != nil {
			return err
		}
		defer u.Close()
		data := make([]byte, size)
		if _, err := u.Write(data); err != nil {
			return err
		}
		return errorOf(u.Commit(t.Context(), digest.FromBytes(data)))
	}
	return map[string]func() error{
		"commit":           func() error { return commit(10) },
		"commit in pieces": func() error { return commit(8<<20 + 1) },
		"mount":            func() error { return errorOf(s.Pin(t.Context(), d)) },
		"stat":             func() error { return errorOf(s.Stat(t.Context(), d)) },
		"open":             func() error { return errorOf(s.Open(t.Context(), d)) },
		"read":             func() error { return s.Read(t.Context(), d, 1, make([]byte, 2)) },
		"remove": func() error {
			return errorOf(s.Remove(t.Context(), d, func() (bool, error) { return false, nil }))
		},
	}
}

func errorOf[T any](_ T, err error) error { return err }

func TestARefusalKeepsItsReasonOnEveryWay(t *testing.T) {
	for kind, noBucket := range map[backend.Kind]string{
		"s3": "NoSuchBucket", "gcs": "NoSuchBucket", "azure": "ContainerNotFound",
	} {
		for code, status := range map[string]int{"AccountProblem": http.StatusForbidden, noBucket: http.StatusNotFound} {
			s, d := refusing(t, kind, refusal{status: status, code: code, message: "no"})
			for name, way := range ways(t, s, d) {
				if err := way(); !errors.Is(err, blobstore.ErrRefused) || !strings.Contains(err.Error(), code) {
					t.Errorf("%s, %s: %v; want the refusal %s", kind, name, err, code)
				}
			}
		}
	}
}

func TestARefusalOfSomeRequestsIsNoOtherError(t *testing.T) {
	t.Parallel()
	method := func(m string) func(*http.Request) bool { return func(r *http.Request) bool { return r.Method == m } }
	reads := func(r *http.Request) bool { return !r.URL.Query().Has("list-type") }
	copies := func(r *http.Request) bool { return r.Header.Get("X-Ms-Copy-Source") != "" }
	refused, away := blobstore.ErrRefused, blobstore.ErrUnavailable
	for _, c := range []struct {
		kind backend.Kind
		way  string
		refusal
		want error
		text string
	}{
		{"s3", "stat", refusal{403, "AccessDenied", "no kms:Decrypt", reads}, refused, "no kms:Decrypt"},
		{"s3", "remove", refusal{403, "AccessDenied", "locked", method("DELETE")}, refused, "locked"},
		{"s3", "commit in pieces", refusal{403, "QuotaExceeded", "no", method("PUT")}, refused, "QuotaExceeded"},
		{"s3", "commit", refusal{507, "XMinioStorageFull", "no", method("PUT")}, blobstore.ErrFull, "XMinioStorageFull"},
		{"s3", "commit", refusal{204, "", "", method("PUT")}, away, "missing right after it was written"},
		{
			"s3", "read",
			refusal{400, "Bad", "key " + storeKey + "\n\tat https://s3.test/b?X-Amz-Signature=1 failed", nil},
			refused, "key (hidden) at https://s3.test/b failed",
		},
		{
			"azure", "commit in pieces",
			refusal{403, "CannotVerifyCopySource", "Not authorized.\nRequestId:1", copies},
			refused, "CannotVerifyCopySource (403): Not authorized.",
		},
	} {
		s, d := refusing(t, c.kind, c.refusal)
		if err := ways(t, s, d)[c.way](); !errors.Is(err, c.want) || !strings.Contains(err.Error(), c.text) {
			t.Errorf("%s, %s: %v; want %v with %q", c.kind, c.way, err, c.want, c.text)
		}
	}
}

// Credentials that may list only below their prefix get 403 for an object that is missing.
func TestAMissingObjectIsNoRefusal(t *testing.T) {
	t.Parallel()
	s, _ := refusing(t, "s3", refusal{status: 403, match: func(r *http.Request) bool { return r.Method == "HEAD" }})
	if _, err := s.Stat(t.Context(), digest.FromString("unknown")); !errors.Is(err, blobstore.ErrNotFound) {
		t.Errorf("stat: %v", err)
	}
}
