package cache

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/record"
)

// Release 1.10 served each plain name as an image of every registry, and machines may depend on that (I20). So the
// namespaces that it has seen are old. All are old while a node has that release, and until the leader lists them.

// oldNamespacesKind has one record. Package meta deletes it after release 1.10 has run.
const oldNamespacesKind record.Kind[oldNamespaces] = meta.OldNamespacesKind

// oldNamespacesRetry is the pause after the leader has failed to update the record.
const oldNamespacesRetry = 5 * time.Second

// oldNamespaces is the content of the record.
type oldNamespaces struct {
	Names []string `json:"names,omitempty"` // sorted
}

// loadedNamespaces is the record in memory. It is immutable.
type loadedNamespaces struct {
	oldNamespaces
	generation uint64 // see [meta.DB.ResourceGeneration]
	version    uint64 // of the record; 0 if there is none
}

// isOldNamespace reports whether release 1.10 may have served a namespace. If the record is unreadable, none is old,
// because a wrong image is worse than a failed pull. The status reports the error.
func (c *Cache) isOldNamespace(namespace string) bool {
	old, err := c.loadOldNamespaces()
	if err != nil {
		return false
	}
	_, listed := slices.BinarySearch(old.Names, namespace)
	return listed || old.version == 0 || c.Meta.HasNodeOf110()
}

// loadOldNamespaces reads the metadata only if a record has changed, because each pull through a mirror calls it.
func (c *Cache) loadOldNamespaces() (*loadedNamespaces, error) {
	generation, last := c.Meta.ResourceGeneration(), c.oldNamespaces.Load()
	if last != nil && last.generation == generation {
		return last, nil
	}

	stored, err := oldNamespacesKind.Stored(c.Meta.DB, "", meta.OldNamespacesName)
	next := &loadedNamespaces{generation: generation, version: stored.Version}
	switch {
	case errors.Is(err, meta.ErrNotFound):
	case err != nil:
		return nil, err
	case last != nil && last.version == stored.Version:
		next.oldNamespaces = last.oldNamespaces
	default:
		if next.oldNamespaces, err = oldNamespacesKind.Decode(stored); err != nil {
			return nil, err
		}
	}
	c.oldNamespaces.Store(next)
	return next, nil
}

// oldNamespacesLoop keeps the record up to date until ctx ends. Only the leader may run it.
func (c *Cache) oldNamespacesLoop(ctx context.Context) error {
	for c.ReadIndex(ctx) != nil { // a new leader may not have applied the last change of the record
		if !wait.For(ctx, oldNamespacesRetry) {
			return nil
		}
	}

	for ctx.Err() == nil {
		changed := c.Meta.Changed()
		if err := c.updateOldNamespaces(ctx); err != nil && ctx.Err() == nil {
			c.Log.WarnContext(ctx, "cannot record the namespaces of release 1.10", "err", err)
			wait.For(ctx, oldNamespacesRetry)
			continue
		}
		_ = wait.Closed(ctx, changed) // the loop checks ctx
	}
	return nil
}

// updateOldNamespaces lists the namespaces when no node has release 1.10 any more. Until then, it deletes the record,
// because such a node may be removed instead of upgraded.
func (c *Cache) updateOldNamespaces(ctx context.Context) error {
	old, err := c.loadOldNamespaces()
	if err != nil {
		return err
	}

	switch recorded, upgraded := old.version != 0, !c.Meta.HasNodeOf110(); {
	case recorded && !upgraded:
		return oldNamespacesKind.Delete(ctx, c.Meta, "", meta.OldNamespacesName)
	case !recorded && upgraded:
		return c.recordOldNamespaces(ctx)
	}
	return nil
}

func (c *Cache) recordOldNamespaces(ctx context.Context) error {
	repos, err := c.Meta.RepositoriesUnder("")
	if err != nil {
		return err
	}

	var names []string
	for _, repo := range repos {
		names = append(names, repo.Name.Namespace())
	}
	slices.Sort(names)
	return oldNamespacesKind.PutCompressed(ctx, c.Meta, "", meta.OldNamespacesName, oldNamespaces{slices.Compact(names)})
}

// EndOldNames lets no namespace count as old. It returns [meta.ErrLevel] while a node has release 1.10, because that
// node would go on serving plain names.
func (c *Cache) EndOldNames(ctx context.Context) error {
	if err := c.ReadIndex(ctx); err != nil {
		return err
	}
	if c.Meta.HasNodeOf110() {
		return fmt.Errorf("%w: upgrade all nodes first; skerry status names the older ones", meta.ErrLevel)
	}

	if _, err := oldNamespacesKind.Stored(c.Meta.DB, "", meta.OldNamespacesName); errors.Is(err, meta.ErrNotFound) {
		return fmt.Errorf("%w: the leader has not listed the old namespaces yet; try again", meta.ErrConflict)
	}
	return oldNamespacesKind.Put(ctx, c.Meta, "", meta.OldNamespacesName, oldNamespaces{})
}
