package archive

import (
	"errors"
	"fmt"
	"os"
	"slices"

	"skerry.dev/skerry/appliance/oci/sqlite"
)

// quayRowMax is the size of the largest row that is read, in bytes.
const quayRowMax = 2 * documentBytesMax

// A quayDB is the SQLite file of Quay. No other process may write to the file while it is open.
type quayDB struct {
	file *os.File
	db   *sqlite.DB
}

// openQuayDB opens a database. It returns an error if there are changes that are not in the file yet.
func openQuayDB(path string) (*quayDB, error) {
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
	d := &quayDB{file: f}
	info, err := f.Stat()
	if err == nil {
		d.db, err = sqlite.Open(f, info.Size(), quayRowMax)
	}
	if err != nil {
		return nil, errors.Join(d.withRemedy(err), f.Close())
	}
	return d, nil
}

// each calls f for all rows of a table, with the values of some columns. A value is an int64, a string or nil, so it
// can be the key of a map.
func (d *quayDB) each(name string, columns []string, f func(row []any) error) error {
	table, err := d.db.Table(name)
	if err != nil {
		return d.withRemedy(err)
	}
	all := table.Columns()
	places := make([]int, len(columns))
	for i, column := range columns {
		if places[i] = slices.Index(all, column); places[i] < 0 {
			return fmt.Errorf("the table %s has no column %s; it may be from another version of Quay", name, column)
		}
	}
	return d.withRemedy(table.Rows(func(row sqlite.Row) error {
		picked := make([]any, len(columns))
		for i, at := range places {
			switch value := row.Value(at); value.(type) {
			case int64, string:
				picked[i] = value
			default:
				if columns[i] == "id" {
					picked[i] = row.ID
				}
			}
		}
		return f(picked)
	}))
}

// withRemedy adds advice to the errors of package sqlite. It returns other errors unchanged.
func (d *quayDB) withRemedy(err error) error {
	switch {
	case errors.Is(err, sqlite.ErrCorrupt):
		return fmt.Errorf("read %s: %w; copy it again", d.file.Name(), err)
	case errors.Is(err, sqlite.ErrNoTable):
		return fmt.Errorf("%w; it may be from another version of Quay", err)
	}
	return err
}
