package tls

import (
	"bytes"
	cryptotls "crypto/tls"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// A heldLink is a connection in the middle of a large transfer. The test decides when its bytes arrive.
type heldLink struct {
	to               *cryptotls.Conn
	sender, receiver net.Conn
	text, records    []byte
}

const heldRecord = 1000 // the bytes of text in each record

func newHeldLink(t *testing.T, records int) *heldLink {
	t.Helper()
	until(t, "earlier tests have given their buffers back", func() bool { return bulkLent.Load() == 0 })
	from, to, sender, receiver := bulkPair(t)
	l := &heldLink{to: to, sender: sender, receiver: receiver, text: make([]byte, records*heldRecord)}
	_, _ = rand.NewChaCha8([32]byte{}).Read(l.text)
	below, _ := belowOf(from)
	below.out = new(bulkBuffer)[:0]
	for i := range records {
		if _, err := from.Write(l.text[i*heldRecord:][:heldRecord]); err != nil {
			t.Fatal(err)
		}
	}
	l.records = below.out
	below, _ = belowOf(to)
	below.full = true
	_ = to.SetReadDeadline(time.Now().Add(time.Minute))
	return l
}

// deliver returns when the next n bytes are in the socket of the receiver.
func (l *heldLink) deliver(t *testing.T, n int) {
	t.Helper()
	if _, err := l.sender.Write(l.records[:n]); err != nil {
		t.Fatal(err)
	}
	l.records = l.records[n:]
	until(t, "the bytes have arrived", func() bool {
		unread := 0
		_ = socketOf(l.receiver).Control(func(fd uintptr) { unread, _ = unix.IoctlGetInt(int(fd), unix.SIOCINQ) })
		return unread >= n
	})
}

// These tests are not parallel, because they need the buffers of the whole process.
func TestAReadReturnsAllRecordsThatHaveArrived(t *testing.T) {
	for _, begun := range []int{0, 1, 5, 500} { // bytes of the eleventh record
		l := newHeldLink(t, 20)
		got := make([]byte, bulkBytes)
		for half, arriving := range []int{len(l.records)/2 + begun, len(l.records)/2 - begun} {
			l.deliver(t, arriving)
			want := l.text[half*10*heldRecord:][:10*heldRecord]
			if n, err := read(l.to, got); err != nil || !bytes.Equal(got[:n], want) {
				t.Fatalf("%d bytes begun, half %d: got %d of %d bytes: %v", begun, half, n, len(want), err)
			}
		}
		_ = l.to.SetReadDeadline(time.Unix(1, 0))
		if _, err := read(l.to, got); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("read after the deadline: %v", err)
		}
	}
}

func TestAReadEndsAtADamagedRecord(t *testing.T) {
	l := newHeldLink(t, 20)
	l.records[len(l.records)/2+100]++
	l.deliver(t, len(l.records))
	if n, err := read(l.to, make([]byte, bulkBytes)); n != 10*heldRecord || err == nil || errors.Is(err, io.EOF) {
		t.Errorf("got %d bytes and %v, want ten records and a failure", n, err)
	}
}

func TestAnAbortedTransferGivesItsBufferBack(t *testing.T) {
	l := newHeldLink(t, 20)
	l.deliver(t, len(l.records))
	if _, err := read(l.to, make([]byte, 1)); err != nil || bulkLent.Load() != 1 {
		t.Fatalf("the transfer holds no buffer: %v", err)
	}
	_ = l.to.Close()
	if n := bulkLent.Load(); n != 0 {
		t.Errorf("the closed connection holds %d buffers", n)
	}
	_, _ = io.Copy(io.Discard, l.to)
	if n := bulkLent.Load(); n != 0 {
		t.Errorf("after a late read, the closed connection holds %d buffers", n)
	}
}
