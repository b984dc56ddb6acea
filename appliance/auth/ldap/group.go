package ldap

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	goldap "github.com/go-ldap/ldap/v3"
)

// A group is an entry that Config.GroupsBase and Config.GroupsFilter select.
type group struct {
	dn    string
	names []string
}

func groupOf(raw *goldap.Entry) group {
	return group{raw.DN, append(values(raw, "sAMAccountName"), values(raw, "cn")...)}
}

// Groups returns the names of all groups of a user, sorted. If there are more than the server lists, tooMany is set
// instead.
func (s *Session) Groups(e Entry) (names []string, tooMany bool, err error) {
	all, err := s.groupsOf(e)
	if errors.Is(err, errTruncated) {
		return nil, true, nil
	}
	for _, g := range all {
		names = append(names, append(g.names, g.dn)[0])
	}
	slices.Sort(names)
	return slices.Compact(names), false, err
}

// Nested reports whether the groups of a user include the groups that these groups are in.
func (s *Session) Nested() bool { return s.windows }

// MemberOf returns those of the wanted groups that a user is in. A group is given by its name or by its DN, in any
// letter case. A name that several groups have counts for none of them.
func (s *Session) MemberOf(e Entry, wanted []string) (in []string, err error) {
	if len(wanted) == 0 {
		return nil, nil
	}
	all, err := s.groupsOf(e)
	if errors.Is(err, errTruncated) && !s.windows {
		all, err = s.groupsAmong(e, wanted)
	}
	if err != nil {
		return nil, err
	}
	for _, name := range wanted {
		if !slices.ContainsFunc(all, func(g group) bool { return g.hasName(name) }) {
			continue
		}
		dns, err := s.Named(name)
		if err != nil {
			return nil, err
		}
		if len(dns) == 1 && slices.ContainsFunc(all, func(g group) bool { return g.hasName(name) && sameDN(g.dn, dns[0]) }) {
			in = append(in, name)
		}
	}
	return in, nil
}

// hasName reports whether a role with this name may mean the group. A name in the form of a DN is only compared with
// the DN, because another group could have that text as its cn.
func (g group) hasName(name string) bool {
	if isDN(name) {
		return sameDN(g.dn, name)
	}
	return containsFold(g.names, name)
}

// Named returns the DNs of the groups with a name or a DN, but only the first few.
func (s *Session) Named(name string) (dns []string, err error) {
	if dns, known := s.byName[name]; known {
		return dns, nil
	}
	var found []*goldap.Entry
	if isDN(name) {
		found, err = s.groupAt(name, "")
	} else {
		filter := anyOf("cn", name)
		if s.windows {
			filter = "(|" + filter + anyOf("sAMAccountName", name) + ")"
		}
		found, err = s.groups(filter, namesakesMax)
		if found = s.originals(found); len(found) > 1 {
			err = nil // there may be more
		}
	}
	if err != nil {
		return nil, err
	}
	for _, f := range found {
		dns = append(dns, f.DN)
	}
	s.byName[name] = dns
	return dns, nil
}

// tokenGroups returns the groups of a user of Active Directory, with the nested ones and the primary one.
func (s *Session) tokenGroups(e Entry) (all []group, err error) {
	found, err := s.request(e.DN, goldap.ScopeBaseObject, anything, 1, "tokenGroups")
	if err != nil {
		return nil, s.failed(err, e.DN, "spec.url")
	}
	if len(found) == 0 || len(values(found[0], "tokenGroups")) == 0 { // each user has a primary group
		return nil, fmt.Errorf("%s does not show the groups of %s; add %s to the Windows Authorization Access Group",
			s.cfg.Name, e.DN, s.cfg.BindDN)
	}
	sids := values(found[0], "tokenGroups")
	unknown := slices.DeleteFunc(slices.Clone(sids), func(sid string) bool { _, known := s.bySID[sid]; return known })
	for batch := range slices.Chunk(unknown, batchMax) {
		if found, err = s.groups(anyOf("objectSid", batch...), 0); err != nil {
			return nil, err
		}
		for _, sid := range batch {
			s.bySID[sid] = nil
		}
		for _, f := range found {
			s.bySID[value(f, "objectSid")] = new(groupOf(f))
		}
	}
	for _, sid := range sids {
		if g := s.bySID[sid]; g != nil {
			all = append(all, *g)
		}
	}
	return all, nil
}

// groups returns the groups that count and match a filter.
func (s *Session) groups(filter string, most int) ([]*goldap.Entry, error) {
	found, err := s.request(s.cfg.GroupsBase, goldap.ScopeWholeSubtree, "(&"+s.cfg.GroupsFilter+filter+")", most,
		"cn", "sAMAccountName", "objectSid")
	if err != nil {
		err = s.failed(err, s.cfg.GroupsBase, "spec.groupsQuery")
	}
	return found, err
}

// groupAt returns the group with a DN, if there is one that counts and matches filter, which may be "".
func (s *Session) groupAt(dn, filter string) ([]*goldap.Entry, error) {
	if !isBelow(dn, s.cfg.GroupsBase) {
		return nil, nil
	}
	found, err := s.request(dn, goldap.ScopeBaseObject, "(&"+s.cfg.GroupsFilter+filter+")", 1, "cn", "sAMAccountName")
	if err == nil || goldap.IsErrorAnyOf(err, goldap.LDAPResultNoSuchObject, goldap.LDAPResultInvalidDNSyntax,
		goldap.LDAPResultReferral) {
		return found, nil
	}
	return nil, s.failed(err, dn, "spec.groupsQuery")
}

func isDN(name string) bool {
	if !strings.Contains(name, "=") { // a check calls this for each role and each group of each account
		return false
	}
	dn, err := goldap.ParseDN(name)
	return err == nil && len(dn.RDNs) > 1
}

func sameDN(a, b string) bool { return isBelow(a, b) && isBelow(b, a) }
