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

// A rank is the place of an item in a list: larger values come first, and then names in their order.
type rank struct {
	value int64 // bytes, or milliseconds since 1970; 0 if the list is sorted by name
	name  string
}

func rankOf(order api.Order, name string, bytes int64, pushed time.Time) rank {
	switch order {
	case api.BySize:
		return rank{bytes, name}
	case api.ByPushed:
		if pushed.IsZero() { // of nothing that was ever pushed
			return rank{0, name}
		}
		return rank{pushed.UnixMilli(), name}
	case api.ByName:
	}
	return rank{0, name}
}

func (r rank) compare(s rank) int {
	return cmp.Or(cmp.Compare(s.value, r.value), cmp.Compare(r.name, s.name))
}

// token returns the text with which a client continues after r.
func (r rank) token() string { return strconv.FormatInt(r.value, 10) + "/" + r.name }

// after returns the place after which a page begins; the zero rank begins the list.
func after(f api.Filter) (r rank, err error) {
	if f.Continue == "" {
		return rank{}, nil
	}
	value, name, ok := strings.Cut(f.Continue, "/")
	if r.value, err = strconv.ParseInt(value, 10, 64); err != nil || !ok || name == "" {
		return r, fmt.Errorf("%w: continue is %.100q; expected the value from the previous page", api.ErrInvalid, f.Continue)
	}
	r.name = name
	return r, nil
}

// A page collects the first items of a list that follow a place.
type page[T any] struct {
	after rank // zero: the beginning
	n     int
	items []ranked[T] // has at least the first n+1 items of those that were added
	worst *rank       // if not nil, no item after it can be on the page
}

type ranked[T any] struct {
	rank
	item T
}

func newPage[T any](f api.Filter) (*page[T], error) {
	from, err := after(f)
	return &page[T]{after: from, n: limit(f)}, err
}

// full reports whether there are enough items. If items are added in their order, no further one can change the page.
func (p *page[T]) full() bool { return len(p.items) > p.n }

// takes reports whether an item at r can be on the page.
func (p *page[T]) takes(r rank) bool {
	return (p.after == rank{} || p.after.compare(r) < 0) && (p.worst == nil || r.compare(*p.worst) < 0)
}

// add puts an item on the page, if it belongs there.
func (p *page[T]) add(r rank, item T) {
	if !p.takes(r) {
		return
	}
	p.items = append(p.items, ranked[T]{r, item})
	if len(p.items) > 8*p.n { // sort seldom
		p.cut()
	}
}

// cut sorts the items, and drops those that cannot be on the page.
func (p *page[T]) cut() {
	slices.SortFunc(p.items, func(a, b ranked[T]) int { return a.compare(b.rank) })
	if p.full() {
		p.items = p.items[:p.n+1]
		worst := p.items[p.n].rank
		p.worst = &worst
	}
}

// result returns the items, and the token for the next page if there is one.
func (p *page[T]) result() (items []T, next string) {
	p.cut()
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
