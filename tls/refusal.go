package tls

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync"
	"time"
)

var (
	errNoCertificate = errors.New("the other side sent no certificate")
	errRemoved       = errors.New("refused by PeersConfig.Admit") // for errors.Is only; the text is never shown
	errNoCluster     = errors.New("this node is not in a cluster yet")
	errNoProtocol    = errors.New("clients are not accepted at this address; it is for nodes only")
)

// explain marks the error of a handshake in which the other node sent no certificate. It returns other errors
// unchanged.
func explain(err error) error {
	if strings.Contains(err.Error(), "didn't provide a certificate") { // the error has no type of its own
		return fmt.Errorf("%w: %w", errNoCertificate, err)
	}
	return err
}

// notAdmittedError is the error of PeersConfig.Admit.
type notAdmittedError struct{ error }

// Is reports true for errRemoved.
func (notAdmittedError) Is(target error) bool { return target == errRemoved }

// Unwrap returns the error of PeersConfig.Admit.
func (n notAdmittedError) Unwrap() error { return n.error }

const (
	tellEvery   = time.Minute
	tellOfAtAll = 64 // different keys at a time
)

// refusalLog logs refused nodes and limits the number of log lines, because strangers can cause them.
type refusalLog struct {
	log     *slog.Logger
	now     func() time.Time
	metrics *peerMetrics

	mu   sync.Mutex // guards the fields below; held only briefly
	told map[string]time.Time
	more int // warnings suppressed since the last one
}

func newRefusals(log *slog.Logger, now func() time.Time, m *peerMetrics) *refusalLog {
	return &refusalLog{log: log, now: now, metrics: m, told: map[string]time.Time{}}
}

// refuse counts a refused node and logs it, at most once a minute for each node.
func (r *refusalLog) refuse(protocol, server string, from net.Addr, err error) {
	r.metrics.refused.WithLabelValues(reasonOf(err)).Inc()
	host, _, splitErr := net.SplitHostPort(from.String())
	if splitErr != nil {
		host = from.String()
	}
	if more, ok := r.shouldLog(strings.Join([]string{protocol, server, host}, " ")); ok {
		r.log.Warn("node rejected", "protocol", protocol, "server", server, "remote", from.String(),
			"err", err, "not_told", more)
	}
}

// shouldLog reports whether the caller should log a warning for key. It returns false if the last one was less than a
// minute ago. more is the number of warnings suppressed since the last one.
func (r *refusalLog) shouldLog(key string) (more int, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := r.now()
	for k, at := range r.told {
		if since := now.Sub(at); since < 0 || since >= tellEvery { // or the clock was set back
			delete(r.told, k)
		}
	}
	if _, told := r.told[key]; told || len(r.told) >= tellOfAtAll {
		r.more++
		return 0, false
	}
	r.told[key] = now
	more, r.more = r.more, 0
	return more, true
}
