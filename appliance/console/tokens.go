package console

import (
	"cmp"
	"net/url"
	"strings"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
)

const tokensRoot = root + "tokens/"

// A tokensPage lists the tokens that a user can give to command-line clients instead of a password.
type tokensPage struct {
	paging

	Own      string     // the prefix of the user's tokens; "" if the user has no account here
	Tokens   []robotRow // the user's own tokens
	Form     robotForm
	Made     *newSecretView
	Terminal bool // whether the user can get a token that expires with the session
	Cluster  bool // whether the user has a token of a Kubernetes cluster
}

// NameField returns the field for the name.
func (p tokensPage) NameField() textField {
	hint := "For example laptop. The token is then called " + p.Own + "laptop."
	return textField{"name", "Name", p.Form.Name, hint, true}
}

// FromCluster returns the login command for users of a Kubernetes cluster.
func (p tokensPage) FromCluster(at url.URL) shellCommand {
	login := clientCommand(at, "podman", "login", "-u", "unused", "--password-stdin", at.Host)
	return shellCommand{"Log in with your OpenShift token", "oc whoami -t | " + login}
}

func (pr *pageRequest) tokensSection(rest string) error {
	if rest == "-/delete" {
		return pr.deleteToken(pr.r.URL.Query().Get("name"))
	}
	if rest != "" {
		return meta.ErrNotFound
	}
	return pr.tokens(robotForm{}, nil)
}

func (pr *pageRequest) tokens(form robotForm, made *newSecretView) error {
	if !pr.who.IsUser() { // a robot
		return api.ErrForbidden
	}
	p := tokensPage{
		Form: form, Made: made, Terminal: pr.who.NeedsToken(), Cluster: pr.who.Method == auth.MethodKubernetes,
	}
	if pr.who.HasAccount() {
		p.Own = pr.who.Name + "/"
		var err error
		if p.Tokens, p.paging, err = pr.pageOfTokens(p.Own); err != nil {
			return err
		}
		p.Form.Role = cmp.Or(p.Form.Role, rolePull)
	}
	return pr.show(form.status(), "tokens.html", "My tokens", "tokens", p)
}

// tokensForm handles the forms about the user's tokens.
func (pr *pageRequest) tokensForm(rest string) error {
	switch rest {
	case "-/new":
		return pr.newToken()
	case "-/delete":
		return pr.deleteToken(pr.r.PostForm.Get("name"))
	case "-/terminal":
		return pr.terminalToken()
	}
	return errMethod
}

func (pr *pageRequest) newToken() error {
	if !pr.who.HasAccount() {
		return api.ErrForbidden
	}
	form, q, err := pr.parseRobotForm()
	if err != nil {
		return err
	}
	own := pr.who.Name + "/"
	name := own + strings.TrimPrefix(form.Name, own)
	secret, err := pr.apiClient().AddToken(pr.r.Context(), name, q)
	if err != nil {
		var ok bool
		if form.formError, ok = formErrorOf(err); !ok {
			return err
		}
		return pr.tokens(form, nil)
	}
	return pr.tokens(robotForm{}, pr.loginView("The token "+name+" was created.", name, secret))
}

// terminalToken creates a token for a user who has no password here.
func (pr *pageRequest) terminalToken() error {
	secret, ends, err := pr.Authority.TerminalToken(pr.r)
	if err != nil {
		return err
	}
	made := pr.secretView("This token is valid until "+clock(ends)+".", "token", secret, shownSecret{})
	return pr.tokens(robotForm{}, made)
}

// deleteToken asks whether to delete a token, and deletes it.
func (pr *pageRequest) deleteToken(name string) error {
	if !strings.HasPrefix(name, pr.who.Name+"/") {
		return meta.ErrNotFound
	}
	return pr.deleteListedToken("tokens", breadcrumb{"My tokens", tokensRoot}, name)
}
