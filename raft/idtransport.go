package raft

import (
	"io"
	"strings"

	hraft "github.com/hashicorp/raft"
)

// An idTransport makes every connection to a server, not to an address. hashicorp/raft treats any node that answers at
// an address as the member that it knows there. If two nodes exchanged their addresses, it would count one log as two.
// It would also send its entries to a node that was restored for another cluster.
type idTransport struct{ *hraft.NetworkTransport }

// joinIDAddress returns the address that hashicorp/raft uses: it identifies pooled connections by it, and passes it to
// [streamLayer.Dial].
func joinIDAddress(id hraft.ServerID, address hraft.ServerAddress) hraft.ServerAddress {
	return hraft.ServerAddress(id) + "@" + address
}

// splitIDAddress is the inverse of joinIDAddress.
func splitIDAddress(named hraft.ServerAddress) Server {
	i := strings.LastIndexByte(string(named), '@') // an id may contain "@", an address cannot
	return Server{ID: string(named[:i]), Address: string(named[i+1:])}
}

// AppendEntries implements hraft.Transport.
func (n idTransport) AppendEntries(id hraft.ServerID, target hraft.ServerAddress,
	req *hraft.AppendEntriesRequest, resp *hraft.AppendEntriesResponse,
) error {
	return n.NetworkTransport.AppendEntries(id, joinIDAddress(id, target), req, resp)
}

// hashicorp/raft refuses its vote to a candidate that has no vote in the configuration of the node that is asked. That
// configuration may be old, and then no node gets a majority. So the next two methods avoid this check.

// RequestVote implements hraft.Transport. Without an ID in the request, hashicorp/raft does not check the candidate.
func (n idTransport) RequestVote(id hraft.ServerID, target hraft.ServerAddress,
	req *hraft.RequestVoteRequest, resp *hraft.RequestVoteResponse,
) error {
	asks := *req // other goroutines use req at the same time
	asks.ID = nil
	return n.NetworkTransport.RequestVote(id, joinIDAddress(id, target), &asks, resp)
}

// RequestPreVote implements hraft.WithPreVote. There, hashicorp/raft always checks the ID and uses it for nothing else.
// If the node refuses, it is asked again with its own ID.
func (n idTransport) RequestPreVote(id hraft.ServerID, target hraft.ServerAddress,
	req *hraft.RequestPreVoteRequest, resp *hraft.RequestPreVoteResponse,
) error {
	err := n.NetworkTransport.RequestPreVote(id, joinIDAddress(id, target), req, resp)
	if err != nil || resp.Granted {
		return err
	}
	asks := *req
	asks.ID = []byte(id)
	return n.NetworkTransport.RequestPreVote(id, joinIDAddress(id, target), &asks, resp)
}

// InstallSnapshot implements hraft.Transport.
func (n idTransport) InstallSnapshot(id hraft.ServerID, target hraft.ServerAddress,
	req *hraft.InstallSnapshotRequest, resp *hraft.InstallSnapshotResponse, data io.Reader,
) error {
	return n.NetworkTransport.InstallSnapshot(id, joinIDAddress(id, target), req, resp, data)
}

// TimeoutNow implements hraft.Transport.
func (n idTransport) TimeoutNow(id hraft.ServerID, target hraft.ServerAddress,
	req *hraft.TimeoutNowRequest, resp *hraft.TimeoutNowResponse,
) error {
	return n.NetworkTransport.TimeoutNow(id, joinIDAddress(id, target), req, resp)
}

// Close implements hraft.WithClose. It also closes the idle connections, which hashicorp/raft would leave open.
func (n idTransport) Close() error {
	err := n.NetworkTransport.Close()
	n.CloseStreams()
	return err
}
