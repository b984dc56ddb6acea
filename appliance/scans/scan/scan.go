// Package scan is what the registry and the worker of scans say to each other. It does not link Trivy.
//
// All text that comes from a layer or from the database is untrusted. It has a limited length, but any characters.
package scan

import (
	"context"
	"errors"
	"io"
	"iter"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/opencontainers/go-digest"
)

// A Worker reads layers and databases. Its methods may be called concurrently.
type Worker interface {
	// Read reads a layer, and writes its inventory to [InventoryFile]. A layer that is damaged, encrypted or over a
	// limit also gets an inventory, which says so. After an error nothing is stored, and the caller tries again later.
	Read(ctx context.Context, job ReadJob) error
	// Unpack checks the layer of a database, and writes [DatabaseFile] and [IDsFile] into an empty directory. It returns
	// [ErrDatabase] if another attempt cannot succeed. After an error, the caller removes the directory.
	Unpack(ctx context.Context, job UnpackJob) (Database, error)
	// Match merges the inventories of each image, and matches its packages. It reads no layer. After an error, the
	// records are incomplete.
	Match(ctx context.Context, job MatchJob, each func(Record) error) error
}

// ErrDatabase is returned for a database that is damaged or empty, or has another schema.
var ErrDatabase = errors.New("the vulnerability database cannot be used")

const (
	// DatabaseType is the media type of the layer that has the database.
	DatabaseType = "application/vnd.aquasec.trivy.db.layer.v1.tar+gzip"
	// DatabaseFile is the unpacked database. Only [Worker.Match] needs it.
	DatabaseFile = "trivy.db"
	// IDsFile is the small list of all IDs and aliases in the database.
	IDsFile = "ids"
	// ReaderVersion grows when stored inventories would miss packages that the readers now find.
	ReaderVersion = 4
)

// InventoryFile returns the file that has the inventory of a layer. The digest must be valid. Other files in dir may be
// removed while no worker runs.
func InventoryFile(dir string, layer digest.Digest) string {
	return filepath.Join(dir, inventoryName(layer, ReaderVersion))
}

// EarlierInventory returns the name of the newest inventory in dir that earlier readers have written, or "".
func EarlierInventory(dir string, layer digest.Digest) string {
	for version := ReaderVersion - 1; version > 0; version-- {
		name := inventoryName(layer, version)
		if _, err := os.Stat(filepath.Join(dir, name)); err == nil {
			return name
		}
	}
	return ""
}

func inventoryName(layer digest.Digest, version int) string {
	return layer.Encoded() + ".v" + strconv.Itoa(version)
}

// A Blob is a layer of an image or of a database. The worker checks its bytes against the digest.
type Blob struct {
	Digest digest.Digest
	Size   int64
	// Open is called once. It is called again only after a crash, or if a package list is a hard link.
	Open func(context.Context) (io.ReadCloser, error) `json:"-"`
}

// A ReadJob is the argument of [Worker.Read].
type ReadJob struct {
	Layer       Blob
	Inventories string // an existing directory, which also gets the temporary files
	Room        int64  // the bytes that temporary files may take; 0 is no limit
	Awaited     bool   // a client waits, so the process keeps the usual priority
}

// An UnpackJob is the argument of [Worker.Unpack].
type UnpackJob struct {
	Layer   Blob
	Dir     string
	Room    int64 // the bytes that the database may take; 0 is no limit
	Awaited bool
}

// ErrRoom is returned if a job needs more than its Room.
var ErrRoom = errors.New("the disk has too little free space for scans")

// A Database describes an unpacked database.
type Database struct {
	Built           time.Time
	Size            int64 // of [DatabaseFile]
	Vulnerabilities int
}

// A MatchJob is the argument of [Worker.Match].
type MatchJob struct {
	// Database is the directory of [Worker.Unpack]. If it is "", packages are listed, and no image is [Covered].
	Database    string
	Inventories string
	Now         time.Time       // decides which releases have reached their end of life
	Images      iter.Seq[Image] `json:"-"` // called in another goroutine; each gets one [Result], in this order
	Awaited     bool
}

// An Image is the manifest of one platform, or of an artifact.
type Image struct {
	Digest     digest.Digest
	ConfigType string // the media type of its config
	Layers     []Layer
}

// A Layer is a layer of an [Image].
type Layer struct {
	Digest    digest.Digest
	MediaType string
	Absent    bool // the repository does not have it, so the image is [Incomplete], even with an inventory (I7)
	// Earlier is the [EarlierInventory] of an absent layer that the repository has had, or "". Its packages are matched,
	// so that an upgrade removes no finding of a layer that a cache has evicted.
	Earlier string
}
