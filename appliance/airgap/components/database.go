package components

import (
	"errors"
	"fmt"
	"io"
	"path"
	"slices"

	"skerry.dev/skerry/appliance/oci/layer"
	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/oci/sqlite"
)

const (
	// databaseBytesMax limits the database of a catalog, and rowBytesMax one row, which has all objects of an operator.
	databaseBytesMax, rowBytesMax = 2 << 30, 64 << 20
	// databaseImagesMax limits the images that one database lists.
	databaseImagesMax = 1 << 20
)

// readDatabase returns the components of a catalog that has an SQLite database in the named file. It copies the
// database, because layers cannot be read in any order.
func readDatabase(m manifest.Manifest, open blobOpener, name, dir string) ([]string, error) {
	file := &spool{dir: dir}
	defer file.close()

	size, err := copyDatabase(file, m, open, layer.Clean(name))
	if err != nil {
		return nil, err
	}
	db, err := sqlite.Open(file.content(), size, rowBytesMax)
	if err != nil {
		return nil, err
	}

	bundles, bundlesErr := readColumn(db, "operatorbundle", "bundlepath")
	related, relatedErr := readColumn(db, "related_image", "image")
	return append(bundles, related...), errors.Join(bundlesErr, relatedErr)
}

func copyDatabase(to io.Writer, m manifest.Manifest, open blobOpener, name string) (size int64, err error) {
	err = layer.Files(m.Layers, open, path.Dir(name), func(file string, r io.Reader) (err error) {
		switch file {
		case name:
			size, err = io.Copy(to, io.LimitReader(r, databaseBytesMax+1))
		case name + "-wal", name + "-journal":
			if n, _ := io.CopyN(io.Discard, r, 1); n > 0 {
				return fmt.Errorf("its database has unfinished changes in %s", file)
			}
		}
		return err
	})

	switch {
	case err != nil:
		return 0, err
	case size == 0:
		return 0, fmt.Errorf("its database %s is missing", name)
	case size > databaseBytesMax:
		return 0, fmt.Errorf("its database %s is too large", name)
	}
	return size, nil
}

// readColumn returns the texts in a column, except empty ones. An older schema may lack the table or the column.
func readColumn(db *sqlite.DB, table, column string) (texts []string, err error) {
	t, err := db.Table(table)
	if errors.Is(err, sqlite.ErrNoTable) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	at := slices.Index(t.Columns(), column)
	if at < 0 {
		return nil, nil
	}

	err = t.Rows(func(row sqlite.Row) error {
		if text, _ := row.Value(at).(string); text != "" {
			texts = append(texts, text)
		}
		if len(texts) > databaseImagesMax {
			return errors.New("its database lists too many images")
		}
		return nil
	})
	return texts, err
}
