package api

import (
	"context"
	"net/http"
	"net/url"
	"time"
)

// LDAPStatus is the state of a directory, as the responding node sees it.
type LDAPStatus struct {
	Name     string    `json:"name"`
	Problem  string    `json:"problem,omitempty"`  // why the last request failed; absent if it succeeded
	Since    time.Time `json:"since,omitzero"`     // of the first failure in a row
	Away     bool      `json:"away"`               // only remembered logins work
	Refused  bool      `json:"refused"`            // the directory refuses the registry's own account
	Insecure bool      `json:"insecure"`           // passwords cross the network in clear text
	Findings []string  `json:"findings,omitempty"` // of the last comparison of the accounts with the directory

	Remembered int       `json:"remembered"`     // logins that work on this node while the directory is away
	Until      time.Time `json:"until,omitzero"` // when the last of them ends
}

// An LDAPTest asks for a test of a directory. The registry stores nothing of it.
type LDAPTest struct {
	User     string `json:"-"`                  // if empty, only the connection is tested
	Password string `json:"password,omitempty"` // if empty, the password of User is not tested

	Document     string `json:"document,omitempty"`     // the object to test; if empty, those that exist
	BindPassword string `json:"bindPassword,omitempty"` // in place of the Secret that Document names
	CA           string `json:"ca,omitempty"`           // in place of the ConfigMap that Document names
}

// An LDAPReport is the result of an [LDAPTest].
type LDAPReport struct {
	Directory string     `json:"directory"`
	Steps     []LDAPStep `json:"steps"`             // those that have succeeded
	Failed    string     `json:"failed,omitempty"`  // the step that has failed
	Problem   string     `json:"problem,omitempty"` // its cause, and the remedy
	Warnings  []string   `json:"warnings,omitempty"`

	Account  string  `json:"account,omitempty"` // the name that the user has, or would have, in the registry
	Accepted bool    `json:"accepted"`          // the directory has accepted the password
	Admin    bool    `json:"admin"`
	Roles    []Grant `json:"roles,omitempty"`
}

// An LDAPStep is a step of a login that has succeeded.
type LDAPStep struct {
	Name         string `json:"name"`
	Text         string `json:"text"`
	Milliseconds int64  `json:"milliseconds"`
}

// LDAPLeft lists the users that were suspended, because an administrator has confirmed that they have left.
type LDAPLeft struct {
	Users []string `json:"users"`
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
