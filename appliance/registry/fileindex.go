package registry

import (
	"sync"

	"github.com/opencontainers/go-digest"
	"golang.org/x/sync/singleflight"

	"skerry.dev/skerry/appliance/lru"
	"skerry.dev/skerry/appliance/oci/fileset"
	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/meta"
)

const (
	// These limit the manifests whose contents are remembered. They have room for 2.7 million files.
	contentsMax, contentsBytesMax = 16_384, 32 << 20
	// entryBytes is about the memory for an entry of an index, without its name.
	entryBytes = 128
	// parsingMax is how many manifests are in memory at once to be parsed.
	parsingMax = 4
)

// A fileIndex is what /files/ needs of one manifest. It is immutable.
type fileIndex struct {
	files   fileset.Table
	entries []digest.Digest // of an index; at most one more than are searched
	parts   fileset.Parts   // the same entries, if the index is a split directory
	isPart  bool            // the manifest is one part of a split directory
	bytes   int             // in memory
}

func newFileIndex(payload []byte) *fileIndex {
	skimmed := manifest.Skim(payload)
	in := &fileIndex{files: fileset.NewTable(skimmed), isPart: fileset.IsPart(skimmed)}
	if skimmed.IsIndex() {
		m := manifest.Stored(payload)
		in.parts = fileset.PartsOf(m)
		for _, entry := range m.Manifests[:min(len(m.Manifests), fileset.PartsMax+1)] {
			in.entries = append(in.entries, entry.Digest)
		}
	}
	in.bytes = in.files.Bytes() + len(in.entries)*entryBytes
	for _, p := range in.parts {
		in.bytes += len(p.First)
	}
	return in
}

// fileIndexCache remembers where manifests have their files, because an installer asks for thousands of files of a
// manifest of megabytes. It is safe for concurrent use.
type fileIndexCache struct {
	known lru.Cache[digest.Digest, *fileIndex]
	mu    sync.Mutex // guards bytes; held while entries of known are added or removed
	bytes int

	once    singleflight.Group // a rack that starts at once parses a manifest once
	parsing chan struct{}      // has a value for each manifest that is being parsed
}

func newFileIndexCache() *fileIndexCache {
	c := &fileIndexCache{parsing: make(chan struct{}, parsingMax)}
	c.known = lru.NewWithEvict(contentsMax, func(_ digest.Digest, old *fileIndex) { c.bytes -= old.bytes })
	return c
}

// get returns the content of a manifest. The caller must have checked that repo has the manifest.
func (c *fileIndexCache) get(store *meta.Store, repo meta.RepoName, d digest.Digest) (*fileIndex, error) {
	if in, known := c.known.Get(d); known {
		return in, nil
	}
	parsed, err, _ := c.once.Do(string(repo)+"@"+d.String(), func() (any, error) {
		c.parsing <- struct{}{}
		defer func() { <-c.parsing }()
		stored, err := store.Manifest(repo, d)
		if err != nil {
			return nil, err
		}
		in := newFileIndex(stored.Payload)
		c.add(d, in)
		return in, nil
	})
	in, _ := parsed.(*fileIndex) // nil after an error
	return in, err
}

func (c *fileIndexCache) add(d digest.Digest, in *fileIndex) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, known, _ := c.known.PeekOrAdd(d, in); known {
		return
	}
	for c.bytes += in.bytes; c.bytes > contentsBytesMax; {
		c.known.RemoveOldest()
	}
}
