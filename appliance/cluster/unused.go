package cluster

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"

	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/blobstore/durable"
	"skerry.dev/skerry/meta"
)

// A package starts a registry on each machine. As long as such a registry is unused, its node gives it up to join
// another one (giveup.go, ADR 214). This file decides what is unused.
//
// The first start writes the file never-used, and nothing ever brings it back. The file is removed durably before the
// first command reaches the log, unless that command is [Automatic]. So a mistake here can only keep a registry.

// markLevel is the [meta.Level] of the first release that removes the mark.
const markLevel = 16

// An unusedMark is the state of the file never-used. It is safe for concurrent use.
type unusedMark struct {
	exists  atomic.Bool
	givenUp atomic.Bool // no further change is acknowledged

	mu sync.Mutex // held while either field changes, and from the last check of the metadata until givenUp is set
}

type automaticKey struct{}

// Automatic returns a context for the node's own work. Any other registry repeats such changes from the same settings,
// so they do not count as a use. New content always counts.
func Automatic(ctx context.Context) context.Context {
	return context.WithValue(ctx, automaticKey{}, true)
}

// Requested undoes [Automatic], for background work that a person has asked for.
func Requested(ctx context.Context) context.Context {
	return context.WithValue(ctx, automaticKey{}, false)
}

func hasUnusedMark(d *datadir.Dir) bool {
	_, err := os.Stat(d.Join(datadir.NeverUsed))
	return err == nil
}

// openUnusedMark finds the mark, or writes it into a new data directory. A registry that is founded with peers gets
// none, because they have agreed on it. Neither does one for which a person has prepared a CA.
func (c *Cluster) openUnusedMark() error {
	if c.Dir.ReadOnly() {
		return nil
	}
	c.unused.exists.Store(hasUnusedMark(c.Dir))
	if founded(c.Dir) {
		return nil
	}
	if c.Member != nil || c.joins() || c.forms() {
		return c.markUsed() // an earlier start with other settings may have been interrupted
	}
	if prepared, _ := os.ReadDir(c.Dir.Join(datadir.TLS)); len(prepared) > 0 { // hasOriginalCA meets an error again
		return nil
	}
	c.unused.exists.Store(true)
	return c.Dir.Write(datadir.NeverUsed, "")
}

// checkUnusedMark removes the mark if something has happened to the registry while this release did not run.
func (c *Cluster) checkUnusedMark() error {
	if !c.unused.exists.Load() {
		return nil
	}
	nodes := c.db.Nodes()
	rolledBack := len(nodes) > 0 && nodes[0].Level < markLevel
	if rolledBack || c.repaired != nil || c.Node.Damage() != nil || !c.Dir.CanSetAside() || !c.hasOriginalCA() {
		return c.markUsed()
	}
	_, err := c.isUnused()
	return err
}

// hasOriginalCA reports whether tls/ has only what this node has created. The mark keeps a hash of the first CA.
func (c *Cluster) hasOriginalCA() bool {
	dir := c.Dir.Join(datadir.TLS)
	files, err := os.ReadDir(dir)
	if err != nil || len(files) == 0 {
		return ignoreError(fs.ErrNotExist, err) == nil // the node has never used TLS
	}
	for _, f := range files {
		if !strings.HasPrefix(f.Name(), "ca.") && !strings.HasPrefix(f.Name(), "leaf.") {
			return false
		}
	}
	ca, caErr := os.ReadFile(filepath.Join(dir, "ca.crt"))
	recorded, err := os.ReadFile(c.Dir.Join(datadir.NeverUsed))
	if caErr != nil || err != nil {
		return false
	}
	sum := fmt.Sprintf("%x\n", sha256.Sum256(ca))
	if len(recorded) == 0 {
		return c.Dir.Write(datadir.NeverUsed, sum) == nil
	}
	return string(recorded) == sum
}

// isUnused reports whether this registry can be given up without a loss.
func (c *Cluster) isUnused() (bool, error) {
	c.unused.mu.Lock()
	defer c.unused.mu.Unlock()
	return c.isUnusedLocked()
}

func (c *Cluster) isUnusedLocked() (bool, error) {
	if !c.unused.exists.Load() || c.unused.givenUp.Load() {
		return c.unused.givenUp.Load(), nil
	}
	past, err := c.History.Read()
	if err != nil {
		return false, err
	}
	if past.Pushes > 0 || past.Claims() > 0 || c.origin().Restored || c.Member != nil || len(c.db.Nodes()) > 1 {
		return false, c.markUsedLocked()
	}
	return true, nil
}

// giveUpRegistry ends all changes if the registry is still unused, and reports whether it has done so.
func (c *Cluster) giveUpRegistry() (bool, error) {
	c.unused.mu.Lock()
	defer c.unused.mu.Unlock()
	unused, err := c.isUnusedLocked()
	c.unused.givenUp.Store(unused)
	return unused, err
}

// markUsed removes the mark durably. It returns [ErrGivenUp] if that is too late.
func (c *Cluster) markUsed() error {
	c.unused.mu.Lock()
	defer c.unused.mu.Unlock()
	return c.markUsedLocked()
}

func (c *Cluster) markUsedLocked() error {
	if c.unused.givenUp.Load() {
		return ErrGivenUp
	}
	if !c.unused.exists.Load() {
		return nil
	}
	if err := errors.Join(os.RemoveAll(c.Dir.Join(datadir.NeverUsed)), durable.SyncDir(c.Dir.Path)); err != nil {
		return fmt.Errorf("record the first use of the registry: %w", datadir.NamedError(err))
	}
	c.unused.exists.Store(false)
	c.endWait()
	return nil
}

// A markingProposer ensures that a registry with an acknowledged use is never given up.
type markingProposer struct {
	meta.Proposer
	cluster *Cluster
}

// Propose implements [meta.Proposer].
func (p markingProposer) Propose(ctx context.Context, command []byte) ([]byte, error) {
	c := p.cluster
	if !c.unused.exists.Load() {
		return p.Proposer.Propose(ctx, command)
	}
	if automatic, _ := ctx.Value(automaticKey{}).(bool); !automatic {
		if err := c.markUsed(); err != nil {
			return nil, err
		}
		return p.Proposer.Propose(ctx, command)
	}
	// The command may bring content. Either giveUpRegistry sees that content, or this call sees givenUp.
	result, err := p.Proposer.Propose(ctx, command)
	c.unused.mu.Lock()
	defer c.unused.mu.Unlock()
	if c.unused.givenUp.Load() {
		return nil, ErrGivenUp
	}
	return result, err
}
