package access

import (
	"hash/maphash"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/lru"
	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/appliance/registry"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/meta"
)

// For a name without a registry, podman and CRI-O try their search registries in turn. So a request is dropped if the
// same client gets the same path and tag of any registry within seconds (ADR 274). A load balancer can send the two to
// different nodes. So each node remembers its last pulls, and compares them with the requests of all nodes.

const (
	// searchSlice is the unit in which pulls are remembered. A pull drops the requests of its slice and of the one before.
	searchSlice = 10 * time.Second
	servedMax   = 8192
)

// A searchedImage is an image without its registry, and the client that pulls it. It is comparable.
type searchedImage struct{ who, address, path, tag string }

// servedPulls has the times of the last pulls. The zero value is empty. It is safe for concurrent use.
type servedPulls struct {
	once  sync.Once
	seed  maphash.Seed
	times lru.Cache[servedKey, time.Time]
}

// A servedKey has only a hash, because the strings are parts of the request line.
type servedKey struct {
	image uint64
	slice int64
}

func (s *servedPulls) key(i searchedImage, at time.Time) servedKey {
	s.once.Do(func() { s.seed, s.times = maphash.MakeSeed(), lru.New[servedKey, time.Time](servedMax) })
	return servedKey{maphash.Comparable(s.seed, i), at.UnixNano() / int64(searchSlice)}
}

func (s *servedPulls) add(i searchedImage, at time.Time) {
	key := s.key(i, at)
	s.times.Add(key, at)
}

// follows reports whether the image was served soon after a time.
func (s *servedPulls) follows(i searchedImage, asked time.Time) bool {
	return slices.ContainsFunc([]time.Time{asked, asked.Add(searchSlice)}, func(at time.Time) bool {
		key := s.key(i, at)
		served, is := s.times.Peek(key)
		return is && !served.Before(asked)
	})
}

// RecordServed is for [registry.Config]. Each pull of a tag calls it, so an image of this registry must end at once.
func (a *Control) RecordServed(r *http.Request, q registry.Delivery) {
	path := string(q.Repo)
	if q.Host == "" {
		if path = a.pathBelowRegistry(q.Repo); path == "" {
			return
		}
	}

	l, who := &a.Audit.requestedAnonymously, ""
	if classOf(q.Caller.How) == identified {
		l, who = &a.Audit.requested, q.Caller.Name
	}
	image := newSearchedImage(who, r.RemoteAddr, path, string(q.Tag))
	now := a.Audit.requested.now()
	a.served.add(image, now)

	if now.UnixNano()-l.lastRecorded.Load() > int64(2*searchSlice) {
		return
	}
	ended := func(pull api.Activity) bool {
		return pull.Reference == image.tag && a.searchedImageOf(pull) == image && a.wasServed(pull)
	}
	if l.drop(requestSource{who, auth.ClientAddress(r)}, ended) {
		a.requestChanges.Add(1)
	}
}

// pathBelowRegistry returns the path of a repository that begins with the place of another registry, or "".
func (a *Control) pathBelowRegistry(repo meta.RepoName) string {
	first, path, _ := strings.Cut(string(repo), "/")
	endsInDigit := strings.TrimRight(first, "0123456789") != first // the check for a port is slow
	if strings.Contains(first, ".") || a.Names.HostOf(first) != "" || endsInDigit && remote.HostWithPort(first) != "" {
		return path
	}
	return ""
}

// newSearchedImage removes library/, which a runtime adds only for Docker Hub.
func newSearchedImage(who, from, path, tag string) searchedImage {
	if host, _, err := net.SplitHostPort(from); err == nil {
		from = host
	}
	return searchedImage{who, from, strings.TrimPrefix(path, naming.Official), tag}
}

// searchedImageOf returns the image of a request. Its path is "" if the request names no registry.
func (a *Control) searchedImageOf(pull api.Activity) searchedImage {
	path := a.pathBelowRegistry(pull.Repository)
	if pull.Object != "" {
		_, path, _ = strings.Cut(string(pull.Repository), "/")
	}
	return newSearchedImage(pull.Who, pull.From, path, pull.Reference)
}

// wasServed reports whether the client of a request has got the image from this node, under another registry's name.
func (a *Control) wasServed(pull api.Activity) bool {
	return a.served.follows(a.searchedImageOf(pull), pull.Time)
}

// drop forgets today's requests of a source for which ended returns true, and reports whether there were any. Those
// that are not saved yet no longer count for the daily limits.
func (l *requestLog) drop(source requestSource, ended func(api.Activity) bool) (dropped bool) {
	l.dayMu.Lock()
	defer l.dayMu.Unlock()
	for k, seen := range l.seen {
		if !ended(seen.pull) {
			continue
		}

		delete(l.seen, k)
		dropped = true
		if l.removeUnsaved(seen.pull) && l.bySource[source] > 0 {
			l.bySource[source]--
			l.count--
		}
	}
	return dropped
}
