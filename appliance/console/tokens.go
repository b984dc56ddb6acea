package console

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/meta"
)

const tokensRoot = root + "tokens/"

// A tokensPage lists the tokens that a user can give to command-line clients instead of a password.
type tokensPage struct {
	Own      string  // the prefix of the user's tokens; "" if the user has no account here
	Tokens   []robot // the user's own tokens
	Form     robotForm
	Made     *madeSecret
	Terminal bool // whether the user can get a token that expires with the session
	Cluster  bool // whether the user has a token of a Kubernetes cluster
}

// NameField returns the field for the name.
func (p tokensPage) NameField() textField {
	hint := "For example laptop. The token is then called " + p.Own + "laptop."
	return textField{"name", "Name", p.Form.Name, hint, true}
}

// FromCluster returns the login command for users of a Kubernetes cluster.
func (p tokensPage) FromCluster(host string) command {
	login := plain.Command("podman", "login", "-u", "unused", "--password-stdin", host)
	return command{"Log in with your OpenShift token", "oc whoami -t | " + login}
}

func (v *visit) tokensSection(rest string) error {
	if rest == "-/delete" {
		return v.deleteToken(v.r.URL.Query().Get("name"))
	}
	if rest != "" {
		return meta.ErrNotFound
	}
	return v.tokens(robotForm{}, nil)
}

func (v *visit) tokens(form robotForm, made *madeSecret) error {
	if !v.who.IsUser() { // a robot
		return api.ErrForbidden
	}
	p := tokensPage{
		Form: form, Made: made, Terminal: v.who.NeedsToken(), Cluster: v.who.Method == auth.MethodKubernetes,
	}
	if v.who.HasAccount() {
		p.Own = v.who.Name + "/"
		all, err := v.ownRobots()
		if err != nil {
			return err
		}
		p.Tokens = slices.DeleteFunc(all, func(r robot) bool { return !strings.HasPrefix(r.Name, p.Own) })
		p.Form.Role = cmp.Or(p.Form.Role, rolePull)
	}
	return v.show(form.status(), "tokens.html", "My tokens", "tokens", p)
}

// tokensForm handles the forms about the user's tokens.
func (v *visit) tokensForm(rest string) error {
	switch rest {
	case "-/new":
		return v.newToken()
	case "-/delete":
		return v.deleteToken(v.r.PostForm.Get("name"))
	case "-/terminal":
		return v.terminalToken()
	}
	return errMethod
}

func (v *visit) newToken() error {
	if !v.who.HasAccount() {
		return api.ErrForbidden
	}
	form, q, err := v.robotAsked()
	if err != nil {
		return err
	}
	own := v.who.Name + "/"
	name := own + strings.TrimPrefix(form.Name, own)
	secret, err := v.control().AddToken(v.r.Context(), name, q)
	if err != nil {
		var ok bool
		if form.mistake, ok = mistakeOf(err); !ok {
			return err
		}
		return v.tokens(form, nil)
	}
	return v.tokens(robotForm{}, v.made("The token "+name+" was created.", name, secret))
}

// terminalToken creates a token for a user who has no password here.
func (v *visit) terminalToken() error {
	secret, ends, err := v.Authority.TerminalToken(v.r)
	if err != nil {
		return err
	}
	return v.tokens(robotForm{}, v.made("This token is valid until "+clock(ends)+".", "token", secret))
}

// deleteToken asks whether to delete a token, and deletes it.
func (v *visit) deleteToken(name string) error {
	if !strings.HasPrefix(name, v.who.Name+"/") {
		return meta.ErrNotFound
	}
	if v.r.Method == http.MethodPost {
		if err := v.control().DeleteToken(v.r.Context(), name); err != nil {
			return err
		}
		return v.done(tokensRoot, result{Sign: "ok", Title: "The token " + name + " was deleted."})
	}
	r, err := v.ownRobot(name)
	if err != nil {
		return err
	}
	return v.ask("tokens", question{
		Crumbs: []crumb{{"My tokens", tokensRoot}, {"Delete", v.r.URL.Path}}, Title: "Delete the token " + name + "?",
		Warning: "This cannot be undone.", Button: "Delete token", Danger: true, Back: tokensRoot,
		Lines:  []string{"Programs that use it can no longer log in.", "Permissions: " + r.May.String() + "."},
		Hidden: []hidden{{"name", name}},
	})
}
