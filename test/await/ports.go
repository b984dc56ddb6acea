package await

import (
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"
	"testing"
)

// Ports come from below the range that Linux uses for port 0 and for outgoing connections. Otherwise another test could
// get a port before its server has started.
const (
	portMin  = 11000
	portMax  = 30000
	attempts = 100
)

const localhost = "127.0.0.1"

// FreePorts returns n consecutive ports of 127.0.0.1 that are free at this moment.
func FreePorts(t testing.TB, n int) []int {
	t.Helper()
	ports, err := findPorts(localhost, n)
	if err != nil {
		t.Fatal(err)
	}
	return ports
}

// FreeAddress returns 127.0.0.1 with a port that is free at this moment.
func FreeAddress(t testing.TB) string {
	t.Helper()
	return address(localhost, FreePorts(t, 1)[0])
}

// FindAddress is like FreeAddress for callers without a test.
func FindAddress() (string, error) {
	ports, err := findPorts(localhost, 1)
	if err != nil {
		return "", err
	}
	return address(localhost, ports[0]), nil
}

// OwnAddresses returns n free addresses on one random loopback host. Other tests do not use that host, so the addresses
// also stay free while a server restarts.
func OwnAddresses(t testing.TB, n int) (addresses []string) {
	t.Helper()
	host := fmt.Sprintf("127.%d.%d.%d", 1+rand.IntN(254), rand.IntN(255), 1+rand.IntN(254))
	ports, err := findPorts(host, n)
	if err != nil {
		t.Fatal(err)
	}
	for _, port := range ports {
		addresses = append(addresses, address(host, port))
	}
	return addresses
}

func findPorts(host string, n int) (ports []int, err error) {
	for range attempts {
		if ports, err = tryPorts(host, portMin+rand.IntN(portMax-portMin-n), n); err == nil {
			return ports, nil
		}
	}
	return nil, fmt.Errorf("find %d free ports: %w", n, err)
}

// tryPorts returns the n ports from first on, or an error if one of them is in use.
func tryPorts(host string, first, n int) (ports []int, err error) {
	for port := first; port < first+n; port++ {
		l, err := net.Listen("tcp", address(host, port))
		if err != nil {
			return nil, err
		}
		if err := l.Close(); err != nil {
			return nil, err
		}
		ports = append(ports, port)
	}
	return ports, nil
}

func address(host string, port int) string { return net.JoinHostPort(host, strconv.Itoa(port)) }
