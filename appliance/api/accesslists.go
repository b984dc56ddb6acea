package api

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"

	"skerry.dev/skerry/appliance/api/outcome"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/names"
	"skerry.dev/skerry/meta"
)

// IsAccessList reports whether a path is that of a list which warns of the items that its reader may not see (I15).
func IsAccessList(path string) bool { return path == grantsPath || path == tokensPath }

// AppliesTo reports whether a role applies to a repository, or to a repository of a namespace. Each applies to "".
func (g Grant) AppliesTo(on meta.RepoName) bool { return on == "" || auth.MayOverlap(g.On, string(on)) }

// listGrants lists the roles on a name as it is written, and those on the repository that it means.
func (h *handler) listGrants(r *http.Request, o DelegateOperator) ([]Grant, error) {
	ctx, name := r.Context(), r.URL.Query().Get("on")
	written, local := name, name
	if err := cmp.Or(h.resolve(r, names.List, &written), h.resolve(r, names.Read, &local)); err != nil {
		return nil, err
	}
	on, err := meta.ParseRepoName(local)
	if name != "" && err != nil {
		return nil, fmt.Errorf("%w: %.300q is not the name of a repository or a namespace", ErrInvalid, name)
	}

	notes, err := o.OmittedGrants(ctx, on)
	if err != nil {
		return nil, err
	}
	outcome.Warn(ctx, notes...)

	grants, err := o.Grants(ctx)
	isOther := func(g Grant) bool { return !g.AppliesTo(on) && !g.AppliesTo(meta.RepoName(written)) }
	return slices.DeleteFunc(grants, isOther), err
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
	return c.GrantsOn(outcome.WithWarnings(ctx), "")
}

// GrantsOn returns the roles that apply to a repository or a namespace, or all roles for "". It warns of omitted ones.
func (c *Client) GrantsOn(ctx context.Context, on string) ([]Grant, error) {
	path := grantsPath
	if on != "" {
		path += "?on=" + url.QueryEscape(on)
	}
	return fetch[[]Grant](ctx, c, http.MethodGet, path, nil)
}
