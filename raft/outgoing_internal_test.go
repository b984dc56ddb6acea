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
