//go:build bench

package main_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/mirror/delta"
	"skerry.dev/skerry/appliance/mirror/delta/deltatest"
	"skerry.dev/skerry/test/line"
	"skerry.dev/skerry/test/skerry"
)

const (
	// thinRate is the speed of the thin line, in bytes per second.
	thinRate = 64 << 10
	// updateMax is how long an update may take before the benchmark fails. The whole layer would take 17 minutes.
	updateMax = 5 * time.Minute
)

// debianLayers returns the layer of Debian packages before and after their update, as Docker compresses it.
func debianLayers(b *testing.B) (layers [2][]byte) {
	b.Helper()
	for i, age := range []string{"old", "new"} {
		layer, err := compressed(b.Context(), filepath.Join(os.Getenv("TARS"), "debian."+age+".tar"), "go6")
		if err != nil {
			b.Fatal(err)
		}
		layers[i] = layer
	}
	return layers
}

// A thinLine is a listener whose connections share a speed. It counts their bytes in both directions.
type thinLine struct {
	net.Listener
	slow  atomic.Bool
	bytes atomic.Int64

	mu   sync.Mutex // guards free and open
	free time.Time  // when the bytes that were written have crossed
	open []net.Conn
}

func (l *thinLine) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.open = append(l.open, c)
	return thinConn{c, l}, nil
}

// cut ends all connections.
func (l *thinLine) cut() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range l.open {
		_ = c.Close() // it may have ended
	}
	l.open = nil
}

// carry waits until n bytes have crossed.
func (l *thinLine) carry(n int) {
	if l.bytes.Add(int64(n)); !l.slow.Load() {
		return
	}
	l.mu.Lock()
	if idle := time.Now().Add(-10 * time.Millisecond); l.free.Before(idle) { // a timer that is late costs no speed
		l.free = idle
	}
	l.free = l.free.Add(time.Duration(n) * time.Second / thinRate)
	crossed := time.After(time.Until(l.free))
	l.mu.Unlock()
	<-crossed
}

type thinConn struct {
	net.Conn
	line *thinLine
}

func (c thinConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.line.carry(n)
	return n, err
}

func (c thinConn) Write(p []byte) (written int, err error) {
	for packet := range slices.Chunk(p, 1400) {
		c.line.carry(len(packet))
		n, err := c.Conn.Write(packet)
		if written += n; err != nil {
			return written, err
		}
	}
	return written, nil
}

// BenchmarkThinLine pulls the update of a layer through a cache, over a line of 64 KiB/s. The time includes making the
// delta and rebuilding the layer. The second run cuts the line every 10 seconds.
func BenchmarkThinLine(b *testing.B) {
	layers := debianLayers(b)
	took, steady := update(b, layers, updateMax)
	tookCut, cut := update(b, layers, 10*time.Second)
	fmt.Fprintf(os.Stdout, "| Line | Seconds | Bytes on the line |\n|---|---|---|\n"+
		"| the full layer, computed | %d | %d |\n| steady | %.1f | %d |\n| cut every 10 s | %.1f | %d (%+.1f %%) |\n",
		len(layers[1])/thinRate, len(layers[1]), took.Seconds(), steady, tookCut.Seconds(), cut,
		100*float64(cut-steady)/float64(steady))
	if took > 70*time.Second || steady > 3_500_000 || cut > steady*105/100 {
		b.Error("want at most 70 s and 3.5 MB, and at most 5 % more bytes with cuts")
	}
}

// update returns the time and the bytes that the second layer costs a new cache of a new registry.
func update(b *testing.B, layers [2][]byte, cutEvery time.Duration) (time.Duration, int64) {
	b.Helper()
	centre, ship := skerry.Start(b, skerry.Options{}), skerry.Start(b, skerry.Options{})
	near, err := new(net.ListenConfig).Listen(b.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		b.Fatal(err)
	}
	thin := &thinLine{Listener: near}
	addr, file := line.New(b, thin, centre.Client().Transport, centre.URL).Addr, filepath.Join(b.TempDir(), "objects.yaml")
	// Without a budget, the cache would remember that the first layer came fast.
	objects := line.Cache(addr, "link: {monthlyBytes: 1G}") + "---\n" + line.Login(addr, centre.User, centre.Password)
	if err := os.WriteFile(file, []byte(objects), 0o600); err != nil {
		b.Fatal(err)
	}
	ship.Must("apply", "-f", file, "--data", ship.Options.Data)
	for i, layer := range layers {
		if err := centre.Push("team/app", strconv.Itoa(i), layer); err != nil {
			b.Fatal(err)
		}
	}
	if err := ship.Pull("far/team/app", "0", layers[0]); err != nil {
		b.Fatal(err)
	}
	ship.Await("the old layer is recorded", func() error {
		path := "/v2/far/team/app/blobs/" + digest.FromBytes(layers[0]).String()
		if status, _, _ := ship.Do(http.MethodHead, path, nil, nil); status != http.StatusOK {
			return fmt.Errorf("status %d", status)
		}
		return nil
	})

	thin.slow.Store(true)
	defer thin.slow.Store(false)
	before, began, done := thin.bytes.Load(), time.Now(), make(chan error, 1)
	go func() { done <- ship.Pull("far/team/app", "1", layers[1]) }() // ends with the benchmark at the latest
	for cuts, late := time.Tick(cutEvery), time.After(updateMax); ; {
		select {
		case <-cuts:
			thin.cut()
		case <-late:
			b.Fatalf("%d bytes have crossed the line in %v", thin.bytes.Load()-before, updateMax)
		case err := <-done:
			if err != nil {
				b.Fatal(err)
			}
			return time.Since(began), thin.bytes.Load() - before
		}
	}
}

// pulls are the measured pulls of one side.
type pulls struct {
	each  []time.Duration
	spent time.Duration
}

func (p *pulls) rate() float64 { return float64(len(p.each)) / p.spent.Seconds() }

func (p *pulls) p99() time.Duration { return slices.Sorted(slices.Values(p.each))[len(p.each)*99/100] }

// measure has eight clients pull the manifest and the layer of team/small:1, for four seconds or until ctx ends.
func (p *pulls) measure(ctx context.Context, b *testing.B, s *skerry.Server, client *http.Client, layer digest.Digest) {
	ctx, cancel := context.WithTimeout(ctx, 4*time.Second)
	defer cancel()
	var clients sync.WaitGroup
	var each [8][]time.Duration
	began := time.Now()
	for i := range each {
		clients.Go(func() {
			for ctx.Err() == nil && !b.Failed() {
				began := time.Now()
				fetch(context.WithoutCancel(ctx), b, s, client, "/v2/team/small/manifests/1")
				fetch(context.WithoutCancel(ctx), b, s, client, "/v2/team/small/blobs/"+layer.String())
				each[i] = append(each[i], time.Since(began))
			}
		})
	}
	clients.Wait()
	p.spent += time.Since(began)
	p.each = append(p.each, slices.Concat(each[:]...)...)
}

// fetch reads an answer, and returns its header. It returns nil for the status 202.
func fetch(ctx context.Context, b *testing.B, s *skerry.Server, client *http.Client, path string) http.Header {
	r, _ := http.NewRequestWithContext(ctx, http.MethodGet, s.URL+path, nil) // the URL is valid
	r.Header.Set("Accept", "application/vnd.oci.image.manifest.v1+json")
	r.SetBasicAuth(s.User, s.Password)
	answer, err := client.Do(r)
	if err != nil {
		b.Error(err)
		return nil
	}
	defer answer.Body.Close()
	if answer.StatusCode == http.StatusAccepted {
		return nil
	}
	if _, err := io.Copy(io.Discard, answer.Body); err != nil || answer.StatusCode != http.StatusOK {
		b.Errorf("GET %s: %s, %v", path, answer.Status, err)
	}
	return answer.Header
}

// BenchmarkPullsAtASender compares the pulls at a registry while it makes a delta, and before and after that. The
// clients use all the CPU that they can get.
func BenchmarkPullsAtASender(b *testing.B) {
	layers, small := debianLayers(b), deltatest.Random(1, 1<<20)
	s := skerry.Start(b, skerry.Options{})
	push := func(repo, tag string, layer []byte) digest.Digest {
		if err := s.Push(repo, tag, layer); err != nil {
			b.Fatal(err)
		}
		return digest.FromBytes(layer)
	}
	const rounds = 6
	old, pulled, client := push("team/app", "old", layers[0]), push("team/small", "1", small), s.Client()
	var paths []string
	for i := range rounds {
		layer := bytes.Clone(layers[1])
		layer[4] = byte(i) // the time in the head of gzip; each delta is made only once
		d := push("team/app", strconv.Itoa(i), layer)
		paths = append(paths, fmt.Sprint("/v2/team/app/blobs/", d, "?deltas=", delta.Format, "&old=", old))
	}
	var warm, usual, making pulls
	warm.measure(b.Context(), b, s, client, pulled)
	usual.measure(b.Context(), b, s, client, pulled)
	for _, path := range paths {
		ctx, made := context.WithTimeout(b.Context(), updateMax)
		var receiver sync.WaitGroup
		receiver.Go(func() {
			defer made()
			var head http.Header
			for head == nil && ctx.Err() == nil && !b.Failed() {
				head = fetch(context.WithoutCancel(ctx), b, s, client, path)
			}
			if head.Get("Skerry-Delta-Old") == "" {
				b.Error("no delta was made")
			}
		})
		making.measure(ctx, b, s, client, pulled)
		if receiver.Wait(); b.Failed() {
			return
		}
		usual.measure(b.Context(), b, s, client, pulled)
	}
	fmt.Fprint(os.Stdout, "| Sender | Pulls | Pulls of 1 MiB in a second | p99, ms |\n|---|---|---|---|\n")
	for i, p := range []*pulls{&usual, &making} {
		fmt.Fprintf(os.Stdout, "| %s | %d | %.0f (%.1f %%) | %.1f |\n", []string{"makes no delta", "makes a delta"}[i],
			len(p.each), p.rate(), 100*p.rate()/usual.rate(), p.p99().Seconds()*1000)
	}
	if making.rate() < 0.95*usual.rate() || making.p99() > usual.p99()+10*time.Millisecond {
		b.Error("want at least 95 % of the usual rate, and a p99 within 10 ms")
	}
}
