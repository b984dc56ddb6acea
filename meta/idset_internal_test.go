package meta

import (
	"bytes"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"skerry.dev/skerry/test/rounds"
)

func TestAnIDSetAgreesWithAMap(t *testing.T) {
	for seed := range rounds.Of[uint64](50, 2000) {
		random := rand.New(rand.NewPCG(seed, 0))
		limit := 1 + random.Uint64N(1<<random.IntN(16))
		set, model := idSet{}, map[uint64]bool{}
		other, otherModel := idSet{}, map[uint64]bool{}
		for range random.IntN(2000) {
			i := random.Uint64N(limit)
			if set.has(id(i)) != model[i] {
				t.Fatalf("seed %d: the set has %d: %t", seed, i, !model[i])
			}
			switch random.IntN(4) {
			case 0:
				set.remove(id(i))
				delete(model, i)
			case 1:
				other.add(id(i))
				otherModel[i] = true
			default:
				set.add(id(i))
				model[i] = true
			}
		}
		if seed%2 == 0 {
			set.intersect(other)
			maps.DeleteFunc(model, func(i uint64, _ bool) bool { return !otherModel[i] })
		}

		got := slices.Collect(set.batches())
		want := slices.Collect(slices.Chunk(slices.Sorted(maps.Keys(model)), batch))
		if !slices.EqualFunc(got, want, slices.Equal) || (len(set) == 0) != (len(model) == 0) {
			t.Fatalf("seed %d: %d words with the batches %v, want %v", seed, len(set), got, want)
		}
	}
}

func TestAKeyListReturnsItsKeysInBatches(t *testing.T) {
	for _, length := range []int{0, 1, batch, batch + 1, 3*batch - 1} {
		var list keyList
		var keys [][]byte
		for n := range length {
			keys = append(keys, bytes.Repeat([]byte{byte(n)}, n%150))
			list.add(keys[n])
		}

		got, want := slices.Collect(list.batches), slices.Collect(slices.Chunk(keys, batch))
		same := func(a, b [][]byte) bool { return slices.EqualFunc(a, b, bytes.Equal) }
		if !slices.EqualFunc(got, want, same) || list.length != int64(length) {
			t.Errorf("%d keys: the list has %d, in the batches %v", length, list.length, got)
		}
	}
}
