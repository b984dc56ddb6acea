package dirent

import (
	"bytes"
	"encoding/binary"
	"errors"
	"os"

	"skerry.dev/skerry/appliance/unix"
)

// An Entry is a name in a directory.
type Entry struct {
	Name  string
	Inode uint64 // only a hint, because some file systems invent it
}

// The offsets in a record of getdents64. It has: inode u64, position u64, length u16, type u8, name, zeros.
const (
	lengthAt = 16
	nameAt   = 19
)

// Read returns the entries of a directory, unsorted, and without "." and "..".
func Read(dir *os.File) (entries []Entry, err error) {
	buf := make([]byte, 8<<10)
	for {
		n, err := unix.Getdents(int(dir.Fd()), buf)
		if errors.Is(err, unix.EINTR) {
			continue
		}
		if err != nil || n == 0 {
			return entries, err
		}

		for records := buf[:n]; len(records) > 0; {
			length := binary.NativeEndian.Uint16(records[lengthAt:])
			name, _, _ := bytes.Cut(records[nameAt:length], []byte{0})
			if string(name) != "." && string(name) != ".." {
				entries = append(entries, Entry{string(name), binary.NativeEndian.Uint64(records)})
			}
			records = records[length:]
		}
	}
}
