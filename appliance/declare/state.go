package declare

import (
	"errors"
	"slices"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/objects"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// A storedState has the records behind the views, by the names of the views, and the members of sets.
type storedState struct {
	accounts map[string]meta.Account
	tokens   map[string]meta.Token
	creators map[string]string // of the tokens, by their hashes; also of those that this sync has deleted
	bindings map[string]meta.Binding
	teams    map[string]api.Team
	rules    map[string]api.OwnedTagRule
	members  map[itemKey]setMember

	roles    map[resource.Subject][]meta.Binding
	disabled []string // names without an account

	revocations map[itemKey][]string // see readRevocations

	// A plan fills these.
	holders map[string]string         // the token that has a hash, or gets it
	revoked map[string]string         // the token that had a revoked hash, by its fingerprint
	gone    map[resource.Subject]bool // members that were deleted by hand, and stay deleted
	planned map[itemKey]bool          // the objects of the request
	admins  map[string]bool           // whether an account is an enabled administrator after the plan
	folded  map[string]string         // the spelling of each new user
}

func newStoredState() *storedState {
	return &storedState{
		accounts: map[string]meta.Account{}, tokens: map[string]meta.Token{}, bindings: map[string]meta.Binding{},
		teams: map[string]api.Team{}, rules: map[string]api.OwnedTagRule{}, roles: map[resource.Subject][]meta.Binding{},
		members: map[itemKey]setMember{}, revoked: map[string]string{}, revocations: map[itemKey][]string{},
		creators: map[string]string{},
	}
}

// readState reads the records of all views, and the members of the given kinds.
func (s *Syncer) readState(kinds ...string) (*storedState, error) {
	st := newStoredState()
	all, err := s.Meta.Access()
	if err != nil {
		return nil, err
	}
	st.add(all)
	teams, err := s.Access.Declared().Teams()
	if err != nil {
		return nil, err
	}
	for _, t := range teams {
		st.teams[t.Name] = t
	}
	rules, err := objects.ReadTagRules(s.Meta.DB)
	if err != nil {
		return nil, err
	}
	for _, rule := range slices.Backward(rules.All()) {
		st.rules[ruleName(rule)] = rule
	}
	st.members, err = readMembers(s.Meta.DB, kinds...)
	for k := range st.members {
		st.settle(k)
	}
	return st, err
}

func (st *storedState) add(all meta.Access) {
	for _, a := range all.Accounts {
		st.accounts[a.Name] = a
	}
	for _, t := range all.Tokens {
		st.tokens[t.Name] = t
		st.creators[auth.TokenHash(t)] = t.Actor
	}
	for _, b := range all.Bindings {
		if b.Disables() {
			st.disabled = append(st.disabled, b.Subject)
			continue
		}
		st.bindings[bindingName(b)] = b
		st.roles[subjectOf(b)] = append(st.roles[subjectOf(b)], b)
	}
}

// refresh reads a user or a token again, with its records. It ignores other kinds.
func (st *storedState) refresh(db *meta.DB, k itemKey) error {
	switch k.kind {
	case resource.UserKind:
		delete(st.accounts, k.name)
	case resource.TokenKind:
		delete(st.tokens, k.name)
	default:
		return nil
	}
	delete(st.roles, k.subject())
	all, err := db.AccessOf([]meta.Grantee{{Kind: k.subject().Kind, Name: k.name}})
	var m setMember
	if err := errors.Join(err, memberKind.Load(db, k.kind, fingerprint(k.name), &m)); err != nil {
		return err
	}
	st.add(all)
	var noted revocations
	if err := revocationsKind.Load(db, k.kind, fingerprint(k.name), &noted); err != nil {
		return err
	}
	st.members[k], st.revocations[k] = m, noted.Fingerprints
	st.settle(k)
	st.indexRevoked(k)
	return nil
}

// subject returns the key of a user or a token as the subject of roles.
func (k itemKey) subject() resource.Subject {
	return resource.Subject{Kind: meta.SubjectKind(k.kind), Name: k.name}
}

func subjectOf(b meta.Binding) resource.Subject {
	return resource.Subject{Kind: b.Kind, Name: b.Subject}
}

// hashOf returns the stored hash of a user or a token, or "" if there is none. A token that a sync has deleted in
// order to create it again still counts.
func (st *storedState) hashOf(k itemKey) string {
	if k.kind == resource.UserKind {
		return st.accounts[k.name].Secret
	}
	if t, exists := st.tokens[k.name]; exists {
		return t.Secret
	}
	if renewal := st.members[k].Renewal; renewal != nil {
		return renewal.Hash
	}
	return ""
}

// specOf returns the spec of a view with its hash. It returns nil if there is no such view, which is also the case for
// accounts of a directory, for personal tokens and for their roles.
func (st *storedState) specOf(k itemKey) any {
	switch k.kind {
	case resource.UserKind:
		if a, exists := st.accounts[k.name]; exists && directoryOf(a) == "" {
			return userSpec(a)
		}
	case resource.TokenKind:
		if t, exists := st.tokens[k.name]; exists && auth.OwnerOf(t) == "" {
			return tokenSpec(t)
		}
	case resource.RoleBindingKind:
		if b, exists := st.bindings[k.name]; exists && !st.isPersonalToken(subjectOf(b)) {
			return bindingSpec(b)
		}
	case resource.NamespaceKind:
		if t, exists := st.teams[k.name]; exists {
			return namespaceSpec(t)
		}
	case resource.TagRuleKind:
		if rule, exists := st.rules[k.name]; exists {
			return ruleSpec(rule)
		}
	}
	return nil
}

// isPersonalToken reports whether a subject is a personal token.
func (st *storedState) isPersonalToken(s resource.Subject) bool {
	return s.Kind == meta.SubjectToken && auth.OwnerOf(st.tokens[s.Name]) != ""
}

// directoryOf returns the LDAP directory of an account, or "" for a local one.
func directoryOf(a meta.Account) string {
	m, is := auth.MemberOf(a)
	if is && m.Directory == "" {
		return "unknown"
	}
	return m.Directory
}

func userSpec(a meta.Account) resource.UserSpec {
	spec := resource.UserSpec{PasswordHash: auth.ExportedPassword(a.Secret), Admin: a.Admin}
	spec.Groups = slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(a.Groups))), func(g string) bool {
		return g == auth.GroupDisabled
	})
	if auth.Disabled(a) {
		spec.Disabled = new(true)
	}
	return spec
}

func tokenSpec(t meta.Token) resource.TokenSpec {
	return resource.TokenSpec{SecretHash: t.Secret, Expires: resource.ExpiryText(t.Expires)}
}

func bindingSpec(b meta.Binding) resource.RoleBindingSpec {
	return resource.RoleBindingSpec{Role: b.Role, Subject: subjectOf(b), Repositories: resource.Patterns{b.On}}
}

func namespaceSpec(t api.Team) resource.NamespaceSpec {
	return resource.NamespaceSpec{Title: t.Title, Description: t.Description}
}

func ruleSpec(r api.OwnedTagRule) resource.TagRuleSpec {
	return resource.TagRuleSpec{Repositories: resource.Patterns{r.Repositories}, Tags: r.Tags, Except: r.Except}
}
