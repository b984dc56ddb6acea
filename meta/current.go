package meta

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"strings"

	"skerry.dev/skerry/blobstore/durable"
)

// A currentState is the content of the file CURRENT, which defines the durable state. The state is the database file
// called name with metas as its first two pages. All other files in the directory are leftovers. The format, in big
// endian:
//
//	"SKERRYDB" · version u32 · page size u32 · applied index u64 · name length u16 · name ·
//	two meta pages · CRC-32C u32 of everything before
type currentState struct {
	name     string
	pageSize int
	index    uint64
	metas    []byte
}

const (
	currentName    = "CURRENT"
	currentMagic   = "SKERRYDB"
	currentVersion = 1
	currentHead    = len(currentMagic) + 4 + 4 + 8 + 2
)

func (c currentState) encode() []byte {
	b := make([]byte, 0, currentHead+len(c.name)+len(c.metas)+4)
	b = append(b, currentMagic...)
	b = binary.BigEndian.AppendUint32(b, currentVersion)
	b = binary.BigEndian.AppendUint32(b, uint32(c.pageSize))
	b = binary.BigEndian.AppendUint64(b, c.index)
	b = binary.BigEndian.AppendUint16(b, uint16(len(c.name)))
	b = append(b, c.name...)
	b = append(b, c.metas...)
	return binary.BigEndian.AppendUint32(b, crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)))
}

func decodeCurrent(b []byte) (c currentState, err error) {
	if len(b) < currentHead+4 || string(b[:len(currentMagic)]) != currentMagic {
		return c, errors.New("the file has another format")
	}
	body := b[:len(b)-4]
	sum := binary.BigEndian.Uint32(b[len(b)-4:])
	if crc32.Checksum(body, crc32.MakeTable(crc32.Castagnoli)) != sum {
		return c, errors.New("the checksum is wrong")
	}
	r := body[len(currentMagic):]
	if v := binary.BigEndian.Uint32(r); v != currentVersion {
		return c, fmt.Errorf("the file has version %d, but this program supports only %d; run a newer Skerry",
			v, currentVersion)
	}
	c.pageSize = int(binary.BigEndian.Uint32(r[4:]))
	c.index = binary.BigEndian.Uint64(r[8:])
	n := int(binary.BigEndian.Uint16(r[16:]))
	r = r[18:]
	if len(r) != n+2*c.pageSize {
		return c, errors.New("the length is wrong")
	}
	c.name, c.metas = string(r[:n]), r[n:]
	if !strings.HasPrefix(c.name, filePrefix) || filepath.Base(c.name) != c.name {
		return c, fmt.Errorf("the name %q is invalid", c.name)
	}
	return c, nil
}

// writeTemp writes c to a temporary file and syncs it. If it fails, CURRENT is unchanged.
func (c currentState) writeTemp(dir string) (err error) {
	f, err := os.OpenFile(filepath.Join(dir, currentName+tempSuffix), os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	b := c.encode()
	_, err = f.Write(b) // uses the blocks that reserveTemp has allocated, if any
	if err == nil {
		err = f.Truncate(int64(len(b)))
	}
	if err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

// reserveTemp allocates the blocks for the next writeTemp. So a disk that becomes full meanwhile still accepts the
// next checkpoint, which makes deleted pages reusable. If there is no space, reserveTemp does nothing.
func (c currentState) reserveTemp(dir string, extend extender) {
	f, err := os.OpenFile(filepath.Join(dir, currentName+tempSuffix), os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return
	}
	_, _ = extend(f, 0, int64(len(c.encode())))
	_ = f.Close()
}

// publish renames the file from writeTemp to CURRENT. A crash before the rename leaves the old one, and a crash after
// the sync of the directory the new one. In between, or after an error, it may be either.
//
// dir must be open already, because clients can take all free descriptors at any moment.
func (c currentState) publish(dir *os.File) error {
	path := filepath.Join(dir.Name(), currentName)
	if err := os.Rename(path+tempSuffix, path); err != nil {
		return err
	}
	return durable.SyncOpenDir(dir)
}

// prepare is writeTemp, and returns the directory for publish. The caller must close it.
func (c currentState) prepare(dir string) (*os.File, error) {
	if err := c.writeTemp(dir); err != nil {
		return nil, err
	}
	return os.Open(dir)
}

// write replaces CURRENT, for a database that is not open.
func (c currentState) write(path string) error {
	dir, err := c.prepare(path)
	if err != nil {
		return err
	}
	return errors.Join(c.publish(dir), dir.Close())
}
