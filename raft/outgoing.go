package raft

import (
	"net"
	"slices"
	"time"
)

// progressBytes is how many bytes of a message must be sent for its timeout to start again.
const progressBytes = 64 << 10

// An outgoingConn turns the timeout of a message into a limit on stalling. hashicorp/raft gives a batch of entries a
// fixed time, and repeats the same batch after a timeout. Over a slow link, a follower would never get large entries.
// Only one goroutine may write and set deadlines.
type outgoingConn struct {
	net.Conn
	timeout time.Duration // of the current message; not positive if there is none
}

// SetDeadline implements [net.Conn].
func (c *outgoingConn) SetDeadline(t time.Time) error {
	c.timeout = time.Until(t)
	return c.Conn.SetDeadline(t)
}

// Write implements [net.Conn].
func (c *outgoingConn) Write(p []byte) (written int, err error) {
	for piece := range slices.Chunk(p, progressBytes) {
		n, err := c.Conn.Write(piece)
		written += n
		if err == nil && n == progressBytes && c.timeout > 0 {
			err = c.Conn.SetDeadline(time.Now().Add(c.timeout))
		}
		if err != nil {
			return written, err
		}
	}
	return written, nil
}
