package auth

import (
	"slices"

	"skerry.dev/skerry/meta"
)

const (
	// groupBytesMax limits the names of groups in a token of this registry, so that its session fits into a cookie.
	groupBytesMax = 1500
	// groupSumLen is the length of a group's fingerprint in base64, so it has 42 bits. 200 of them fit into a cookie.
	groupSumLen = 7
)

// packGroups returns the groups that came with the credentials of who, for the claims of a token (ADR 145). If their
// names are too long, it keeps only the groups that have a role. If those are too long, it returns their fingerprints.
func (a *Authority) packGroups(who *Principal) (names []string, sums string) {
	if fitsToken(who.brought) {
		return who.brought, ""
	}
	for _, g := range who.grants {
		if slices.Contains(who.brought, g.group) && !slices.Contains(names, g.group) {
			names = append(names, g.group)
		}
	}
	if fitsToken(names) {
		return names, ""
	}
	var packed []byte
	for _, name := range names {
		packed = append(packed, a.groupSum(name)...)
	}
	return nil, string(packed)
}

func fitsToken(groups []string) bool {
	size := 0
	for _, name := range groups {
		size += len(name) + len(`"",`)
	}
	return size <= groupBytesMax
}

func (a *Authority) groupSum(name string) string {
	return a.signing.fingerprint("group " + name)[:groupSumLen]
}

// unpackGroups returns the groups in the claims of a token. A fingerprint counts only while its group has a role.
func (a *Authority) unpackGroups(p *policy, c claims) (groups []string) {
	if c.GroupSums == "" {
		return c.Groups
	}
	sums := map[string]bool{}
	for sum := range slices.Chunk([]byte(c.GroupSums), groupSumLen) {
		sums[string(sum)] = true
	}
	for s := range p.grants {
		if s.kind == meta.SubjectGroup && sums[a.groupSum(s.name)] {
			groups = append(groups, s.name)
		}
	}
	slices.Sort(groups)
	return groups
}
