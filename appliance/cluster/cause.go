package cluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"syscall"

	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/cluster/peer"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/tls"
)

// An unreachableCause is why a node cannot be reached. Its texts stay the same while the cause does, so they have no
// times and no local ports.
type unreachableCause struct {
	text    string
	remedy  string // NODE stands for the name of the node
	answers bool   // a process answers at the address, so the node must not be taken for lost

	corruption string // the message of a node that runs without its metadata
}

// moved is the remedy for a node that may have another address.
const moved = "If NODE has a new address, list the present addresses of all nodes in the setting peers, and restart"

// causeOf returns the cause of a failed request to a node.
func causeOf(err error) unreachableCause {
	if errors.Is(err, errCatchingUp) {
		return catchingUpCause()
	}
	if c, ok := refusalOf(err); ok {
		return c
	}
	var lookup *net.DNSError
	switch {
	case errors.As(err, &lookup):
		return lookupCause(lookup)
	case errors.As(err, new(*net.AddrError)):
		return unreachableCause{text: "the address is invalid", remedy: "Start NODE with --advertise HOST:PORT"}
	case errors.Is(err, tls.ErrOtherServer):
		_, other, _ := strings.Cut(err.Error(), tls.ErrOtherServer.Error()+": it is ")
		return unreachableCause{
			text: "another node responds there (" + other + ")", remedy: moved + ". If its disk is lost, " + remove,
		}
	case errors.Is(err, tls.ErrNoCluster):
		return unreachableCause{
			text:   "a node without data responds there",
			remedy: "If its data directory is not mounted, mount it and restart NODE. If its disk is lost, " + remove,
		}
	case errors.Is(err, tls.ErrBusy):
		return unreachableCause{text: "the node is starting or stopping", remedy: "If that lasts, read the log of NODE"}
	case errors.Is(err, syscall.ECONNREFUSED):
		return unreachableCause{text: "connection refused", remedy: "Start NODE. " + moved}
	case errors.Is(err, syscall.EHOSTUNREACH), errors.Is(err, syscall.ENETUNREACH):
		return unreachableCause{text: "no route to the host", remedy: "Check the machine of NODE and the network. " + moved}
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, os.ErrDeadlineExceeded):
		return unreachableCause{text: "timeout", remedy: "Check the machine of NODE, the network and the firewall. " + moved}
	}
	return unreachableCause{
		text: "the connection breaks", remedy: "Read the log of NODE, and check proxies and firewalls on the way",
	}
}

// catchingUpCause is the cause of a node that answers with errCatchingUp.
func catchingUpCause() unreachableCause {
	return unreachableCause{text: errCatchingUp.Error(), remedy: "Wait. Over a slow link, that takes minutes"}
}

// remove is the remedy for a node that is lost.
const remove = "run skerry cluster remove NODE"

// lookupCause describes a failed lookup. The text of the error may have local ports.
func lookupCause(err *net.DNSError) unreachableCause {
	const instead = "/etc/hosts, or start NODE with --advertise and its IP address"
	text := "the lookup of the name " + plain.Line(err.Name) + " fails"
	if err.IsNotFound {
		return unreachableCause{text: text + " (no such host)", remedy: "Add the name to DNS or " + instead}
	}
	return unreachableCause{
		text: text + " (DNS: no response from the name server)", remedy: "Repair DNS, add the name to " + instead,
	}
}

// refusalOf returns the cause if a process has answered a request, but refused it or was refused.
func refusalOf(err error) (c unreachableCause, ok bool) {
	var remote *peer.RemoteError
	switch {
	case errors.Is(err, tls.ErrBusy), errors.Is(err, tls.ErrNoCluster):
		return c, false
	case errors.Is(err, errCorrupt):
		c.text = "the node waits for the repair of its metadata"
		c.remedy = "If that lasts, run skerry status on NODE"
		c.corruption = corruptionIn(err)
	case errors.Is(err, tls.ErrNodeKey):
		c.text = "the node lacks the node key that this one has recorded"
		c.remedy = "If that lasts, run skerry key list on a node with a quorum. Stop the node that it awaits, because " +
			"that node may accept revoked credentials. Remove it, and let it join again with an empty data directory"
	case errors.Is(err, tls.ErrOtherAuthority):
		c.text = "the node has another CA than this one"
		c.remedy = "Copy tls/ca.key and tls/ca.crt of the data directory from a node with the CA of the cluster to the " +
			"node whose CA was replaced, and restart that node"
	case errors.Is(err, tls.ErrOtherCluster):
		c.text = "a server of another cluster responds there, or a proxy that terminates TLS"
		c.remedy = "Check the data directory of NODE. " + moved + ". If its disk is lost, " + remove
	case errors.Is(err, tls.ErrProtocol), errors.Is(err, peer.ErrUnknownCall), errors.Is(err, peer.ErrAnswer):
		c.text = "another program responds there, or a version of Skerry that does not work with this one"
		c.remedy = "Run the same version on all nodes. If NODE is behind a proxy, set peer-listen and advertise on it"
	case problem.CauseNodeRemoved.In(err.Error()):
		c.text = "this node was removed from the cluster"
		c.remedy = "Give this node a new data directory and join again"
	case errors.Is(err, tls.ErrRefused), errors.As(err, &remote):
		c.text = "the node rejects this one"
		c.remedy = "Read the log of NODE"
	default:
		return c, false
	}
	c.answers = true
	return c, true
}

// remedyFor returns the remedy with the name of the node.
func (c unreachableCause) remedyFor(n meta.Node) string {
	return strings.ReplaceAll(c.remedy, "NODE", plain.Command(n.Name))
}

// trouble returns why n did not answer the last poll, with the remedy. It returns "" if n answered.
func (s NodeStatus) trouble(n meta.Node) string {
	if s.cause == nil {
		return ""
	}
	text := fmt.Sprintf("%s at %s: %s. %s", n.Name, s.dialed, s.cause.text, s.cause.remedyFor(n))
	if s.NeverAnswered && *s.cause != catchingUpCause() {
		text += ". The node has never responded, so it has no vote and gets no copies. To give it up, run " +
			"skerry cluster remove " + plain.Command(n.Name)
	}
	return text
}
