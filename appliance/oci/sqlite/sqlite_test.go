package sqlite_test

import (
	"bytes"
	"errors"
	"fmt"
	"testing"

	"skerry.dev/skerry/appliance/oci/sqlite"
)

// The packages airgap/archive and scans/rpm test and fuzz this reader with files that SQLite has written.

// Offsets in the result of database.
const tablePage, tableCell = 512, 712

// database returns a file with the table t, which has one row.
func database() []byte {
	b := make([]byte, 1024)
	copy(b, sqlite.Magic+"\x02\x00")
	b[59] = 1
	const leafWithOneCell = "\x0d\x00\x00\x00\x01\x00\x00\x00\x00\xc8"
	copy(b[100:], leafWithOneCell)
	copy(b[200:], "\x2d\x01\x06\x17\x0f\x0f\x01\x4btablett\x02"+`CREATE TABLE t(a N(1,2),"b", c)`)
	copy(b[tablePage:], leafWithOneCell)
	copy(b[tableCell:], "\x08\x07\x04\x02\x0f\x0e\xff\xfex\x09")
	return b
}

func dump(b []byte, name string) (string, error) {
	db, err := sqlite.Open(bytes.NewReader(b), int64(len(b)), 100)
	if err != nil {
		return "", err
	}
	table, err := db.Table(name)
	if err != nil {
		return "", err
	}
	text := fmt.Sprint(table.Columns())
	err = table.Rows(func(r sqlite.Row) error {
		text += fmt.Sprint([]any{r.ID, r.Value(0), r.Value(1), r.Value(2), r.Value(3)})
		return nil
	})
	return text, err
}

func TestATableHasColumnsAndTypedValues(t *testing.T) {
	if got, err := dump(database(), "t"); err != nil || got != "[a b c][7 -2 x [9] <nil>]" {
		t.Errorf("got %s, %v", got, err)
	}
	if _, err := dump(database(), "other"); !errors.Is(err, sqlite.ErrNoTable) {
		t.Errorf("a missing table: %v", err)
	}
}

func TestCorruptionIsAnError(t *testing.T) {
	for name, c := range map[string]struct {
		at    int
		bytes string
	}{
		"page size 0":              {16, "\x00"},
		"UTF-16":                   {59, "\x02"},
		"page is its own child":    {tablePage, "\x05\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x02"},
		"child outside the file":   {tablePage, "\x05\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x03"},
		"too many cells":           {tablePage + 3, "\xff"},
		"cell outside the page":    {tablePage + 8, "\xff"},
		"row over the limit":       {tableCell, "\x65"},
		"empty record header":      {tableCell + 2, "\x00"},
		"value outside the record": {tableCell + 4, "\x7f"},
		"truncated type":           {tableCell + 5, "\x80"},
	} {
		b := database()
		copy(b[c.at:], c.bytes)
		if got, err := dump(b, "t"); !errors.Is(err, sqlite.ErrCorrupt) {
			t.Errorf("%s: %s, %v", name, got, err)
		}
	}
}
