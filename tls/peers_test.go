package tls_test

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"skerry.dev/skerry/test/await"
	"skerry.dev/skerry/test/refused"
	"skerry.dev/skerry/tls"
)

// A node is a Peers with an address that nodes come in by.
type node struct {
	*tls.Peers
	cfg     tls.PeersConfig
	clock   *skewed
	log     *logged
	address string // of nodes only
}

// A skewed clock runs beside the right one.
type skewed struct {
	mu sync.Mutex
	by time.Duration
	at time.Time // when it stopped; zero while it runs
}

func (s *skewed) now() time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return cmp.Or(s.at, time.Now()).Add(s.by)
}

func (s *skewed) stop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.at = time.Now()
}

func (s *skewed) set(by time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.by = by
}

// A logged keeps what was logged.
type logged struct {
	mu sync.Mutex
	b  strings.Builder
}

func (l *logged) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(b)
}

func (l *logged) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}

// waits until the log holds all words.
func (l *logged) holds(tb testing.TB, words ...string) {
	tb.Helper()
	has := func() bool {
		for line := range strings.SplitSeq(l.String(), "\n") {
			all := true
			for _, w := range words {
				all = all && strings.Contains(line, w)
			}
			if all {
				return true
			}
		}
		return false
	}
	what := fmt.Sprintf("a line with %q in the log", words)
	await.Within(5*time.Second).Every(5*time.Millisecond).Showing(l.String).Until(tb, what, has)
}

// founder is the first node of a cluster.
func founder(tb testing.TB, server string, change ...func(*tls.PeersConfig)) *node {
	tb.Helper()
	n := &node{clock: &skewed{}, log: &logged{}}
	n.cfg = tls.PeersConfig{
		Dir: tb.TempDir(), Server: server, Now: n.clock.now,
		Log: slog.New(slog.NewTextHandler(n.log, &slog.HandlerOptions{Level: slog.LevelDebug})),
	}
	for _, c := range change {
		c(&n.cfg)
	}
	var err error
	if n.Peers, err = tls.OpenPeers(n.cfg); err != nil {
		tb.Fatal(err)
	}
	at, err := n.Listen(tb.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		tb.Fatal(err)
	}
	n.address = at.String()
	tb.Cleanup(func() {
		if err := n.Close(); err != nil {
			tb.Error(err)
		}
	})
	echo(tb, n.Raft())
	echo(tb, n.HTTP())
	return n
}

// counted is a counter of n with these labels, name and value by turns.
func (n *node) counted(tb testing.TB, name string, labels ...string) float64 {
	tb.Helper()
	all := prometheus.NewPedanticRegistry()
	for _, c := range n.Collectors() {
		all.MustRegister(c)
	}
	families, err := all.Gather()
	if err != nil {
		tb.Fatal(err)
	}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			has := map[string]string{}
			for _, l := range m.GetLabel() {
				has[l.GetName()] = l.GetValue()
			}
			fits := f.GetName() == name
			for i := 0; i < len(labels); i += 2 {
				fits = fits && has[labels[i]] == labels[i+1]
			}
			if fits {
				return m.GetCounter().GetValue()
			}
		}
	}
	tb.Fatalf("no metric %s with %v", name, labels)
	return 0
}

// member is a further node of the cluster of n.
func (n *node) member(tb testing.TB, server string) *node {
	tb.Helper()
	cert, key, err := n.Authority()
	if err != nil {
		tb.Fatal(err)
	}
	dir := tb.TempDir()
	if err := tls.InstallAuthority(dir, cert, key); err != nil {
		tb.Fatal(err)
	}
	return founder(tb, server, func(c *tls.PeersConfig) { c.Dir = dir })
}

// echo answers each line with who said it, until the listener is closed.
func echo(tb testing.TB, l net.Listener) {
	tb.Helper()
	var wg sync.WaitGroup
	wg.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			tb.Cleanup(func() { _ = c.Close() })
			wg.Go(func() {
				protocol, server := c.(interface{ Peer() (string, string) }).Peer()
				for lines := bufio.NewScanner(c); lines.Scan(); {
					if _, err := fmt.Fprintf(c, "%s %s %s\n", protocol, server, lines.Text()); err != nil {
						return
					}
				}
			})
		}
	})
	tb.Cleanup(func() { _ = l.Close() })
}

// says writes a line and reads the answer.
func says(c net.Conn, line string) (string, error) {
	if err := c.SetDeadline(time.Now().Add(10 * time.Second)); err != nil {
		return "", err
	}
	if _, err := fmt.Fprintln(c, line); err != nil {
		return "", err
	}
	answer, err := bufio.NewReader(c).ReadString('\n')
	return strings.TrimSpace(answer), err
}

func dial(tb testing.TB, from *node, protocol string, to *node) net.Conn {
	tb.Helper()
	c, err := from.Dial(tb.Context(), protocol, to.address, to.cfg.Server)
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { _ = c.Close() })
	return c
}

// fine fails unless from is served by to.
func fine(tb testing.TB, from, to *node) {
	tb.Helper()
	want := tls.ProtocolPeer + " " + from.cfg.Server + " hi"
	if got, err := says(dial(tb, from, tls.ProtocolPeer, to), "hi"); got != want || err != nil {
		tb.Errorf("answer %q, %v, want %q", got, err, want)
	}
}

func TestMembersKnowEachOtherByServer(t *testing.T) {
	a := founder(t, "a.disk1")
	b := a.member(t, "b.disk2")
	for _, protocol := range []string{tls.ProtocolRaft, tls.ProtocolPeer} {
		for _, way := range [][2]*node{{a, b}, {b, a}, {a, a}} {
			want := protocol + " " + way[0].cfg.Server + " hi"
			if got, err := says(dial(t, way[0], protocol, way[1]), "hi"); got != want || err != nil {
				t.Errorf("%q, %v, want %q", got, err, want)
			}
		}
	}
	// An address of which nobody knows whose it is.
	c, err := b.Dial(t.Context(), tls.ProtocolPeer, a.address, "")
	if err != nil {
		t.Fatal(err)
	}
	_ = c.Close()
}

func TestAnotherServerIsNotTakenForTheOneAskedFor(t *testing.T) {
	a := founder(t, "a.disk1")
	b := a.member(t, "b.disk2")
	_, err := b.Dial(t.Context(), tls.ProtocolPeer, a.address, "a.wiped")
	if !errors.Is(err, tls.ErrOtherServer) || !strings.Contains(err.Error(), "it is a.disk1") {
		t.Errorf("%v", err)
	}
	fine(t, b, a)
}

func TestRemovedNodesAreToldSo(t *testing.T) {
	var mu sync.Mutex
	gone := ""
	a := founder(t, "a.disk1", func(c *tls.PeersConfig) {
		c.Admit = func(_, server string) error {
			mu.Lock()
			defer mu.Unlock()
			if server == gone {
				return fmt.Errorf("%s was removed from the cluster", server)
			}
			return nil
		}
	})
	b := a.member(t, "b.disk2")
	c := a.member(t, "c.disk3")
	old := dial(t, b, tls.ProtocolRaft, a)
	mu.Lock()
	gone = "b.disk2"
	mu.Unlock()
	if _, err := says(old, "still there"); err != nil {
		t.Fatal(err)
	}
	a.Disconnect("b.disk2")
	if answer, err := says(old, "still there"); err == nil {
		t.Errorf("after Disconnect: %q", answer)
	}
	_, err := b.Dial(t.Context(), tls.ProtocolRaft, a.address, a.cfg.Server)
	if !errors.Is(err, tls.ErrRefused) || !strings.Contains(err.Error(), "b.disk2 was removed from the cluster") {
		t.Errorf("%v", err)
	}
	a.log.holds(t, "WARN", "node rejected", "server=b.disk2", "was removed")
	fine(t, c, a)
}

func TestNobodyServesMeansNothingWasSent(t *testing.T) {
	a := founder(t, "a.disk1")
	b := a.member(t, "b.disk2")
	if err := a.Raft().Close(); err != nil {
		t.Fatal(err)
	}
	_, err := b.Dial(t.Context(), tls.ProtocolRaft, a.address, a.cfg.Server)
	if !errors.Is(err, tls.ErrRefused) || !strings.Contains(err.Error(), "closing") {
		t.Errorf("%v", err)
	}
	fine(t, b, a)
}

func TestDialEndsWithItsContextDuringTheHandshake(t *testing.T) {
	a := founder(t, "a.disk1")
	mute := listenSilently(t)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	dialed := dialAside(ctx, a, mute.Addr().String())

	c, err := mute.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = c.Close() }()
	if _, err := c.Read(make([]byte, 1)); err != nil {
		t.Fatalf("the start of the handshake: %v", err)
	}

	cancel()
	if err := <-dialed; !errors.Is(err, context.Canceled) {
		t.Errorf("%v, want the error of the context", err)
	}
}

// A dial that ignored its context would end with the refusal that the other node sends later.
func TestDialEndsWithItsContextBeforeTheGreeting(t *testing.T) {
	a := founder(t, "a.disk1")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	_, dialed := dialUnserved(ctx, t, a)

	cancel()
	if err := <-dialed; !errors.Is(err, context.Canceled) || errors.Is(err, tls.ErrRefused) {
		t.Errorf("%v, want only the error of the context", err)
	}
}

// A Close that waits would let the connection be refused for another reason: its protocol has no server.
func TestCloseDoesNotWaitForAnUnservedConnection(t *testing.T) {
	a := founder(t, "a.disk1")
	busy, dialed := dialUnserved(t.Context(), t, a)

	if err := busy.Close(); err != nil {
		t.Fatal(err)
	}
	busy.log.holds(t, "node rejected", "this node is closing")
	if err := <-dialed; err == nil {
		t.Error("the waiting connection was served")
	}
	if _, err := a.Dial(t.Context(), tls.ProtocolPeer, busy.address, ""); err == nil {
		t.Error("closed, and yet served")
	}
}

// listenSilently returns a listener whose connections get no answer.
func listenSilently(t *testing.T) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	return l
}

// dialAside starts a dial, and returns the channel for its error.
func dialAside(ctx context.Context, from *node, address string) <-chan error {
	dialed := make(chan error, 1)
	go func() { // ends with the dial
		_, err := from.Dial(ctx, tls.ProtocolPeer, address, "")
		dialed <- err
	}()
	return dialed
}

// dialUnserved starts a dial to a new node that serves no protocol. It returns when that node has finished the
// handshake.
func dialUnserved(ctx context.Context, t *testing.T, from *node) (busy *node, dialed <-chan error) {
	t.Helper()
	arrived := make(chan struct{}, 1)
	busy = &node{log: &logged{}}
	var err error
	busy.Peers, err = tls.OpenPeers(tls.PeersConfig{
		Dir: from.cfg.Dir, Server: "busy.disk",
		Log:   slog.New(slog.NewTextHandler(busy.log, &slog.HandlerOptions{Level: slog.LevelDebug})),
		Admit: func(_, _ string) error { arrived <- struct{}{}; return nil },
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = busy.Close() })
	at, err := busy.Listen(t.Context(), "tcp", "127.0.0.1:0") //nolint:contextcheck // it is the context of the test
	if err != nil {
		t.Fatal(err)
	}
	busy.address = at.String()

	dialed = dialAside(ctx, from, busy.address)
	select {
	case <-arrived:
	case err := <-dialed:
		t.Fatalf("the dial ended before the greeting: %v", err)
	}
	return busy, dialed
}

func TestServersAreNamedForLogsAndHeaders(t *testing.T) {
	for _, name := range []string{"", "a b", "a\n", "ä", strings.Repeat("a", 256)} {
		_, err := tls.OpenPeers(tls.PeersConfig{Dir: t.TempDir(), Server: name, Log: slog.New(slog.DiscardHandler)})
		if err == nil {
			t.Errorf("server %q accepted", name)
		}
	}
	a := founder(t, `a%2F/?#"\.disk1`)
	fine(t, a, a)
}

func TestDamagedAuthorityOfPeersIsNamed(t *testing.T) {
	a := founder(t, "a.disk1")
	writeFile(t, a.cfg.Dir+"/ca.key", []byte("junk"))
	if _, err := tls.OpenPeers(a.cfg); err == nil || !strings.Contains(err.Error(), a.cfg.Dir+"/ca.key") {
		t.Errorf("%v", err)
	}
}

// readAll is what comes until the other side ends it.
func readAll(tb testing.TB, c net.Conn) string {
	tb.Helper()
	if err := c.SetReadDeadline(time.Now().Add(10 * time.Second)); err != nil {
		tb.Fatal(err)
	}
	b, _ := io.ReadAll(c)
	return string(b)
}

func TestConnectionsBetweenNodesAreCounted(t *testing.T) {
	a := founder(t, "a.disk1")
	b := a.member(t, "b.disk2")
	fine(t, b, a)
	_, wrong := b.Dial(t.Context(), tls.ProtocolRaft, a.address, "c.disk3")
	_, closed := b.Dial(t.Context(), tls.ProtocolRaft, refused.Address(t), "")
	if wrong == nil || closed == nil {
		t.Fatal("they answered")
	}
	for _, c := range []struct {
		protocol, outcome string
		want              float64
	}{{"peer", "done", 1}, {"raft", "done", 0}, {"raft", "other", 1}, {"raft", "failed", 1}} {
		if got := b.counted(t, "skerry_tls_peer_dials_total", "protocol", c.protocol, "outcome", c.outcome); got != c.want {
			t.Errorf("%v dials for %s are %s, want %v", got, c.protocol, c.outcome, c.want)
		}
	}
	const question, answer = 3.0, 25.0 // with their line breaks
	for n, want := range map[*node][2]float64{a: {question, answer}, b: {answer, question}} {
		for i, direction := range []string{"received", "sent"} {
			got := 0.0
			for try := 0; got != want[i] && try < 1000; try++ { // b may have read what a has not counted yet
				<-time.After(time.Duration(min(try, 1)) * 5 * time.Millisecond)
				got = n.counted(t, "skerry_tls_peer_bytes_total", "protocol", "peer", "direction", direction)
			}
			if got != want[i] {
				t.Errorf("%s %s %v bytes, want %v", n.cfg.Server, direction, got, want[i])
			}
		}
	}
}
