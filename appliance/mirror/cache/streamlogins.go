package cache

import (
	"context"
	"strings"
	"sync"
	"time"

	"skerry.dev/skerry/appliance/lru"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/meta"
)

// streamLogins has the pull secrets of image streams. They are read in the background, so that a public image need not
// wait for a slow cluster, and a private image can. It is safe for concurrent use.
type streamLogins struct {
	cfg *Config

	mu    sync.Mutex // guards the values of reads
	reads lru.Cache[meta.RepoName, *secretsRead]
}

// A secretsRead is the last request for the pull secrets of an image stream.
type secretsRead struct {
	began time.Time     // immutable
	done  chan struct{} // immutable

	logins    remote.Keyring // those of the previous read, unless this one has succeeded
	succeeded bool
	next      time.Time // when to read again; zero while this read is running
}

// of returns the logins of the image stream repo. It waits for a read until that has taken the time within. If current
// is false, the logins are the last known ones.
func (s *streamLogins) of(
	ctx context.Context, within time.Duration, repo meta.RepoName,
) (logins remote.Keyring, current bool) {
	if !s.cfg.Kubernetes.MayHaveStream(repo) {
		return nil, true
	}
	read, known := s.reads.Get(repo)
	available := !s.cfg.Kubernetes.Unavailable()
	if available {
		read = s.startIfDue(ctx, repo)
		select {
		case <-read.done:
		case <-time.After(within - time.Since(read.began)):
		case <-ctx.Done():
		}
	} else if !known {
		return nil, false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return read.logins, available && read.succeeded
}

// startIfDue returns a read that is running or recent.
func (s *streamLogins) startIfDue(ctx context.Context, repo meta.RepoName) *secretsRead {
	s.mu.Lock()
	defer s.mu.Unlock()
	last, known := s.reads.Get(repo)
	if known && (last.next.IsZero() || time.Now().Before(last.next)) {
		return last
	}
	read := &secretsRead{began: time.Now(), done: make(chan struct{})}
	if known {
		read.logins = last.logins
	}
	s.reads.Add(repo, read)
	go s.run(context.WithoutCancel(ctx), repo, read) // other clients may wait, too; it ends within followMax
	return read
}

func (s *streamLogins) run(ctx context.Context, repo meta.RepoName, read *secretsRead) {
	defer close(read.done)
	secrets, err := s.cfg.Kubernetes.Secrets(ctx, followMax, repo)
	if err != nil {
		s.cfg.Log.WarnContext(ctx, "pull secrets not read", "repo", repo, "err", err)
	}
	namespace, _, _ := strings.Cut(string(repo), "/")
	logins := readLogins(ctx, s.cfg.Log, "a pull secret of namespace "+namespace, secrets...)
	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil {
		read.next = time.Now().Add(loginsAgain)
		return
	}
	read.logins, read.succeeded = logins, true
	read.next = time.Now().Add(loginsFor)
}
