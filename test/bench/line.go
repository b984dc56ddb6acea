package main

import (
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// A Line is between a cache and its upstream: it counts what comes, and may be slow. Its
// goroutines end with their connections, which close ends.
type Line struct {
	listener net.Listener
	to       string
	rate     int64         // bytes a second; 0: as fast as it goes
	delay    time.Duration // there and back
	came     atomic.Int64

	mu    sync.Mutex // guards both
	conns []net.Conn
	free  time.Time // when the next byte may pass: all connections share the line
}

func newLine(to string, rate int64, delay time.Duration) (*Line, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	line := &Line{listener: l, to: to, rate: rate, delay: delay}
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

// counted is how many bytes pass a line without bounds between two looks at how many came.
const counted = 64 << 10

func (l *Line) carry(to io.Writer, from io.Reader, answers bool) {
	if l.rate == 0 && l.delay == 0 {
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
		for {
			b := make([]byte, 16<<10)
			n, err := from.Read(b)
			if n > 0 {
				if answers {
					l.came.Add(int64(n))
				}
				way <- delayedChunk{b[:n], l.pass(n, answers).Add(l.delay / 2)}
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

// pass returns when n bytes have passed the line.
func (l *Line) pass(n int, answers bool) time.Time {
	if !answers || l.rate == 0 {
		return time.Now()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if now := time.Now(); l.free.Before(now) {
		l.free = now
	}
	l.free = l.free.Add(time.Duration(int64(n) * int64(time.Second) / l.rate))
	return l.free
}
