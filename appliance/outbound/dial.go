package outbound

import (
	"cmp"
	"context"
	"net"
	"time"

	"skerry.dev/skerry/appliance/sockets"
)

// headStart is how long an address may take before the next one is also tried. RFC 8305 recommends this value.
const headStart = 250 * time.Millisecond

// Dial connects with d to the first address of a host that responds. d must have a timeout. On its own, d tries the
// addresses of one family in turn, so each dead one costs seconds.
func Dial(ctx context.Context, d *net.Dialer, network, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, d.Timeout)
	defer cancel()
	over := sockets.Of(ctx)
	host, port, err := net.SplitHostPort(address)
	if err != nil || host == "" {
		return over.Dial(ctx, d, network, address)
	}
	ips, err := over.LookupIPAddr(ctx, host)
	if err != nil {
		return nil, WithIgnoredProxies(&net.OpError{Op: "dial", Net: network, Err: err})
	}
	conn, err := race(ctx, alternateFamilies(ips), func(ctx context.Context, ip net.IPAddr) (net.Conn, error) {
		return over.Dial(ctx, d, network, net.JoinHostPort(ip.String(), port))
	})
	if err != nil {
		return nil, WithIgnoredProxies(err)
	}
	return conn, nil
}

// alternateFamilies mixes IPv6 and IPv4, because often one family is entirely dead. The first address stays first.
func alternateFamilies(ips []net.IPAddr) (mixed []net.IPAddr) {
	isIPv4 := func(ip net.IPAddr) bool { return ip.IP.To4() != nil }
	var preferred, others []net.IPAddr
	for _, ip := range ips {
		if isIPv4(ip) == isIPv4(ips[0]) {
			preferred = append(preferred, ip)
		} else {
			others = append(others, ip)
		}
	}
	for i := range ips {
		if i < len(preferred) {
			mixed = append(mixed, preferred[i])
		}
		if i < len(others) {
			mixed = append(mixed, others[i])
		}
	}
	return mixed
}

// race starts an attempt for the next address after each headStart, and after each failure. It returns the first
// connection, or else the error of the first address. ips must not be empty.
func race(
	ctx context.Context, ips []net.IPAddr, dial func(context.Context, net.IPAddr) (net.Conn, error),
) (winner net.Conn, _ error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	conns, errs := make([]net.Conn, len(ips)), make([]error, len(ips))
	finished := make(chan int)
	started, running := 0, 0
	for {
		var next <-chan time.Time
		if winner == nil && started < len(ips) {
			go func(i int) { // the loop waits for it
				conns[i], errs[i] = dial(ctx, ips[i])
				finished <- i
			}(started)
			started++
			running++
			next = time.After(headStart)
		}
		if running == 0 {
			break
		}
		select {
		case <-next:
		case i := <-finished:
			running--
			switch {
			case errs[i] != nil:
			case winner == nil:
				winner = conns[i]
				cancel()
			default:
				_ = conns[i].Close() // nothing was sent
			}
		}
	}
	if winner == nil {
		return nil, cmp.Or(errs...)
	}
	return winner, nil
}
