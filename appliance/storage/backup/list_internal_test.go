package backup

import (
	"bytes"
	"maps"
	"math/rand/v2"
	"runtime"
	"slices"
	"strconv"
	"testing"
	"testing/iotest"

	"github.com/opencontainers/go-digest"
)

func TestAListAgreesWithAMap(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	list, model := new(blobList), map[digest.Digest]int64{}
	for step := range int64(30_000) {
		n := random.IntN(10_000)
		d := digest.FromString(strconv.Itoa(n))
		if n%100 == 0 {
			d = digest.SHA512.FromString(strconv.Itoa(n))
		}
		want, known := model[d]
		if size, found := list.get(d); size != want || found != known {
			t.Fatalf("step %d: %s has %d, %t; want %d, %t", step, d, size, found, want, known)
		}

		if random.IntN(3) == 0 {
			list.remove(d)
			delete(model, d)
		} else {
			list.set(d, step)
			model[d] = step
		}
	}

	var text []byte
	for _, d := range slices.Sorted(maps.Keys(model)) {
		text = appendLine(text, d, model[d])
	}
	if iotest.TestReader(list.text(), text) != nil {
		t.Error("the text differs from that of the map")
	}

	for d := range list.all {
		list.remove(d)
	}
	if got := list.lacks(must(parseList(bytes.NewReader(text)))); got != len(model) {
		t.Errorf("%d of %d blobs were removed", got, len(model))
	}
}

func TestAListTakesLittleMemory(t *testing.T) {
	const blobs = 100_000
	live := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}

	before, list := live(), new(blobList)
	for i := range blobs {
		list.set(digest.FromString(strconv.Itoa(i)), 1)
	}
	if each := (live() - before) / blobs; each > 55 {
		t.Errorf("%d bytes for each blob", each)
	}
	runtime.KeepAlive(list)
}

func TestDrainYieldsEachBlobOnceAndFreesIt(t *testing.T) {
	t.Parallel()
	list, want := new(blobList), []digest.Digest{digest.SHA512.FromString("other")}
	for i := range 10_000 {
		want = append(want, digest.FromString(strconv.Itoa(i)))
	}
	for _, d := range want {
		list.set(d, 1)
	}
	slices.Sort(want)

	var got []digest.Digest
	for d := range list.drain {
		if d.Algorithm() == digest.SHA256 && list.has(d, 1) {
			t.Fatalf("%s is still in the list", d)
		}
		got = append(got, d)
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %d blobs, want %d in the order of their digests", len(got), len(want))
	}
}
