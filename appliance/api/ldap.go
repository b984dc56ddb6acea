package api

import (
	"context"
	"net/http"
	"net/url"
	"time"
)

// LDAPStatus is the state of a directory, as the responding node sees it.
type LDAPStatus struct {
	Name     string    `json:"name"`               // the name of the directory
	Problem  string    `json:"problem,omitempty"`  // why the last request failed; absent if it succeeded
	Since    time.Time `json:"since,omitzero"`     // when the present series of failures began
	Away     bool      `json:"away"`               // the directory is unreachable; only remembered logins work
	Refused  bool      `json:"refused"`            // the directory refuses the registry's own account
	Insecure bool      `json:"insecure"`           // passwords cross the network in clear text
	Findings []string  `json:"findings,omitempty"` // the problems from the last comparison with the accounts

	Remembered int       `json:"remembered"`     // the number of logins that work on this node during an outage
	Until      time.Time `json:"until,omitzero"` // when the last remembered login expires
}

// An LDAPTest asks for a test of a directory. The registry stores nothing of it.
type LDAPTest struct {
	User     string `json:"-"`                  // if empty, only the connection is tested
	Password string `json:"password,omitempty"` // the user's password; if empty, it is not tested

	Document     string `json:"document,omitempty"`     // the object to test; if empty, the stored objects
	BindPassword string `json:"bindPassword,omitempty"` // replaces the Secret that Document names
	CA           string `json:"ca,omitempty"`           // replaces the ConfigMap that Document names
}

// An LDAPReport is the result of an [LDAPTest].
type LDAPReport struct {
	Directory string     `json:"directory"`          // the name of the tested directory
	Steps     []LDAPStep `json:"steps"`              // the steps that have succeeded
	Failed    string     `json:"failed,omitempty"`   // the step that has failed
	Problem   string     `json:"problem,omitempty"`  // why the step has failed, and the remedy
	Warnings  []string   `json:"warnings,omitempty"` // about settings or roles that may be wrong

	Account  string  `json:"account,omitempty"` // the name that the user has, or would have, in the registry
	Accepted bool    `json:"accepted"`          // the directory has accepted the password
	Admin    bool    `json:"admin"`             // the account has the administrator flag
	Roles    []Grant `json:"roles,omitempty"`   // the roles that the user would have
}

// An LDAPStep is a step of a login that has succeeded.
type LDAPStep struct {
	Name         string `json:"name"`         // such as search, groups or password
	Text         string `json:"text"`         // what the step has found, for people
	Milliseconds int64  `json:"milliseconds"` // the duration of the step
}

// LDAPLeft lists the users that were suspended, because an administrator has confirmed that they have left.
type LDAPLeft struct {
	Users []string `json:"users"` // the names of the suspended users
}

const (
	ldapPath     = Prefix + "/ldap"
	ldapTestPath = ldapPath + "/test"
)

func (h *handler) ldapRoutes() []route {
	return []route{
		h.forAdmins("POST "+ldapTestPath, "Test a directory, and the login of one of its users",
			answer(func(r *http.Request, _ string, q LDAPTest) (LDAPReport, error) {
				q.User = r.URL.Query().Get("user")
				return h.Operator.TestLDAP(r.Context(), q)
			}), parameter{"user", "the name with which the user logs in"}),
		h.forAdmins("PUT "+usersPath+"/{name}/ldap", "Let a directory check the password of a user",
			answer(func(r *http.Request, actor string, _ noBody) (noBody, error) {
				return noBody{}, h.Operator.SetLDAP(r.Context(), r.PathValue("name"), r.URL.Query().Get("directory"), actor)
			}), parameter{"directory", "the name of the directory"}),
		h.forAdmins("POST "+ldapPath+"/{name}/confirm-left", "Suspend the missing users of a directory",
			answer(func(r *http.Request, _ string, _ noBody) (LDAPLeft, error) {
				return h.Operator.ConfirmLeft(r.Context(), r.PathValue("name"))
			})),
	}
}

// TestLDAP is [AccessOperator.TestLDAP].
func (c *Client) TestLDAP(ctx context.Context, q LDAPTest) (LDAPReport, error) {
	return fetch[LDAPReport](ctx, c, http.MethodPost, ldapTestPath+"?"+url.Values{"user": {q.User}}.Encode(), q)
}

// SetLDAP is [AccessOperator.SetLDAP].
func (c *Client) SetLDAP(ctx context.Context, name, directory string) error {
	path := usersPath + "/" + url.PathEscape(name) + "/ldap?" + url.Values{"directory": {directory}}.Encode()
	return c.call(ctx, http.MethodPut, path, nil, nil)
}

// ConfirmLeft is [AccessOperator.ConfirmLeft].
func (c *Client) ConfirmLeft(ctx context.Context, directory string) (LDAPLeft, error) {
	return fetch[LDAPLeft](ctx, c, http.MethodPost, ldapPath+"/"+url.PathEscape(directory)+"/confirm-left", nil)
}
