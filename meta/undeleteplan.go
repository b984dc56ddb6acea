package meta

import (
	"cmp"
	"maps"
	"slices"

	"github.com/opencontainers/go-digest"
)

// An UndeletePlan makes the quota checks of a series of undeletes, and changes nothing. It calls the check of the
// commands, with the usage that the earlier undeletes of the series would add. It belongs to one goroutine.
type UndeletePlan struct {
	db     *DB
	repos  map[RepoName]plannedSum
	spaces map[string]plannedSum
	tags   map[plannedTag]bool
}

// An Undeletion is a manifest with the tags that it gets back. The manifest need not be deleted.
type Undeletion struct {
	Digest digest.Digest
	Tags   []Tag
}

type plannedTag struct {
	repo RepoName
	name string
}

// NewUndeletePlan returns a plan without undeletes.
func (db *DB) NewUndeletePlan() *UndeletePlan {
	return &UndeletePlan{
		db: db, repos: map[RepoName]plannedSum{}, spaces: map[string]plannedSum{}, tags: map[plannedTag]bool{},
	}
}

// Add adds the undeletes of an image and its parts. If a quota has no room for all of them, Add returns a
// [*QuotaError] and adds none. It returns [ErrNotFound] if one of the manifests is gone for good.
func (p *UndeletePlan) Add(repo RepoName, all ...Undeletion) error {
	var quotas []quotaRecord
	err := p.db.view(func(tx *txn) (err error) {
		quotas, err = quotasOf(tx, repo)
		return err
	})
	if err != nil || len(quotas) == 0 {
		return err
	}

	return p.db.withIDs(func(s *usageSums) error {
		return p.db.view(func(tx *txn) error { return p.add(s, tx, quotas, repo, all) })
	})
}

func (p *UndeletePlan) add(s *usageSums, tx *txn, quotas []quotaRecord, repo RepoName, all []Undeletion) error {
	r, err := findRepo(tx, repo)
	if err != nil {
		return err
	}

	planned := plannedUsage{p.repos[repo].clone(), p.spaces[repo.Namespace()].clone()}
	tags := map[plannedTag]bool{}
	for _, u := range all {
		i, a, err := undeleteAddition(tx, r, u.Digest)
		if err != nil {
			return err
		}
		for _, t := range u.Tags {
			if tag := (plannedTag{repo, string(t)}); !p.tags[tag] && !tags[tag] && getTag(tx, r, t) == nil {
				tags[tag], a.tags = true, append(a.tags, tag.name)
			}
		}

		a.planned = planned
		if err := s.checkQuotas(tx, quotas, repo, a); err != nil {
			return err
		}

		planned.space.repositories += fresh(planned.repo.addedTo(s.repos[r]))
		planned.space.add(s, s.spaces[repo.Namespace()], i, a)
		planned.repo.add(s, s.repos[r], i, a)
	}

	p.repos[repo], p.spaces[repo.Namespace()] = planned.repo, planned.space
	maps.Copy(p.tags, tags)
	return nil
}

// undeleteAddition returns what repository r gets with the manifest d. A manifest that is not deleted adds no bytes.
func undeleteAddition(tx *txn, r repoID, d digest.Digest) (id, manifestAddition, error) {
	packed, err := appendDigest(nil, d)
	if err != nil {
		return 0, manifestAddition{}, err
	}
	if i, _, exists := findManifest(tx, r, packed); exists {
		return i, manifestAddition{packed: packed}, nil
	}

	i, _ := findID(tx, kindManifest, packed) // 0 if it is unknown
	g, found, err := getTombstone(tx, r, i)
	if err != nil || !found {
		return 0, manifestAddition{}, cmp.Or(err, ErrNotFound)
	}
	rec, err := unpackManifest(g.Manifest)
	return i, manifestAddition{packed: packed, size: rec.size, refs: rec.refs}, err
}

// A plannedUsage is what the earlier steps of a plan add to a repository and to its namespace. For a command, it is the
// zero value.
type plannedUsage struct{ repo, space plannedSum }

// under returns the sum that a quota limits.
func (u plannedUsage) under(q quotaRecord) plannedSum {
	if q.Namespace != "" {
		return u.space
	}
	return u.repo
}

// A plannedSum is what the steps of a plan add to a repository or a namespace.
type plannedSum struct {
	ids                                  idSet // manifests and blobs
	bytes, tags, manifests, repositories int64
}

func (p plannedSum) clone() plannedSum {
	if p.ids = maps.Clone(p.ids); p.ids == nil {
		p.ids = idSet{}
	}
	return p
}

// addedTo returns the counts of u after the steps. It returns nil only if u is nil, and there is no step.
func (p plannedSum) addedTo(u *usageSum) *usageSum {
	if len(p.ids) == 0 {
		return u
	}

	sum := *cmp.Or(u, &usageSum{})
	sum.bytes += p.bytes
	sum.tags += p.tags
	sum.manifests += p.manifests
	sum.repositories += p.repositories
	return &sum
}

// missing is [usageSums.missing] after the steps.
func (p plannedSum) missing(s *usageSums, u *usageSum, i id, size int64, refs []id) int64 {
	if p.ids.has(i) {
		size = 0
	}
	if len(p.ids) > 0 {
		refs = slices.DeleteFunc(slices.Clone(refs), p.ids.has)
	}
	return s.missing(u, i, size, refs)
}

// add adds a step for manifest i. u is the sum without any step.
func (p *plannedSum) add(s *usageSums, u *usageSum, i id, a manifestAddition) {
	p.bytes += p.missing(s, u, i, a.size, a.refs)
	p.tags += int64(len(a.tags))
	if !p.ids.has(i) && !s.refers(u, i) {
		p.manifests++
	}

	p.ids.add(i)
	for _, ref := range a.refs {
		p.ids.add(ref)
	}
}
