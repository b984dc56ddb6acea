package trigger

import (
	"context"
	"log/slog"
	"sync/atomic"

	"skerry.dev/skerry/kube"
)

// openshift is the API group of image streams. If the cluster has it, OpenShift's own controller updates workloads.
const openshift = "image.openshift.io"

// Tags has the tags of this registry.
type Tags interface {
	// Digest returns the digest of the manifest that a tag names, or "" if the tag does not exist.
	Digest(repo, tag string) (string, error)
	// Changed returns a channel that is closed when tags may have changed since the call.
	Changed() <-chan struct{}
}

// Config has what a [Controller] needs. All fields are required.
type Config struct {
	Cluster *kube.Cluster
	Tags    Tags
	// Hosts returns the names of this registry in images, as host or host:port. New images get the first one. Images with
	// another of these names stay as they are, because a new name is no reason to replace pods. If there are no names, all
	// images stay as they are.
	Hosts func() ([]string, error)
	Log   *slog.Logger
}

// A Controller updates workloads when tags change. Only one may run for a cluster. It is safe for concurrent use.
type Controller struct {
	cfg Config
	now atomic.Pointer[controllerRun] // nil while it does not run, or the cluster has its own controller
}

// New returns a Controller. It does nothing until [Controller.Run] is called.
func New(cfg Config) *Controller { return &Controller{cfg: cfg} }

// Run updates workloads until ctx ends. It may be called again afterwards.
func (c *Controller) Run(ctx context.Context) error {
	c.cfg.Cluster.WhileMissing(ctx, openshift, func(ctx context.Context) {
		r := newControllerRun(c.cfg)
		c.now.Store(r)
		defer c.now.Store(nil)
		r.run(ctx)
	})
	return nil
}

// Err returns why workloads may not be updated, or nil.
func (c *Controller) Err() error {
	r := c.now.Load()
	if r == nil {
		return nil
	}
	for _, k := range r.kinds {
		if _, err := k.known.Known(); err != nil {
			return err
		}
	}
	return r.rejections.err()
}
