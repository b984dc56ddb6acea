package config

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/blobstore/object"
	"skerry.dev/skerry/blobstore/object/backend"
)

// StorageLocal is the kind of storage that keeps the blobs in the data directory. It is the default, and needs no other
// field of [Storage].
const StorageLocal = backend.Local

// StorageKinds returns all kinds of storage, and an enumeration of them for the help.
func StorageKinds() (all []backend.Kind, text string) {
	return slices.Insert(object.Kinds(), 0, StorageLocal), object.KindsText(StorageLocal)
}

// Storage is the location of the blobs, with the credentials. Metadata and unfinished uploads are always in the data
// directory.
type Storage backend.Settings

// Limits of S3 for the size of a part.
const (
	chunkMin = 5 // MiB
	chunkMax = 5 << 10
)

// Conflicts returns everything that is wrong with s, by the keys of the settings.
func (s Storage) Conflicts() (found []Conflict) {
	report := func(text string, keys ...string) { found = append(found, Conflict{keys, text}) }
	kind := cmp.Or(s.Kind, StorageLocal)
	if kind == StorageLocal {
		if s.Bucket != "" {
			report(fmt.Sprintf("bucket %q has no effect without an object store; set storage to %s",
				s.Bucket, object.KindsText()), "storage-bucket", "storage")
		}
		return append(found, s.locationConflicts()...)
	}
	if s.Bucket == "" {
		report(fmt.Sprintf("%s needs the name of a bucket or container for the blobs", kind), "storage-bucket", "storage")
	}
	return slices.Concat(found, s.locationConflicts(), s.driverConflicts())
}

// locationConflicts returns what is wrong with the settings that also apply to spec.storage of the Config object.
func (s Storage) locationConflicts() (found []Conflict) {
	report := func(text string, keys ...string) { found = append(found, Conflict{keys, text}) }
	if p := s.Prefix; p != strings.Trim(p, "/") || !plainPath(p) {
		report(fmt.Sprintf("%q: expected names of letters, digits, . _ - with / between them", p), "storage-prefix")
	}
	if u, err := url.Parse(s.Endpoint); s.Endpoint != "" &&
		(err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https") {
		report(fmt.Sprintf("%q: expected a URL such as https://s3.example.com", s.Endpoint), "storage-endpoint")
	}
	return found
}

// driverConflicts returns what is wrong with the settings for the driver of the object store.
func (s Storage) driverConflicts() (found []Conflict) {
	if conflicts := object.DriverOf(s.Kind).Conflicts; conflicts != nil {
		for _, c := range conflicts(backend.Settings(s)) {
			found = append(found, Conflict(c))
		}
	}
	if c := s.ChunkMiB; c != 0 && (c < chunkMin || c > chunkMax) {
		text := fmt.Sprintf("%d: expected %d to %d", c, chunkMin, chunkMax)
		found = append(found, Conflict{[]string{"storage-chunk-mib"}, text})
	}
	return found
}

// plainPath reports whether all object stores accept p as a part of their paths.
func plainPath(p string) bool {
	for part := range strings.SplitSeq(p, "/") {
		if p != "" && (part == "" || part == "." || part == ".." || strings.Trim(part, "._-") == "") {
			return false
		}
	}
	return !strings.ContainsFunc(p, func(r rune) bool {
		return !strings.ContainsRune("/._-", r) && (r < '0' || r > '9') && (r < 'a' || r > 'z') && (r < 'A' || r > 'Z')
	})
}

// Object returns the configuration for package object. It reads KeyFile, unless the driver does that.
func (s Storage) Object(staging blobstore.Config) (object.Config, error) {
	c := object.Config{Settings: backend.Settings(s), Staging: staging}
	if reads := object.DriverOf(s.Kind).ReadsKeyFile; reads != nil && reads(c.Settings) {
		return c, nil
	}
	c.KeyFile = ""
	if s.Key == "" && s.KeyFile != "" {
		key, err := plain.ReadFile(s.KeyFile)
		if err != nil {
			return c, fmt.Errorf("read storage-key-file: %w", err)
		}
		c.Key = plain.Secret(key)
	}
	return c, nil
}

// Location returns a name for the location of the blobs. It stays the same as long as the blobs are in the same place,
// even if the credentials change.
func (s Storage) Location() string {
	if cmp.Or(s.Kind, StorageLocal) == StorageLocal {
		return string(StorageLocal)
	}
	return object.Config{Settings: backend.Settings(s)}.Location()
}

// SharedLocation returns the location in the form that the nodes compare. It is "" if each node has its blobs on its
// own disk.
func (s Storage) SharedLocation() string {
	if at := s.Location(); at != string(StorageLocal) {
		return at
	}
	return ""
}

// Reach checks whether the storage answers and accepts the credentials. It writes nothing. It returns
// [blobstore.ErrUnavailable] if another attempt may help, and [blobstore.ErrRefused] otherwise. For [StorageLocal] it
// returns nil.
func (s Storage) Reach(ctx context.Context) error {
	if cmp.Or(s.Kind, StorageLocal) == StorageLocal {
		return nil
	}
	cfg, err := s.Object(blobstore.Config{})
	if err != nil {
		return fmt.Errorf("%w: %w", blobstore.ErrRefused, err)
	}
	return object.Reach(ctx, cfg)
}

// Own is [Storage.Reach], and also checks whether the bucket belongs to the registry owner. If take is true, it claims
// a bucket without an owner; see [object.Own].
func (s Storage) Own(ctx context.Context, owner string, take bool) error {
	cfg, err := s.Object(blobstore.Config{})
	if err != nil {
		return fmt.Errorf("%w: %w", blobstore.ErrRefused, err)
	}
	return object.Own(ctx, cfg, owner, take)
}
