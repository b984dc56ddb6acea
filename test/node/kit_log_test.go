package node_test

import (
	"log/slog"
	"strings"
	"sync"
)

func discardLogger() *slog.Logger { return slog.New(slog.DiscardHandler) }

// logBuffer is a log that a test reads while it is written.
type logBuffer struct {
	mu sync.Mutex
	b  strings.Builder
}

// Write implements io.Writer.
func (l *logBuffer) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(b)
}

func (l *logBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}

// logWatcher closes a channel when a log has some words.
type logWatcher struct {
	words string
	seen  chan struct{}
	once  sync.Once
}

func (s *logWatcher) Write(b []byte) (int, error) {
	if strings.Contains(string(b), s.words) {
		s.once.Do(func() { close(s.seen) })
	}
	return len(b), nil
}
