package config

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"syscall"
)

// A listenAddress is an address in the settings at which the node listens.
type listenAddress struct {
	key, address string
	host         string
	port         int
	valid        bool
}

// listeners returns the addresses at which the node listens.
func (c Config) listeners() []listenAddress {
	all := slices.DeleteFunc([]listenAddress{
		{key: "listen", address: c.Listen},
		{key: "peer-listen", address: c.PeerListen},
		{key: "metrics-listen", address: c.MetricsListen},
		{key: "acme-http", address: c.ACMEHTTP},
		{key: "files-http", address: c.FilesHTTP},
	}, func(l listenAddress) bool {
		shared := l.key == "files-http" && l.address == c.ACMEHTTP // one listener serves both
		return l.address == "" && l.key != "listen" || shared
	})
	for i := range all {
		l := &all[i]
		host, port, err := net.SplitHostPort(l.address)
		if err == nil {
			l.host = host
			l.port, err = net.LookupPort("tcp", port)
		}
		l.valid = err == nil
	}
	return all
}

// isWildcard reports whether l listens on all addresses of the machine.
func (l listenAddress) isWildcard() bool { return l.host == "" || net.ParseIP(l.host).IsUnspecified() }

// overlaps reports whether only one of two listeners can be opened.
func (l listenAddress) overlaps(other listenAddress) bool {
	return l.valid && other.valid && l.port == other.port && l.port != 0 &&
		(l.host == other.host || l.isWildcard() || other.isWildcard())
}

// listenConflicts returns what is wrong with the addresses at which the node listens, on any machine.
func (c Config) listenConflicts() (found []Conflict) {
	all := c.listeners()
	for i, l := range all {
		if !l.valid {
			found = append(found, Conflict{[]string{l.key}, fmt.Sprintf(
				"%q: expected host:port or :port, with a port up to 65535", l.address)})
		}
		if at := slices.IndexFunc(all[:i], l.overlaps); at >= 0 {
			found = append(found, Conflict{[]string{l.key, all[at].key}, fmt.Sprintf(
				"%s already uses port %d; choose another port", all[at].key, l.port)})
		}
	}
	return found
}

// foreignAddresses returns a conflict for each address to listen at that this machine does not have. It leaves the
// ports alone, because a running node has them.
func (c Config) foreignAddresses(ctx context.Context) (found []Conflict) {
	for _, l := range c.listeners() {
		if !l.valid || l.isWildcard() {
			continue
		}
		trial, err := new(net.ListenConfig).Listen(ctx, "tcp", net.JoinHostPort(l.host, "0"))
		switch {
		case err == nil:
			_ = trial.Close() // it has accepted nothing
		case errors.Is(err, syscall.EADDRNOTAVAIL), errors.As(err, new(*net.DNSError)):
			found = append(found, Conflict{[]string{l.key}, fmt.Sprintf(
				"this machine does not have the address %s; choose another address", l.address)})
		}
	}
	return found
}
