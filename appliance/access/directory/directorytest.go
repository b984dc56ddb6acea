package directory

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/auth/ldap"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// CheckObject returns an error if a directory must not be stored. It accepts all other kinds. oidcPrefix is the prefix
// of the groups of the OIDC issuer.
func CheckObject(db *meta.DB, oidcPrefix string, doc resource.Document) error {
	spec, is := doc.LDAP()
	if !is {
		return nil
	}
	_, err := ldap.New(ldap.Config{
		Base: spec.Base, Filter: spec.Filter, GroupsBase: spec.GroupsBase, GroupsFilter: spec.GroupsFilter,
	})
	if err != nil {
		return err
	}
	const remedy = "so the groups of the directory would get their roles; choose another name"
	if _, is := auth.DirectoryGroup(spec.Name, oidcPrefix); is {
		return fmt.Errorf("metadata.name: the groups of the OIDC issuer start with %s (oidc-groups-prefix), %s",
			oidcPrefix, remedy)
	}
	accounts, err := db.Accounts()
	for _, a := range accounts {
		m, _ := auth.MemberOf(a)
		for _, g := range a.Groups {
			if _, is := auth.DirectoryGroup(spec.Name, g); is && m.Directory != spec.Name {
				return fmt.Errorf("metadata.name: local groups start with it, such as %s of the account %s, %s", g, a.Name,
					remedy)
			}
		}
	}
	return err
}

// Test goes through the steps of a login, and stores nothing. doc is the directory to test, or nil for those that
// exist.
func (d *Directories) Test(ctx context.Context, q api.LDAPTest, doc *resource.Document) (r api.LDAPReport, err error) {
	all := d.current()
	candidates := all.all
	if doc != nil {
		spec, _ := doc.LDAP()
		settings, missing := d.clientConfig(spec, q.BindPassword, []byte(q.CA))
		p := d.newProvider(spec, settings, missing, nil)
		defer p.retire()
		candidates = []*provider{p}
	} else if account, err := d.cfg.Meta.Account(q.User); err == nil {
		if m, _ := auth.MemberOf(account); all.byName(m.Directory) != nil {
			candidates = []*provider{all.byName(m.Directory)}
		}
	}
	switch {
	case len(candidates) == 0:
		return r, fmt.Errorf("%w: there is no directory; create one with skerry ldap create", api.ErrConflict)
	case q.User != "" && !isName(q.User):
		return r, fmt.Errorf("%w: %.255q is not a name of a user", api.ErrInvalid, q.User)
	}
	selected, err := selectByDomain(ctx, candidates, q.User)
	if err != nil {
		return api.LDAPReport{Steps: []api.LDAPStep{}, Failed: "domain", Problem: err.Error()}, nil
	}
	for _, p := range selected {
		t := directoryTest{p: p, q: q, set: all, last: time.Now(), report: api.LDAPReport{Directory: p.spec.Name}}
		err := t.run(ctx)
		if doc != nil && err == nil {
			err = t.warnOfUnclaimedRoles()
		}
		r = t.report
		if err != nil {
			r.Failed, r.Problem = t.next(), err.Error()
		}
		if !errors.Is(err, ldap.ErrNoUser) && !errors.As(err, new(otherDirectoryError)) {
			break
		}
	}
	return r, nil
}

// A directoryTest is the test of one directory.
type directoryTest struct {
	p      *provider
	q      api.LDAPTest
	set    *providerSet
	last   time.Time // when the last step ended
	report api.LDAPReport
	step   string // the step that runs, or "" during those of the connection
}

func (t *directoryTest) done(step, text string) {
	t.report.Steps = append(t.report.Steps, api.LDAPStep{
		Name: step, Text: text, Milliseconds: time.Since(t.last).Milliseconds(),
	})
	t.last = time.Now()
}

// next returns the step that has failed.
func (t *directoryTest) next() string {
	if t.step != "" {
		return t.step
	}
	for _, step := range []string{"connect", "bind"} {
		if !slices.ContainsFunc(t.report.Steps, func(s api.LDAPStep) bool { return s.Name == step }) {
			return step
		}
	}
	return "directory"
}

func (t *directoryTest) run(ctx context.Context) error {
	if t.p.client == nil {
		t.step = "settings"
		return t.p.lastFailure.Load().err
	}
	ctx, cancel := context.WithTimeout(ctx, 3*ldap.Patience)
	defer cancel()
	var e ldap.Entry
	err := t.p.client.Trace(ctx, t.done, func(s *ldap.Session) (err error) {
		t.step = "search"
		if err := s.Probe(); err != nil || t.q.User == "" {
			return err
		}
		if e, err = s.Find(strings.ToLower(t.q.User)); err != nil {
			return err
		}
		t.done(t.step, e.Match+": "+e.DN)
		t.step = "account"
		account, err := t.p.accountOf(ctx, e, t.set)
		if err != nil {
			return err
		}
		stored, err := t.p.d.cfg.Meta.AccessOf([]meta.Grantee{{Kind: meta.SubjectUser, Name: auth.FoldName(account.Name)}})
		if err != nil {
			return err
		}
		if auth.Disabled(account) || slices.ContainsFunc(stored.Bindings, meta.Binding.Disables) {
			return fmt.Errorf("%s is disabled in this registry; to undo that, run skerry user edit %s --enable",
				account.Name, plain.Command(account.Name))
		}
		t.step = "groups"
		return t.groups(s, e, account)
	})
	if err != nil || t.q.User == "" {
		return err
	}
	t.step = "password"
	return t.password(ctx, e)
}

// groups reads the groups of a user, and finds the roles.
func (t *directoryTest) groups(s *ldap.Session, e ldap.Entry, account meta.Account) error {
	text, err := describeGroups(s, e)
	if err != nil {
		return err
	}
	wanted, err := t.p.groupsWithRoles()
	if err != nil {
		return err
	}
	groups, err := groupsOf(s, e, wanted)
	if err != nil {
		return err
	}
	t.done(t.step, text)
	if t.report.Warnings, err = t.p.ambiguous(s, wanted); err != nil {
		return err
	}
	t.report.Warnings = append(t.report.Warnings, t.p.hiddenWarnings(e.Hidden)...)
	shared, err := s.SharedUIDs(e)
	if err != nil {
		return err
	}
	for _, uid := range shared {
		t.report.Warnings = append(t.report.Warnings,
			"the uid "+uid+" gives no groups, because another entry also has it; remove it from one of them")
	}
	groups = append(t.p.activeAccount(account, e, groups).Groups, auth.GroupAuthenticated)
	bindings, err := t.p.d.cfg.Meta.Bindings()
	for _, b := range bindings {
		if b.Kind == meta.SubjectUser && b.Subject == account.Name ||
			b.Kind == meta.SubjectGroup && slices.Contains(groups, b.Subject) {
			t.report.Roles = append(t.report.Roles, api.Grant(b))
		} else if b.Kind == meta.SubjectUser && strings.EqualFold(b.Subject, account.Name) {
			t.report.Warnings = append(t.report.Warnings, fmt.Sprintf("the role %s on %s is for %s, but the account is "+
				"called %s; grant it with --user %s", b.Role, b.On, b.Subject, account.Name, plain.Command(account.Name)))
		}
	}
	t.report.Account = account.Name
	t.report.Admin = account.Admin
	return err
}

// describeGroups returns the number of a user's groups, and the first names.
func describeGroups(s *ldap.Session, e ldap.Entry) (string, error) {
	const shownMax = 20
	names, tooMany, err := s.Groups(e)
	if tooMany {
		return "more than the server lists, so only those with roles were read", nil
	}
	text := fmt.Sprint(len(names), ", nested ones only by memberOf")
	if s.Nested() {
		text = fmt.Sprint(len(names), ", also nested ones")
	}
	if len(names) > shownMax {
		names = append(names[:shownMax], "…")
	}
	if len(names) > 0 {
		text += ": " + strings.Join(names, ", ")
	}
	return text, err
}

// warnOfUnclaimedRoles warns about the roles of names without an account. They may be meant for certificates or OIDC
// users, but the users of a new directory can take these names.
func (t *directoryTest) warnOfUnclaimedRoles() error {
	const shownMax = 20
	all, err := t.p.d.cfg.Meta.Access()
	var names []string
	for _, b := range slices.DeleteFunc(all.Bindings, meta.Binding.Disables) {
		if b.Kind == meta.SubjectUser && b.Subject == strings.ToLower(b.Subject) && !slices.Contains(names, b.Subject) &&
			b.Subject != t.report.Account && t.p.checkName(ldap.Entry{Name: b.Subject}, all.Accounts) == nil {
			if names = append(names, b.Subject); len(names) > shownMax {
				names[shownMax] = "…"
				break
			}
		}
	}
	if len(names) > 0 {
		t.report.Warnings = append(t.report.Warnings, fmt.Sprintf("users of %s with these names get the roles that the "+
			"names have already: %s; to keep a name for a certificate or an OIDC user, run skerry user create NAME",
			t.p.spec.Name, strings.Join(names, ", ")))
	}
	return err
}

// password checks the password, if the request has one. The limits on wrong passwords do not apply, because only
// administrators can test.
func (t *directoryTest) password(ctx context.Context, e ldap.Entry) (err error) {
	if t.q.Password != "" {
		err = t.p.client.Bind(ctx, e, t.q.Password)
	}
	denial := e.Left
	if denial == "" && errors.Is(err, ldap.Rejected) {
		return fmt.Errorf("%w; look at the log of the server", err)
	}
	if denial != "" || errors.As(err, &denial) {
		return errors.New(strings.Replace(denialMessage(denial, t.p.spec.Name), "your ", "the ", 1))
	}
	switch {
	case err != nil:
		return err
	case t.q.Password == "":
		t.done(t.step, "not tested")
	default:
		t.p.forgetWrongPasswords(e.ID)
		t.set.refusals.put(t.p.d.sum(strings.ToLower(t.q.User), t.q.Password), cachedRefusal{})
		t.report.Accepted = true
		t.done(t.step, "accepted")
	}
	return nil
}
