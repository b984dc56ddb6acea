package replicate

import (
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/meta"
)

const (
	// failAvoid is how long other nodes are preferred to a node that did not answer.
	failAvoid = 30 * time.Second
	// liesMax is how many events of each kind are remembered.
	liesMax = 1024
)

// peerHealth remembers which nodes failed and which sent wrong bytes.
type peerHealth struct {
	distrust     time.Duration // Config.Distrust
	corrupt      recentEvents[corruptCopy]
	corruptNodes recentEvents[meta.NodeID]
	fails        recentEvents[meta.NodeID]
	delays       recentEvents[meta.NodeID] // a small copy took longer than nudgeSmall
	silences     recentEvents[meta.NodeID] // a request for a blob had no answer within Config.Hedge
	far          recentEvents[route]       // see far.go
	// mixed has blobs that came from several nodes and were wrong. The next attempt uses a single node, so that the
	// culprit is found.
	mixed recentEvents[digest.Digest]
}

// A corruptCopy is a blob that a node sent with wrong bytes.
type corruptCopy struct {
	node   meta.NodeID
	digest digest.Digest
}

func (t *peerHealth) init(distrust time.Duration) {
	t.distrust = distrust
	t.corrupt = newRecentEvents[corruptCopy](liesMax)
	t.corruptNodes = newRecentEvents[meta.NodeID](liesMax)
	t.fails = newRecentEvents[meta.NodeID](liesMax)
	t.delays = newRecentEvents[meta.NodeID](liesMax)
	t.silences = newRecentEvents[meta.NodeID](liesMax)
	t.far = newRecentEvents[route](liesMax)
	t.mixed = newRecentEvents[digest.Digest](liesMax)
}

// sentCorruptBlob reports whether n recently sent wrong bytes for d.
func (t *peerHealth) sentCorruptBlob(n meta.NodeID, d digest.Digest) bool {
	return t.corrupt.since(corruptCopy{n, d}, t.distrust)
}

// sentCorrupt reports whether n recently sent wrong bytes for any blob.
func (t *peerHealth) sentCorrupt(n meta.NodeID) bool { return t.corruptNodes.since(n, t.distrust) }

// failed reports whether n recently did not answer.
func (t *peerHealth) failed(n meta.NodeID) bool { return t.fails.since(n, failAvoid) }

// slow reports whether n recently did not answer, or kept a push waiting for a copy. Its disk may hang.
func (t *peerHealth) slow(n meta.NodeID) bool { return t.failed(n) || t.delays.since(n, failAvoid) }

// silent reports whether readers should ask another node than n first.
func (t *peerHealth) silent(n meta.NodeID) bool { return t.slow(n) || t.silences.since(n, failAvoid) }

// reportCorrupt records that n sent wrong bytes for d.
func (t *peerHealth) reportCorrupt(n meta.NodeID, d digest.Digest) {
	t.corrupt.note(corruptCopy{n, d})
	t.corruptNodes.note(n)
}
