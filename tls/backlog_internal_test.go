package tls

import (
	cryptotls "crypto/tls"
	"net"
	"testing"
	"time"

	"skerry.dev/skerry/test/await"
)

func TestTheBacklogEndsWithItsConnection(t *testing.T) {
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	raw, err := new(net.Dialer).DialContext(t.Context(), "tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer raw.Close()
	c := &dedupConn{Conn: dialedConn{countingConn: &countingConn{Conn: cryptotls.Client(&bulkConn{Conn: raw}, nil)}}}
	await.Within(time.Minute).Until(t, "unread bytes are a backlog", func() bool {
		_ = raw.SetDeadline(time.Now().Add(100 * time.Millisecond))
		_, err := raw.Write(make([]byte, 16<<20))
		return err != nil && c.Backlog() > 0
	})
	_ = l.Close() // resets the connection
	await.Within(time.Minute).Until(t, "the backlog ends", func() bool { return c.Backlog() == 0 })
}
