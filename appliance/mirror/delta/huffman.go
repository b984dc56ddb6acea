package delta

import (
	"math"
	"math/bits"
	"slices"
)

// symbolsMax is the size of the largest alphabet for which a code is built.
const symbolsMax = 286

// A codeWord is the code of a symbol, with its first bit the lowest.
type codeWord struct {
	bits uint32
	n    uint8
}

// assign sets the words of the canonical code with such lengths. It returns how much of the 1<<15 code space is unused.
// That is negative if the lengths make no code.
func assign(lengths []uint8, words []codeWord) (unused int) {
	var count, next [16]int
	for _, n := range lengths {
		count[n]++
	}
	count[0], unused = 0, 1<<15
	for n := 1; n <= 15; n++ {
		next[n] = (next[n-1] + count[n-1]) << 1
		unused -= count[n] << (15 - n)
	}
	for s, n := range lengths {
		words[s] = codeWord{uint32(bits.Reverse16(uint16(next[n]))) >> (16 - n), n}
		next[n]++
	}
	return unused
}

// goLengths sets the lengths of an optimal code for the counts, by package-merge. It breaks ties as Go does: a package
// comes before a leaf of equal weight, and higher symbols get the shorter codes.
func goLengths(counts []int32, longest int, lengths []uint8) {
	clear(lengths[:len(counts)])
	leaves := make([]int64, 0, symbolsMax) // count<<16 | symbol
	for s, n := range counts {
		if n > 0 {
			leaves = append(leaves, int64(n)<<16|int64(s))
		}
	}
	if len(leaves) <= 2 {
		for _, leaf := range leaves {
			lengths[uint16(leaf)] = 1
		}
		return
	}
	slices.Sort(leaves)
	longest = min(longest, len(leaves)-1)
	var isLeaf [15][2 * symbolsMax]bool
	var weights [2][2 * symbolsMax]int32
	var below []int32
	for level := range longest {
		below = mergeLevel(weights[level&1][:0], isLeaf[level][:], leaves, below)
	}
	for level, take := longest-1, 2*len(leaves)-2; level >= 0; level-- {
		n := 0
		for _, is := range isLeaf[level][:take] {
			n += btoi(is)
		}
		for _, leaf := range leaves[:n] {
			lengths[uint16(leaf)]++
		}
		take = 2 * (take - n)
	}
}

// mergeLevel appends the weights of the leaves and of the pairs of the level below, the lightest first.
func mergeLevel(row []int32, isLeaf []bool, leaves []int64, below []int32) []int32 {
	for most := 2*len(leaves) - 2; len(row) < most && (len(leaves) > 0 || len(below) > 1); {
		pair := int32(math.MaxInt32)
		if len(below) > 1 {
			pair = below[0] + below[1]
		}
		if len(leaves) > 0 && int32(leaves[0]>>16) < pair {
			isLeaf[len(row)] = true
			row = append(row, int32(leaves[0]>>16))
			leaves = leaves[1:]
		} else {
			row, below = append(row, pair), below[2:]
		}
	}
	return row
}

// A tree is a Huffman tree that is built with a heap. The nodes below symbolsMax are its leaves.
type tree struct {
	weight [2 * symbolsMax]int32
	depth  [2 * symbolsMax]uint8
	parent [2 * symbolsMax]int16
	heap   []int16 // from index 1 on
	order  []int16 // the nodes as they left the heap
}

// zlibLengths sets the lengths of a code for the counts. It breaks ties as zlib does: the lower tree comes first. It
// returns the number of lengths, which includes symbols that zlib adds because its codes have at least two.
func zlibLengths(counts []int32, longest int, lengths []uint8) int {
	t := tree{heap: make([]int16, 1, symbolsMax+1), order: make([]int16, 0, 2*symbolsMax)}
	last := -1
	for s, n := range counts {
		t.weight[s] = n
		if n > 0 {
			t.heap, last = append(t.heap, int16(s)), s
		}
	}
	for len(t.heap) < 3 {
		s := 0
		if last < 2 {
			last++
			s = last
		}
		t.weight[s], t.heap = 1, append(t.heap, int16(s))
	}
	t.join()
	n := max(len(counts), last+1)
	clear(lengths[:n])
	t.measure(longest, lengths)
	return n
}

func (t *tree) less(a, b int16) bool {
	return t.weight[a] < t.weight[b] || t.weight[a] == t.weight[b] && t.depth[a] <= t.depth[b]
}

// sink moves the node at index k of the heap down to its place.
func (t *tree) sink(k int) {
	v := t.heap[k]
	for j := 2 * k; j < len(t.heap); j *= 2 {
		if j+1 < len(t.heap) && t.less(t.heap[j+1], t.heap[j]) {
			j++
		}
		if t.less(v, t.heap[j]) {
			break
		}
		t.heap[k], k = t.heap[j], j
	}
	t.heap[k] = v
}

// join joins the two lightest nodes until only the root is left.
func (t *tree) join() {
	for k := (len(t.heap) - 1) / 2; k >= 1; k-- {
		t.sink(k)
	}
	for node := int16(symbolsMax); len(t.heap) > 2; node++ {
		a, end := t.heap[1], len(t.heap)-1
		t.heap[1], t.heap = t.heap[end], t.heap[:end]
		t.sink(1)
		b := t.heap[1]
		t.order = append(t.order, a, b)
		t.weight[node] = t.weight[a] + t.weight[b]
		t.depth[node] = max(t.depth[a], t.depth[b]) + 1
		t.parent[a] = node
		t.parent[b] = node
		t.heap[1] = node
		t.sink(1)
	}
}

// measure sets the lengths of the leaves. Codes that are too long are cut, and others get longer instead.
func (t *tree) measure(longest int, lengths []uint8) {
	var length [2 * symbolsMax]int
	var count [17]int // of the leaves, by length
	over := 0
	for _, n := range slices.Backward(t.order) {
		over += btoi(length[t.parent[n]] == longest)
		length[n] = min(length[t.parent[n]]+1, longest)
		if n < symbolsMax {
			count[length[n]]++
			lengths[n] = uint8(length[n])
		}
	}
	if over == 0 {
		return
	}
	for ; over > 0; over -= 2 {
		n := longest - 1
		for count[n] == 0 {
			n--
		}
		count[n]--
		count[n+1] += 2
		count[longest]--
	}
	n := longest
	for _, leaf := range t.order {
		if leaf >= symbolsMax {
			continue
		}
		for count[n] == 0 {
			n--
		}
		count[n]--
		lengths[leaf] = uint8(n)
	}
}
