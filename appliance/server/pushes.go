package server

import (
	"errors"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/registry"
	"skerry.dev/skerry/meta"
)

// pushPause is the maximum pause between two requests of a push. After that, the client counts as gone.
const pushPause = time.Minute

// pushTracker tracks the pushes of clients to this node, so that a garbage collection without a grace keeps their
// blobs. If the disk was full or the client disconnected in the middle of a blob, the push is forgotten at once. The
// zero value is ready. It is safe for concurrent use.
type pushTracker struct {
	mu    sync.Mutex // guards the rest; never held across disk I/O
	repos map[meta.RepoName]*pushState
	tidy  time.Time // when stale entries were last removed
}

// pushState is the state of the pushes to one repository.
type pushState struct {
	requests int                        // the number of running uploads
	blobs    map[digest.Digest]struct{} // uploaded blobs; their manifest may still follow
	last     time.Time                  // of the last uploaded blob
	broken   time.Time                  // when a push last failed for good
}

// A watchedBody records whether the client disconnected before the end.
type watchedBody struct {
	io.ReadCloser
	broken bool
}

// A statusWriter records the status of the response.
type statusWriter struct {
	http.ResponseWriter
	status int // 0 until a header is written
}

// watch serves h and tracks its uploads.
func (p *pushTracker) watch(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		repo, is := uploadTo(r)
		if !is {
			h.ServeHTTP(w, r)
			return
		}
		began := time.Now()
		p.begin(repo, began)
		seen := &statusWriter{ResponseWriter: w}
		body := &watchedBody{ReadCloser: r.Body}
		if r.Body != http.NoBody {
			r.Body = body
		}
		defer func() {
			if body.broken {
				seen.status = 0
			}
			p.end(repo, began, seen.status, uploadedDigest(r))
		}()
		h.ServeHTTP(seen, r)
	})
}

// uploadTo returns the repository to which a request uploads a blob, or a part of one.
func uploadTo(r *http.Request) (repo meta.RepoName, is bool) {
	switch r.Method {
	case http.MethodPost, http.MethodPatch, http.MethodPut:
	default:
		return "", false
	}
	name, is := strings.CutPrefix(r.URL.Path, "/v2/")
	at := strings.LastIndex(name, "/blobs/uploads/")
	if !is || at < 0 {
		return "", false
	}
	repo, err := meta.ParseRepoName(name[:at])
	return repo, err == nil
}

// uploadedDigest returns the digest of the blob that a request completes or mounts, or "".
func uploadedDigest(r *http.Request) digest.Digest {
	q := r.URL.Query()
	for _, key := range []string{"digest", "mount"} {
		if d, err := digest.Parse(q.Get(key)); err == nil {
			return d
		}
	}
	return ""
}

// begin records the start of an upload request.
func (p *pushTracker) begin(repo meta.RepoName, now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if now.Sub(p.tidy) > pushPause {
		p.tidy = now
		for name, one := range p.repos {
			if one.requests == 0 && now.Sub(one.last) > pushPause {
				delete(p.repos, name)
			}
		}
	}
	one := p.repos[repo]
	if one == nil {
		if p.repos == nil {
			p.repos = make(map[meta.RepoName]*pushState)
		}
		one = &pushState{blobs: make(map[digest.Digest]struct{})}
		p.repos[repo] = one
	}
	one.requests++
}

// end records the end of an upload request. status is 0 if the client disconnected.
func (p *pushTracker) end(repo meta.RepoName, began time.Time, status int, d digest.Digest) {
	p.mu.Lock()
	defer p.mu.Unlock()
	one := p.repos[repo]
	one.requests--
	switch {
	case status == 0, status == http.StatusRequestTimeout, status == http.StatusInsufficientStorage:
		clear(one.blobs)
		one.broken = time.Now()
	case status == http.StatusCreated && d != "" && began.After(one.broken): // otherwise it belongs to the failed push
		one.blobs[d] = struct{}{}
		one.last = time.Now()
	}
}

// Now returns the repositories to which clients are pushing. The function awaited reports whether a manifest for some
// of the given blobs is still missing.
func (p *pushTracker) Now(
	awaited func(meta.RepoName, []digest.Digest) (bool, error),
) (repos []meta.RepoName, err error) {
	for repo, blobs := range p.open() {
		if blobs != nil {
			if is, err := awaited(repo, blobs); err != nil {
				return nil, err
			} else if !is {
				continue
			}
		}
		repos = append(repos, repo)
	}
	return repos, nil
}

// open returns the blobs of each repository with a push that may be running. The value is nil if a request is running
// now.
func (p *pushTracker) open() map[meta.RepoName][]digest.Digest {
	p.mu.Lock()
	defer p.mu.Unlock()
	open := make(map[meta.RepoName][]digest.Digest)
	for repo, one := range p.repos {
		if one.requests > 0 {
			open[repo] = nil
		} else if len(one.blobs) > 0 && time.Since(one.last) < pushPause {
			blobs := make([]digest.Digest, 0, len(one.blobs))
			for d := range one.blobs {
				blobs = append(blobs, d)
			}
			open[repo] = blobs
		}
	}
	return open
}

// Read implements [io.Reader].
func (b *watchedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.broken = b.broken || err != nil && !errors.Is(err, io.EOF)
	return n, err
}

// WriteHeader implements [http.ResponseWriter].
func (w *statusWriter) WriteHeader(status int) {
	if w.status == 0 && status >= http.StatusOK {
		w.status = status
	}
	w.ResponseWriter.WriteHeader(status)
}

// Unwrap returns the original writer, for [http.ResponseController].
func (w *statusWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// WatchPushes serves the registry h and tracks its pushes. If the disk is full, the errors of h say how to free space.
func (s *Server) WatchPushes(h http.Handler) http.Handler {
	watched := s.Traffic.Pushes.watch(h)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet && r.Method != http.MethodHead {
			r = r.WithContext(registry.WithRoom(r.Context(), s.GC.MakeRoomForClients))
		}
		watched.ServeHTTP(w, r)
	})
}
