package objects

import (
	"crypto/sha256"
	"encoding/binary"
	"iter"
)

// A Set has values by name, in the order of the names. It is immutable, and the zero value is empty. A changed set
// shares nearly all memory with the old one, so a change takes logarithmic time.
type Set[T any] struct{ root *branch }

// A branch is a node of a treap: a search tree by name, and a heap by rank. The rank is a hash of the name, so the tree
// is balanced, and its shape does not depend on the order of the changes. It is not generic, because each package that
// can reach a [Set] would compile its methods again.
type branch struct {
	name          string
	value         any
	rank          uint64
	size          int // number of nodes, with this one
	before, after *branch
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
		s.root.each(func(b *branch) bool {
			value, _ := b.value.(T)
			return yield(b.name, value)
		})
	}
}

// With returns a set in which name has value.
func (s Set[T]) With(name string, value T) Set[T] {
	hash := sha256.Sum256([]byte(name))
	added := &branch{name: name, value: value, rank: binary.BigEndian.Uint64(hash[:]), size: 1}
	before, after := s.root.split(name)
	return Set[T]{before.join(added).join(after)}
}

// Without returns a set in which name has no value.
func (s Set[T]) Without(name string) Set[T] {
	before, after := s.root.split(name)
	return Set[T]{before.join(after)}
}

func (b *branch) len() int {
	if b == nil {
		return 0
	}
	return b.size
}

func (b *branch) each(yield func(*branch) bool) bool {
	return b == nil || b.before.each(yield) && yield(b) && b.after.each(yield)
}

// split returns the trees of the names before and after name.
func (b *branch) split(name string) (before, after *branch) {
	switch {
	case b == nil:
		return nil, nil
	case name == b.name:
		return b.before, b.after
	case name < b.name:
		before, after = b.before.split(name)
		return before, b.between(after, b.after)
	default:
		before, after = b.after.split(name)
		return b.between(b.before, before), after
	}
}

// join returns one tree of two. All names of b must come before those of next.
func (b *branch) join(next *branch) *branch {
	switch {
	case b == nil:
		return next
	case next == nil:
		return b
	case b.rank >= next.rank:
		return b.between(b.before, b.after.join(next))
	default:
		return next.between(b.join(next.before), next.after)
	}
}

// between returns a copy of the node with other children.
func (b *branch) between(before, after *branch) *branch {
	return &branch{b.name, b.value, b.rank, before.len() + 1 + after.len(), before, after}
}
