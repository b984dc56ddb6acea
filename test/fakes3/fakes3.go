package fakes3

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// A Store does what the registry asks of S3 for small blobs. Its buckets are those
// that it is asked for; the access key is "good".
type Store struct {
	mu      sync.Mutex
	objects map[string][]byte // guarded by mu: by bucket and key
	closed  bool              // guarded by mu

	ReadOnly atomic.Bool // uploads are denied
}

// New returns an empty store.
func New() *Store { return &Store{objects: map[string][]byte{}} }

// Objects returns all objects, by bucket and key.
func (s *Store) Objects() map[string][]byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.objects)
}

// Add stores objects, as a copy from another store would.
func (s *Store) Add(objects map[string][]byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.Copy(s.objects, objects)
}

// Blobs returns the keys of the blobs in a bucket.
func (s *Store) Blobs(bucket string) (keys []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for key := range s.objects {
		if strings.HasPrefix(key, bucket+"/blobs/") {
			keys = append(keys, key)
		}
	}
	return keys
}

// SetClosed sets whether the store denies all requests.
func (s *Store) SetClosed(closed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = closed
}

// ServeHTTP implements [http.Handler].
func (s *Store) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	key := strings.TrimPrefix(r.URL.Path, "/")
	content, ok := s.objects[key]
	fail := func(status int, code string) {
		w.WriteHeader(status)
		_, _ = fmt.Fprintf(w, "<Error><Code>%s</Code><Message>%s</Message></Error>", code, code)
	}
	switch {
	case s.closed, s.ReadOnly.Load() && r.Method == http.MethodPut:
		fail(http.StatusForbidden, "AccessDenied")
	case !strings.Contains(r.Header.Get("Authorization")+r.URL.RawQuery, "Credential=good"):
		fail(http.StatusForbidden, "InvalidAccessKeyId")
	case r.URL.Query().Has("list-type"):
		s.list(w, key, r.URL.Query().Get("prefix"))
	case r.URL.Query().Has("uploads"):
		_, _ = io.WriteString(w, "<ListMultipartUploadsResult></ListMultipartUploadsResult>")
	case r.Method == http.MethodPut:
		s.objects[key], _ = io.ReadAll(r.Body)
		w.Header().Set("ETag", `"x"`)
	case r.Method == http.MethodDelete:
		delete(s.objects, key)
		w.WriteHeader(http.StatusNoContent)
	case !ok:
		fail(http.StatusNotFound, "NoSuchKey")
	default:
		http.ServeContent(w, r, "", time.Unix(1, 0), strings.NewReader(string(content)))
	}
}

func (s *Store) list(w io.Writer, bucket, prefix string) {
	var keys []string
	for key := range s.objects {
		if rest, ok := strings.CutPrefix(key, bucket+"/"); ok && strings.HasPrefix(rest, prefix) {
			keys = append(keys, rest)
		}
	}
	slices.Sort(keys)
	_, _ = io.WriteString(w, "<ListBucketResult>")
	for _, key := range keys {
		_, _ = fmt.Fprintf(w, "<Contents><Key>%s</Key><Size>%d</Size><LastModified>2026-01-01T00:00:00Z</LastModified>"+
			"</Contents>", key, len(s.objects[bucket+"/"+key]))
	}
	_, _ = fmt.Fprintf(w, "<KeyCount>%d</KeyCount></ListBucketResult>", len(keys))
}
