package skerry

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/test/clock"
)

// shownMax is how much of the log's end a failed test shows.
const shownMax = 8 << 10

// Options configures a server. The zero value runs the program with TLS, a new data directory and default settings.
type Options struct {
	// Binary is the path of the program. The default is [Binary].
	Binary string
	// Data is the data directory. The default is a new one, removed with the test.
	Data string
	// OwnDisk keeps the default disk thresholds. Otherwise they are off, because this machine's disk may be nearly full.
	OwnDisk bool
	// OwnCPU starts the server with setsid, so that Linux gives it a share of the CPU of its own, as a service has.
	// Otherwise other tests starve its scans and deltas, which have the lowest priority.
	OwnCPU bool
	// Listen is the address. The default is a free port of 127.0.0.1.
	Listen string
	// Plain serves http instead of https.
	Plain bool
	// Args are additional flags of "skerry serve".
	Args []string
	// Env are additional environment variables, as "KEY=value".
	Env []string
	// Ahead is how far the server's clock is ahead of this machine's clock at the start.
	Ahead time.Duration
	// Dial, if not nil, makes the test's connections to the server.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// Ready is how long the server may take to become ready. The default is a minute.
	Ready time.Duration
	// Drain is how long the server may take to exit after SIGTERM. The default is a minute.
	Drain time.Duration
	// Corrupted means that the test corrupts the metadata or the log. Otherwise a report of corruption is a false alarm,
	// and fails the test.
	Corrupted bool
}

// A Server is a data directory and the process that serves it, if that is running. A restart does not change the
// fields. Only the test's own goroutine may call the methods, except Client, Done, Log and PID.
type Server struct {
	// Options are the options of the last start, with the defaults filled in. A change takes effect at the next Restart.
	Options Options

	Addr     string // host:port, which is also the registry's name in image names
	URL      string // the root URL, without a trailing slash
	CA       string // file with the certificate that clients must trust; "" if plain
	User     string // an administrator's account
	Password string // for a node that joins a cluster, the test must set it before the start

	t      testing.TB
	proc   *process     // the current process, or the last one
	client *http.Client // for Do and readiness; made by TryRestart
}

// Start runs a server, and waits until it is ready. It fails the test if the server does not become ready. If the test
// fails for any reason, it shows the server's log.
func Start(t testing.TB, o Options) *Server {
	t.Helper()
	s := New(t, o)
	s.Restart()
	return s
}

// New prepares a server without starting it. Restart or TryRestart starts it.
func New(t testing.TB, o Options) *Server {
	t.Helper()
	s := &Server{Options: o, User: "admin", t: t}
	if s.Options.Binary == "" {
		s.Options.Binary = Binary(t)
	}
	if s.Options.Data == "" {
		s.Options.Data = filepath.Join(t.TempDir(), "data")
	}
	if s.Options.Listen == "" {
		s.Options.Listen = "127.0.0.1:0"
	}
	if s.Options.Ready == 0 {
		s.Options.Ready = time.Minute
	}
	if s.Options.Drain == 0 {
		s.Options.Drain = time.Minute
	}
	t.Cleanup(func() {
		s.Kill()
		if t.Failed() && s.proc != nil {
			log := s.Log()
			t.Logf("log of skerry:\n%s", log[max(0, len(log)-shownMax):])
		}
	})
	return s
}

// Restart kills the process if it is running, starts it at its previous address, and waits until it is ready. It fails
// the test if the server does not become ready.
func (s *Server) Restart() {
	s.t.Helper()
	if err := s.TryRestart(); err != nil {
		s.t.Fatalf("start skerry: %v", err)
	}
}

// Launch kills the process if it is running, and starts another one. It does not wait for that one.
func (s *Server) Launch() error {
	s.Kill()
	p, err := launch(s.Options)
	if err != nil {
		return err
	}
	s.proc = p
	return nil
}

// TryRestart is like Restart, but returns an error instead of failing the test. It is for a process that may exit
// before it is ready.
func (s *Server) TryRestart() error {
	if err := s.Launch(); err != nil {
		return err
	}
	addr, err := s.proc.address(s.Options.Ready)
	if err != nil {
		return err
	}
	s.Options.Listen = addr
	s.Addr = addr
	s.URL = "http://" + addr
	if !s.Options.Plain {
		s.URL = "https://" + addr
		s.CA = filepath.Join(s.Options.Data, "tls", "ca.crt")
	}
	s.client = s.Client()
	if err := s.ready(); err != nil {
		return err
	}
	password, err := os.ReadFile(filepath.Join(s.Options.Data, "admin-password"))
	if errors.Is(err, fs.ErrNotExist) && s.Password != "" {
		return nil // a node that has joined a cluster uses the cluster's accounts
	}
	if err != nil {
		return fmt.Errorf("read password: %w", err)
	}
	s.Password = strings.TrimSpace(string(password))
	return nil
}

// Stop sends SIGTERM, as systemd would, and waits for the process to exit. It fails the test if the process exits with
// an error or too late.
func (s *Server) Stop() {
	s.t.Helper()
	if err := s.proc.terminate(s.Options.Drain); err != nil {
		s.t.Errorf("stop skerry: %v", err)
	}
}

// Kill ends the process at once, with SIGKILL. It does nothing when the process
// does not run.
func (s *Server) Kill() {
	if s.proc == nil {
		return
	}
	s.proc.kill()
	if line := s.proc.alarm.Swap(nil); line != nil && !s.Options.Corrupted {
		s.t.Errorf("false alarm: %s", *line)
	}
}

// SetClock sets the clock offset of the current process, and of later ones.
func (s *Server) SetClock(ahead time.Duration) {
	s.t.Helper()
	s.Options.Ahead = ahead
	if err := clock.Set(s.PID(), ahead); err != nil {
		s.t.Fatal(err)
	}
}

// Alarmed reports whether the current process has logged corrupt metadata or a corrupt log.
func (s *Server) Alarmed() bool { return s.proc.alarm.Load() != nil }

// Done returns a channel that is closed when the current process has ended.
func (s *Server) Done() <-chan struct{} { return s.proc.done }

// PID returns the ID of the current process.
func (s *Server) PID() int { return s.proc.cmd.Process.Pid }

// Log returns the end of the log of the current process, or of the last one.
func (s *Server) Log() string {
	if s.proc == nil {
		return ""
	}
	return s.proc.log.String()
}
