package delta_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"flag"
	"io"
	"math/rand/v2"
	"os"
	"runtime"
	"slices"
	"syscall"
	"testing"
	"testing/iotest"
	"time"

	"github.com/klauspost/compress/gzip"

	"skerry.dev/skerry/appliance/mirror/delta"
	"skerry.dev/skerry/appliance/mirror/delta/deltatest"
)

var update = flag.Bool("update", false, "write the sample deltas of a new format")

func goLevel(level int) func([]byte) []byte {
	return func(b []byte) []byte { return deltatest.Gzip(level, b) }
}

func klauspost(b []byte) []byte {
	var out bytes.Buffer
	w := gzip.NewWriter(&out)
	_, _ = w.Write(b)
	_ = w.Close()
	return out.Bytes()
}

// members writes many gzip streams as eStargz does, and then other bytes.
func members(b []byte) (all []byte) {
	for part := range slices.Chunk(b, 30_000) {
		all = append(all, deltatest.Gzip(6, part)...)
	}
	return append(all, 0, 0, 1, 2, 3)
}

var compressors = map[string]func([]byte) []byte{
	"none": bytes.Clone, "members": members, "klauspost": klauspost,
	"huffman": goLevel(-2), "go0": goLevel(0), "go1": goLevel(1), "go6": goLevel(6), "go9": goLevel(9),
}

func section(b []byte) *io.SectionReader {
	return io.NewSectionReader(bytes.NewReader(b), 0, int64(len(b)))
}

func apply(old, d []byte, size int) ([]byte, error) {
	var out bytes.Buffer
	err := delta.Apply(&out, section(old), bytes.NewReader(d), int64(size))
	return out.Bytes(), err
}

// exact returns the delta of two layers, after it has rebuilt the new one.
func exact(t testing.TB, old, layer []byte) []byte {
	t.Helper()
	var d bytes.Buffer
	if err := delta.MakeAlways(&d, section(old), section(layer)); err != nil {
		t.Fatal(err)
	}
	if got, err := apply(old, d.Bytes(), len(layer)); err != nil || !bytes.Equal(got, layer) {
		t.Fatalf("a layer of %d bytes is not rebuilt: %v", len(layer), err)
	}
	return d.Bytes()
}

func unpacked(t testing.TB, d []byte) []byte {
	t.Helper()
	d, err := delta.Unpacked(d)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func TestLayersAreRebuiltExactly(t *testing.T) {
	old, next := deltatest.Content(1, 100_000), deltatest.Content(2, 100_000)
	for name, compress := range compressors {
		t.Run(name, func(t *testing.T) {
			exact(t, nil, compress(nil))
			exact(t, compress([]byte("a")), compress([]byte("b")))
			layer := compress(next)
			if d := exact(t, compress(old), layer); len(d) > len(layer)/5 {
				t.Errorf("the delta of %d bytes has %d", len(layer), len(d))
			}
		})
	}
}

// The content has several frames and pieces, and its parts have changed their order.
func TestContentIsFoundWhereItHasMoved(t *testing.T) {
	layer := func(version int, order ...byte) (b []byte) {
		for _, n := range order {
			b = slices.Concat(b, deltatest.Random(n, 200_000), bytes.Repeat([]byte{n, 1, 2}, 600_000))
		}
		return deltatest.Gzip(1, append(b, deltatest.Content(version, 100_000)...))
	}
	next := layer(2, 5, 1, 2, 4, 3)
	if d := exact(t, layer(1, 1, 2, 3, 4, 5), next); len(d) > len(next)/10 {
		t.Errorf("the delta of %d bytes has %d", len(next), len(d))
	}
}

func TestTheCompressorMayChange(t *testing.T) {
	old, content := deltatest.Gzip(1, deltatest.Content(1, 70_000)), deltatest.Content(2, 70_000)
	exact(t, old, klauspost(content))
	exact(t, old, content)
	exact(t, content, old)
	if layer := deltatest.Gzip(6, content); len(exact(t, old, layer)) > len(layer)/10 {
		t.Error("the tokens of Go's gzip are not predicted")
	}
}

func TestUnlikeLayersAreRefused(t *testing.T) {
	old, layer := deltatest.Gzip(1, deltatest.Random(1, 100_000)), deltatest.Gzip(1, deltatest.Random(2, 100_000))
	if err := delta.Make(io.Discard, section(old), section(layer)); !errors.Is(err, delta.ErrUnlike) {
		t.Errorf("got %v", err)
	}
}

func TestEqualLayersGiveEqualDeltas(t *testing.T) {
	old, layer := klauspost(deltatest.Content(1, 45_000)), klauspost(deltatest.Content(2, 45_000))
	if first := exact(t, old, layer); !bytes.Equal(first, exact(t, old, layer)) {
		t.Error("the deltas differ")
	}
}

// If this test fails, a prediction has changed. Raise delta.Format, and write new samples with -update.
func TestTheFormatChangesOnlyWithItsNumber(t *testing.T) {
	read := func(name string) []byte {
		b, err := os.ReadFile("testdata/" + name)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	// The layer "letters" has only two letters, so the search runs out of effort.
	// The layer "large" has machine code in two frames, and its old layer has nine chunks.
	for name, from := range map[string]string{
		"go": "old", "gnu": "old", "klauspost": "old", "letters": "old", "large": "large-old",
	} {
		old, layer, sample := read(from+".gz"), read(name+".gz"), name+".skd"+delta.Format
		if _, err := os.Stat("testdata/" + sample); err != nil && *update {
			if err := os.WriteFile("testdata/"+sample, exact(t, old, layer), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if got, err := apply(old, read(sample), len(layer)); err != nil || !bytes.Equal(got, layer) {
			t.Errorf("%s no longer rebuilds its layer: %v", sample, err)
		}
		if d := exact(t, old, layer); len(d) > len(read(sample))*21/20 {
			t.Errorf("%s has grown to %d bytes", sample, len(d))
		}
	}
}

// Chunks grow in layers that are too large for a sample.
func TestChunkSizesArePartOfTheFormat(t *testing.T) {
	for size, want := range map[int64]int{1: 1 << 20, 700 << 20: 1 << 20, 7000 << 20: 10 << 20} {
		if got, err := delta.ChunkSize(size); err != nil || got != want {
			t.Errorf("a layer of %d bytes has chunks of %d, want %d: %v", size, got, want, err)
		}
	}
}

func TestDamageNeverGivesMoreBytesThanTheLayerHas(t *testing.T) {
	old, layer := deltatest.Gzip(6, deltatest.Content(1, 45_000)), klauspost(deltatest.Content(2, 45_000))
	d, r := unpacked(t, exact(t, old, layer)), rand.New(rand.NewPCG(3, 4))
	for range 60 {
		bad, from := bytes.Clone(d), bytes.Clone(old)
		switch r.IntN(4) {
		case 0:
			from[r.IntN(len(from))] ^= 1 << r.IntN(8)
		case 1:
			bad = bad[:r.IntN(len(bad))]
		default:
			bad[r.IntN(len(bad))] = byte(r.Uint32())
		}
		if got, err := apply(from, bad, len(layer)); len(got) > len(layer) || err == nil && len(got) != len(layer) {
			t.Fatalf("%d bytes instead of %d: %v", len(got), len(layer), err)
		}
	}
	if got, err := apply(old, d, len(layer)-1); !errors.Is(err, delta.ErrDamaged) || len(got) >= len(layer) {
		t.Errorf("for a shorter layer: %d bytes, %v", len(got), err)
	}
}

func TestALayerThatEndsInABlockIsRefused(t *testing.T) {
	for _, level := range []int{0, 6} {
		layer := deltatest.Gzip(level, deltatest.Content(1, 3_000))
		for _, n := range []int{22, 40, 100, len(layer) - 20} {
			if err := delta.MakeAlways(io.Discard, section(nil), section(layer[:n])); !errors.Is(err, delta.ErrLimit) {
				t.Errorf("level %d, %d bytes: %v", level, n, err)
			}
		}
	}
}

type failing struct{}

func (failing) ReadAt([]byte, int64) (int, error) { return 0, iotest.ErrTimeout }

func TestAReadErrorIsNotTheEndOfALayer(t *testing.T) {
	err := delta.Make(io.Discard, section(nil), io.NewSectionReader(failing{}, 0, 100))
	if !errors.Is(err, iotest.ErrTimeout) {
		t.Errorf("got %v", err)
	}
}

func TestHostileInputEndsWithAnError(t *testing.T) {
	old := deltatest.Gzip(1, deltatest.Content(1, 300_000))
	copying := func(shift int64, size, blocks int) []byte {
		parts := binary.AppendVarint(binary.AppendUvarint([]byte{0}, uint64(size)), shift)
		return delta.Frame(false, size, blocks, delta.Sections{parts, append(binary.AppendUvarint(nil, uint64(size)), 0)})
	}
	head := []byte("skd" + delta.Format + "\x00")
	again := bytes.Repeat(copying(-200_000, 200_000, 0), 2000)
	for name, d := range map[string][]byte{
		"content without blocks": slices.Concat(head, copying(0, 200_000, 0), again),
		"before the old content": slices.Concat(head, copying(-100, 64, 0)),
		"after the old content":  slices.Concat(head, copying(1<<40, 64, 0)),
		"a huge frame":           slices.Concat(head, delta.Frame(true, 1<<40, 1, delta.Sections{})),
		"another format":         []byte("skd0\x00"),
	} {
		if _, err := apply(old, d, 1000); !errors.Is(err, delta.ErrDamaged) {
			t.Errorf("%s: %v", name, err)
		}
	}
	zeros := bytes.Repeat(klauspost(make([]byte, 1<<20)), 400)
	empty := []byte("\x1f\x8b\x08\x00\x00\x00\x00\x00\x00\xff")
	empty = append(empty, bytes.Repeat([]byte("\x00\x00\x00\xff\xff"), 1<<19)...)
	for name, pair := range map[string][2][]byte{"zeros": {zeros, old}, "empty blocks": {old, empty}} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		err := delta.MakeAlways(io.Discard, section(pair[0]), section(pair[1]))
		if runtime.ReadMemStats(&after); !errors.Is(err, delta.ErrLimit) || after.Sys-before.Sys > 400<<20 {
			t.Errorf("%s: %v, with %d MB", name, err, (after.Sys-before.Sys)>>20)
		}
	}
}

// The limit of the histories counts their compressed bytes, so they must not keep more memory than that.
func TestHistoriesTakeOnlyTheirCompressedSize(t *testing.T) {
	got, err := delta.HistoryMemory(section(klauspost(make([]byte, 3<<20))))
	if err != nil || got == 0 || got > 1<<10 {
		t.Errorf("the histories of zeros take %d bytes: %v", got, err)
	}
}

func FuzzApply(f *testing.F) {
	old := deltatest.Gzip(6, deltatest.Content(1, 40_000))
	for _, name := range []string{"go6", "klauspost", "members", "none"} {
		layer := compressors[name](deltatest.Content(2, 40_000))
		f.Add(unpacked(f, exact(f, old, layer)), uint16(len(layer)))
	}
	f.Fuzz(func(t *testing.T, d []byte, size uint16) {
		if got, err := apply(old, d, int(size)); len(got) > int(size) || err == nil && len(got) != int(size) {
			t.Fatalf("%d bytes instead of %d: %v", len(got), size, err)
		}
	})
}

func FuzzMake(f *testing.F) {
	for _, name := range []string{"go6", "klauspost", "members", "go0"} {
		f.Add(compressors[name](deltatest.Content(1, 300)), compressors[name](deltatest.Content(2, 400)))
	}
	f.Fuzz(func(t *testing.T, old, layer []byte) {
		var d bytes.Buffer
		if err := delta.MakeAlways(&d, section(old), section(layer)); errors.Is(err, delta.ErrLimit) {
			return
		}
		if got, err := apply(old, d.Bytes(), len(layer)); err != nil || !bytes.Equal(got, layer) {
			t.Fatalf("the layer is not rebuilt: %v", err)
		}
	})
}

// BenchmarkPair measures the two layers that the variables OLD and NEW name, or else small ones.
func BenchmarkPair(b *testing.B) {
	layers := [][]byte{nil, nil}
	for i, name := range []string{"OLD", "NEW"} {
		var err error
		if os.Getenv(name) == "" {
			layers[i] = deltatest.Gzip(6, deltatest.Content(i, 4<<20))
		} else if layers[i], err = os.ReadFile(os.Getenv(name)); err != nil {
			b.Fatal(err)
		}
	}
	old, layer := layers[0], layers[1]
	var d bytes.Buffer
	for i, work := range []func() error{
		func() error { d.Reset(); return delta.Make(&d, section(old), section(layer)) },
		func() error {
			return delta.Apply(io.Discard, section(old), bytes.NewReader(d.Bytes()), int64(len(layer)))
		},
	} {
		b.Run([]string{"make", "apply"}[i], func(b *testing.B) {
			before := cpuTime()
			for b.Loop() {
				if err := work(); err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric(float64(b.N*len(layer))/1e6/(cpuTime()-before).Seconds(), "MB/cpu-s")
			b.ReportMetric(float64(d.Len()), "delta-bytes")
		})
	}
}

func cpuTime() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u)
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
