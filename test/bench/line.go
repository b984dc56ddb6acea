package main

import (
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// A Distance describes a line. It has neither losses nor a slow start.
type Distance struct {
	Delay          time.Duration // of a round trip
	Rate           int64         // of all responses, in bytes per second; 0 means no limit
	ConnectionRate int64         // of one connection, as on a lossy line; 0 means no limit
}

// A Line relays connections over a [Distance], and counts the bytes of the responses. Its goroutines end with close.
type Line struct {
	Distance
	listener net.Listener
	to       string
	came     atomic.Int64

	mu    sync.Mutex // guards both
	conns []net.Conn
	free  time.Time // when the next byte may pass: all connections share the line
}

func newLine(to string, d Distance) (*Line, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	line := &Line{listener: l, to: to, Distance: d}
	go line.serve()
	return line, nil
}

func (l *Line) addr() string { return l.listener.Addr().String() }

func (l *Line) close() {
	_ = l.listener.Close() // it is gone either way
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range l.conns {
		_ = c.Close()
	}
}

func (l *Line) serve() {
	for {
		near, err := l.listener.Accept()
		if err != nil {
			return
		}
		far, err := net.Dial("tcp", l.to)
		if err != nil {
			_ = near.Close()
			continue
		}
		l.mu.Lock()
		l.conns = append(l.conns, near, far)
		l.mu.Unlock()
		go func() { // what is asked takes half of the delay, what is answered the other half
			<-time.After(l.Delay) // the handshake of TCP
			l.carry(far, near, false)
			_ = far.(*net.TCPConn).CloseWrite() //nolint:forcetypeassert // it was dialled as that
		}()
		go func() {
			l.carry(near, far, true)
			_ = near.Close()
		}()
	}
}

// A delayedChunk is on its way until a time.
type delayedChunk struct {
	bytes  []byte
	arrive time.Time
}

// window is how many pieces are on their way: enough for the rate and the delay that are measured.
const window = 256

// bookAhead is how early a connection reserves the line. It makes up for late timers.
const bookAhead = 50 * time.Millisecond

// counted is how many bytes pass a line without bounds between two looks at how many came.
const counted = 64 << 10

func (l *Line) carry(to io.Writer, from io.Reader, answers bool) {
	if l.Distance == (Distance{}) {
		for err := error(nil); err == nil; { // who waits for the rest sees the end
			var n int64
			n, err = io.CopyN(to, from, counted)
			if answers {
				l.came.Add(n)
			}
		}
		return
	}
	way := make(chan delayedChunk, window)
	go func() {
		defer close(way)
		var free time.Time // of this connection
		for {
			b := make([]byte, 16<<10)
			n, err := from.Read(b)
			if n > 0 {
				passed := time.Now()
				if answers {
					passed = l.pass(n, &free)
				}
				way <- delayedChunk{b[:n], passed.Add(l.Delay / 2)}
				<-time.After(time.Until(passed) - bookAhead)
			}
			if err != nil {
				return
			}
		}
	}()
	for p := range way {
		time.Sleep(time.Until(p.arrive)) //nolint:forbidigo // that is what a long line does
		_, _ = to.Write(p.bytes)         // who is gone reads no more
	}
}

// pass counts n bytes of a response, and returns when they have passed the line and their connection.
func (l *Line) pass(n int, connectionFree *time.Time) time.Time {
	l.came.Add(int64(n))
	l.mu.Lock()
	defer l.mu.Unlock()
	book(&l.free, n, l.Rate)
	book(connectionFree, n, l.ConnectionRate)
	if connectionFree.After(l.free) {
		return *connectionFree
	}
	return l.free
}

// book advances free by the time that n bytes take.
func book(free *time.Time, n int, rate int64) {
	if now := time.Now(); free.Before(now) {
		*free = now
	}
	if rate > 0 {
		*free = free.Add(time.Duration(int64(n) * int64(time.Second) / rate))
	}
}
