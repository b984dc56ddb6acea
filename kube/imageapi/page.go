package imageapi

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"skerry.dev/skerry/kube/apiserver"
)

const (
	// pageBytes ends a page or a part of a list. It counts sizes in protobuf; the memory is about five times that.
	pageBytes = 1 << 20
	// itemBytes is added for each item, because empty fields also take memory.
	itemBytes = 256
)

// A listed object is an item of a list.
type listed interface {
	metav1.Object
	Size() int
}

// A page collects the objects of a list, up to the limit of the client or pageBytes. If the client has no limit, a full
// page goes to [apiserver.ListOptions.Part], and is filled again.
type page[T any] struct {
	options apiserver.ListOptions
	wrap    func(metav1.ListMeta, []T) runtime.Object
	head    metav1.ListMeta

	items []T
	bytes int
	last  string // the token to continue after the last item
	err   error  // of Part
}

// add appends an object if the client wants it. token is its place in the list. It returns false if the list has ended.
func (p *page[T]) add(token string, o listed, item T) bool {
	if !p.options.Matches(o) {
		return true
	}

	large := p.bytes >= pageBytes && p.options.Part != nil
	full := large || int64(len(p.items)) >= p.options.Limit
	if p.options.Limit > 0 && full {
		p.head.Continue = p.last
		return false
	}
	if large {
		p.err = p.options.Part(p.list())
		p.items, p.bytes = nil, 0
	}

	p.items, p.last = append(p.items, item), token
	p.bytes += o.Size() + itemBytes
	return !p.ended()
}

func (p *page[T]) ended() bool { return p.head.Continue != "" || p.err != nil }

func (p *page[T]) list() runtime.Object { return p.wrap(p.head, p.items) }
