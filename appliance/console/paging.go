package console

import (
	"net/url"
	"slices"
	"strconv"
	"strings"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/meta"
)

// rowsMax is the number of rows on one page.
const rowsMax = 50

// pages returns the URLs of the first and the next page of a list. first is "" on the first page, and next is "" on the
// last page.
func pages(at *url.URL, after string) (first, next string) {
	q := at.Query()
	if q.Has("after") {
		q.Del("after")
		first = "?" + q.Encode()
	}
	if after != "" {
		q.Set("after", after)
		next = "?" + q.Encode()
	}
	return first, next
}

// checkPage returns errEmptyPage if a later page of a list has no rows, for example because they were just deleted.
func (pr *pageRequest) checkPage(rows int) error {
	if rows == 0 && pr.r.URL.Query().Has("after") {
		return errEmptyPage
	}
	return nil
}

// A paging describes one page of a list that is in memory.
type paging struct {
	Path, Query string
	Count       int    // the number of rows that match Query, on all pages
	First, Next string // the URLs of other pages, or ""
}

// onePage returns the rows that the request selects. After a form, that is the page with the form's row. A position
// after the end selects the first page.
//
// names returns the name of a row, and further texts that the search covers. If it is nil, the list has no search.
func onePage[T any](pr *pageRequest, all []T, names func(T) []string) (rows []T, p paging) {
	return pageOfSize(pr, rowsMax, all, names)
}

// pageOfSize is [onePage] for pages of size rows.
func pageOfSize[T any](pr *pageRequest, size int, all []T, names func(T) []string) (rows []T, p paging) {
	query := pr.r.URL.Query()
	p.Path, _, _ = strings.Cut(pr.currentURL(), "?")
	p.Query = pr.searchTerm(query.Get("q"))
	start, _ := strconv.Atoi(query.Get("after"))
	if names != nil {
		pattern := naming.NameSearch(strings.ToLower(p.Query))
		matches := func(name string) bool { return meta.MatchGlob(pattern, strings.ToLower(name)) }
		all = slices.DeleteFunc(all, func(row T) bool { return !slices.ContainsFunc(names(row), matches) })

		changed := pr.row
		if result := pr.result(); changed == "" && result != nil {
			changed = result.Row
		}
		if at := slices.IndexFunc(all, func(row T) bool { return names(row)[0] == changed }); at >= 0 {
			start = at - at%size
		}
	}
	if start < 0 || start >= len(all) {
		start = 0
	}

	end := min(start+size, len(all))
	query.Del("after")
	if start > 0 {
		p.First = p.Path + "?" + query.Encode()
	}
	if end < len(all) {
		query.Set("after", strconv.Itoa(end))
		p.Next = p.Path + "?" + query.Encode()
	}
	p.Count = len(all)
	return all[start:end], p
}

// searchError returns why the text of a search for images is an invalid pattern, or "".
func searchError(text string) string {
	if err := api.ParseImageSearch(text).Check(); err != nil {
		return inWords(err)
	}
	return ""
}
