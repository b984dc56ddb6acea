package backup

import (
	"bytes"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"testing/iotest"

	"github.com/opencontainers/go-digest"
)

func numbered(i int) digest.Digest { return digest.FromString(strconv.Itoa(i)) }

func TestScratchBytesReturnWhatWasWrittenWhenTheDiskFails(t *testing.T) {
	t.Parallel()
	for _, failsAt := range []int{0, spillBytes * 3 / 2, 9 * spillBytes} {
		s := newScratchBytes(t.TempDir())
		defer s.close()
		source := rand.NewChaCha8([32]byte{})
		random := rand.New(source)

		var want []byte
		for len(want) < 3*spillBytes {
			if len(want) >= failsAt {
				s.dir = filepath.Join(s.dir, "gone")
			}
			piece := make([]byte, random.IntN(100_000))
			must(source.Read(piece))
			must(s.Write(piece))
			want = append(want, piece...)
		}
		if (s.inFile > 0) != (failsAt > 0) || (len(s.rest) < spillBytes) != (failsAt > len(want)) {
			t.Errorf("failure at %d: %d bytes are in the file, and %d in memory", failsAt, s.inFile, len(s.rest))
		}

		if got := must(io.ReadAll(io.NewSectionReader(s, 0, s.size()+1))); !bytes.Equal(got, want) {
			t.Errorf("failure at %d: the bytes differ", failsAt)
		}
		border := max(s.inFile-50, 0)
		ok(t, iotest.TestReader(io.NewSectionReader(s, border, 100), want[border:border+100]))
	}
}

func TestScratchBytesKeepWhatTheDiskRejectsAfterTheWrite(t *testing.T) {
	t.Parallel()
	s := newScratchBytes(t.TempDir())
	defer s.close()
	s.flush = func(f *os.File, offset, length int64) error {
		if offset == 0 {
			return nil
		}
		must(f.WriteAt(make([]byte, length), offset)) // the pages are evicted, and the disk has never got them
		return syscall.EIO
	}

	piece := bytes.Repeat([]byte("x"), spillBytes)
	for range 3 {
		must(s.Write(piece))
	}

	got := must(io.ReadAll(io.NewSectionReader(s, 0, s.size())))
	if !bytes.Equal(got, bytes.Repeat(piece, 3)) || s.inFile != spillBytes {
		t.Errorf("%d bytes are lost, and %d are in the file", bytes.Count(got, []byte{0}), s.inFile)
	}
}

func TestASpoolSortsAndNoticesAChangedFile(t *testing.T) {
	t.Parallel()
	s := newSpool(t.TempDir())
	defer s.close()
	roles := map[digest.Digest]blobRole{}
	var lines [][]byte
	for i := range 100_000 {
		b := spooledBlob{numbered(i), int64(i) << 20, blobRole(i % 3)}
		if i%1000 == 7 {
			b.digest = digest.SHA512.FromString(strconv.Itoa(i))
		}
		s.add(b)
		roles[b.digest] = b.role
		lines = append(lines, appendLine(nil, b.digest, b.size))
	}
	slices.SortFunc(lines, bytes.Compare)

	var got bytes.Buffer
	if n := must(s.WriteTo(&got)); !bytes.Equal(got.Bytes(), slices.Concat(lines...)) || n != int64(got.Len()) {
		t.Error("the list is wrong")
	}
	ok(t, s.each(func(b spooledBlob) error {
		if b.role != roles[b.digest] {
			t.Fatalf("%s has the role %d, want %d", b.digest, b.role, roles[b.digest])
		}
		return nil
	}))

	must(s.scratch.file.WriteAt([]byte("changed"), 100))
	_, err := s.WriteTo(io.Discard)
	wantError(t, err, "check the data disk")
}

func TestListsTakeLittleMemory(t *testing.T) {
	const blobs = 400_000
	live := func() int {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int(m.HeapAlloc)
	}

	before, set := live(), newBlobSet()
	for i := range blobs {
		set.add(numbered(i), 1)
	}
	between, s := live(), newSpool(t.TempDir())
	defer s.close()
	for i := range blobs {
		s.add(spooledBlob{numbered(i), 1, roleUsed})
	}

	if inSet, inSpool := between-before, live()-between; inSet > 12*blobs || inSpool > 5<<20 {
		t.Errorf("a set takes %d KiB, and a spool %d KiB", inSet>>10, inSpool>>10)
	}
	runtime.KeepAlive(set)
}
