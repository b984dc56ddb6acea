package imagepolicy

import (
	"skerry.dev/skerry/appliance/access"
	"skerry.dev/skerry/appliance/cluster"
	"skerry.dev/skerry/appliance/objects"
	"skerry.dev/skerry/appliance/storage"
	"skerry.dev/skerry/meta"
)

// Config has what [New] needs. All fields are required.
type Config struct {
	Objects *objects.Objects
	Cluster *cluster.Cluster
	Storage *storage.Store
	Meta    *meta.Store
	Access  *access.Control
	// Upstream returns the repository of another registry that repo is a cache of. cached is false if repo is no cache.
	Upstream func(repo meta.RepoName) (name string, cached bool)
}

// A Policy decides which images may come in, by their signatures.
type Policy struct{ Config }

// New returns a Policy. It reads the image policy again for each decision.
func New(cfg Config) *Policy { return &Policy{cfg} }
