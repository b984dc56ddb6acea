package ldap

import (
	"slices"
	"strconv"
	"strings"

	goldap "github.com/go-ldap/ldap/v3"
)

// groupsOf returns all groups of a user, or errTruncated.
func (s *Session) groupsOf(e Entry) ([]group, error) {
	if s.windows {
		return s.tokenGroups(e)
	}
	filter, err := s.membership(e)
	if err != nil {
		return nil, err
	}
	found, err := s.groups(filter, 0)
	if err != nil {
		return nil, err
	}
	return s.withComputed(found, values(e.raw, "memberOf"))
}

// groupsAmong is [Session.groupsOf] for a user with more groups than the server lists. It searches only for the wanted
// names and DNs.
func (s *Session) groupsAmong(e Entry, wanted []string) ([]group, error) {
	filter, err := s.membership(e)
	if err != nil {
		return nil, err
	}
	var found []*goldap.Entry
	var names, dns []string
	for _, name := range wanted {
		if isDN(name) {
			dns = append(dns, name)
		} else {
			names = append(names, name)
		}
	}
	for batch := range slices.Chunk(names, batchMax) {
		more, err := s.groups(anyOf("cn", batch...)+filter, 0)
		if err != nil {
			return nil, err
		}
		found = append(found, more...)
	}
	for _, dn := range dns {
		more, err := s.groupAt(dn, filter)
		if err != nil {
			return nil, err
		}
		found = append(found, more...)
		names = append(names, ownName(dn))
	}
	unwanted := func(dn string) bool { return !containsFold(names, ownName(dn)) }
	return s.withComputed(found, slices.DeleteFunc(values(e.raw, "memberOf"), unwanted))
}

// withComputed returns the groups in found and in memberOf, where a server may list dynamic and nested groups.
func (s *Session) withComputed(found []*goldap.Entry, memberOf []string) (all []group, err error) {
	for _, dn := range memberOf {
		if slices.ContainsFunc(found, func(f *goldap.Entry) bool { return strings.EqualFold(f.DN, dn) }) {
			continue
		}
		more, err := s.groupAt(dn, "")
		if err != nil {
			return nil, err
		}
		found = append(found, more...)
	}
	for _, f := range found {
		all = append(all, groupOf(f))
	}
	return all, nil
}

// membership returns a filter for the groups that list a user, and for the user's primary group (RFC 2307).
func (s *Session) membership(e Entry) (string, error) {
	filter := anyOf("member", e.DN) + anyOf("uniqueMember", e.DN)
	shared, err := s.SharedUIDs(e)
	if err != nil {
		return "", err
	}
	for _, uid := range values(e.raw, "uid") {
		if !slices.Contains(shared, uid) {
			filter += anyOf("memberUid", uid)
		}
	}
	gid := value(e.raw, "gidNumber")
	if _, err := strconv.ParseUint(gid, 10, 32); err == nil {
		filter += "(&(objectClass=posixGroup)" + anyOf("gidNumber", gid) + ")"
	}
	return "(|" + filter + ")", nil
}

// SharedUIDs returns those of a user's several uid values that another entry also has. They give no groups, because
// memberUid may mean the other person.
func (s *Session) SharedUIDs(e Entry) (shared []string, err error) {
	uids := values(e.raw, "uid")
	if len(uids) < 2 {
		return nil, nil
	}
	for _, uid := range uids {
		filter := anyOf("uid", uid)
		found, err := s.request(s.top, goldap.ScopeWholeSubtree, filter, namesakesMax, "1.1")
		if goldap.IsErrorAnyOf(err, goldap.LDAPResultNoSuchObject, goldap.LDAPResultInsufficientAccessRights) {
			found, err = s.request(s.cfg.Base, goldap.ScopeWholeSubtree, filter, namesakesMax, "1.1")
		}
		switch {
		case len(s.originals(found)) > 1:
			shared = append(shared, uid)
		case err != nil:
			return nil, s.failed(err, s.top, "spec.url")
		}
	}
	return shared, nil
}
