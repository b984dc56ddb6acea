package match

import (
	"archive/tar"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/aquasecurity/trivy-db/pkg/db"

	"skerry.dev/skerry/appliance/oci/layer"
	"skerry.dev/skerry/appliance/scans/inventory"
	"skerry.dev/skerry/appliance/scans/scan"
	"skerry.dev/skerry/blobstore/durable"
)

// databaseMax is ten times the size of the published database.
const databaseMax = 16 << 30

// unusable marks an error as a fault of the database, unless it is one of this machine.
func unusable(err error) error {
	if err == nil || inventory.Local(err) {
		return err
	}
	return fmt.Errorf("%w: %w", scan.ErrDatabase, err)
}

// Unpack writes the database in a layer to the directory of the job. [Index] must follow. It calls progress for each
// part of the database, but not for other files, whose size has no limit.
func Unpack(blob io.Reader, job scan.UnpackJob, progress func()) (scan.Database, error) {
	var database scan.Database
	unpacked, err := layer.Decompress(blob)
	if err != nil {
		return database, unusable(err)
	}
	defer unpacked.Close()
	for archive := tar.NewReader(unpacked); database.Size == 0 || database.Built.IsZero(); {
		h, err := archive.Next()
		switch {
		case errors.Is(err, io.EOF):
			err = errors.New("its layer lacks trivy.db, or metadata.json with a date")
		case err != nil:
		case layer.Clean(h.Name) == "metadata.json":
			database.Built, err = readMetadata(archive)
		case layer.Clean(h.Name) == scan.DatabaseFile && database.Size == 0:
			database.Size, err = h.Size, writeDatabase(progressReader{archive, progress}, h.Size, job)
		}
		if err != nil {
			return database, unusable(err)
		}
	}
	_, err = io.Copy(io.Discard, unpacked) // the checksum is at the end
	return database, unusable(err)
}

// A progressReader calls progress after each read that has returned bytes.
type progressReader struct {
	from     io.Reader
	progress func()
}

func (r progressReader) Read(p []byte) (int, error) {
	n, err := r.from.Read(p)
	if n > 0 {
		r.progress()
	}
	return n, err
}

func readMetadata(r io.Reader) (built time.Time, err error) {
	var metadata struct {
		Version   int
		UpdatedAt time.Time
	}
	if err := json.NewDecoder(io.LimitReader(r, 1<<20)).Decode(&metadata); err != nil {
		return built, fmt.Errorf("metadata.json: %w", err)
	}
	if metadata.Version != db.SchemaVersion {
		return built, fmt.Errorf("it has schema %d, and this version of Skerry needs trivy-db:%d",
			metadata.Version, db.SchemaVersion)
	}
	return metadata.UpdatedAt.UTC(), nil
}

func writeDatabase(r io.Reader, size int64, job scan.UnpackJob) error {
	switch {
	case size > databaseMax:
		return fmt.Errorf("it has more than %d GiB", databaseMax>>30)
	case job.Room != 0 && size > job.Room:
		return fmt.Errorf("%w: the database needs %d MiB", scan.ErrRoom, size>>20+1)
	}
	return durable.WriteInPlace(filepath.Join(job.Dir, scan.DatabaseFile), r, os.O_TRUNC, 0o600)
}
