package scans

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/process"
	"skerry.dev/skerry/appliance/scans/scan"
	"skerry.dev/skerry/blobstore/durable"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

var errNoDatabase = errors.New("is not stored in this registry")

// A database is the layer of a vulnerability database. The zero value means none.
type database struct {
	Layer digest.Digest `json:"layer"`
	Size  int64         `json:"size"`
	Built time.Time     `json:"built"` // zero until it is unpacked
}

func (d database) valid() bool { return d.Layer == "" || d.Layer.Validate() == nil }

func (d database) task() task { return task{database: d.Layer} }

// pathOf returns a file of an unpacked database, or its directory. It returns "" for none.
func (s *store) pathOf(d database, file string) string {
	if d.Layer == "" {
		return ""
	}
	return s.path(databasesDir, d.Layer.Encoded(), file)
}

func (s *store) has(d database) bool {
	return exists(s.pathOf(d, scan.DatabaseFile)) && exists(s.pathOf(d, scan.IDsFile))
}

// drop frees the space of a database, and reports whether there was any. It keeps the IDs, which queries need.
func (s *store) drop(d database) bool { return os.Remove(s.pathOf(d, scan.DatabaseFile)) == nil }

// keepOnly removes all other databases.
func (s *store) keepOnly(d database) {
	s.sweep(databasesDir, func(name string) bool { return d.Layer != "" && name == d.Layer.Encoded() })
}

// tagged returns the database that the Scanner selects now.
func (s *Service) tagged(spec resource.ScannerSpec) (database, error) {
	repo, tag := spec.DatabaseTag()
	missing := fmt.Errorf("%s %w; an administrator can get it with skerry import, a mirror, a bundle or a rollout",
		spec.Database, errNoDatabase)
	m, err := s.Meta.TagManifest(repo, tag)
	if meta.Absent(err) {
		err = missing
	}
	if err != nil {
		return database{}, err
	}
	layer := databaseLayer(m)
	if layer == "" {
		return database{}, fmt.Errorf("%s is not a database of Trivy; "+
			"an administrator can correct it with skerry scanner edit", spec.Database)
	}
	b, err := s.Meta.Blob(repo, layer)
	if meta.Absent(err) || b.Remote {
		err = missing
	}
	return database{Layer: layer, Size: b.Size}, err
}

// databaseLayer returns the layer of a manifest that has a database, or "".
func databaseLayer(m meta.Manifest) digest.Digest {
	for _, l := range manifest.Stored(m.Payload).Layers {
		if l.MediaType == scan.DatabaseType {
			return l.Digest
		}
	}
	return ""
}

// chooseDatabase returns the tagged database if it can be used, and otherwise that of the present results. Queries
// report why.
func (r *scanRound) chooseDatabase(ctx context.Context) (database, error) {
	next, err := r.tagged(r.spec)
	if err != nil || next.Layer == r.resultSet.Database.Layer || !r.failures.due(next.task()) {
		return r.resultSet.Database, nil
	}
	if r.unpacked.Layer == next.Layer && r.store.has(next) { // its match has failed
		return r.unpacked, nil
	}
	err = r.unpack(ctx, next)
	if noRoom(err) && r.store.drop(r.resultSet.Database) {
		err = r.unpack(ctx, next)
	}
	if noRoom(err) || errors.Is(err, process.ErrMemory) || ctx.Err() != nil {
		return database{}, errors.Join(err, ctx.Err())
	}
	r.failures.record(next.task(), err)
	if err != nil {
		r.Log.WarnContext(ctx, "cannot use the vulnerability database", "database", r.spec.Database, "err", err)
		return r.resultSet.Database, nil
	}
	return r.unpacked, nil
}

// unpack unpacks a database beside that of the present results, and sets r.unpacked. Only complete files get their
// final names.
func (r *scanRound) unpack(ctx context.Context, d database) error {
	r.store.keepOnly(r.resultSet.Database)
	room, err := r.room()
	if err != nil {
		return err
	}
	temporary, err := os.MkdirTemp(r.store.path(databasesDir), "")
	if err != nil {
		return fmt.Errorf("unpack the database: %w", err)
	}
	defer func() { _ = os.RemoveAll(temporary) }() // the next sweep removes what is left
	job := scan.UnpackJob{Layer: r.blob(d.Layer, d.Size), Dir: temporary, Room: room, Awaited: true}
	var about scan.Database
	err = r.whileOvertaking(ctx, func() (err error) {
		about, err = r.Worker.Unpack(ctx, job)
		return err
	})
	if err != nil {
		return fmt.Errorf("unpack the database: %w", err)
	}
	if err := os.Mkdir(r.store.pathOf(d, ""), 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("store the database: %w", err)
	}
	for _, name := range []string{scan.IDsFile, scan.DatabaseFile} {
		if err := durable.Rename(filepath.Join(temporary, name), r.store.pathOf(d, name)); err != nil {
			return fmt.Errorf("store the database: %w", err)
		}
	}
	d.Built = about.Built
	r.unpacked = d
	return nil
}
