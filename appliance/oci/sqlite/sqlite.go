// Package sqlite reads all rows of a table in a SQLite file, without SQL (https://sqlite.org/fileformat.html).
//
// It trusts no number in the file. A database that is truncated or has a loop gives an error, not fewer rows. The
// package does not read journals or write-ahead logs, so the caller must check that there are none.
package sqlite

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"strings"
)

// Magic is the start of each database file.
const Magic = "SQLite format 3\x00"

const (
	fileHeaderBytes = 100
	schemaPage      = 1
)

var (
	// ErrCorrupt is returned if a database does not follow the format, or has a row that is over the limit.
	ErrCorrupt = errors.New("the database is corrupt")
	// ErrNoTable is returned if a database lacks the requested table.
	ErrNoTable = errors.New("the database has no table")
)

// A DB is a database. Its file must not change while it is in use.
type DB struct {
	file        io.ReaderAt
	size        int64
	pageBytes   int64
	usableBytes int64 // of a page, without the reserved space at its end
	rowBytesMax int64
}

// Open reads the header of a database that has size bytes. rowBytesMax limits the size of one row.
func Open(file io.ReaderAt, size, rowBytesMax int64) (*DB, error) {
	db := &DB{file: file, size: size, rowBytesMax: rowBytesMax}
	head, err := db.read(0, fileHeaderBytes)
	if err != nil {
		return nil, err
	}
	db.pageBytes = int64(binary.BigEndian.Uint16(head[16:]))
	if db.pageBytes == 1 {
		db.pageBytes = 1 << 16
	}
	db.usableBytes = db.pageBytes - int64(head[20])
	validPages := db.usableBytes >= 480 && db.pageBytes&(db.pageBytes-1) == 0
	if string(head[:len(Magic)]) != Magic || !validPages || head[59] != 1 {
		return nil, fmt.Errorf("not a SQLite database in UTF-8: %w", ErrCorrupt)
	}
	return db, nil
}

func (db *DB) read(offset, size int64) ([]byte, error) {
	if offset < 0 || offset+size > db.size {
		return nil, ErrCorrupt
	}
	b := make([]byte, size)
	if n, err := db.file.ReadAt(b, offset); n < len(b) {
		return nil, fmt.Errorf("read the database: %w", err)
	}
	return b, nil
}

// A Table is a table with row IDs.
type Table struct {
	db        *DB
	root      uint32 // the first page
	statement string // CREATE TABLE
}

// Table returns the table with a name, or [ErrNoTable].
func (db *DB) Table(name string) (*Table, error) {
	var found *Table
	schema := Table{db: db, root: schemaPage} // its columns are type, name, tbl_name, rootpage and sql
	err := schema.Rows(func(row Row) error {
		if row.Value(0) == "table" && row.Value(1) == name {
			root, _ := row.Value(3).(int64)
			statement, _ := row.Value(4).(string)
			found = &Table{db: db, root: uint32(root), statement: statement}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	if found == nil {
		return nil, fmt.Errorf("%w %s", ErrNoTable, name)
	}
	return found, nil
}

// Rows calls each for all rows, until each returns an error.
func (t *Table) Rows(each func(Row) error) error {
	w := tableWalker{DB: t.db, each: each, pagesLeft: t.db.size / t.db.pageBytes, bytesLeft: t.db.size}
	return w.visitTree(t.root, 0)
}

// Columns returns the first word of each definition in the table's statement. The names of the columns come first, in
// their order. Constraints may follow.
func (t *Table) Columns() (names []string) {
	_, list, _ := strings.Cut(t.statement, "(")
	list = strings.TrimSuffix(list, ")") + ","
	depth, start := 0, 0
	for i, c := range list {
		switch {
		case c == '(':
			depth++
		case c == ')':
			depth--
		case c == ',' && depth <= 0:
			if words := strings.Fields(list[start:i]); len(words) > 0 {
				names = append(names, strings.Trim(words[0], "\"`[]"))
			}
			start = i + 1
		}
	}
	return names
}
