package ldap

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	goldap "github.com/go-ldap/ldap/v3"
)

const (
	// activeDirectory is the capability by which Active Directory and Samba make themselves known.
	activeDirectory = "1.2.840.113556.1.4.800"
	anything        = "(objectClass=*)"
	// batchMax is how many entries one search asks for. Servers allow at least 500.
	batchMax = 50
	// namesakesMax limits a search for one name. Two entries show that it is ambiguous, and each may have a copy.
	namesakesMax = 4
)

// A Session is a connection with the registry's own account. Only one goroutine may use it.
type Session struct {
	cfg     Config // with the defaults of the directory
	conn    *conn
	server  string
	used    time.Time
	windows bool // the directory is an Active Directory

	top           string // the naming context with the users
	configuration string // the naming context in which Active Directory lists its domains

	// These caches last for one call of [Client.Do].
	bySID  map[string]*group   // nil for a SID that is no group that counts
	byName map[string][]string // the DNs of the groups with a name
}

// begin finds out the kind of the directory, and logs in.
func (s *Session) begin(ctx context.Context, guard *lockoutGuard, done func(step, text string)) error {
	about, early := s.readRoot() // some servers answer only after a login
	if early == nil {
		done("directory", about)
	} else if s.conn.ldap.IsClosing() {
		return early
	}
	if err := s.login(ctx, guard); err != nil {
		return err
	}
	done("bind", cmp.Or(s.cfg.BindDN, "anonymous")+": accepted")
	if early == nil {
		return nil
	}
	about, err := s.readRoot()
	if errors.Is(err, errNoRoot) && s.cfg.Base != "" {
		about, err = s.complete(&goldap.Entry{}), nil
	}
	if err == nil {
		done("directory", about)
	}
	return err
}

func (s *Session) login(ctx context.Context, guard *lockoutGuard) error {
	c := s.cfg
	if c.BindDN == "" {
		return nil
	}
	var err error = Wrong
	if Sendable(c.BindPassword) {
		err = guard.bind(ctx, s)
	}
	var denial Denial
	if !errors.As(err, &denial) {
		return err
	}
	remedy := "change it, and update secret/" + c.Secret
	switch denial {
	case Wrong:
		denial = "wrong name or password"
		remedy = "correct spec.bindDN, or the password in secret/" + c.Secret +
			"; this node sends the same password again after an hour, or for skerry user test"
	case Locked, Disabled, Expired, NotAllowed:
		remedy = "allow the account again in the directory, or set another spec.bindDN"
	case PasswordExpired, MustChange:
	case Rejected: // no wrong password, so another server can be tried
		return fmt.Errorf("the login of %s in %s is %s; look at the log of the server", c.BindDN, c.Name, err.Error())
	}
	return fmt.Errorf("%s %w %s: %s; %s", c.Name, ErrRefused, c.BindDN, string(denial), remedy)
}

var errNoRoot = errors.New("set the base in spec.url, such as ldaps://HOST/dc=example")

// readRoot reads the entry in which a server describes itself, and sets the defaults. It returns a description.
func (s *Session) readRoot() (about string, err error) {
	found, err := s.request("", goldap.ScopeBaseObject, anything, 1,
		"defaultNamingContext", "namingContexts", "configurationNamingContext", "supportedCapabilities")
	if err != nil {
		if err = s.cfg.explain(s.conn, "to describe itself", err); errors.Is(err, ErrAway) {
			return "", err
		}
	}
	if len(found) == 0 || len(values(found[0], "namingContexts")) == 0 {
		return "", fmt.Errorf("%s does not name its base; %w", s.cfg.Name, errNoRoot)
	}
	return s.complete(found[0]), nil
}

// complete sets the defaults that depend on the directory, and returns a description.
func (s *Session) complete(root *goldap.Entry) (about string) {
	c := &s.cfg
	contexts := append(values(root, "defaultNamingContext"), values(root, "namingContexts")...)
	top := c.Base
	if i := slices.IndexFunc(contexts, func(dn string) bool { return c.Base == "" || isBelow(c.Base, dn) }); i >= 0 {
		top = contexts[i]
	}
	c.Base = cmp.Or(c.Base, top)
	c.GroupsBase = cmp.Or(c.GroupsBase, top)
	s.top = top
	s.configuration = value(root, "configurationNamingContext")
	about = "LDAP"
	name := "uid"
	ids := []string{"entryUUID", "nsUniqueId"}
	if s.windows = slices.Contains(values(root, "supportedCapabilities"), activeDirectory); s.windows {
		about = "Active Directory"
		name = "sAMAccountName"
		ids = []string{"objectGUID"}
		c.Filter = "(objectClass=user)(!(objectClass=computer))" + c.Filter
		c.GroupsFilter = "(objectClass=group)" + c.GroupsFilter
	}
	c.Attribute = cmp.Or(c.Attribute, name)
	c.GroupsFilter = cmp.Or(c.GroupsFilter, anyOf("objectClass",
		"groupOfNames", "groupOfUniqueNames", "posixGroup", "groupOfMembers", "groupOfURLs", "group"))
	if len(c.IDs) == 0 {
		c.IDs = ids
	}
	if len(c.Usernames) == 0 {
		c.Usernames = []string{name}
	}
	return about + ", " + c.Base
}

// request runs a search. If there are more than most entries, it returns some of them, and an error.
func (s *Session) request(base string, scope int, filter string, most int, attributes ...string) (
	found []*goldap.Entry, err error,
) {
	err = s.conn.do(func() error {
		result, err := s.conn.ldap.Search(goldap.NewSearchRequest(base, scope, goldap.NeverDerefAliases, most, 0, false,
			filter, attributes, nil))
		if result != nil {
			found = result.Entries
		}
		return err
	})
	return found, err
}

// errTruncated is wrapped by the error for a search with more results than the server allows.
var errTruncated = errors.New("raise the size limit of the server")

// failed returns the error for a search below base. field is the setting that has the base.
func (s *Session) failed(err error, base, field string) error {
	c := s.cfg
	switch {
	case c.BindDN == "" && goldap.IsErrorAnyOf(err, goldap.LDAPResultOperationsError,
		goldap.LDAPResultInsufficientAccessRights, goldap.LDAPResultUnwillingToPerform):
		return fmt.Errorf("%s rejects an anonymous search (%s); set spec.bindDN (--bind-dn)", c.Name, describeResponse(err))
	case goldap.IsErrorAnyOf(err, goldap.LDAPResultNoSuchObject, goldap.LDAPResultReferral):
		return fmt.Errorf("%s has no entry %s, or hides it from %s; correct the base in %s, or spec.bindDN", c.Name, base,
			cmp.Or(c.BindDN, "anonymous searches"), field)
	case goldap.IsErrorAnyOf(err, goldap.LDAPResultSizeLimitExceeded, goldap.LDAPResultAdminLimitExceeded):
		return fmt.Errorf("%s cuts the search below %s short; narrow %s, or %w", c.Name, base, field, errTruncated)
	}
	return c.explain(s.conn, "the search below "+base, err)
}

// Probe returns an error unless the bases of users and groups can be searched.
func (s *Session) Probe() error {
	for _, base := range [][2]string{{s.cfg.Base, "spec.url"}, {s.cfg.GroupsBase, "spec.groupsQuery"}} {
		if _, err := s.request(base[0], goldap.ScopeBaseObject, anything, 1, "1.1"); err != nil {
			return s.failed(err, base[0], base[1])
		}
	}
	return nil
}

// anyOf returns a filter for the entries that have one of the values in an attribute.
func anyOf(attribute string, wanted ...string) string {
	var b strings.Builder
	for _, v := range wanted {
		b.WriteString("(" + attribute + "=" + goldap.EscapeFilter(v) + ")")
	}
	return "(|" + b.String() + ")"
}

// values returns the values of an attribute that are not empty.
func values(e *goldap.Entry, attribute string) []string {
	all := slices.Clone(e.GetEqualFoldAttributeValues(attribute))
	return slices.DeleteFunc(all, func(v string) bool { return v == "" })
}

// value returns a value of the first attribute that has one, or "". Of several values it takes the smallest, because
// their order can change.
func value(e *goldap.Entry, attributes ...string) string {
	for _, a := range attributes {
		if all := values(e, a); len(all) > 0 {
			return slices.Min(all)
		}
	}
	return ""
}

// isBelow reports whether dn is base or an entry below it.
func isBelow(dn, base string) bool {
	d, err := goldap.ParseDN(dn)
	b, err2 := goldap.ParseDN(base)
	return err == nil && err2 == nil && (b.EqualFold(d) || b.AncestorOfFold(d))
}

// ownName returns ann for uid=ann,dc=example, or "" if dn is malformed.
func ownName(dn string) string {
	parsed, err := goldap.ParseDN(dn)
	if err != nil || len(parsed.RDNs) == 0 || len(parsed.RDNs[0].Attributes) == 0 {
		return ""
	}
	return parsed.RDNs[0].Attributes[0].Value
}

func containsFold(all []string, text string) bool {
	return slices.ContainsFunc(all, func(other string) bool { return strings.EqualFold(other, text) })
}

// originals takes the entries that were found for one name or ID, and removes FreeIPA's copies below cn=compat. If
// there are no other entries, it keeps them.
func (s *Session) originals(found []*goldap.Entry) []*goldap.Entry {
	if len(found) < 2 {
		return found
	}
	rest := slices.DeleteFunc(slices.Clone(found), func(e *goldap.Entry) bool { return isBelow(e.DN, "cn=compat,"+s.top) })
	if len(rest) == 0 {
		return found
	}
	return rest
}
