package meta

import (
	"cmp"
	"slices"
)

// usageSums are what each repository and each namespace has, and what the bytes of blobs are kept for. They
// follow from the database alone, and stay in memory: see sumsCache.
//
// A blob counts once for a repository, however many manifests there refer to it. So sums keep, for each
// blob and each manifest's content, which repositories refer to it and how many of their manifests do.
// Nearly always that is one repository: then an idPage has both.
type usageSums struct {
	repos  map[repoID]*usageSum // those that hold a manifest
	spaces map[string]*usageSum // their namespaces
	bySize []*usageSum          // repositories, the largest first
	byName []*usageSum          // namespaces
	moved  []*usageSum          // repositories whose place in bySize may be another

	pages  idPages
	shared map[id]*sharedRefs
	disk   [useCount]int64 // bytes of blobs

	broken bool // a change did not fit: the sums must be read anew
}

// A usageSum is what one repository or one namespace has.
type usageSum struct {
	name            string
	repositories    int64 // of a namespace
	tags, manifests int64
	bytes, own      int64
	last            pushStamp
	pulls           pullRecord // only of repositories

	repo   repoID    // 0: this is a namespace
	stale  bool      // last is gone, and the last push is that or an earlier one
	space  *usageSum // the namespace of a repository
	placed int64     // bytes by which a repository has its place in bySize
}

// A pushStamp says when something was pushed, and by whom.
type pushStamp struct {
	time  int64
	actor string
}

// compare orders marks by time. Marks of the same millisecond go by actor, so that the last of a set does
// not depend on the order in which the set is read.
func (p pushStamp) compare(o pushStamp) int {
	return cmp.Or(cmp.Compare(p.time, o.time), cmp.Compare(p.actor, o.actor))
}

// sharedRefs lists who refers to what several repositories refer to.
type sharedRefs struct {
	repos  []sharedRef // with how many of their manifests do
	spaces []sharedRef // with how many of their repositories do
}

// A sharedRef is one item of sharedRefs. Repositories are sorted by id, because a count finds them in this order, and
// namespaces by name.
type sharedRef struct {
	*usageSum
	count uint32
}

// findSharer returns the place of u among all, or where it would be.
func findSharer(all []sharedRef, u *usageSum) (at int, found bool) {
	return slices.BinarySearchFunc(all, u, func(s sharedRef, u *usageSum) int {
		return cmp.Or(cmp.Compare(s.repo, u.repo), cmp.Compare(s.name, u.name))
	})
}

// A blobKind says where a repository can have a blob from. It is a fact of the blob's record and links.
type blobKind uint8

const (
	kindContent blobKind = iota // no blob, but a manifest's content; or nothing at all
	kindRemote                  // an upstream registry has it, and no node
	kindFetched                 // every repository has it from an upstream registry
	kindPushed
)

// A blobUse says what the bytes of a blob are kept for.
type blobUse uint8

const (
	useNone blobUse = iota
	useRemote
	useDeleted
	useCached
	useLive
	useCount
)

// useOf returns what a blob is kept for, by its kind and whether a manifest refers to it.
func useOf(kind blobKind, referred bool) blobUse {
	switch {
	case kind == kindContent:
		return useNone
	case kind == kindRemote:
		return useRemote
	case !referred:
		return useDeleted
	case kind == kindFetched:
		return useCached
	}
	return useLive
}

func newSums() *usageSums {
	return &usageSums{
		repos: map[repoID]*usageSum{}, spaces: map[string]*usageSum{}, pages: idPages{packed: map[uint64][]byte{}},
		shared: map[id]*sharedRefs{},
	}
}

// size returns the size of i, or 0 if it is not known.
func (s *usageSums) size(i id) int64 {
	p, n := s.pages.at(i, false)
	return p.size[n]
}

// setBlobInfo notes the size and the kind of i. Until a node holds a blob, its size is what a manifest says.
func (s *usageSums) setBlobInfo(i id, size int64, kind blobKind) {
	p, n := s.pages.at(i, true)
	more := size - p.size[n]
	s.disk[useOf(p.kind[n], p.count[n] > 0)] -= p.size[n]
	s.disk[useOf(kind, p.count[n] > 0)] += size
	p.size[n], p.kind[n] = size, kind
	switch {
	case p.count[n] == 0, more == 0:
	case p.count[n] != isShared:
		if u := s.repos[p.repo[n]]; u != nil {
			s.grow(u, more, more)
			s.grow(u.space, more, more)
		}
	default:
		for _, u := range s.shared[i].repos {
			s.grow(u.usageSum, more, 0)
		}
		for _, u := range s.shared[i].spaces {
			s.grow(u.usageSum, more, 0)
			if len(s.shared[i].spaces) == 1 {
				u.own += more
			}
		}
	}
}

// grow adds to the bytes of u.
func (s *usageSums) grow(u *usageSum, bytes, own int64) {
	u.bytes += bytes
	u.own += own
	if u.repo != 0 {
		s.move(u)
	}
}

func (s *usageSums) move(u *usageSum) {
	if n := len(s.moved); n == 0 || s.moved[n-1] != u {
		s.moved = append(s.moved, u)
	}
}

// refer counts one more manifest of u that refers to i.
func (s *usageSums) refer(u *usageSum, i id) {
	p, n := s.pages.at(i, true)
	size := p.size[n]
	switch {
	case p.count[n] == 0:
		s.disk[useOf(p.kind[n], false)] -= size
		s.disk[useOf(p.kind[n], true)] += size
		p.repo[n], p.count[n] = u.repo, 1
		s.grow(u, size, size)
		s.grow(u.space, size, size)
		return
	case p.count[n] == isShared:
	case p.repo[n] == u.repo:
		p.count[n]++
		return
	default:
		first := s.repos[p.repo[n]]
		s.shared[i] = &sharedRefs{[]sharedRef{{first, p.count[n]}}, []sharedRef{{first.space, 1}}}
		p.repo[n], p.count[n] = 0, isShared
	}
	all := s.shared[i]
	if s.join(&all.repos, u, size) {
		s.join(&all.spaces, u.space, size)
	}
}

// join counts u once more among those that refer to size bytes, and reports whether it is new there.
func (s *usageSums) join(all *[]sharedRef, u *usageSum, size int64) bool {
	at, found := findSharer(*all, u)
	if found {
		(*all)[at].count++
		return false
	}
	*all = slices.Insert(*all, at, sharedRef{u, 1})
	s.grow(u, size, 0)
	if len(*all) == 2 {
		(*all)[1-at].own -= size
	}
	return true
}

// release counts one manifest of u less that refers to i.
func (s *usageSums) release(u *usageSum, i id) {
	p, n := s.pages.at(i, true)
	size := p.size[n]
	if p.count[n] != isShared {
		if p.count[n] == 0 || p.repo[n] != u.repo {
			s.broken = true
			return
		}
		if p.count[n]--; p.count[n] > 0 {
			return
		}
		s.disk[useOf(p.kind[n], true)] -= size
		s.disk[useOf(p.kind[n], false)] += size
		p.repo[n] = 0
		s.grow(u, -size, -size)
		s.grow(u.space, -size, -size)
		return
	}
	all := s.shared[i]
	if s.leave(&all.repos, u, size) {
		s.leave(&all.spaces, u.space, size)
	}
	if len(all.repos) == 1 {
		p.repo[n] = all.repos[0].repo
		p.count[n] = all.repos[0].count
		delete(s.shared, i)
	}
}

// leave undoes join, and reports whether u is no longer among those that refer to it.
func (s *usageSums) leave(all *[]sharedRef, u *usageSum, size int64) bool {
	at, found := findSharer(*all, u)
	if !found {
		s.broken = true
		return false
	}
	if (*all)[at].count--; (*all)[at].count > 0 {
		return false
	}
	*all = slices.Delete(*all, at, at+1)
	s.grow(u, -size, 0)
	if len(*all) == 1 {
		(*all)[0].own += size
	}
	return true
}
