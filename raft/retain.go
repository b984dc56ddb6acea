package raft

import (
	"errors"
	"fmt"
	"sync"

	hraft "github.com/hashicorp/raft"
)

// DeleteRange implements hraft.LogStore. It ends a prefix where Config.TrailingLogs and Config.Retain demand, which
// raft tolerates.
func (g guardedLog) DeleteRange(first, last uint64) error {
	end, err := g.LastIndex()
	if err != nil {
		return err
	}
	if last < end {
		last = min(last, g.node.lastUnneeded(first, end))
		if retain := g.node.cfg.Retain; retain != nil && last >= first {
			last = min(last, retain())
		}
		if last < first {
			return nil
		}
		g.node.saveTermStarts()
	} else {
		g.node.forgetLogEnd()
	}
	return g.logStore.DeleteRange(first, last)
}

// A byteCount is the last result of BytesAfter.
type byteCount struct {
	mu          sync.Mutex // guards the fields below
	after, upTo uint64
	bytes       int64
}

// BytesAfter returns the size of the applied entries after index. It returns ErrBehind if the log does not have them
// all. Calls with the same index read only the new entries.
func (n *Node) BytesAfter(index uint64) (int64, error) {
	applied := n.fsm.applied.index.Load()
	first, err := n.logs.FirstIndex()
	if err != nil {
		return 0, fmt.Errorf("read log: %w", err)
	}
	if first == 0 {
		first = applied + 1
	}
	if first > index+1 {
		return 0, behind(first, index)
	}
	c := &n.counted
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.after != index {
		c.after = index
		c.upTo = index
		c.bytes = 0
	}
	var e hraft.Log
	for ; c.upTo < applied; c.upTo++ {
		err := n.logs.GetLog(c.upTo+1, &e)
		if errors.Is(err, hraft.ErrLogNotFound) {
			err = ErrBehind
		}
		if err != nil {
			return 0, fmt.Errorf("read entry %d: %w", c.upTo+1, err)
		}
		c.bytes += int64(len(e.Data))
	}
	return c.bytes, nil
}
