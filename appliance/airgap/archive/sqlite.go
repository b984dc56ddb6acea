package archive

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
)

const (
	sqliteMagic = "SQLite format 3\x00"
	// sqliteDepthMax limits the depth of trees, because a damaged file may have loops. 10 levels suffice for any real
	// table.
	sqliteDepthMax = 10
	// sqliteRowMax is the size of the largest row that is read, in bytes.
	sqliteRowMax = 2 * documentBytesMax
	// sqliteHeadMax is the size of the largest list of the types in a row. Each byte may become a value.
	sqliteHeadMax = 4096
)

// errSQLite is returned if the database does not follow the format.
var errSQLite = errors.New("the database is corrupt; copy it again")

// A database is a SQLite file. It is read table by table, without SQL (https://sqlite.org/fileformat.html). No other
// process may write to the file meanwhile. A database is not safe for concurrent use.
type database struct {
	file   *os.File
	page   int64            // the size of a page in bytes
	left   int64            // how many pages a walk may still read, because a damaged tree may have loops
	bytes  int64            // how many bytes of rows a walk may still read, because damaged rows may share their bytes
	usable int              // how many bytes of a page are for rows
	tables map[string]table // by name
}

// A table is the location of a table, and its columns.
type table struct {
	root    uint32
	columns []string
}

// openDatabase opens a database. It returns an error if there are changes that are not in the file yet.
func openDatabase(path string) (*database, error) {
	for _, beside := range []string{"-wal", "-journal"} {
		if info, err := os.Stat(path + beside); err == nil && info.Size() > 0 {
			return nil, fmt.Errorf("%s%s has changes that are not in the database yet: stop the registry, "+
				"then run sqlite3 %s 'PRAGMA journal_mode=DELETE'", path, beside, path)
		}
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	d := &database{file: f, tables: map[string]table{}}
	if err := d.begin(); err != nil {
		return nil, errors.Join(fmt.Errorf("read %s: %w", path, err), f.Close())
	}
	return d, nil
}

// begin reads the header and the list of tables.
func (d *database) begin() error {
	head := make([]byte, 100)
	if _, err := d.file.ReadAt(head, 0); err != nil {
		return err
	}
	d.page = int64(binary.BigEndian.Uint16(head[16:]))
	if d.page == 1 {
		d.page = 1 << 16
	}
	d.usable = int(d.page) - int(head[20])
	if string(head[:16]) != sqliteMagic || d.page < 512 || d.usable < 480 || head[59] != 1 {
		return fmt.Errorf("not a SQLite database in UTF-8: %w", errSQLite)
	}
	return d.walk(1, func(_ int64, row []any) error {
		name, _ := cell(row, 1).(string)
		root, _ := cell(row, 3).(int64)
		made, _ := cell(row, 4).(string)
		if cell(row, 0) == "table" {
			d.tables[name] = table{uint32(root), columnsOf(made)}
		}
		return nil
	})
}

// columnsOf returns the names of a table's columns, from the statement that created the table.
func columnsOf(made string) (names []string) {
	_, made, _ = strings.Cut(made, "(")
	depth, begin := 0, 0
	for i, c := range made + "," {
		switch c {
		case '(':
			depth++
		case ')':
			depth--
		case ',':
			if depth > 0 {
				continue
			}
			if words := strings.Fields(made[begin:i]); len(words) > 0 {
				names = append(names, strings.Trim(words[0], "\"`[]"))
			}
			begin = min(i+1, len(made))
		}
	}
	return names
}

// each calls f for all rows of a table, with the values of some columns. A value is an int64, a string, or nil.
func (d *database) each(name string, columns []string, f func(row []any) error) error {
	t, is := d.tables[name]
	if !is {
		return fmt.Errorf("the database has no table %s; it may be from another version of Quay", name)
	}
	places := make([]int, len(columns))
	for i, column := range columns {
		if places[i] = slices.Index(t.columns, column); places[i] < 0 {
			return fmt.Errorf("the table %s has no column %s; it may be from another version of Quay", name, column)
		}
	}
	id := slices.Index(t.columns, "id") // this column is the row ID, which is not stored in the row
	return d.walk(t.root, func(number int64, row []any) error {
		picked := make([]any, len(columns))
		for i, at := range places {
			if picked[i] = cell(row, at); at == id && picked[i] == nil {
				picked[i] = number
			}
		}
		return f(picked)
	})
}

// cell returns a value of a row, or nil if the column was added after the row.
func cell(row []any, at int) any {
	if at < len(row) {
		return row[at]
	}
	return nil
}

// walk calls f for all rows of the tree whose first page is root.
func (d *database) walk(root uint32, f func(int64, []any) error) error {
	info, err := d.file.Stat()
	if err != nil {
		return err
	}
	d.left, d.bytes = info.Size()/d.page, info.Size()
	return d.rows(root, 0, f)
}

// rows calls f for all rows in a page and in the pages below it.
func (d *database) rows(number uint32, depth int, f func(int64, []any) error) error {
	if d.left--; number == 0 || depth > sqliteDepthMax || d.left < 0 {
		return errSQLite
	}
	page := make([]byte, d.page)
	if _, err := d.file.ReadAt(page, int64(number-1)*d.page); err != nil {
		return err
	}
	head := page
	if number == 1 {
		head = page[100:] // the first page begins with the header of the file
	}
	const leaf, inner = 13, 5
	cells := head[8:]
	if head[0] == inner {
		cells = head[12:]
	} else if head[0] != leaf {
		return errSQLite
	}
	for i := range int(binary.BigEndian.Uint16(head[3:])) {
		if 2*i+2 > len(cells) {
			return errSQLite
		}
		at := int(binary.BigEndian.Uint16(cells[2*i:]))
		if at+4 > d.usable {
			return errSQLite
		}
		var err error
		if head[0] == inner {
			err = d.rows(binary.BigEndian.Uint32(page[at:]), depth+1, f)
		} else {
			err = d.row(page[at:d.usable], f)
		}
		if err != nil {
			return err
		}
	}
	if head[0] == inner {
		return d.rows(binary.BigEndian.Uint32(head[8:]), depth+1, f)
	}
	return nil
}

// row reads a row, including the part that does not fit into its page.
func (d *database) row(b []byte, f func(int64, []any) error) error {
	size, b := number(b)
	id, b := number(b)
	if d.bytes -= size; size < 0 || size > sqliteRowMax || d.bytes < 0 {
		return errSQLite
	}
	here, least := int(size), (d.usable-12)*32/255-23
	if here > d.usable-35 {
		if here = least + (int(size)-least)%(d.usable-4); here > d.usable-35 {
			here = least
		}
	}
	if here > len(b) || here < int(size) && here+4 > len(b) {
		return errSQLite
	}
	payload := slices.Clone(b[:here])
	for next := b[here:]; len(payload) < int(size); {
		more := make([]byte, d.usable)
		if _, err := d.file.ReadAt(more, (int64(binary.BigEndian.Uint32(next))-1)*d.page); err != nil {
			return err
		}
		payload = append(payload, more[4:min(len(more), 4+int(size)-len(payload))]...)
		next = more
	}
	values, err := record(payload)
	if err != nil {
		return err
	}
	return f(id, values)
}

// record parses the values of a row. Floating-point numbers and blobs become nil, because no column of interest has
// them.
func record(b []byte) (values []any, err error) {
	size, kinds := number(b)
	if size < 1 || size > int64(len(b)) || size > sqliteHeadMax {
		return nil, errSQLite
	}
	kinds = kinds[:max(0, len(kinds)-(len(b)-int(size)))]
	b = b[size:]
	for len(kinds) > 0 {
		var kind int64
		kind, kinds = number(kinds)
		long := (kind - 12) / 2
		if kind < 12 {
			long = []int64{0, 1, 2, 3, 4, 6, 8, 8, 0, 0, 0, 0}[max(0, kind)]
		}
		if long > int64(len(b)) {
			return nil, errSQLite
		}
		value := b[:long]
		b = b[long:]
		switch {
		case kind >= 1 && kind <= 6:
			n := int64(int8(value[0])) // extends the sign
			for _, c := range value[1:] {
				n = n<<8 | int64(c)
			}
			values = append(values, n)
		case kind == 8, kind == 9:
			values = append(values, kind-8)
		case kind >= 12 && kind%2 == 1:
			values = append(values, string(value))
		default:
			values = append(values, nil)
		}
	}
	return values, nil
}

// number parses a number of 1 to 9 bytes, and returns the bytes after it. At the end of b it returns 0.
func number(b []byte) (n int64, rest []byte) {
	for i := range min(len(b), 9) {
		if i == 8 {
			return n<<8 | int64(b[i]), b[9:]
		}
		n = n<<7 | int64(b[i]&0x7f)
		if b[i] < 0x80 {
			return n, b[i+1:]
		}
	}
	return n, nil
}
