package access

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
)

// Views lets everybody who may pull read what the registry holds, through the control API on the public address. The
// viewer sees the repositories that it may pull from.
func (a *Control) Views(r *http.Request) (api.Viewer, error) {
	p, err := a.Authority.AuthenticateCurrent(r)
	if errors.Is(err, auth.ErrNoCredentials) && p != nil && p.Allow(r.Context(), auth.Catalog, "") == nil {
		err = nil // everybody may pull something
	}
	if err != nil {
		return api.Viewer{}, refusal(err)
	}
	return Viewer(r.Context(), p), nil
}

// Viewer returns what a principal may see.
func Viewer(ctx context.Context, p *auth.Principal) api.Viewer {
	return api.Viewer{
		Admin: p.Allow(ctx, auth.Administer, "") == nil, Anonymous: p.Anonymous(),
		MayPull: func(ctx context.Context, repo meta.RepoName) (bool, error) {
			err := p.Allow(ctx, auth.Pull, string(repo))
			switch {
			case err == nil:
				return true, nil
			case errors.Is(err, auth.ErrUnavailable) && p.Method == auth.MethodKubernetes:
				return false, fmt.Errorf("%w: %w", api.ErrUnsure, err)
			case ctx.Err() != nil:
				return false, ctx.Err()
			}
			return false, nil
		},
	}
}

// ViewLocal lets the owner of the data directory see everything.
func ViewLocal(*http.Request) (api.Viewer, error) { return api.Viewer{Admin: true}, nil }
