package raft

import (
	"net"
	"os"
	"slices"
	"time"
)

const (
	// progressBytes is how many bytes of a message must be sent for its timeout to start again.
	progressBytes = 32 << 10
	// backlogMin is how many bytes may always be on their way.
	backlogMin = 64 << 10
	// backlogPeriod sets the limit above that: the bytes that have arrived in the current period and the one before.
	backlogPeriod = 500 * time.Millisecond
	// backlogPauseMax is the longest pause between two looks at the backlog.
	backlogPauseMax = 20 * time.Millisecond
)

// A backlogger is a connection that knows how many written bytes the other machine has not acknowledged yet.
type backlogger interface{ Backlog() int }

// An outgoingConn turns the timeout of a message into a limit on stalling. hashicorp/raft gives a batch of entries a
// fixed time, and repeats the same batch after a timeout. Over a slow link, a follower would never get large entries.
//
// The kernel and a modem can buffer a minute of such a link. The response would then time out, and so would all other
// requests behind that queue. So an outgoingConn writes only about a second ahead of the other machine (ADR 216).
//
// Only one goroutine may write and set deadlines.
type outgoingConn struct {
	net.Conn

	// These fields are about the current message.
	timeout  time.Duration // not positive if there is none
	written  int64
	period   time.Time // when the current backlogPeriod began
	current  int64     // the bytes that had arrived by then
	previous int64     // the same for the period before
}

// SetDeadline implements [net.Conn]. hashicorp/raft calls it before each message.
func (c *outgoingConn) SetDeadline(t time.Time) error {
	c.timeout, c.period = time.Until(t), time.Now()
	c.written, c.current, c.previous = 0, 0, 0
	return c.Conn.SetDeadline(t)
}

// Write implements [net.Conn].
func (c *outgoingConn) Write(p []byte) (written int, err error) {
	for piece := range slices.Chunk(p, progressBytes) {
		n, err := c.Conn.Write(piece)
		written += n
		c.written += int64(n)
		if err == nil && c.written >= progressBytes && c.timeout > 0 {
			if err = c.awaitBacklog(); err == nil {
				err = c.Conn.SetDeadline(time.Now().Add(c.timeout))
			}
		}
		if err != nil {
			return written, err
		}
	}
	return written, nil
}

// awaitBacklog waits until few bytes are on their way. It returns an error if none arrives within the timeout.
func (c *outgoingConn) awaitBacklog() error {
	conn, knows := c.Conn.(backlogger)
	if !knows {
		return nil
	}
	var arrived int64
	movedAt := time.Now()
	for pause := 100 * time.Microsecond; time.Since(movedAt) < c.timeout; pause = min(2*pause, backlogPauseMax) {
		backlog := int64(conn.Backlog())
		if c.written-backlog > arrived {
			arrived, movedAt = c.written-backlog, time.Now()
		}
		if time.Since(c.period) >= backlogPeriod {
			c.period, c.previous, c.current = time.Now(), c.current, arrived
		}
		if backlog <= max(backlogMin, arrived-c.previous) {
			return nil
		}
		<-time.After(pause)
	}
	return os.ErrDeadlineExceeded
}
