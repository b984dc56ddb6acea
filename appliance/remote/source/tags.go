package source

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/oci/graph"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/trust"
	"skerry.dev/skerry/meta"
)

// A list is valid for listFor, and that long again for each pageTags of its tags. It expires because a run may take
// hours, in which images are pushed and signed.
const (
	listFor  = time.Minute
	pageTags = 1000
)

// errListed is returned for an attachment tag that a registry lists, but does not deliver.
var errListed = errors.New("is listed, but cannot be read")

// A tagList has the attachment tags of one repository. It saves four requests for each manifest.
type tagList struct {
	long atomic.Bool // it may need several pages

	mu       sync.Mutex // guards the fields below
	attached map[string]bool
	expires  time.Time
	unusable bool // it is incomplete, stale or refused
}

// Tags is [remote.Client.Tags]. The Registry then needs no request of its own for the list.
func (s *Registry) Tags(ctx context.Context, r remote.Repository) ([]string, error) {
	tags, err := s.Client.Tags(ctx, r)
	l := s.listOf(r)
	l.long.Store(true)
	l.set(tags, err == nil)
	return tags, err
}

// Doubt makes the Registry request the signature tag of an image even if it is not listed. Some proxies list only the
// tags that they have cached. If the tag exists, the list is no longer used.
func (s *Registry) Doubt(image digest.Digest) { s.doubted.Store(trust.Tag(image), true) }

// HidesTags reports whether a doubted tag exists. Walks that began before may have missed attachments.
func (s *Registry) HidesTags() bool { return s.hides.Load() }

// resolveAt resolves a tag in one repository. It sends no request for an attachment tag that is not listed.
func (s *Registry) resolveAt(ctx context.Context, r remote.Repository, tag string) (digest.Digest, error) {
	l := s.listOf(r)
	if s.NoTagList || meta.Tag(tag).AttachedTo() == "" || s.mayHave(ctx, r, tag) {
		d, err := s.Client.Current(ctx, r, tag)
		// A cache with an image policy lists the fallback tags of its upstream, but serves their entries only as referrers.
		if remote.Absent(err) && l.has(tag) && meta.Tag(tag) != graph.FallbackTag(meta.Tag(tag).AttachedTo()) {
			return "", fmt.Errorf("tag %s %w: %w", tag, errListed, err)
		}
		return d, err
	}
	if _, doubted := s.doubted.Load(tag); !doubted {
		return "", &remote.Error{From: r.Name, Status: http.StatusNotFound}
	}
	d, err := s.Client.Current(ctx, r, tag)
	if d != "" {
		s.hides.Store(true)
	}
	return d, err
}

func (s *Registry) listOf(r remote.Repository) *tagList {
	found, _ := s.lists.LoadOrStore(r.Name, &tagList{})
	l, _ := found.(*tagList)
	return l
}

// mayHave returns false only if a complete and current list lacks the tag.
func (s *Registry) mayHave(ctx context.Context, r remote.Repository, tag string) bool {
	if s.HidesTags() {
		return true
	}
	unlock, err := s.listing.Lock(ctx, r.Name) // other callers need the response too
	if err != nil {
		return true
	}
	defer unlock()
	l := s.listOf(r)
	switch {
	case !l.expired():
	case l.long.Load():
		tags, err := s.Client.Tags(ctx, r)
		l.set(tags, err == nil)
	default:
		tags, more, err := s.Client.TagPage(ctx, r)
		l.set(tags, err == nil && !more)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.unusable || l.attached[tag]
}

// expired reports whether the list must be requested. An unusable list is not requested again.
func (l *tagList) expired() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return !l.unusable && !time.Now().Before(l.expires)
}

// has reports whether the last list had the tag.
func (l *tagList) has(tag string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.attached[tag]
}

// set replaces the list.
func (l *tagList) set(tags []string, complete bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.unusable = !complete
	l.expires = time.Now().Add(listFor * time.Duration(1+len(tags)/pageTags))
	l.attached = map[string]bool{}
	for _, tag := range tags {
		if meta.Tag(tag).AttachedTo() != "" {
			l.attached[tag] = true
		}
	}
}
