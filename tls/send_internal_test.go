package tls

import (
	"bytes"
	cryptotls "crypto/tls"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"skerry.dev/skerry/test/await"
)

// A bulkListener puts a bulkConn below TLS, as the listener of a node does, and keeps the sockets.
type bulkListener struct {
	net.Listener
	mu      sync.Mutex
	sockets []net.Conn
}

func (l *bulkListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.sockets = append(l.sockets, c)
	return &bulkConn{Conn: c}, nil
}

// unsent returns how many bytes the kernel holds for all connections, and has not sent yet.
func (l *bulkListener) unsent(t *testing.T) (sum int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range l.sockets {
		err := socketOf(c).Control(func(fd uintptr) {
			n, _ := unix.IoctlGetInt(int(fd), unix.SIOCOUTQNSD)
			sum += n
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return sum
}

// stalledCrowd starts n downloads of blob whose clients read nothing yet. It returns when all senders wait.
func stalledCrowd(t *testing.T, n int, blob []byte) (*httptest.Server, *bulkListener, []*http.Response) {
	t.Helper()
	var arrived sync.WaitGroup
	arrived.Add(n)
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// The first piece is one byte, so that no answer gets ahead before the crowd is complete.
		wait := readFunc(func([]byte) (int, error) { arrived.Done(); arrived.Wait(); return 0, io.EOF })
		src := io.MultiReader(wait, bytes.NewReader(blob[:1]), bytes.NewReader(blob[1:]))
		_, _ = Copy(w, r, src) // the client checks what arrives
	}))
	l := &bulkListener{Listener: s.Listener}
	s.Listener, s.Config.ConnContext = l, ConnContext
	s.StartTLS()
	t.Cleanup(s.Close)
	answers := make([]*http.Response, n)
	var asking sync.WaitGroup
	for i := range answers {
		asking.Go(func() {
			var err error
			if answers[i], err = s.Client().Get(s.URL); err != nil {
				t.Error(err)
				return
			}
			t.Cleanup(func() { _ = answers[i].Body.Close() })
		})
	}
	if asking.Wait(); t.Failed() {
		t.FailNow()
	}
	stacks := make([]byte, 8<<20)
	until(t, "all senders wait", func() bool {
		waiting := 0
		for g := range strings.SplitSeq(string(stacks[:runtime.Stack(stacks, true)]), "\n\n") {
			if strings.Contains(g, "[IO wait") && strings.Contains(g, "tls.Copy(") {
				waiting++
			}
		}
		return waiting == n
	})
	return s, l, answers
}

type readFunc func([]byte) (int, error)

func (f readFunc) Read(p []byte) (int, error) { return f(p) }

// until polls until a condition is true.
var until = await.Within(time.Minute).Every(20 * time.Millisecond).Until

// These tests are not parallel, because they look at the buffers of the whole process.
func TestACrowdOfSlowClientsHoldsLittleMemory(t *testing.T) {
	const clients, budget = 130, 32 << 20
	defer func(was func() int) { unsentSum = was }(unsentSum)
	unsentSum = func() int { return budget }
	blob := make([]byte, 12<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(blob)
	_, l, answers := stalledCrowd(t, clients, blob)
	if n := bulkLent.Load(); n > crowdLeast {
		t.Errorf("%d clients that do not read hold %d buffers", clients, n)
	}
	if n := l.unsent(t); n > 2*budget {
		t.Errorf("the kernel holds %d MB that it cannot send", n>>20)
	}
	// The first clients read in a crowd, and the last one after it has gone.
	for i, a := range answers {
		if i == clients-1 {
			until(t, "the others have gone", func() bool { return sending.Load() == 1 })
		}
		if i < 3 || i == clients-1 {
			if got, err := io.ReadAll(a.Body); err != nil || !bytes.Equal(got, blob) {
				t.Fatalf("client %d got %d of %d bytes: %v", i, len(got), len(blob), err)
			}
		}
		_ = a.Body.Close()
	}
	until(t, "all buffers are back", func() bool { return bulkLent.Load() == 0 })
}

func TestCloseDoesNotWaitForACrowd(t *testing.T) {
	s, l, _ := stalledCrowd(t, 2*crowdLeast, make([]byte, 32<<20))
	closed := make(chan error, 1)
	go func() { closed <- s.Config.Close() }()
	select {
	case err := <-closed:
		if err != nil {
			t.Error(err)
		}
	case <-time.After(time.Minute): // each connection would take five seconds
		t.Errorf("Close waits for %d clients", len(l.sockets))
	}
	until(t, "all answers have ended", func() bool { return sending.Load() == 0 })
}

func TestTransfersGoOnWithoutBuffers(t *testing.T) {
	for b := borrow(); b != nil; b = borrow() {
		defer b.release()
	}
	from, to, _, _ := bulkPair(t)
	sent := bytes.Repeat([]byte("0123456789"), 100_000)
	r := httptest.NewRequestWithContext(ConnContext(t.Context(), from), http.MethodGet, "/", nil)
	done := make(chan error, 1)
	go func() {
		_, err := Copy(connWriter{conn: from}, r, bytes.NewReader(sent))
		done <- errors.Join(err, from.CloseWrite())
	}()
	got, err := io.ReadAll(to)
	if err = errors.Join(err, <-done); err != nil || !bytes.Equal(got, sent) {
		t.Errorf("%d of %d bytes arrived unchanged: %v", len(got), len(sent), err)
	}
}

type connWriter struct {
	http.ResponseWriter
	conn *cryptotls.Conn
}

func (w connWriter) Write(p []byte) (int, error) { return w.conn.Write(p) }

func TestSendJoinsSegmentsAndHoldsNothingBack(t *testing.T) {
	body := bytes.Repeat([]byte("x"), 5000)
	state := func(r *http.Request) (segments uint32, corked int) {
		_ = ownSocket(r).Control(func(fd uintptr) {
			if info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO); err == nil {
				segments = info.Data_segs_out - info.Total_retrans
			}
			corked, _ = unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_CORK)
		})
		return segments, corked
	}
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		before, _ := state(r)
		w.Header().Set("Content-Length", "5000")
		Send(w, r, body)
		// Without the cork there are four segments. An acknowledgement of the client may release one early.
		if after, corked := state(r); after > before+2 || corked != 0 {
			t.Errorf("%d segments, TCP_CORK is %d", after-before, corked)
		}
	}))
	s.Listener, s.Config.ConnContext = &bulkListener{Listener: s.Listener}, ConnContext
	s.StartTLS()
	defer s.Close()
	answer, err := s.Client().Get(s.URL)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	if got, err := io.ReadAll(answer.Body); err != nil || !bytes.Equal(got, body) {
		t.Errorf("got %d bytes, %v", len(got), err)
	}
}
