package bundle

import (
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/remote/source"
)

const (
	// cacheBytesMax is the size of the user's cache. It has room for about 30,000 manifests.
	cacheBytesMax = 128 << 20
	// cachedBytesMax is the size of the largest manifest that a registry may send.
	cachedBytesMax = 4 << 20
	// blockBytes is the unit in which files take disk space.
	blockBytes = 4 << 10
)

// A ManifestCache keeps the manifests of other registries between bundles, because registries count their downloads
// against a quota. So each bundle of a long list gets further than the previous one (ADR 219).
//
// Each manifest is a file, which is compared with its digest when it is read. So a failure of the cache only costs a
// download, and several processes can share it without a lock. It is safe for concurrent use.
type ManifestCache struct {
	Dir      string
	BytesMax int64

	mu     sync.Mutex // guards the fields below; held while a file is written
	room   int64      // how many bytes may be written before the next trim
	failed error
}

// UserManifestCache returns the cache in the user's cache directory, or nil if the user has no such directory.
func UserManifestCache() *ManifestCache {
	dir, err := os.UserCacheDir()
	if err != nil {
		return nil
	}
	if _, err := os.Stat(filepath.Dir(dir)); err != nil { // the home of a service account must not be created
		return nil
	}
	return &ManifestCache{Dir: filepath.Join(dir, "skerry", "manifests"), BytesMax: cacheBytesMax}
}

// Err returns why a manifest could not be kept, or nil.
func (c *ManifestCache) Err() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.failed
}

// wrap returns a client that uses the cache. c may be nil.
func (c *ManifestCache) wrap(client *remote.Client) source.Client {
	if c == nil {
		return client
	}
	return cachingClient{client, c}
}

// A cachingClient is a client with a [ManifestCache].
type cachingClient struct {
	*remote.Client
	cache *ManifestCache
}

// Manifest implements [source.Client]. The registry must confirm a kept manifest, so permissions and deletions apply.
func (c cachingClient) Manifest(ctx context.Context, r remote.Repository, d digest.Digest) (string, []byte, error) {
	if kept := c.cache.read(d); kept != nil {
		mediaType, err := c.ConfirmManifest(ctx, r, d)
		if err != nil {
			return "", nil, err
		}
		if mediaType != "" {
			return mediaType, kept, nil
		}
	}
	mediaType, payload, err := c.Client.Manifest(ctx, r, d)
	if err == nil && !c.IsSkerry(r.Name) {
		c.cache.keep(d, payload)
	}
	return mediaType, payload, err
}

func (c *ManifestCache) file(d digest.Digest) string {
	return filepath.Join(c.Dir, d.Algorithm().String()+"-"+d.Encoded())
}

// read returns a manifest, and marks it as used. It returns nil if the file is missing or corrupt.
func (c *ManifestCache) read(d digest.Digest) []byte {
	if d.Validate() != nil {
		return nil
	}
	payload, err := plain.ReadBytes(c.file(d), cachedBytesMax)
	if err != nil || d.Algorithm().FromBytes(payload) != d {
		return nil
	}
	_ = os.Chtimes(c.file(d), time.Time{}, time.Now()) // if this fails, the file is only removed earlier
	return payload
}

// keep stores a manifest that matches d.
func (c *ManifestCache) keep(d digest.Digest, payload []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	size := inBlocks(int64(len(payload)))
	if size > c.room {
		if err := c.trimLocked(); err != nil {
			c.failed = err
			return
		}
	}
	c.room -= size
	if err := os.WriteFile(c.file(d), payload, 0o600); err != nil {
		c.failed = err
	}
}

// trimLocked creates the directory, and removes the least recently used files until an eighth of the cache is free.
func (c *ManifestCache) trimLocked() error {
	if err := os.MkdirAll(c.Dir, 0o700); err != nil {
		return err
	}
	entries, err := os.ReadDir(c.Dir)
	if err != nil {
		return err
	}
	var files []fs.FileInfo
	for _, entry := range entries {
		if info, err := entry.Info(); err == nil { // otherwise another process has removed the file
			files = append(files, info)
		}
	}
	slices.SortFunc(files, func(a, b fs.FileInfo) int { return b.ModTime().Compare(a.ModTime()) })
	c.room = c.BytesMax / 8
	used := c.room
	for _, f := range files {
		if used += inBlocks(f.Size()); used > c.BytesMax {
			_ = os.Remove(filepath.Join(c.Dir, f.Name())) // the next trim tries again
		}
	}
	return nil
}

// inBlocks returns the disk space of a file.
func inBlocks(size int64) int64 { return (size/blockBytes + 1) * blockBytes }
