package console

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
)

const accountsRoot = root + "accounts/"

// An accountsPage lists the users with a password. Only administrators see it.
type accountsPage struct {
	Query    string
	Accounts []account
	Form     accountForm
	Made     *madeSecret // the secret that the submitted form has created, or nil
	Roles    []auth.Role
}

// Search returns the field that filters the list.
func (p accountsPage) Search() search { return search{p.Query, "Name or group"} }

// Says returns the number of listed accounts, as text.
func (p accountsPage) Says() string { return many(len(p.Accounts), "user", "users") }

// An account is a user with the effective permissions.
type account struct {
	api.User

	May permissions
}

// Login returns who checks the password of the account, and why the account is stopped.
func (a account) Login() string {
	if a.External {
		return "no account, disabled"
	}
	if a.Disabled {
		return cmp.Or(a.LDAP, "local") + ", disabled"
	}
	if a.Stopped != "" {
		return a.LDAP + ": " + a.Stopped
	}
	if a.Missing {
		return a.LDAP + ": missing, not suspended"
	}
	return cmp.Or(a.LDAP, "local")
}

// InGroups returns the groups of the account.
func (a account) InGroups() string { return strings.Join(a.Groups, ", ") }

// An accountForm creates an account.
type accountForm struct {
	mistake

	Name, Groups string
	Admin        bool

	Disable disableForm // the other form of the page
}

// A disableForm disables a name.
type disableForm struct {
	mistake

	Name string
}

// Field returns the field for the name.
func (f disableForm) Field() textField {
	return textField{Name: "user", Label: "Name", Value: f.Name, Required: true, Hint: "Such as oidc/dex:ann@example.org"}
}

// NameField returns the field for the name.
func (f accountForm) NameField() textField {
	return textField{Name: "name", Label: "Name", Value: f.Name, Required: true}
}

// GroupsField returns the field for the groups.
func (f accountForm) GroupsField() textField {
	return textField{Name: "groups", Label: "Groups", Value: f.Groups, Hint: "Comma-separated"}
}

func (v *visit) accountsSection(rest string) error {
	switch rest {
	case "":
		return v.accounts(accountForm{}, nil)
	case "-/edit":
		return v.showAccount(v.r.URL.Query().Get("name"), mistake{})
	case "-/delete":
		return v.deleteAccount(v.r.URL.Query().Get("name"))
	}
	return meta.ErrNotFound
}

func (v *visit) accounts(form accountForm, made *madeSecret) error {
	all, err := v.Operator.Users(v.r.Context())
	if err != nil {
		return err
	}
	p := accountsPage{Query: v.searched(v.r.URL.Query().Get("q")), Form: form, Made: made, Roles: auth.Roles()}
	found := func(name string) bool {
		return strings.Contains(strings.ToLower(name), strings.ToLower(p.Query))
	}
	for _, u := range all {
		if !found(u.Name) && !slices.ContainsFunc(u.Groups, found) {
			continue
		}
		a := account{User: u}
		if a.May, err = v.permissionsOf(meta.SubjectUser, u.Name); err != nil {
			return err
		}
		p.Accounts = append(p.Accounts, a)
	}
	return v.show(max(form.status(), form.Disable.status()), "accounts.html", "Users", "accounts", p)
}

// accountsForm handles the forms about accounts.
func (v *visit) accountsForm(rest string) error {
	name := strings.TrimSpace(v.r.PostForm.Get("name"))
	switch rest {
	case "-/new":
		return v.newAccount(name)
	case "-/edit":
		return v.editAccount(name)
	case "-/disable":
		return v.disableName(strings.TrimSpace(v.r.PostForm.Get("user")))
	case "-/password":
		secret, err := v.control().SetPassword(v.r.Context(), name, api.PasswordRequest{})
		if err != nil {
			return err
		}
		return v.accounts(accountForm{}, v.made("The user "+name+" has a new password.", name, secret))
	case "-/delete":
		return v.deleteAccount(name)
	}
	return errMethod
}

func (v *visit) newAccount(name string) error {
	form := accountForm{Name: name, Groups: v.r.PostForm.Get("groups"), Admin: v.r.PostForm.Has("admin")}
	q := api.UserRequest{Admin: form.Admin, Groups: groupsIn(form.Groups)}
	secret, err := v.control().AddUser(v.r.Context(), name, q)
	if err != nil {
		var ok bool
		if form.mistake, ok = mistakeOf(err); !ok {
			return err
		}
		return v.accounts(form, nil)
	}
	return v.accounts(accountForm{}, v.made("The user "+name+" was created.", name, secret))
}

// deleteAccount asks the user to type the name of an account, and then deletes the account.
func (v *visit) deleteAccount(name string) error {
	q := question{
		Crumbs: []crumb{{"Users", accountsRoot}, {"Delete", v.r.URL.Path}}, Title: "Delete the user " + name + "?",
		Warning: "This cannot be undone.",
		Lines:   []string{"The user's roles, personal tokens and join tokens are also deleted. Images are kept."},
		Label:   "Type the name to confirm", Typed: strings.TrimSpace(v.r.PostForm.Get("typed")), Button: "Delete user",
		Danger: true, Back: accountsRoot, Hidden: []hidden{{"name", name}},
	}
	users, err := v.Operator.Users(v.r.Context())
	if err != nil {
		return err
	}
	if slices.ContainsFunc(users, func(u api.User) bool { return u.Name == name && u.LDAP != "" }) {
		q.Lines = append(q.Lines, "The user can log in again if the directory allows it. "+
			"To prevent that, disable the user instead.")
	}
	if v.r.Method != http.MethodPost {
		return v.ask("accounts", q)
	}
	if q.Typed != name {
		q.Error = "The name is " + name + "."
		return v.ask("accounts", q)
	}
	deleted, err := v.control().DeleteUser(v.r.Context(), name)
	if err != nil {
		return v.askAgain("accounts", q, err)
	}
	return v.accountChanged("The user "+name+" was deleted.", deleted.Revoked, deleted.Warnings)
}
