package meta

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// A Usage is what a repository, or all repositories of a namespace, have.
type Usage struct {
	Name            string // of the repository or namespace
	Tags, Manifests int64
	Bytes           int64     // of the blobs and manifests that it refers to, each once
	Own             int64     // of those that nothing else refers to; see also [DB.OwnRemoteBytes]
	Repositories    int64     // of a namespace
	Pushed          time.Time // the last push of what is still there; zero: not known
	Pusher          string
	// Pulls are those from a repository. An image for several platforms counts once for each pull, although the client
	// reads two manifests.
	Pulls Pulls
}

// Namespace returns the namespace of a repository: the first element of its name.
func (repo RepoName) Namespace() string {
	space, _, _ := strings.Cut(string(repo), "/")
	return space
}

// RepositoryUsage returns what a repository has. It returns [ErrRepositoryUnknown] if there is no such
// repository. A repository that holds only deleted manifests has nothing.
func (db *DB) RepositoryUsage(repo RepoName) (u Usage, err error) {
	err = db.withSums(func(s *usageSums) error {
		var r repoID
		err := db.view(func(tx *txn) (err error) {
			r, err = findRepo(tx, repo)
			return err
		})
		if have := s.repos[r]; err == nil && have != nil {
			u, err = db.usage(s, have)
			return err
		}
		u = Usage{Name: string(repo)}
		return err
	})
	return u, err
}

// NamespaceUsage returns what all repositories of a namespace have. It returns [ErrNotFound] if none of
// them holds a manifest.
func (db *DB) NamespaceUsage(name string) (u Usage, err error) {
	err = db.withSums(func(s *usageSums) error {
		have := s.spaces[name]
		if have == nil {
			return ErrNotFound
		}
		u, err = db.usage(s, have)
		return err
	})
	return u, err
}

// RepositoriesByName returns up to n repositories that hold a manifest, and whether others follow. They follow last and
// are sorted bytewise.
func (db *DB) RepositoriesByName(last string, n int) (page []Usage, more bool, err error) {
	page = make([]Usage, 0, n)
	err = db.withSums(func(s *usageSums) error {
		return db.view(func(tx *txn) error {
			for _, v := range following(bucket(tx, bucketListed), nil, []byte(last)) {
				if more = len(page) >= n; more {
					break
				}
				r, _ := parseRepo(v)
				if have := s.repos[r]; have != nil { // otherwise it is as new as this read
					u, err := db.usage(s, have)
					if err != nil {
						return err
					}
					page = append(page, u)
				}
			}
			return nil
		})
	})
	return page, more, err
}

// RepositoriesBySize returns n repositories that hold a manifest, the largest first, and whether more
// follow. A page costs its length, whatever the total. after is the last repository of the page before;
// its zero value asks for the first page.
func (db *DB) RepositoriesBySize(after Usage, n int) (page []Usage, more bool, err error) {
	err = db.withSums(func(s *usageSums) error {
		at := 0
		if after.Name != "" {
			var found bool
			if at, found = slices.BinarySearchFunc(s.bySize, after, (*usageSum).besideUsage); found {
				at++
			}
		}
		page, more, err = db.usages(s, s.bySize[at:], n)
		return err
	})
	return page, more, err
}

// Namespaces returns n namespaces that hold a manifest, by name, and whether more follow. after is the
// last name of the page before; "" asks for the first page.
func (db *DB) Namespaces(after string, n int) (page []Usage, more bool, err error) {
	err = db.withSums(func(s *usageSums) error {
		at, found := slices.BinarySearchFunc(s.byName, after, (*usageSum).besideName)
		if found {
			at++
		}
		page, more, err = db.usages(s, s.byName[at:], n)
		return err
	})
	return page, more, err
}

func (db *DB) usages(s *usageSums, all []*usageSum, n int) (page []Usage, more bool, err error) {
	n = max(n, 0)
	if more = len(all) > n; more {
		all = all[:n]
	}
	page = make([]Usage, len(all))
	for i, u := range all {
		if page[i], err = db.usage(s, u); err != nil {
			return nil, false, err
		}
	}
	return page, more, nil
}

func (db *DB) usage(s *usageSums, u *usageSum) (Usage, error) {
	if u.stale {
		if err := db.view(func(tx *txn) error { return s.findLastPush(tx, u) }); err != nil {
			return Usage{}, err
		}
	}
	all := Usage{
		Name: u.name, Tags: u.tags, Manifests: u.manifests, Bytes: u.bytes, Own: u.own, Pusher: u.last.actor,
		Pulls: u.pulls.pulls(), Repositories: u.repositories,
	}
	if u.last.time > 0 {
		all.Pushed = time.UnixMilli(u.last.time)
	}
	return all, nil
}

// besideUsage compares places in the order of [DB.RepositoriesBySize].
func (u *usageSum) besideUsage(o Usage) int {
	return cmp.Or(cmp.Compare(o.Bytes, u.placed), cmp.Compare(u.name, o.Name))
}

func (u *usageSum) besideName(name string) int { return cmp.Compare(u.name, name) }
