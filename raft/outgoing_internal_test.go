package raft

import (
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"
)

func TestALargeMessageTimesOutOnlyWhenItStalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ours, theirs := net.Pipe()
		defer ours.Close()
		const pieces = 30
		go func() {
			for range pieces {
				<-time.After(time.Second)
				_, _ = io.CopyN(io.Discard, theirs, progressBytes) // the writer counts the bytes
			}
		}()
		c, begun := &outgoingConn{Conn: ours}, time.Now()
		if err := c.SetDeadline(begun.Add(rpcTimeout)); err != nil {
			t.Fatal(err)
		}
		n, err := c.Write(make([]byte, (pieces+1)*progressBytes))
		took := time.Since(begun)
		if n != pieces*progressBytes || !errors.Is(err, os.ErrDeadlineExceeded) || took != pieces*time.Second+rpcTimeout {
			t.Errorf("%d bytes in %v: %v", n, took, err)
		}
	})
}

// A bufferedLine accepts all writes at once, and delivers rate bytes in a second.
type bufferedLine struct {
	net.Conn
	rate            int
	empty, deadline time.Time
	longest         time.Duration // of the queue
}

func (l *bufferedLine) SetDeadline(t time.Time) error {
	l.deadline = t
	return nil
}

func (l *bufferedLine) Write(p []byte) (int, error) {
	queue := max(0, time.Until(l.empty)) + time.Duration(len(p))*time.Second/time.Duration(l.rate)
	l.empty, l.longest = time.Now().Add(queue), max(l.longest, queue)
	return len(p), nil
}

func (l *bufferedLine) Backlog() int {
	return int(max(0, time.Until(l.empty).Seconds()) * float64(l.rate))
}

func TestBufferedBytesAreNoProgress(t *testing.T) {
	const size = 4 << 20
	for _, rate := range []int{64 << 10, 256 << 10, 100 << 20} {
		synctest.Test(t, func(t *testing.T) {
			line, begun := &bufferedLine{rate: rate}, time.Now()
			c := &outgoingConn{Conn: line}
			_ = c.SetDeadline(begun.Add(rpcTimeout))
			_, err := c.Write(make([]byte, size))
			if err != nil || line.empty.After(line.deadline) || line.longest > 2*time.Second {
				t.Errorf("%d bytes/s: the queue reaches %v: %v", rate, line.longest, err)
			}
			if took := line.empty.Sub(begun); took.Seconds() > 1.05*size/float64(rate) {
				t.Errorf("%d bytes/s: the message takes %v", rate, took)
			}
		})
	}
}
