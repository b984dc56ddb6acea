package config

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/blobstore/object"
	"skerry.dev/skerry/kube"
)

// StartConflicts returns what would stop a start on this machine now: files and addresses that the settings name, and
// that are missing or unusable. It changes nothing, and sends no request. These checks are no part of
// [Config.Conflicts], because a running node goes on without them.
func (c Config) StartConflicts(ctx context.Context) (found []Conflict) {
	check := func(err error, keys ...string) {
		if err != nil {
			found = append(found, Conflict{keys, err.Error()})
		}
	}
	check(c.checkData(), "data")
	check(c.checkAuditLog(), "audit-log")
	check(c.Storage.check(ctx), "storage", "storage-key-file", "storage-key", "storage-ca-file", "storage-region")
	if c.HasPeerPort() && c.Peers.SecretFile != "" {
		_, err := c.Peers.ReadSecret()
		check(err, "cluster-secret-file")
	}
	if c.HasPeerPort() && c.Peers.SecretName != "" {
		_, err := kube.Find(kube.Config{})
		if errors.Is(err, kube.ErrNone) {
			err = kube.ErrNoPod
		}
		check(err, "cluster-secret-name")
	}
	return slices.Concat(found, c.foreignAddresses(ctx), c.TLSFileConflicts())
}

// checkData returns an error if a file is in the way of the data directory.
func (c Config) checkData() error {
	info, err := os.Stat(c.Data)
	if errors.Is(err, syscall.ENOTDIR) || err == nil && !info.IsDir() {
		return fmt.Errorf("%s is not a directory, because a file is in the way; choose another path", c.Data)
	}
	return nil
}

// checkAuditLog returns an error if the audit log cannot be created. Permissions are left to the start, which may run
// as another user.
func (c Config) checkAuditLog() error {
	if c.AuditLog == "" {
		return nil
	}
	info, err := os.Stat(c.AuditLog)
	if errors.Is(err, syscall.ENOTDIR) || err == nil && info.IsDir() {
		return fmt.Errorf("open audit log: %s cannot be a file; give the path of a file in a directory", c.AuditLog)
	}
	dir := filepath.Dir(c.AuditLog)
	if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) && !c.creates(dir) {
		remedy := "create it"
		if datadir.InPod() {
			remedy = datadir.PodAuditRemedy
		}
		return fmt.Errorf("open audit log: the directory %s does not exist; %s", dir, remedy)
	}
	return nil
}

// creates reports whether the start creates dir, as the data directory or on the way to it.
func (c Config) creates(dir string) bool {
	dir, err := filepath.Abs(dir)
	data, err2 := filepath.Abs(c.Data)
	rest, err3 := filepath.Rel(dir, data)
	return errors.Join(err, err2, err3) == nil && filepath.IsLocal(rest)
}

// check returns an error if the object store cannot be opened with these settings.
func (s Storage) check(ctx context.Context) error {
	if cmp.Or(s.Kind, StorageLocal) == StorageLocal || len(s.Conflicts()) > 0 {
		return nil
	}
	cfg, err := s.Object(blobstore.Config{})
	if err != nil {
		return err
	}
	return object.Check(ctx, cfg)
}
