package faketime

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"

	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/sockets"
)

// Ports in memory are above those that Linux and package await give to real sockets. All tests take them in turn, so an
// address that one test still dials does not lead into another test.
const portMin, ports = 61000, 4500

// memory is the network of all tests in fake time. Like loopback, it is one for the process.
var memory = &memoryNetwork{open: map[string]*socket{}} //nolint:gochecknoglobals // clients know only an address

// Network returns the network for the settings of a node. In real time it returns nil, which means real sockets.
func Network() sockets.Network {
	if Active() {
		return memory
	}
	return nil
}

// Node returns cfg for a node that never waits for the kernel, if the caller runs in fake time.
func Node(cfg config.Config) config.Config {
	if Active() {
		cfg.Network, cfg.MountEvents = cmp.Or(cfg.Network, Network()), os.DevNull
	}
	return cfg
}

// Listen is like [net.Listen].
func Listen(network, address string) (net.Listener, error) {
	return sockets.OrSystem(Network()).Listen(context.Background(), network, address)
}

// Dial is like [net.Dialer.DialContext].
func Dial(ctx context.Context, network, address string) (net.Conn, error) {
	return sockets.OrSystem(Network()).Dial(ctx, new(net.Dialer), network, address)
}

// Context returns a context with which the clients of the product use [Network].
func Context(ctx context.Context) context.Context { return sockets.With(ctx, Network()) }

// Addresses returns n free addresses in memory, on one loopback host other than 127.0.0.1.
func Addresses(n int) (addresses []string) {
	for range n {
		addresses = append(addresses, fmt.Sprintf("127.1.1.1:%d", memory.nextPort()))
	}
	return addresses
}

// A memoryNetwork has the listening sockets. It has no delay, and the only name that it resolves is localhost.
type memoryNetwork struct {
	listened, dialed atomic.Uint32 // count the ports of each kind

	mu   sync.Mutex         // guards open, and the users of its sockets
	open map[string]*socket // by address
}

func (m *memoryNetwork) nextPort() uint16 { return uint16(portMin + m.listened.Add(1)%ports) }

// Listen implements [sockets.Network]. A Unix socket gets an empty file, whose mode the caller can set.
func (m *memoryNetwork) Listen(ctx context.Context, network, address string) (net.Listener, error) {
	at, err := m.resolve(ctx, network, address)
	if err == nil && network == "unix" {
		err = os.WriteFile(address, nil, 0o600)
	}
	if err != nil {
		return nil, &net.OpError{Op: "listen", Net: network, Err: err}
	}
	if tcp, is := at.(*net.TCPAddr); is && tcp.Port == 0 {
		tcp.Port = int(m.nextPort())
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	if m.open[at.String()] != nil {
		return nil, &net.OpError{Op: "listen", Net: network, Addr: at, Err: os.NewSyscallError("bind", syscall.EADDRINUSE)}
	}
	s := &socket{address: at, users: 1, monitor: newMonitor()}
	m.open[at.String()] = s
	return &listener{socket: s}, nil
}

// Duplicate implements [sockets.Network].
func (m *memoryNetwork) Duplicate(l net.Listener) (net.Listener, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := m.open[l.Addr().String()]
	if s == nil {
		return nil, net.ErrClosed
	}
	s.users++
	return &listener{socket: s}, nil
}

// release ends one use of s. The last one frees the address, and closes the connections that were not accepted.
func (m *memoryNetwork) release(s *socket) {
	m.mu.Lock()
	defer m.mu.Unlock()
	s.users--
	if s.users > 0 {
		return
	}

	delete(m.open, s.address.String())
	s.change(func() {
		for _, c := range s.queue {
			_ = c.Close() // it is open
		}
		s.queue = nil
	})
}

// Dial implements [sockets.Network].
func (m *memoryNetwork) Dial(ctx context.Context, d *net.Dialer, network, address string) (net.Conn, error) {
	to, err := m.resolve(ctx, network, address)
	if err == nil && d.Control != nil {
		err = d.Control(network, to.String(), noDescriptor{})
	}
	if err == nil {
		err = ctx.Err()
	}
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Addr: to, Err: err}
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	s := m.open[to.String()]
	if s == nil {
		return nil, &net.OpError{Op: "dial", Net: network, Addr: to, Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)}
	}

	var from net.Addr = &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: int(portMin + m.dialed.Add(1)%ports)}
	if network == "unix" {
		from = &net.UnixAddr{Net: network, Name: "@"}
	}
	client, server := connect(from, to)
	s.change(func() { s.queue = append(s.queue, server) })
	return client, nil
}

// resolve returns the one form of an address by which its socket is known.
func (m *memoryNetwork) resolve(ctx context.Context, network, address string) (net.Addr, error) {
	if network == "unix" {
		dir, err := filepath.EvalSymlinks(filepath.Dir(address))
		return &net.UnixAddr{Net: network, Name: filepath.Join(dir, filepath.Base(address))}, err
	}

	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	ips, err := m.LookupHost(ctx, host)
	if err != nil {
		return nil, err
	}
	at, err := netip.ParseAddrPort(net.JoinHostPort(ips[0], port))
	return net.TCPAddrFromAddrPort(at), err
}

// LookupHost implements [sockets.Network].
func (*memoryNetwork) LookupHost(_ context.Context, host string) ([]string, error) {
	if host == "localhost" {
		return []string{"127.0.0.1"}, nil
	}
	if net.ParseIP(host) == nil {
		return nil, &net.DNSError{Name: host, Err: "no such host", IsNotFound: true}
	}
	return []string{host}, nil
}

// LookupIPAddr implements [sockets.Network].
func (m *memoryNetwork) LookupIPAddr(ctx context.Context, host string) ([]net.IPAddr, error) {
	ips, err := m.LookupHost(ctx, host)
	if err != nil {
		return nil, err
	}
	return []net.IPAddr{{IP: net.ParseIP(ips[0])}}, nil
}

// noDescriptor is the [syscall.RawConn] of a connection in memory. It ignores the options that a dialer sets.
type noDescriptor struct{ syscall.RawConn }

// Control implements [syscall.RawConn].
func (noDescriptor) Control(func(uintptr)) error { return nil }
