// Package rpm lists the packages in a database of RPM, in its three formats: SQLite, Berkeley DB and NDB.
//
// It trusts no number in the file. A database that is cut short or has a loop gives an error, not a shorter list.
package rpm

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"skerry.dev/skerry/appliance/oci/sqlite"
)

// headerMax limits the header of one package, in bytes.
const headerMax = 64 << 20

var errDamaged = errors.New("the RPM database is damaged")

// A Package is an installed package.
type Package struct {
	Name, Version, Release, Arch string
	Epoch                        uint32
	SourceRPM, Vendor, Module    string
	Files                        []string
}

// List calls each for every package of a database. After an error, the list is incomplete.
func List(database *io.SectionReader, each func(Package)) error {
	f := &databaseFile{content: database, left: 2 * database.Size()}
	head, err := f.read(0, 100)
	if err != nil {
		return err
	}
	format := berkeleyHeaders
	switch {
	case bytes.HasPrefix(head, []byte(sqlite.Magic)):
		format = sqliteHeaders
	case bytes.HasPrefix(head, []byte("RpmP")):
		format = ndbHeaders
	}
	return format(f, head, func(header []byte) error {
		p, err := parseHeader(header)
		if err == nil {
			each(p)
		}
		return err
	})
}

// A databaseFile is a database. No format needs a byte more than twice, so a budget of bytes ends all loops.
type databaseFile struct {
	content *io.SectionReader
	left    int64
}

func (f *databaseFile) read(offset, size int64) ([]byte, error) {
	if f.left -= size; f.left < 0 || offset < 0 || size > headerMax || offset+size > f.content.Size() {
		return nil, errDamaged
	}
	b := make([]byte, size)
	if _, err := f.content.ReadAt(b, offset); err != nil {
		return nil, fmt.Errorf("read the RPM database: %w", err)
	}
	return b, nil
}

func validPageSize(size int64) bool { return size >= 512 && size <= 1<<16 && size&(size-1) == 0 }
