package remote

import (
	"context"
	"errors"
	"fmt"
	"math/bits"
	"net/url"
	"slices"
	"strconv"

	"skerry.dev/skerry/appliance/plain"
)

// ErrTruncated is returned together with the beginning of a list, if the registry has no way to send the rest.
var ErrTruncated = errors.New("the list may be truncated")

// errPage is returned without a list, if a page after the first is rejected.
var errPage = errors.New("is truncated")

// Partial reports whether err came with a list that is usable, but may lack names.
func Partial(err error) bool { return errors.Is(err, ErrStale) || errors.Is(err, ErrTruncated) }

// A lister reads the tags of a repository, or a catalog. Some registries cut such a list without a link to the next
// page, and some of those ignore the parameter last. ADR 137 has the rules.
type lister struct {
	client *Client
	from   Repository
	path   string
	// decode returns the names of a page. The list already has so many.
	decode func(page []byte, has int) ([]string, error)

	names []string
	size  int   // of all pages, in bytes
	stale error // of any page
}

// A queryResult describes the response to one query, with the pages that it links to.
type queryResult struct {
	pages int
	count int    // the names of the last page
	last  string // the last of those
	added int    // the names that the listing did not have
}

// mayBeCut reports whether the list may continue without a link. That is so if its length is a likely page size.
func (r queryResult) mayBeCut() bool {
	return r.pages == 1 && r.count >= 10 && (r.count%5 == 0 || bits.OnesCount(uint(r.count)) == 1)
}

// looksCut is like mayBeCut, but sure enough for an error.
func (r queryResult) looksCut() bool { return r.mayBeCut() && r.count%50 == 0 }

// all returns the sorted names of the list that begins with the response to query.
func (l *lister) all(ctx context.Context, query string) ([]string, error) {
	first, err := l.read(ctx, query)
	if err != nil {
		return nil, err
	}
	return l.complete(ctx, first)
}

// pageCollector returns a function that adds a page to l and to got.
func (l *lister) pageCollector(got *queryResult) func([]byte) error {
	return func(text []byte) error {
		page, err := l.decode(text, len(l.names))
		l.size += len(text)
		l.names = append(l.names, page...)
		got.pages++
		if got.count = len(page); got.count > 0 {
			got.last = page[got.count-1]
		}
		return err
	}
}

// read adds the response to a query, and the pages that it links to.
func (l *lister) read(ctx context.Context, query string) (got queryResult, err error) {
	before := l.sort()
	err = l.client.list(ctx, l.from, l.path+"?"+query, l.pageCollector(&got))
	if got.pages > 0 && errors.Is(err, ErrStale) && !errors.Is(err, errPage) {
		l.stale, err = err, nil
	}
	got.added = l.sort() - before
	return got, err
}

// sort sorts the names, removes repeated ones, and returns their number.
func (l *lister) sort() int {
	slices.Sort(l.names)
	l.names = slices.Compact(l.names)
	return len(l.names)
}

// complete asks for the names after got, as long as the list may continue. It returns all names.
func (l *lister) complete(ctx context.Context, got queryResult) ([]string, error) {
	for pages := 1; got.mayBeCut(); pages++ {
		if pages >= listPages || l.size >= listBytesMax {
			return nil, &Error{From: l.from.Name, Err: plain.Limitf("the list %s has no end", l.path)}
		}
		next, err := l.read(ctx, url.Values{"n": {strconv.Itoa(min(got.count, listPage))}, "last": {got.last}}.Encode())
		switch {
		case unsupportedQuery(err), err == nil && next.added == 0 && next.count > 1:
			return l.withoutLast(ctx, got)
		case err != nil:
			return nil, l.continuationError(err)
		}
		got = next
	}
	return l.names, l.stale
}

// withoutLast completes a list that may be cut after got, although the registry ignores or rejects the parameter last.
func (l *lister) withoutLast(ctx context.Context, got queryResult) ([]string, error) {
	var one []string
	link, err := l.client.page(ctx, l.from, l.path+"?n=1", func(text []byte) (err error) {
		one, err = l.decode(text, 0)
		return err
	})
	if link != nil || len(one) > 1 { // the registry would have sent a link, or it does not cut lists
		return l.names, l.stale
	}
	if err != nil && !unsupportedQuery(err) && !errors.Is(err, ErrStale) {
		return nil, l.continuationError(err)
	}
	for _, query := range []string{"", "n=" + strconv.Itoa(tagsMax)} {
		more, err := l.read(ctx, query)
		switch {
		case err != nil && !unsupportedQuery(err):
			return nil, l.continuationError(err)
		case err == nil && more.added > 0:
			got = more
		}
		if !got.looksCut() {
			return l.names, l.stale
		}
	}
	return l.names, &Error{From: l.from.Name, Err: fmt.Errorf("%w after %d names, because the registry sends no link to "+
		"the next page and ignores the parameter last; ask for the others by name", ErrTruncated, len(l.names))}
}

// unsupportedQuery reports whether a registry that has sent a list fails for other parameters.
func unsupportedQuery(err error) bool { return Declined(err) || internalError(err) }

// continuationError returns the error for a list whose continuation has failed with err.
func (l *lister) continuationError(err error) error {
	if !Rejected(err) {
		return err
	}
	return truncatedBy(l.from, l.path, err)
}

// truncatedBy returns the error for a rejected page after the first. It has no status, because the list is not absent.
func truncatedBy(r Repository, path string, err error) error {
	return &Error{From: r.Name, Err: fmt.Errorf("the list %s %w: %w", path, errPage, err)}
}
