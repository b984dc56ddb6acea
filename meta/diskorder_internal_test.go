package meta

import (
	"bytes"
	"errors"
	"syscall"
	"testing"
)

func TestTheCacheHidesNoFaultOfTheDisk(t *testing.T) {
	const size, flipped, unreadable = 8 * orderedChunk, 70*pageSize + 9, 8*orderedChunk - pageSize
	cached := bytes.Repeat([]byte{1}, size)
	stored := bytes.Clone(cached)
	stored[flipped] = 0
	reads := 0
	disk := readerFunc(func(b []byte, at int64) (int, error) {
		reads++
		if at+int64(len(b)) > unreadable {
			return 0, syscall.EIO
		}
		return copy(b, stored[at:]), nil
	})

	r, b := viaCache(disk, bytes.NewReader(cached), size), make([]byte, pageSize+10)
	for at := int64(0); at < 6*orderedChunk; at += pageSize {
		if err := readAt(r, b, at); err != nil || !bytes.HasPrefix(stored[at:], b) {
			t.Fatalf("at %d: not the content of the disk; %v", at, err)
		}
	}
	if reads != 8+2 {
		t.Errorf("%d reads, want one for each chunk, and two for the flipped page", reads)
	}
	if err := readAt(r, b[:pageSize], unreadable); !errors.Is(err, ErrUnreadable) {
		t.Errorf("unreadable page: %v", err)
	}
}

func TestAFileThatExceedsTheMemoryIsNotPreloaded(t *testing.T) {
	var read int64
	file := readerFunc(func(b []byte, _ int64) (int, error) {
		read += int64(len(b))
		return len(b), nil
	})
	preload(file, memorySize())
	preload(file, orderedChunk+pageSize)
	if read != orderedChunk+pageSize {
		t.Errorf("read %d bytes", read)
	}
}
