package tls

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/sockets"
)

// Each server must run as one process at a time, because two processes would vote twice. On one machine, the lock of
// the data directory ensures this. A copy of the directory on another machine has its own lock.
//
// So each process chooses a random name and puts it into its certificate. Of two processes with one identity, only one
// may go on: the one that answers at the address where the cluster knows the server.
//
// That address is checked when a new process connects, and not when an old connection breaks. So after a crash or a
// move to another machine, either nobody answers there, or the new process itself does.

// protocolWho is the protocol of a connection that ends after the handshake. The certificate in it identifies the
// process.
const protocolWho = "skerry-who/1"

const (
	whoMax        = time.Second      // a process that does not answer for so long is stopped or cut off
	guessFor      = 5 * time.Second  // how long "nobody responded" is kept before the next check
	duplicatesFor = 10 * time.Minute // how long Duplicates reports a process after its last attempt
	duplicatesMax = 16
	unknownWho    = "an unknown address"
)

// ErrDuplicate is returned if another process has the same identity, and the cluster knows that other process. The
// cause is a copied data directory.
var ErrDuplicate = errors.New("another process runs with the same identity")

// duplicatePrefix begins the reason that a duplicate receives on the wire. Other nodes test it.
const duplicatePrefix = "tls: "

// A Duplicate is a refused process, because another process has the same identity.
type Duplicate struct {
	Server string
	At     string    // address of the process that goes on
	From   string    // host of the refused process
	Seen   time.Time // time of the last attempt
}

// A probeResult records which process of a server answered at an address.
type probeResult struct {
	process string // "" if nobody answered
	address string
	at      time.Time
}

func (p probeResult) validFor(address string, now time.Time) bool {
	since := now.Sub(p.at)
	return p.address == address && (p.process != "" || since >= 0 && since < guessFor)
}

// checkNotDuplicate returns ErrDuplicate if another process answers at the address of c's server.
func (p *Peers) checkNotDuplicate(c *peerConn) error {
	address := p.addressOf(c.server)
	if address == "" || c.process == "" {
		return nil
	}
	p.mu.Lock()
	known := p.proofs[c.server]
	p.mu.Unlock()
	if known.process != c.process || known.address != address {
		known = p.identify(c.server, address)
	}
	if known.process == "" || known.process == c.process {
		return nil
	}
	p.noteDuplicate(c, address)
	return fmt.Errorf("%w and responds at %s; check whether the data directory was copied", ErrDuplicate, address)
}

func (p *Peers) addressOf(server string) string {
	if p.cfg.Address == nil {
		return ""
	}
	return p.cfg.Address(server)
}

// identify finds out which process of a server answers at an address, and closes the connections of all others.
// Concurrent callers share one check.
func (p *Peers) identify(server, address string) probeResult {
	got, _, _ := p.asking.Do(server+" "+address, func() (any, error) {
		p.mu.Lock()
		known := p.proofs[server]
		p.mu.Unlock()
		if known.process == "" && known.validFor(address, p.cfg.Now()) {
			return known, nil
		}
		// All callers share the result, so this is not the context of one of them.
		ctx, cancel := context.WithTimeout(context.Background(), whoMax)
		defer cancel()
		who, err := p.askIdentity(ctx, address)
		if err != nil || who.server != server {
			who.process = ""
		}
		found := probeResult{who.process, address, p.cfg.Now()}
		p.mu.Lock()
		p.proofs[server] = found
		p.mu.Unlock()
		if found.process != "" {
			p.disconnect(func(c *peerConn) bool {
				return c.server == server && c.process != "" && c.process != found.process && c.admitted.Load()
			})
		}
		return found, nil
	})
	return got.(probeResult)
}

// askIdentity returns the identity of the process that answers at an address.
func (p *Peers) askIdentity(ctx context.Context, address string) (nodeIdentity, error) {
	c, err := dial(sockets.With(ctx, p.cfg.Network), address, p.clientConfig(protocolWho, ""))
	if err != nil {
		return nodeIdentity{}, err
	}
	defer func() { _ = c.Close() }() // the other side may have closed first
	return identityOf(c.ConnectionState().PeerCertificates[0])
}

// CheckDuplicate returns [ErrDuplicate] if another process answers at the address with the identity of this server.
// This process must then stop. The check takes at most one second.
func (p *Peers) CheckDuplicate(ctx context.Context, address string) error {
	ctx, cancel := context.WithTimeout(ctx, whoMax)
	defer cancel()
	who, err := p.askIdentity(ctx, address)
	if err != nil || who.server != p.cfg.Server || who.process == "" || who.process == p.process {
		return nil //nolint:nilerr // if nobody answers, no duplicate is known to run
	}
	return fmt.Errorf("%w and responds at %s", ErrDuplicate, address)
}

// asked closes a connection of protocolWho. If it came from another process with this identity, that process is a copy
// that starts.
func (p *Peers) asked(c *peerConn) {
	_ = c.Close()
	if c.server != p.cfg.Server || c.process == "" || c.process == p.process || p.verifyConn(c.secure) != nil {
		return
	}
	p.noteDuplicate(c, p.addressOf(c.server))
	p.refusals.refuse(c.protocol, c.server, c.RemoteAddr(),
		fmt.Errorf("%w as this node; check whether its data directory was copied", ErrDuplicate))
}

// CheckPeers checks two kinds of servers again: those whose valid process is unknown, and those with a new address. A
// node that was cut off may be back. The caller should call it from time to time.
func (p *Peers) CheckPeers() {
	p.mu.Lock()
	processes := map[nodeIdentity]bool{}
	for c := range p.live {
		if c.process != "" {
			processes[c.nodeIdentity] = true
		}
	}
	p.mu.Unlock()
	for who := range processes {
		address := p.addressOf(who.server)
		p.mu.Lock()
		known := p.proofs[who.server]
		p.mu.Unlock()
		if address != "" && (known.process != who.process || known.address != address) {
			p.identify(who.server, address)
		}
	}
}

// noteDuplicate records a refused process for Duplicates.
func (p *Peers) noteDuplicate(c *peerConn, at string) {
	from, _, err := net.SplitHostPort(c.RemoteAddr().String())
	if err != nil {
		from = unknownWho
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.duplicates = slices.DeleteFunc(p.duplicates, func(d Duplicate) bool {
		return d.Server == c.server && d.From == from
	})
	p.duplicates = append(p.duplicates, Duplicate{Server: c.server, At: at, From: from, Seen: p.cfg.Now()})
	p.duplicates = p.duplicates[max(0, len(p.duplicates)-duplicatesMax):]
}

// Duplicates returns the processes that were refused in the last ten minutes because another process has the same
// identity. There are at most 16.
func (p *Peers) Duplicates() []Duplicate {
	now := p.cfg.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.duplicates = slices.DeleteFunc(p.duplicates, func(t Duplicate) bool { return now.Sub(t.Seen).Abs() > duplicatesFor })
	return slices.Clone(p.duplicates)
}

// refusedFor returns the error for a refusal with the given reason.
func refusedFor(reason string) error {
	if _, rest, twin := problem.CauseDuplicateNode.Cut(reason); twin {
		return fmt.Errorf("%w: %w%s", ErrRefused, ErrDuplicate, rest)
	}
	if problem.CauseNodeBusy.In(reason) {
		return fmt.Errorf("%w: %w: it said %q", ErrRefused, ErrBusy, reason)
	}
	return fmt.Errorf("%w: it said %q", ErrRefused, reason)
}
