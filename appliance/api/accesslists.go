package api

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"skerry.dev/skerry/appliance/api/outcome"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/names"
	"skerry.dev/skerry/meta"
)

// RoleAdministrator stands for the administrator flag of an account in an [Access]. It cannot be granted or revoked.
const RoleAdministrator = "administrator"

// An Access is a granted role. In the list for a repository or a namespace, it also has the effect of the role there,
// and each account with the administrator flag has an entry with the role "administrator".
type Access struct {
	Grant

	Allows []string `json:"allows,omitempty"` // pull, push and delete, as far as the subject gets them from the role now
	// State is disabled, suspended or expired if the subject cannot log in. It is unknown for a user without an account.
	State   string        `json:"state,omitempty"`
	Owner   string        `json:"owner,omitempty"`   // the user whose permissions limit a personal token
	Members []GroupMember `json:"members,omitempty"` // the accounts in a local group

	MayRevoke bool `json:"mayRevoke,omitempty"` // the caller may revoke the role
	MayChange bool `json:"mayChange,omitempty"` // the caller may also grant the subject a role in its place
}

// A GroupMember is an account in a local group.
type GroupMember struct {
	Name  string `json:"name"`            // the name of the user
	State string `json:"state,omitempty"` // disabled or suspended; absent if the user can log in
}

// Note returns the state and the kind of the subject in words, or "" if the name says all.
func (a Access) Note() string {
	var kind string
	switch isGroup := a.Kind == meta.SubjectGroup; {
	case a.Owner != "":
		kind = "personal token of " + a.Owner
	case isGroup && a.Subject == auth.GroupUnauthenticated:
		kind = "everybody, even without a login"
	case isGroup && a.Subject == auth.GroupAuthenticated:
		kind = "all users and tokens"
	case isGroup && len(a.Members) == 0 && len(a.Allows) > 0:
		kind = "no local members"
	}
	return strings.Trim(a.State+", "+kind, ", ")
}

// IsAccessList reports whether a path is that of a list which warns of the items that its reader may not see (I15).
func IsAccessList(path string) bool { return path == grantsPath || path == tokensPath }

// AppliesTo reports whether a role applies to a repository, or to a repository of a namespace. Each applies to "".
func (g Grant) AppliesTo(on meta.RepoName) bool { return on == "" || auth.MayOverlap(g.On, string(on)) }

// listGrants lists the roles on a name as it is written, and those on the repository that it means.
func (h *handler) listGrants(r *http.Request, o DelegateOperator) ([]Access, error) {
	ctx, name := r.Context(), r.URL.Query().Get("on")
	written, local := name, name
	if err := cmp.Or(h.resolve(r, names.List, &written), h.resolve(r, names.Read, &local)); err != nil {
		return nil, err
	}
	on, err := meta.ParseRepoName(local)
	if name != "" && err != nil {
		return nil, fmt.Errorf("%w: %.300q is not the name of a repository or a namespace", ErrInvalid, name)
	}

	list, notes, err := o.Access(ctx, on)
	outcome.Warn(ctx, notes...)
	if err != nil || written == local {
		return list, err
	}

	grants, err := o.Grants(ctx)
	for _, g := range grants {
		if g.AppliesTo(meta.RepoName(written)) && !g.AppliesTo(on) {
			list = append(list, Access{Grant: g})
		}
	}
	return list, err
}

func listTokens(ctx context.Context, o DelegateOperator) ([]Token, error) {
	notes, err := o.OmittedTokens(ctx)
	if err != nil {
		return nil, err
	}
	outcome.Warn(ctx, notes...)
	return o.Tokens(ctx)
}

// Grants is [AccessOperator.Grants]. It drops the warnings about omitted roles.
func (c *Client) Grants(ctx context.Context) ([]Grant, error) {
	return fetch[[]Grant](outcome.WithWarnings(ctx), c, http.MethodGet, grantsPath, nil)
}

// Access is [DelegateOperator.Access]. The notes are warnings.
func (c *Client) Access(ctx context.Context, on string) ([]Access, error) {
	path := grantsPath
	if on != "" {
		path += "?on=" + url.QueryEscape(on)
	}
	return fetch[[]Access](ctx, c, http.MethodGet, path, nil)
}
