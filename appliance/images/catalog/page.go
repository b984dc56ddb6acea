package catalog

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/api"
)

// limitDefault is the number of items of a page if the request has no limit.
const limitDefault = 100

// readMax is how many names are read at once.
const readMax = 1000

// limit returns the number of items of a page.
func limit(f api.Filter) int { return min(cmp.Or(max(0, f.Limit), limitDefault), api.PageMax) }

// A sortKey is the place of an item in a list: larger values come first, and then names in their order.
type sortKey struct {
	value int64 // bytes, or milliseconds since 1970; 0 if the list is sorted by name
	name  string
}

func rankOf(order api.Order, name string, bytes int64, pushed time.Time) sortKey {
	switch order {
	case api.BySize:
		return sortKey{bytes, name}
	case api.ByPushed:
		if pushed.IsZero() { // of nothing that was ever pushed
			return sortKey{0, name}
		}
		return sortKey{pushed.UnixMilli(), name}
	case api.ByName:
	}
	return sortKey{0, name}
}

func (k sortKey) compare(s sortKey) int {
	return cmp.Or(cmp.Compare(s.value, k.value), cmp.Compare(k.name, s.name))
}

// token returns the text with which a client continues after k.
func (k sortKey) token() string { return strconv.FormatInt(k.value, 10) + "/" + k.name }

// after returns the place after which a page begins; the zero key begins the list.
func after(f api.Filter) (r sortKey, err error) {
	if f.Continue == "" {
		return sortKey{}, nil
	}
	value, name, ok := strings.Cut(f.Continue, "/")
	if r.value, err = strconv.ParseInt(value, 10, 64); err != nil || !ok || name == "" {
		return r, fmt.Errorf("%w: continue is %.100q; expected the value from the previous page", api.ErrInvalid, f.Continue)
	}
	r.name = name
	return r, nil
}

// A pageBuilder collects the first items of a list that follow a place.
type pageBuilder[T any] struct {
	after sortKey // zero: the beginning
	n     int
	items []keyedItem[T] // has at least the first n+1 items of those that were added
	worst *sortKey       // if not nil, no item after it can be on the page
}

type keyedItem[T any] struct {
	sortKey
	item T
}

func newPageBuilder[T any](f api.Filter) (*pageBuilder[T], error) {
	from, err := after(f)
	return &pageBuilder[T]{after: from, n: limit(f)}, err
}

// full reports whether there are enough items. If items are added in their order, no further one can change the page.
func (p *pageBuilder[T]) full() bool { return len(p.items) > p.n }

// accepts reports whether an item at r can be on the page.
func (p *pageBuilder[T]) accepts(r sortKey) bool {
	return (p.after == sortKey{} || p.after.compare(r) < 0) && (p.worst == nil || r.compare(*p.worst) < 0)
}

// add puts an item on the page, if it belongs there.
func (p *pageBuilder[T]) add(r sortKey, item T) {
	if !p.accepts(r) {
		return
	}
	p.items = append(p.items, keyedItem[T]{r, item})
	if len(p.items) > 8*p.n { // sort seldom
		p.trim()
	}
}

// trim sorts the items, and drops those that cannot be on the page.
func (p *pageBuilder[T]) trim() {
	slices.SortFunc(p.items, func(a, b keyedItem[T]) int { return a.compare(b.sortKey) })
	if p.full() {
		p.items = p.items[:p.n+1]
		worst := p.items[p.n].sortKey
		p.worst = &worst
	}
}

// result returns the items, and the token for the next page if there is one.
func (p *pageBuilder[T]) result() (items []T, next string) {
	p.trim()
	if p.full() {
		p.items = p.items[:p.n]
		next = p.items[p.n-1].token()
	}
	items = make([]T, len(p.items))
	for i, r := range p.items {
		items[i] = r.item
	}
	return items, next
}
