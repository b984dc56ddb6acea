package meta

import (
	"cmp"
	"slices"
)

// addRepo makes room for a repository that gets its first manifest.
func (s *usageSums) addRepo(r repoID, name string) *usageSum {
	space := RepoName(name).Namespace()
	if s.spaces[space] == nil {
		u := &usageSum{name: space}
		s.spaces[space] = u
		at, _ := slices.BinarySearchFunc(s.byName, space, (*usageSum).besideName)
		s.byName = slices.Insert(s.byName, at, u)
	}
	u := &usageSum{name: name, repo: r, space: s.spaces[space]}
	s.repos[r] = u
	u.space.repositories++
	s.move(u)
	return u
}

// dropRepo forgets a repository that has no manifest left.
func (s *usageSums) dropRepo(u *usageSum) {
	delete(s.repos, u.repo)
	u.space.repositories--
	s.move(u)
	if u.space.manifests > 0 {
		return
	}
	delete(s.spaces, u.space.name)
	if at, found := slices.BinarySearchFunc(s.byName, u.space.name, (*usageSum).besideName); found {
		s.byName = slices.Delete(s.byName, at, at+1)
	}
}

// put adds a manifest with id i, of so many bytes, that refers to refs.
func (s *usageSums) put(u *usageSum, i id, size int64, refs []id) {
	u.manifests++
	u.space.manifests++
	s.setBlobInfo(i, size, kindContent)
	s.refer(u, i)
	for _, ref := range refs {
		s.refer(u, ref)
	}
}

// remove undoes put.
func (s *usageSums) remove(u *usageSum, i id, refs []id) {
	u.manifests--
	u.space.manifests--
	for _, ref := range refs {
		s.release(u, ref)
	}
	s.release(u, i)
	if p, n := s.pages.at(i, false); p.count[n] == 0 {
		s.setBlobInfo(i, 0, kindContent)
	}
}

// tag counts n more tags.
func (u *usageSum) tag(n int64) {
	u.tags += n
	u.space.tags += n
}

// pushed notes a push to a repository.
func (u *usageSum) pushed(p pushStamp) {
	for _, u := range []*usageSum{u, u.space} {
		if p.compare(u.last) >= 0 {
			u.last, u.stale = p, false
		}
	}
}

// unpushed notes that what was pushed is no longer there.
func (u *usageSum) unpushed(p pushStamp) {
	for _, u := range []*usageSum{u, u.space} {
		u.stale = u.stale || p == u.last
	}
}

// order puts the repositories into their places that changed since it was called last.
func (s *usageSums) order() {
	if len(s.moved) > max(64, len(s.repos)/8) { // sorting is cheaper
		s.bySize = s.bySize[:0]
		for _, u := range s.repos {
			u.placed = u.bytes
			s.bySize = append(s.bySize, u)
		}
		slices.SortFunc(s.bySize, (*usageSum).besideSum)
		s.moved = s.moved[:0]
		return
	}
	for _, u := range s.moved {
		if at, found := slices.BinarySearchFunc(s.bySize, u, (*usageSum).besideSum); found {
			s.bySize = slices.Delete(s.bySize, at, at+1)
		}
		u.placed = u.bytes
		if s.repos[u.repo] == u {
			at, _ := slices.BinarySearchFunc(s.bySize, u, (*usageSum).besideSum)
			s.bySize = slices.Insert(s.bySize, at, u)
		}
	}
	s.moved = s.moved[:0]
}

// besideSum compares places in bySize.
func (u *usageSum) besideSum(o *usageSum) int {
	return cmp.Or(cmp.Compare(o.placed, u.placed), cmp.Compare(u.name, o.name))
}
