package objects

import (
	"crypto/sha256"
	"encoding/binary"
	"iter"
)

// A Set has values by name, in the order of the names. It is immutable, and the zero value is empty. A changed set
// shares nearly all memory with the old one, so a change takes logarithmic time.
type Set[T any] struct{ root *treapNode }

// A treapNode is a node of a treap: a search tree by name, and a heap by rank. The rank is a hash of the name, so the
// tree is balanced, and its shape does not depend on the order of the changes. It is not generic, because each package
// that can reach a [Set] would compile its methods again.
type treapNode struct {
	name          string
	value         any
	rank          uint64
	size          int // number of nodes, with this one
	before, after *treapNode
}

// Len returns the number of values.
func (s Set[T]) Len() int { return s.root.len() }

// Get returns the value with a name, and whether there is one.
func (s Set[T]) Get(name string) (value T, is bool) {
	for b := s.root; b != nil; {
		switch {
		case name == b.name:
			value, _ = b.value.(T) // fails for a nil interface, which is the zero value
			return value, true
		case name < b.name:
			b = b.before
		default:
			b = b.after
		}
	}
	return value, false
}

// All returns the names and values, in the order of the names.
func (s Set[T]) All() iter.Seq2[string, T] {
	return func(yield func(string, T) bool) {
		s.root.each(func(b *treapNode) bool {
			value, _ := b.value.(T)
			return yield(b.name, value)
		})
	}
}

// With returns a set in which name has value.
func (s Set[T]) With(name string, value T) Set[T] {
	hash := sha256.Sum256([]byte(name))
	added := &treapNode{name: name, value: value, rank: binary.BigEndian.Uint64(hash[:]), size: 1}
	before, after := s.root.split(name)
	return Set[T]{before.join(added).join(after)}
}

// Without returns a set in which name has no value.
func (s Set[T]) Without(name string) Set[T] {
	before, after := s.root.split(name)
	return Set[T]{before.join(after)}
}

func (n *treapNode) len() int {
	if n == nil {
		return 0
	}
	return n.size
}

func (n *treapNode) each(yield func(*treapNode) bool) bool {
	return n == nil || n.before.each(yield) && yield(n) && n.after.each(yield)
}

// split returns the trees of the names before and after name.
func (n *treapNode) split(name string) (before, after *treapNode) {
	switch {
	case n == nil:
		return nil, nil
	case name == n.name:
		return n.before, n.after
	case name < n.name:
		before, after = n.before.split(name)
		return before, n.withChildren(after, n.after)
	default:
		before, after = n.after.split(name)
		return n.withChildren(n.before, before), after
	}
}

// join returns one tree of two. All names of n must come before those of next.
func (n *treapNode) join(next *treapNode) *treapNode {
	switch {
	case n == nil:
		return next
	case next == nil:
		return n
	case n.rank >= next.rank:
		return n.withChildren(n.before, n.after.join(next))
	default:
		return next.withChildren(n.join(next.before), next.after)
	}
}

// withChildren returns a copy of the node with other children.
func (n *treapNode) withChildren(before, after *treapNode) *treapNode {
	return &treapNode{n.name, n.value, n.rank, before.len() + 1 + after.len(), before, after}
}
