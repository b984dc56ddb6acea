package meta

import (
	"errors"
	"io"
	"os"
	"syscall"
)

const (
	directAlign = 4096
	directChunk = 256 << 10
)

// uncached returns a reader of f that bypasses the page cache, where the file system allows it. Only one goroutine may
// use the reader, and must call done afterwards.
func uncached(f *os.File) (r io.ReaderAt, done func()) {
	direct, err := os.OpenFile(f.Name(), os.O_RDONLY|syscall.O_DIRECT, 0)
	if err != nil {
		return f, func() {}
	}
	aligned, err := syscall.Mmap(-1, 0, directChunk, syscall.PROT_READ|syscall.PROT_WRITE,
		syscall.MAP_ANON|syscall.MAP_PRIVATE)
	done = func() {
		_ = direct.Close() // only read
		_ = syscall.Munmap(aligned)
	}
	if err != nil || !sameFile(f, direct) {
		return f, done
	}
	return readerFunc(func(b []byte, at int64) (int, error) {
		n, err := readAligned(direct, aligned, b, at)
		if errors.Is(err, syscall.EINVAL) || errors.Is(err, io.EOF) { // the file has another alignment
			return f.ReadAt(b, at)
		}
		return n, err
	}), done
}

// readAligned fills b by reading whole blocks into buffer.
func readAligned(f *os.File, buffer, b []byte, at int64) (n int, err error) {
	for n < len(b) {
		next := at + int64(n)
		skip := int(next % directAlign)
		blocks := buffer[:min(len(buffer), (skip+len(b)-n+directAlign-1)/directAlign*directAlign)]
		if _, err := f.ReadAt(blocks, next-int64(skip)); err != nil {
			return n, err
		}
		n += copy(b[n:], blocks[skip:])
	}
	return n, nil
}

func sameFile(a, b *os.File) bool {
	infoA, errA := a.Stat()
	infoB, errB := b.Stat()
	return errA == nil && errB == nil && os.SameFile(infoA, infoB)
}
