package tls

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"testing"
)

// A choppyConn reads what was written to it, in random pieces and with timeouts between them.
type choppyConn struct {
	net.Conn
	wire   bytes.Buffer
	random *rand.Rand
}

func (c *choppyConn) Write(b []byte) (int, error) { return c.wire.Write(b) }

func (c *choppyConn) Read(b []byte) (int, error) {
	if c.random.IntN(4) == 0 {
		return 0, os.ErrDeadlineExceeded
	}
	return c.wire.Read(b[:1+c.random.IntN(len(b))])
}

func newChoppy() (*choppyConn, net.Conn) {
	raw := &choppyConn{random: rand.New(rand.NewPCG(1, 2))}
	return raw, withDedup(raw, ProtocolRaft)
}

func readThroughTimeouts(c net.Conn) (all []byte, err error) {
	for {
		b, err := io.ReadAll(c)
		all = append(all, b...)
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			return all, err
		}
	}
}

func TestFramesKeepTheStream(t *testing.T) {
	raw, c := newChoppy()
	noise := make([]byte, 2*dedupJoined)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
	sizes := []int{0, 1, 2, 150, 600, dedupMax, dedupMax + 1, dedupJoined, dedupJoined + 1}
	var want []byte
	for range 500 {
		b := bytes.Clone(noise[raw.random.IntN(2):][:sizes[raw.random.IntN(len(sizes))]])
		if n, err := c.Write(b); n != len(b) || err != nil {
			t.Fatalf("wrote %d of %d bytes: %v", n, len(b), err)
		}
		want = append(want, b...)
		clear(b) // the caller reuses its buffer
	}
	if got, err := readThroughTimeouts(c); err != nil || !bytes.Equal(got, want) {
		t.Errorf("read %d bytes that differ from the %d written ones: %v", len(got), len(want), err)
	}
}

func TestRepeatedWriteTakesOneByte(t *testing.T) {
	raw, c := newChoppy()
	for _, message := range []string{"heartbeat", "commit index", "heartbeat"} {
		raw.wire.Reset()
		if _, err := io.WriteString(c, message); err != nil {
			t.Fatal(err)
		}
	}
	if raw.wire.Len() != 1 {
		t.Errorf("sent %q", raw.wire.Bytes())
	}
}

func TestInvalidFrameIsAnError(t *testing.T) {
	for _, kind := range []byte{0, dedupSlots + 1} { // an empty slot, and an unknown kind
		raw, c := newChoppy()
		raw.wire.WriteByte(kind)
		if _, err := readThroughTimeouts(c); !errors.Is(err, ErrProtocol) {
			t.Errorf("frame %d: %v", kind, err)
		}
	}
}
