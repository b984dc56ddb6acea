package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"

	"skerry.dev/skerry/appliance/names"
	"skerry.dev/skerry/meta"
)

const localNamePath = Prefix + "/images/name"

// A LocalName is the meaning of a name that a person has typed.
type LocalName struct {
	Name string `json:"name"` // the typed text, with the local name of its repository
}

// LocalName is [names.Typed.Local] for the repositories that the viewer may pull from. If facts is nil, the text stays.
func (v Viewer) LocalName(ctx context.Context, facts names.Facts, t names.Typed) (string, error) {
	if facts == nil {
		return t.Text, nil
	}

	var unsure error
	if v.MayPull != nil {
		t.Sees = func(repo meta.RepoName) bool {
			may, err := v.MayPull(ctx, repo)
			unsure = cmp.Or(unsure, err)
			return may
		}
	}

	local, err := t.Local(facts)
	if err != nil {
		return "", fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	return local, unsure
}

// resolveFor replaces typed names with their local names. Each route that takes a name must call it.
func (h *handler) resolveFor(r *http.Request, v Viewer, use names.Use, texts ...*string) error {
	for _, text := range texts {
		local, err := v.LocalName(r.Context(), h.Names, names.Typed{Text: *text, Use: use, Server: r.Host})
		if err != nil {
			return err
		}
		*text = local
	}
	return nil
}

// resolve is resolveFor for a route that has no viewer. It checks the credentials only if a name needs that.
func (h *handler) resolve(r *http.Request, use names.Use, texts ...*string) error {
	var viewer *Viewer
	mayPull := func(ctx context.Context, repo meta.RepoName) (bool, error) {
		if viewer == nil {
			v, err := h.View(r)
			if err != nil {
				return false, err
			}
			viewer = &v
		}
		if viewer.MayPull == nil {
			return true, nil
		}
		return viewer.MayPull(ctx, repo)
	}
	return h.resolveFor(r, Viewer{MayPull: mayPull}, use, texts...)
}

// resolveAll is resolve for a list.
func (h *handler) resolveAll(r *http.Request, use names.Use, texts []string) error {
	each := make([]*string, len(texts))
	for i := range texts {
		each[i] = &texts[i]
	}
	return h.resolve(r, use, each...)
}

// repositoryIn returns the repository that the parameter repository means.
func (h *handler) repositoryIn(r *http.Request, v Viewer) (meta.RepoName, error) {
	name := r.URL.Query().Get("repository")
	if err := h.resolveFor(r, v, names.Read, &name); err != nil {
		return "", err
	}
	return meta.ParseRepoName(name)
}

func (h *handler) localNameRoute() route {
	return forViewers(h, "GET "+localNamePath, "Resolve the name of an image",
		func(r *http.Request, v Viewer) (LocalName, error) {
			name, use := r.URL.Query().Get("name"), names.Use(r.URL.Query().Get("use"))
			if !slices.Contains([]names.Use{names.Read, names.Write, names.List}, use) {
				return LocalName{}, fmt.Errorf("%w: use is %.100q; expected read, write or list", errBadRequest, use)
			}
			err := h.resolveFor(r, v, use, &name)
			return LocalName{name}, err
		},
		parameter{"name", "an image, a repository or a pattern, which may begin with a host"},
		parameter{"use", "read for a source, write for a target, or list for a pattern"})
}

// LocalName returns a name as the registry resolves it. If the registry is too old for that, or rejects the caller, the
// name stays, and the request that uses it reports the cause.
func (c *Client) LocalName(ctx context.Context, use names.Use, name string) (string, error) {
	query := url.Values{"name": {name}, "use": {string(use)}}
	local, err := fetch[LocalName](ctx, c, http.MethodGet, localNamePath+"?"+query.Encode(), nil)

	f, failed := errors.AsType[*Failure](err)
	if failed && (f.Unsupported() || f.Code == http.StatusUnauthorized || f.Code == http.StatusForbidden) {
		return name, nil
	}
	return local.Name, err
}
