package tls

import (
	cryptotls "crypto/tls"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// bulkBytes is how much a bulkConn gives to the kernel, or takes from it, with one system call.
	bulkBytes = 256 << 10
	// bulkLeast is the least size of a read or a write that may belong to a large transfer.
	bulkLeast = 8 << 10
)

// A bulkBuffer has room for bulkBytes, and for what TLS adds to their records.
type bulkBuffer [bulkBytes + 1<<10]byte

//nolint:gochecknoglobals // they bound the memory of the process, whichever listener a connection has
var (
	bulkBuffers = sync.Pool{New: func() any { return new(bulkBuffer) }}
	bulkLent    atomic.Int32
	// bulkLentMax is how many buffers all connections may hold together. The others go on record by record. A sender
	// needs two, either before there is a crowd or during its turn. The third is for connections that receive.
	bulkLentMax = int32(3 * (crowdLeast + cap(turns))) //nolint:gosec // a few for each processor
)

// borrow returns a buffer, or nil if too many are in use.
func borrow() *bulkBuffer {
	if bulkLent.Add(1) > bulkLentMax {
		bulkLent.Add(-1)
		return nil
	}
	return bulkBuffers.Get().(*bulkBuffer)
}

func (b *bulkBuffer) release() {
	bulkBuffers.Put(b)
	bulkLent.Add(-1)
}

// A bulkConn is a connection below TLS. crypto/tls needs a system call for each record of 16 KiB. A bulkConn combines
// them during large transfers, which saves a third of the CPU on both sides. It needs buffers only during a transfer.
type bulkConn struct {
	net.Conn
	receiveState

	gathering sync.Mutex  // held during gather
	flushing  atomic.Bool // whether gather or room waits for Conn
	pace      sendPacer   // of the answer that is sent

	mu  sync.Mutex // guards out, and the order of writes
	out []byte     // records that wait for the end of gather; nil if they are written at once
}

// Write implements [net.Conn].
func (c *bulkConn) Write(p []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.out == nil {
		return c.Conn.Write(p)
	}
	if len(c.out)+len(p) > cap(c.out) {
		_, err := c.Conn.Write(c.out)
		c.out = c.out[:0]
		if err != nil {
			return 0, err
		}
	}
	if len(p) > cap(c.out) {
		return c.Conn.Write(p)
	}
	c.out = append(c.out, p...)
	return len(p), nil
}

// gather calls write, and then writes its records together.
func (c *bulkConn) gather(write func() (int, error)) (int, error) {
	c.gathering.Lock()
	defer c.gathering.Unlock()
	b := borrow()
	if b == nil {
		return write()
	}
	defer b.release()
	c.mu.Lock()
	c.out = b[:0]
	c.mu.Unlock()
	n, err := write()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.flushing.Store(true)
	defer c.flushing.Store(false)
	_, late := c.Conn.Write(c.out)
	c.out = nil
	if err == nil {
		err = late
	}
	return n, err
}

// SetWriteDeadline implements [net.Conn]. It interrupts gather and room, because only the method Close of crypto/tls
// calls it meanwhile. crypto/tls interrupts its own writes in the same way. Otherwise each client that does not read
// would delay the end of the server by five seconds.
func (c *bulkConn) SetWriteDeadline(t time.Time) error {
	if c.flushing.Load() {
		return c.Close()
	}
	return c.Conn.SetWriteDeadline(t)
}

// write writes p to c, and gathers the records of a large p.
func write(c *cryptotls.Conn, p []byte) (int, error) {
	below, is := belowOf(c)
	if !is || len(p) < bulkLeast {
		return c.Write(p)
	}
	return below.gather(func() (int, error) { return c.Write(p) })
}

// belowOf returns the connection below c if this package has accepted or dialed it.
func belowOf(c *cryptotls.Conn) (*bulkConn, bool) {
	if a, is := c.NetConn().(*pendingConn); is {
		return a.bulkConn, true
	}
	b, is := c.NetConn().(*bulkConn)
	return b, is
}
