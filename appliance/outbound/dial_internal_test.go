package outbound

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"skerry.dev/skerry/appliance/wait"
)

type countedConn struct {
	net.Conn
	open *atomic.Int32
}

func (c countedConn) Close() error {
	c.open.Add(-1)
	return nil
}

// In the model, a refusal costs no time, and any other address delays the next one by headStart.
func TestADeadAddressCostsOnlyItsHeadStart(t *testing.T) {
	const timeout = 10 * time.Second
	const refuses, dead, slow, fast = 0, 1, 2, 3
	takes := []time.Duration{refuses: 0, dead: time.Hour, slow: 2 * headStart, fast: 0}
	for seed := range uint64(200) {
		synctest.Test(t, func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			var ips []net.IPAddr
			start, want := time.Duration(0), timeout
			for i := range byte(1 + random.IntN(5)) {
				kind := byte(random.IntN(len(takes)))
				ips = append(ips, net.IPAddr{IP: net.IP{192, 0, kind, i}})
				if kind != refuses {
					want = min(want, start+takes[kind])
					start += headStart
				}
			}
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()
			var open atomic.Int32
			began := time.Now()
			conn, err := race(ctx, ips, func(ctx context.Context, ip net.IPAddr) (net.Conn, error) {
				if kind := ip.IP[2]; kind == refuses || !wait.For(ctx, takes[kind]) {
					return nil, errors.New(ip.String())
				}
				open.Add(1)
				return countedConn{open: &open}, nil
			})
			if want == timeout {
				if fmt.Sprint(err) != ips[0].String() {
					t.Errorf("%v: got %v, want the error of the first address", ips, err)
				}
			} else if took := time.Since(began); conn == nil || took != want || open.Load() != 1 {
				t.Errorf("%v: %d connections after %v, want one after %v: %v", ips, open.Load(), took, want, err)
			}
		})
	}
}

func TestFamiliesAlternate(t *testing.T) {
	var ips []net.IPAddr
	for _, text := range []string{"fd00::1", "fd00::2", "fd00::3", "192.0.2.1"} {
		ips = append(ips, net.IPAddr{IP: net.ParseIP(text)})
	}
	if got := fmt.Sprint(alternateFamilies(ips)); got != "[{fd00::1 } {192.0.2.1 } {fd00::2 } {fd00::3 }]" {
		t.Error(got)
	}
}
