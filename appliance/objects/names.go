package objects

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/names"
	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// NameFacts implements [names.Facts]. If the metadata is unreadable, a name stays as it was written.
type NameFacts struct {
	Meta    *meta.Store
	Objects interface {
		Effective() *Effective
		Ours(host string) bool
	}
}

// Names returns the facts on which the meaning of a name depends.
func (o *Objects) Names() names.Facts { return NameFacts{o.Meta, o} }

// Ours implements [names.Facts].
func (f NameFacts) Ours(host string) bool { return f.Objects.Ours(host) }

// Upstream implements [names.Facts].
func (f NameFacts) Upstream(name string) resource.Upstream {
	u, _ := f.Objects.Effective().Upstreams.Get(name)
	return u
}

// CacheOf prefers an object with that registry to an object with that name, which has its images from elsewhere.
func (f NameFacts) CacheOf(host string) resource.Upstream {
	for _, first := range f.Objects.Effective().Upstreams.Of(host).All() {
		return first
	}
	return f.Upstream(naming.Host(host))
}

// Upstreams implements [names.Facts].
func (f NameFacts) Upstreams() iter.Seq2[string, resource.Upstream] {
	return f.Objects.Effective().Upstreams.All()
}

// HasNamespace implements [names.Facts].
func (f NameFacts) HasNamespace(namespace string) bool {
	found, _, err := f.Meta.Repositories(namespace+"/", 1)
	return err != nil || len(found) > 0 && strings.HasPrefix(string(found[0]), namespace+"/")
}

// Stores implements [names.Facts].
func (f NameFacts) Stores(repo meta.RepoName) bool {
	is, err := f.Meta.IsListed(repo)
	return is || err != nil
}

// Knows implements [names.Facts].
func (f NameFacts) Knows(repo meta.RepoName) bool {
	if f.Stores(repo) {
		return true
	}
	deleted, err := f.Meta.Deleted(repo)
	return len(deleted) > 0 || err != nil && !meta.Absent(err)
}

// Twins implements [names.Facts].
func (f NameFacts) Twins(short, full meta.RepoName) names.Twins {
	twins, _ := f.ReadTwins(short, full) // the request reports the error when it reads its repository
	return twins
}

// ReadTwins is [NameFacts.Twins] with its error.
func (f NameFacts) ReadTwins(short, full meta.RepoName) (twins names.Twins, err error) {
	gate, gateErr := f.Meta.Gate()
	rules, rulesErr := f.Meta.TagRules()
	if err := cmp.Or(gateErr, rulesErr); err != nil {
		return names.Twins{RuleOnShort: true}, err
	}

	compare := func(onShort, onFull bool) {
		twins.RuleOnShort = twins.RuleOnShort || onShort && !onFull
		twins.RuleOnFull = twins.RuleOnFull || onFull && !onShort
	}
	compare(gate.Covers(short), gate.Covers(full))
	for _, r := range rules {
		compare(meta.MatchGlob(r.Repositories, string(short)), meta.MatchGlob(r.Repositories, string(full)))
	}

	twins.Stored = f.Stores(short)
	return twins, nil
}

// checkNames returns an error if a change gives an object a rule that misses the full name of an official image. old is
// the stored object, or nil. Its rules must not block other changes.
func (o *Objects) checkNames(k resource.Kind, old, next []byte) error {
	var field string
	var err error
	switch k.Name {
	case resource.ScannerKind:
		field, err = "spec.gate.repositories", o.checkGateNames(old, next)
	case resource.QuotaKind:
		field, err = "spec.repository", o.checkQuotaName(old, next)
	}

	if err != nil {
		return fmt.Errorf("%w: %s: %w", api.ErrInvalid, field, err)
	}
	return nil
}

func (o *Objects) checkGateNames(old, next []byte) error {
	before, _ := resource.ReadScanner(old) // a new object has no patterns yet
	after, err := resource.ReadScanner(next)
	if err != nil {
		return err
	}

	for _, pattern := range after.Gated() {
		if slices.Contains(before.Gated(), pattern) {
			continue
		}
		if err := names.CheckRule(o.Names(), pattern, after.Gated()...); err != nil {
			return err
		}
	}
	return nil
}

// checkQuotaName accepts a short name while pushes still go there.
func (o *Objects) checkQuotaName(old, next []byte) error {
	before, _ := resource.ReadQuota(old) // a new object has no repository yet
	after, err := resource.ReadQuota(next)
	if err != nil || after.Repository == before.Repository || o.Names().Stores(after.Repository) {
		return err
	}
	return names.CheckRule(o.Names(), string(after.Repository))
}
