package node_test

import (
	"log/slog"
	"strings"
	"sync"
)

func quiet() *slog.Logger { return slog.New(slog.DiscardHandler) }

// lines is a log that a test reads while it is written.
type lines struct {
	mu sync.Mutex
	b  strings.Builder
}

// Write implements io.Writer.
func (l *lines) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(b)
}

func (l *lines) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}

// said closes a channel when a log has some words.
type said struct {
	words string
	told  chan struct{}
	once  sync.Once
}

func (s *said) Write(b []byte) (int, error) {
	if strings.Contains(string(b), s.words) {
		s.once.Do(func() { close(s.told) })
	}
	return len(b), nil
}
