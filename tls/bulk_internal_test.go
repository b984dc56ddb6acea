package tls

import (
	"bytes"
	cryptotls "crypto/tls"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// A tallied connection counts the system calls that transfer something.
type tallied struct {
	net.Conn
	reads, writes atomic.Int64

	stuck         chan struct{} // if not nil, the next write closes it, and all writes wait for Close
	closed        chan struct{}
	sticks, close sync.Once
}

func (c *tallied) Raw() net.Conn { return c.Conn }

func (c *tallied) Close() error {
	c.close.Do(func() { close(c.closed) })
	return c.Conn.Close()
}

func (c *tallied) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if n > 0 {
		c.reads.Add(1)
	}
	return n, err
}

func (c *tallied) Write(p []byte) (int, error) {
	c.writes.Add(1)
	if c.stuck != nil {
		c.sticks.Do(func() { close(c.stuck) })
		<-c.closed
	}
	return c.Conn.Write(p)
}

// bulkPair returns both ends of a connection.
func bulkPair(t *testing.T) (from, to *cryptotls.Conn, sender, receiver *tallied) {
	t.Helper()
	ca, err := newAuthority(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	_, leaf, err := newLeaf(ca, []string{"localhost"}, leafTerm(clock{now: time.Now}.read(), ValidityMax, ca, nil))
	if err != nil {
		t.Fatal(err)
	}
	pair, err := cryptotls.X509KeyPair(leaf, leaf)
	if err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	raw, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	accepted, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	sender = &tallied{Conn: accepted, closed: make(chan struct{})}
	receiver = &tallied{Conn: raw, closed: make(chan struct{})}
	from = cryptotls.Server(&bulkConn{Conn: sender}, &cryptotls.Config{Certificates: []cryptotls.Certificate{pair}})
	to = cryptotls.Client(&bulkConn{Conn: receiver}, &cryptotls.Config{InsecureSkipVerify: true})
	shaken := make(chan error, 1)
	go func() { shaken <- from.Handshake() }()
	if err := errors.Join(to.Handshake(), <-shaken); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = errors.Join(from.NetConn().Close(), to.NetConn().Close()) })
	return from, to, sender, receiver
}

func TestLargeTransfersNeedFewSystemCalls(t *testing.T) {
	t.Parallel()
	from, to, sender, receiver := bulkPair(t)
	random := rand.New(rand.NewPCG(1, 2))
	data := make([]byte, 32<<20)
	for i := range data {
		data[i] = byte(random.Uint32())
	}
	go func() {
		for rest := data; len(rest) > 0; {
			n := min(len(rest), 1+random.IntN(600<<10))
			if random.IntN(4) == 0 {
				n = min(n, 100)
			}
			if _, err := write(from, rest[:n]); err != nil {
				t.Error(err)
				return
			}
			rest = rest[n:]
		}
		_ = from.CloseWrite() // an error shows as missing bytes
	}()
	got, err := io.ReadAll(to)
	if err != nil || !bytes.Equal(got, data) {
		t.Errorf("%d of %d bytes arrived unchanged: %v", len(got), len(data), err)
	}
	records := int64(len(data) / (16 << 10))
	if n := sender.writes.Load(); n > records/4 {
		t.Errorf("%d writes for %d records", n, records)
	}
	if n := receiver.reads.Load(); n > records {
		t.Errorf("%d reads for %d records", n, records)
	}
}

// After a large transfer, nothing may be left in a buffer, and a quiet connection has none.
func TestSmallMessagesAfterALargeOne(t *testing.T) {
	t.Parallel()
	from, to, _, _ := bulkPair(t)
	for range 100 {
		for _, size := range []int{64 << 10, 1, 16 << 10, 8 << 10, 256 << 10} {
			sent, got := bytes.Repeat([]byte{byte(size >> 8)}, size), make([]byte, size)
			done := make(chan error, 1)
			go func() {
				_, err := write(from, sent)
				done <- err
			}()
			_ = to.SetReadDeadline(time.Now().Add(10 * time.Second))
			if _, err := io.ReadFull(to, got); err != nil || !bytes.Equal(got, sent) {
				t.Fatalf("message of %d bytes: %v", size, err)
			}
			if err := <-done; err != nil {
				t.Fatal(err)
			}
		}
	}
	_ = to.SetReadDeadline(time.Now().Add(10 * time.Millisecond))
	if _, err := to.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("read of a quiet connection: %v", err)
	}
	if below, _ := belowOf(to); below.in != nil || below.full {
		t.Error("the quiet connection holds a buffer")
	}
}

func TestCloseDoesNotWaitForAClientThatDoesNotRead(t *testing.T) {
	t.Parallel()
	from, _, sender, _ := bulkPair(t)
	sender.stuck = make(chan struct{})
	written, closed := make(chan error, 1), make(chan struct{})
	go func() {
		_, err := write(from, make([]byte, 64<<10))
		written <- err
	}()
	<-sender.stuck // the write waits
	go func() {
		_ = from.Close() // an error, because it cannot tell the client
		close(closed)
	}()
	select {
	case <-closed:
	case <-time.After(10 * time.Second):
		t.Fatal("Close waits for the write")
	}
	if err := <-written; !errors.Is(err, net.ErrClosed) {
		t.Errorf("write: %v", err)
	}
}
