package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"syscall"
	"testing"

	"skerry.dev/skerry/appliance/cluster/peer"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/tls"
)

// A removed node fences itself when it finds this text in the response of a peer, which may run another version.
func TestTheTextOfErrNotMemberIsFrozen(t *testing.T) {
	const released = "this node was removed from the cluster: give it a new data directory and join again"
	if got := ErrNotMember.Error(); got != released {
		t.Errorf("got %q, want %q", got, released)
	}
}

func TestEachCauseHasItsRemedy(t *testing.T) {
	refused := func(err error) error { return errors.Join(tls.ErrRefused, err) }
	for _, c := range []struct {
		err          error
		text, remedy string
		answers      bool
	}{
		{&net.DNSError{Name: "edge-b", IsNotFound: true}, "edge-b fails (no such host)", "--advertise", false},
		{&net.DNSError{Name: "edge-b", IsTimeout: true}, "no response from the name server", "/etc/hosts", false},
		{&net.AddrError{Err: "missing port"}, "invalid", "--advertise", false},
		{syscall.ECONNREFUSED, "connection refused", "Start n2", false},
		{syscall.EHOSTUNREACH, "no route", "peers", false},
		{context.DeadlineExceeded, "timeout", "firewall", false},
		{io.EOF, "breaks", "log of n2", false},
		{fmt.Errorf("%w: it is n3.x", tls.ErrOtherServer), "(n3.x)", "peers", false},
		{refused(tls.ErrNoCluster), "without data", "remove n2", false},
		{refused(tls.ErrBusy), "starting", "log of n2", false},
		{errors.Join(tls.ErrOtherAuthority, tls.ErrOtherCluster), "another CA", "ca.key", true},
		{tls.ErrOtherCluster, "another cluster", "data directory", true},
		{tls.ErrProtocol, "version", "same version", true},
		{peer.ErrUnknownCall, "version", "same version", true},
		{refused(ErrNotMember), "removed", "join again", true},
		{tls.ErrRefused, "rejects", "log of n2", true},
	} {
		got := causeOf(fmt.Errorf("%w: %w", peer.ErrNotSent, c.err))
		remedy := got.remedyFor(meta.Node{Name: "n2"})
		if !strings.Contains(got.text, c.text) || !strings.Contains(remedy, c.remedy) || got.answers != c.answers {
			t.Errorf("%v: %+v, want %q, %q, answers %v", c.err, got, c.text, c.remedy, c.answers)
		}
	}
}
