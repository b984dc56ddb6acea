// Package peer is the protocol between the nodes of a cluster, apart from raft. It is HTTP/1.1 over connections that
// identify both ends.
//
// A [Handler] answers requests behind a [Server], which sets limits. Its connections must have a method Peer(), as
// those of tls.Peers have. A [Client] sends requests.
//
//	POST  /peer/v1/commands         commit a command on the leader; returns its index and answer
//	POST  /peer/v1/read-index       the leader's read index
//	GET   /peer/v1/status           the state of the node
//	GET   /peer/v1/blobs/{digest}   a blob or a range of it; also HEAD
//	POST  /peer/v1/want             digests that the node should fetch now
//	POST  /peer/v1/progress         how the copies of blobs advance
//	POST  /peer/v1/relay            the next bytes of a large upload; also relay/open and relay/end
//	POST  /peer/v1/renew            save the leases and pulls of clients, because a deletion is about to begin
//	POST  /peer/v1/sweep            garbage was collected
//	POST  /peer/v1/release          drop abandoned uploads; returns the repositories that clients push to
//	POST  /peer/v1/in-use           images that a Kubernetes cluster runs
//	POST  /peer/v1/diagnose         an archive about the state of the node
//	POST  /peer/v1/test-webhook     the leader sends a test event to a webhook
//	ANY   /peer/v1/public/…         a client's request, for the node that it concerns
//	POST  /peer/v1/join             become a member; over skerry-join/1, or forwarded to the leader
//	POST  /peer/v1/token            check a join token without joining; over skerry-join/1
//	POST  /peer/v1/hello            find a cluster; over skerry-join/1
//
// A node must be a member to send requests. The certificate of the connection and Config.Member decide that. A node
// that joins is not a member yet, so it may only send the last three. It needs a [Token], or the cluster's [Secret].
//
// Errors keep their identity between nodes. Both sides have the same list of [Sentinel] errors. If an error of the
// other node matches one of them, the [RemoteError] here matches it, too. If there was no answer, [ErrNotSent] means
// that the other node has not acted. After any other error, that is unknown.
//
// Small bodies have a size limit. Large ones must make progress: if no byte moves for half a minute, the connection is
// closed.
//
// The package does not import raft, meta or tls. Its interfaces describe what it needs of them, with plain arguments.
package peer
