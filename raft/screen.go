package raft

import (
	"fmt"

	hraft "github.com/hashicorp/raft"
)

// Consumer implements hraft.Transport. It returns the requests that screen has passed.
func (c *heartbeatTransport) Consumer() <-chan hraft.RPC { return c.screened }

// screen passes the requests of other nodes to raft until this node closes.
func (n *Node) screen() {
	for {
		var rpc hraft.RPC
		select {
		case rpc = <-n.heartbeats.idTransport.Consumer():
		case <-n.down:
			return
		}
		if err := n.admit(rpc); err != nil {
			rpc.Respond(nil, err)
			continue
		}
		select {
		case n.heartbeats.screened <- rpc:
		case <-n.down:
			return
		}
	}
}

// admit returns why raft must not get a request.
func (n *Node) admit(rpc hraft.RPC) error {
	if err := n.Halted(); err != nil {
		return err
	}
	req, ok := rpc.Command.(*hraft.AppendEntriesRequest)
	if !ok {
		return n.checkLeader(rpc)
	}
	if err := n.checkEntries(req); err != nil { // first, because a corrupt term would look like divergence
		return err
	}
	if err := n.checkLeader(rpc); err != nil {
		return err
	}
	n.skipTruncated(req)
	return nil
}

// checkEntries rejects entries with a wrong checksum.
func (n *Node) checkEntries(req *hraft.AppendEntriesRequest) error {
	for _, e := range req.Entries {
		if e != nil && checkSum(e) != nil {
			err := fmt.Errorf("the leader %s sends entry %d with a wrong checksum", req.ID, e.Index)
			if n.rejected.Swap(&err) == nil {
				n.cfg.Log.Error("rejecting corrupt entries of the leader", "err", err)
			}
			return err
		}
	}
	n.rejected.Store(nil)
	return nil
}

// skipTruncated removes the part of a request that lies before the log of this node. That part is committed and in the
// checkpoint. hashicorp/raft would reject the request, and the leader would go further back. After a repair the leader
// may have a much longer log, and then never sends a snapshot.
func (n *Node) skipTruncated(req *hraft.AppendEntriesRequest) {
	var prev position // raft compares no entry if it is zero
	first, err := n.logs.FirstIndex()
	if err == nil && first == 0 {
		prev, err = n.durablePosition()
		first = prev.index + 1
	}
	if err != nil || req.PrevLogEntry >= first {
		return
	}
	limitCommit(req)
	req.Entries = req.Entries[min(first-1-req.PrevLogEntry, uint64(len(req.Entries))):]
	req.PrevLogEntry = prev.index
	req.PrevLogTerm = prev.term
}
