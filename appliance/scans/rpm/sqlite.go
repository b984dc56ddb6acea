package rpm

import (
	"errors"

	"skerry.dev/skerry/appliance/oci/sqlite"
)

// sqliteHeaders reads a database of RHEL 9 and newer.
func sqliteHeaders(f *databaseFile, _ []byte, each func([]byte) error) (err error) {
	defer func() {
		if errors.Is(err, sqlite.ErrCorrupt) || errors.Is(err, sqlite.ErrNoTable) {
			err = errDamaged
		}
	}()
	db, err := sqlite.Open(f.content, f.content.Size(), headerMax)
	if err != nil {
		return err
	}
	packages, err := db.Table("Packages") // its columns are hnum and blob
	if err != nil {
		return err
	}
	return packages.Rows(func(row sqlite.Row) error {
		header, isBlob := row.Value(1).([]byte)
		if !isBlob {
			return errDamaged
		}
		return each(header)
	})
}
