package auth

import (
	"hash/fnv"
	"maps"
	"slices"
	"strings"

	"skerry.dev/skerry/meta"
)

// accountParts is the number of parts of an accountIndex.
const accountParts = 256

// An accountIndex has accounts by their names in lower case. Accounts with the same key are sorted by name. The index
// is immutable. It has many parts, so that a new account does not copy all others.
type accountIndex [accountParts]map[string][]meta.Account

// accountPlace returns the part and the key of a name.
func accountPlace(name string) (part uint32, key string) {
	key = strings.ToLower(name)
	h := fnv.New32a()
	_, _ = h.Write([]byte(key)) // never fails
	return h.Sum32() % accountParts, key
}

// getIgnoringCase returns the accounts that have a name in any letter case.
func (x *accountIndex) getIgnoringCase(name string) []meta.Account {
	part, key := accountPlace(name)
	return x[part][key]
}

// get returns the account with exactly this name.
func (x *accountIndex) get(name string) (meta.Account, bool) {
	for _, a := range x.getIgnoringCase(name) {
		if a.Name == name {
			return a, true
		}
	}
	return meta.Account{}, false
}

// secret returns the stored secret of an account, or "" if there is no such account.
func (x *accountIndex) secret(name string) string {
	a, _ := x.get(name)
	return a.Secret
}

// all iterates over the accounts, in no order.
func (x *accountIndex) all(yield func(meta.Account) bool) {
	for _, part := range x {
		for _, accounts := range part {
			for _, a := range accounts {
				if !yield(a) {
					return
				}
			}
		}
	}
}

// withReplaced returns an index without the accounts that are named, and with the fresh ones.
func (x *accountIndex) withReplaced(names []string, fresh []meta.Account) *accountIndex {
	next := *x
	var copied [accountParts]bool
	set := func(name string, accounts ...meta.Account) {
		part, key := accountPlace(name)
		if !copied[part] {
			next[part] = maps.Clone(x[part])
			copied[part] = true
		}
		if next[part] == nil {
			next[part] = map[string][]meta.Account{}
		}
		for _, other := range next[part][key] {
			if other.Name != name {
				accounts = append(accounts, other)
			}
		}
		slices.SortFunc(accounts, func(a, b meta.Account) int { return strings.Compare(a.Name, b.Name) })
		next[part][key] = accounts
		if len(accounts) == 0 {
			delete(next[part], key)
		}
	}
	for _, name := range names {
		set(name)
	}
	for _, a := range fresh {
		set(a.Name, a)
	}
	return &next
}

// OtherSpelling returns the name of an account that differs from name only in letter case, or "" if there is none.
func (a *Authority) OtherSpelling(name string) (string, error) {
	p, err := a.currentPolicy()
	if err != nil {
		return "", err
	}
	for _, other := range p.accounts.getIgnoringCase(name) {
		if other.Name != name {
			return other.Name, nil
		}
	}
	return "", nil
}
