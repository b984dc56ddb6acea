package harbor

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/meta"
)

// builtInAdmin is the first administrator, in both Harbor and Skerry.
const builtInAdmin = "admin"

const (
	viewerRole = "registry-viewer"
	pullerRole = "system:image-puller"
	pusherRole = "system:image-pusher"
	prunerRole = "system:image-pruner"
)

type binding struct {
	kind       meta.SubjectKind
	name, role string
}

func (t *translator) writeUsers() {
	mode := t.harbor.config.AuthMode.Value
	if mode != localLogin {
		t.omit("login by %q, with its filters and its group of administrators: set up the provider in Skerry", mode)
	}
	switch {
	case t.GroupProvider == "":
	case mode == ldapLogin:
		t.warn("Skerry can find more members of an LDAP group than Harbor, which reads only memberOf; check the groups")
	case mode == oidcLogin:
		t.warn("group roles are only right if Skerry uses Harbor's issuer and groups claim; Harbor's group filter is omitted")
	default:
		t.warn("--group-provider has no effect, because Harbor uses neither LDAP nor OIDC")
	}
	for _, u := range t.harbor.users {
		t.logins[strings.ToLower(u.Username)]++
	}
	for _, u := range sortedBy(t.harbor.users, func(u user) string { return u.Username }) {
		t.writeUser(u, mode)
	}
}

func (t *translator) writeUser(u user, mode string) {
	lower := strings.ToLower(u.Username)
	switch err := auth.CheckName(u.Username); {
	case mode != localLogin && mode != ldapLogin:
		t.omit("user %q: the name in Harbor need not be the name at the provider", u.Username)
		return
	case err != nil:
		t.omit("user %q: %v", u.Username, err)
		return
	case t.logins[lower] > 1:
		t.omit("user %q: logins ignore case, and another user has this name", u.Username)
		return
	case mode == ldapLogin:
		t.users[u.Username] = lower
	default:
		t.users[u.Username] = u.Username
		t.object(accessGroup, "User", u.Username)
	}
	if u.Admin {
		t.stricter("user %q is a system administrator in Harbor, but not here", u.Username)
	} else {
		t.Exact++
	}
}

// roleFor returns Skerry's role for one of Harbor's, or "".
func roleFor(id int) string {
	const projectAdmin, developer, guest, maintainer, limitedGuest = 1, 2, 3, 4, 5
	return map[int]string{
		projectAdmin: "registry-admin", maintainer: "registry-editor", developer: pusherRole,
		guest: viewerRole, limitedGuest: viewerRole,
	}[id]
}

func (t *translator) grantMembers(p project) {
	if !p.enabled("public") || t.grant(binding{meta.SubjectGroup, auth.GroupUnauthenticated, pullerRole}, p) {
		t.Exact++
	}
	for _, m := range sortedBy(p.members, func(m member) string { return fmt.Sprint(m.Type, m.Name, m.EntityID) }) {
		if m.Type != "u" || m.Name != builtInAdmin {
			t.grantMember(p, m)
		}
	}
}

func (t *translator) grantMember(p project, m member) {
	b, err := t.bindingOf(m)
	if err != nil {
		t.omit("role %q of %q on %s: %v", m.RoleName, m.Name, p.Name, err)
		return
	}
	losesDeletion := p.isProxy() && b.role != viewerRole && b.role != pusherRole
	if p.isProxy() { // Harbor accepts no push into a proxy project
		b.role = viewerRole
	}
	switch granted := t.grant(b, p); {
	case granted && losesDeletion:
		t.stricter("%q can only pull from the cache %s", m.Name, p.Name)
	case granted:
		t.Exact++
	}
}

func (t *translator) bindingOf(m member) (binding, error) {
	role := roleFor(m.Role)
	switch {
	case role == "":
		return binding{}, fmt.Errorf("the role %d is unknown", m.Role)
	case m.Type == "g":
		name, err := t.groupName(m.EntityID)
		return binding{meta.SubjectGroup, name, role}, err
	case m.Type != "u":
		return binding{}, fmt.Errorf("the type %q is unknown", m.Type)
	case t.users[m.Name] == "":
		return binding{}, errors.New("the user is omitted")
	}
	return binding{meta.SubjectUser, t.users[m.Name], role}, nil
}

func (t *translator) groupName(id int64) (name string, err error) {
	i := slices.IndexFunc(t.harbor.groups, func(g group) bool { return g.ID == id })
	if i < 0 {
		return "", errors.New("the group is not in Harbor's list")
	}
	switch g, mode := t.harbor.groups[i], t.harbor.config.AuthMode.Value; {
	case mode == ldapLogin && strings.Contains(g.DN, "="): // a plain name could match another group
		name = t.GroupProvider + ":" + g.DN
	case mode == oidcLogin && g.DN == "":
		name = "oidc/" + t.GroupProvider + ":" + g.Name
	default:
		return "", errors.New("the group is not from Harbor's LDAP directory or OIDC issuer")
	}
	if t.GroupProvider == "" {
		return "", errors.New("groups need --group-provider")
	}
	return name, auth.CheckGroup(name)
}

// grant is the only function that adds a role. If the project's roles are withheld, it returns false instead.
func (t *translator) grant(b binding, p project) bool {
	if t.withheld[p.Name] != "" {
		flag := "--" + strings.ToLower(string(b.kind)) + "=" + b.name
		t.omit("withheld role: %s", plain.Command("skerry", "role", "grant", b.role, flag, "--on", p.Name))
		return false
	}
	t.bindings[b] = append(t.bindings[b], p.Name)
	return true
}

// writeBindings writes one object for each subject and role, because the objects of a file are limited.
func (t *translator) writeBindings() {
	t.heading("Roles")
	for _, b := range sortedBy(slices.Collect(maps.Keys(t.bindings)), func(b binding) string { return fmt.Sprint(b) }) {
		spec := []string{fmt.Sprintf("subject: {kind: %s, name: %q}", b.kind, b.name), field("role", b.role), "repositories:"}
		for _, namespace := range slices.Compact(t.bindings[b]) {
			spec = append(spec, fmt.Sprintf("- %q", namespace))
		}
		t.object(accessGroup, "RoleBinding", "", spec...)
	}
}
