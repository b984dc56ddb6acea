package registry

import (
	"errors"
	"net/http"
	"slices"

	"skerry.dev/skerry/meta"
)

// getCatalog lists the repositories that have a manifest and that the caller may see.
func (h *frontHandler) getCatalog(w http.ResponseWriter, r *http.Request) error {
	if _, err := h.allow(w, r, Access{"", Catalog}); err != nil {
		return err
	}
	p, err := parsePage(r.URL, pageDefault)
	if err != nil {
		return err
	}
	if err := h.confirm(w, r); err != nil {
		return err
	}
	var names []meta.RepoName
	more := false
	if p.n > 0 {
		if names, more, err = h.visible(r, p); err != nil {
			return err
		}
	}
	body := make([]byte, 0, 32+len(names)*32)
	body = append(body, `{"repositories":[`...)
	body = appendStrings(body, names)
	body = append(body, "]}\n"...)
	if more {
		w.Header()["Link"] = []string{nextLink(r.URL.Path, p.n, string(names[len(names)-1]))}
	}
	return sendJSON(w, r, valueJSON, body)
}

// visible returns a page of names that the caller may see. more counts only such names, because a link must not reveal
// others.
func (h *frontHandler) visible(r *http.Request, p pageRange) (names []meta.RepoName, more bool, err error) {
	if h.auth == nil {
		return h.meta.Repositories(p.last, p.n)
	}
	caller, err := h.auth.Authorize(discardWriter{}, r, Access{"", Catalog})
	if err != nil {
		return nil, false, err
	}
	ranges := []meta.NameRange{meta.GlobRange("*")}
	if caller.Lister != nil {
		ranges = caller.Lister.Listable()
	}
	for last, n := p.last, p.n+1; ; n = pageMax { // in most cases all names are visible, so the first page suffices
		all, rest, err := h.meta.RepositoriesIn(ranges, last, n)
		if err != nil {
			return nil, false, err
		}
		names = slices.Grow(names, min(len(all), p.n-len(names)))
		for _, name := range all {
			_, err := h.allow(discardWriter{}, r, Access{name, Catalog})
			switch {
			case errors.Is(err, ErrDenied), errors.Is(err, ErrUnauthorized):
			case err != nil:
				return nil, false, err
			case len(names) == p.n:
				return names, true, nil
			default:
				names = append(names, name)
			}
		}
		if !rest || r.Context().Err() != nil {
			return names, false, r.Context().Err()
		}
		last = string(all[len(all)-1])
	}
}
