package line

import (
	"context"
	"io"
	"net"
	"sync"
	"testing"
)

// Tunnel passes each connection of near on to the address far, unchanged, until the test ends. It returns the
// address of near.
func Tunnel(
	t testing.TB, near net.Listener, dial func(ctx context.Context, network, address string) (net.Conn, error), far string,
) string {
	var all sync.WaitGroup
	t.Cleanup(func() {
		_ = near.Close() // its owner may have closed it
		all.Wait()
	})
	pass := func(to, from net.Conn) {
		defer to.Close()
		defer context.AfterFunc(t.Context(), func() { _ = from.Close() })()
		_, _ = io.Copy(to, from) // the other side notices the closed connection
	}
	all.Go(func() {
		for {
			client, err := near.Accept()
			if err != nil {
				return
			}
			all.Go(func() {
				server, err := dial(t.Context(), "tcp", far)
				if err != nil {
					_ = client.Close()
					return
				}
				all.Go(func() { pass(server, client) })
				pass(client, server)
			})
		}
	})
	return near.Addr().String()
}
