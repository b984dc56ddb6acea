package console

import (
	"net/http"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/meta"
)

// An accountPage shows the effective permissions of a user, and has the form that changes the account. The form also
// sends the earlier values, so that it changes only what the administrator has changed.
type accountPage struct {
	account
	mistake

	Crumbs []crumb
	Add    textField
	Remove []option // the groups of the user
	Flags  []objectInput
}

// showAccount shows the page of a user. After a rejected form, m has the error.
func (v *visit) showAccount(name string, m mistake) error {
	all, err := v.Operator.Users(v.r.Context())
	if err != nil {
		return err
	}
	at := slices.IndexFunc(all, func(u api.User) bool { return u.Name == name })
	if at < 0 {
		return meta.ErrNotFound
	}
	form := v.r.PostForm
	p := accountPage{
		account: account{User: all[at]}, mistake: m, Crumbs: []crumb{{"Users", accountsRoot}, {"Edit", v.r.URL.Path}},
		Add: textField{Name: "add", Label: "Add to groups", Value: form.Get("add"), Hint: "Comma-separated"},
	}
	for _, group := range p.Groups {
		p.Remove = append(p.Remove, option{group, group, slices.Contains(form["remove"], group)})
	}
	p.Flags = []objectInput{
		v.checkbox("admin", "Administers the registry", p.Admin),
		v.checkbox("disabled", "Disabled: logins, sessions and personal tokens are rejected", p.Disabled),
	}
	if p.External {
		p.Flags = p.Flags[1:]
	}
	if p.May, err = v.permissionsOf(meta.SubjectUser, name); err != nil {
		return err
	}
	return v.show(m.status(), "account.html", name, "accounts", p)
}

// checkbox returns a checkbox with the stored value, or with the value that a rejected form has given it.
func (v *visit) checkbox(name, label string, stored bool) objectInput {
	in := objectInput{textField: textField{Name: name, Label: label}, Flag: true}
	if stored {
		in.Value, in.Was = "true", "true"
	}
	if v.toggled(name) != nil {
		in.Value = v.r.PostForm.Get(name)
	}
	return in
}

// toggled returns the new value of a checkbox, or nil if the user has not changed it.
func (v *visit) toggled(name string) *bool {
	now, was := v.r.PostForm.Get(name) != "", v.r.PostForm.Get(wasPrefix+name) != ""
	if now == was {
		return nil
	}
	return &now
}

func (v *visit) editAccount(name string) error {
	edited, err := v.control().EditUser(v.r.Context(), name, api.UserEdit{
		AddGroups: groupsIn(v.r.PostForm.Get("add")), RemoveGroups: v.r.PostForm["remove"],
		Admin: v.toggled("admin"), Disabled: v.toggled("disabled"),
	})
	if m, is := reasonOf(err); is {
		return v.showAccount(name, m)
	}
	if err != nil {
		return err
	}
	return v.accountEdited(name, edited)
}

// disableName disables a user who may have no account.
func (v *visit) disableName(name string) error {
	edited, err := v.control().EditUser(v.r.Context(), name, api.UserEdit{
		Disabled: new(true), External: v.r.PostForm.Has("external"),
	})
	if m, is := reasonOf(err); is {
		if m.code == http.StatusNotFound {
			m.Error = "The registry does not know this name. Check its spelling."
		}
		return v.accounts(accountForm{Disable: disableForm{m, name}}, nil)
	}
	if err != nil {
		return err
	}
	return v.accountEdited(name, edited)
}

func (v *visit) accountEdited(name string, edited api.UserEdited) error {
	title := "The user " + name + " was changed."
	if !edited.Changed {
		title = "The user " + name + " is unchanged."
	}
	return v.accountChanged(title, edited.Revoked, edited.Warnings)
}

// accountChanged shows the list of users with the result of a change. It never shortens the credentials that remain.
func (v *visit) accountChanged(title string, revoked, remaining []string) error {
	r := result{Sign: "ok", Title: title, Lines: slices.Concat(revoked, remaining)}
	if len(remaining) > 0 {
		r.Sign = "warn"
	}
	all := append(v.warnings(), r.Lines...)
	if len(all) <= linesMax && !slices.ContainsFunc(all, func(line string) bool { return len(line) > lineMax }) {
		return v.done(accountsRoot, r)
	}
	v.shown = &result{Sign: "warn", Title: title, Lines: all}
	return v.accounts(accountForm{}, nil)
}

// groupsIn splits a list of groups at its commas. A name can have spaces.
func groupsIn(text string) (groups []string) {
	for group := range strings.SplitSeq(text, ",") {
		if group = strings.TrimSpace(group); group != "" {
			groups = append(groups, group)
		}
	}
	return groups
}
