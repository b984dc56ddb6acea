package catalog

import (
	"crypto/sha256"
	"sync"
	"unique"

	"github.com/opencontainers/go-digest"
)

const (
	// platformsMax is the number of image configurations whose platforms are cached. They take about 4 MB.
	platformsMax = 110_000
	// platformBytesMax is the length of the longest cached name. Real names are shorter, and images share them.
	platformBytesMax = 32
)

// A platformCache has the platforms of image configurations. It is safe for concurrent use. If it is full, it forgets
// an arbitrary entry. Forgetting the least recently used one would make a longer list miss every time.
type platformCache struct {
	mu    sync.Mutex // guards names
	names map[platformKey]unique.Handle[string]
}

// A platformKey stands for the digest of a configuration, in a sixth of the memory.
type platformKey [16]byte

func platformKeyOf(config digest.Digest) platformKey {
	sum := sha256.Sum256([]byte(config))
	return platformKey(sum[:])
}

func (c *platformCache) get(config digest.Digest) (name string, known bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if name, known := c.names[platformKeyOf(config)]; known {
		return name.Value(), true
	}
	return "", false
}

func (c *platformCache) add(config digest.Digest, name string) {
	if len(name) > platformBytesMax {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.names == nil {
		c.names = map[platformKey]unique.Handle[string]{}
	}
	if len(c.names) >= platformsMax {
		for key := range c.names {
			delete(c.names, key)
			break
		}
	}
	c.names[platformKeyOf(config)] = unique.Make(name)
}
