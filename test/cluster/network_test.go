//go:build cluster

package cluster

import (
	"bytes"
	"io"
	"net"
	"net/http"
	"os/exec"
	"regexp"
	"testing"
	"time"

	"skerry.dev/skerry/test/skerry"
)

// TestCutsCut checks that the network behaves as the other tests assume.
func TestCutsCut(t *testing.T) {
	t.Parallel()
	n := newNetwork(t)
	a, b := n.host(1), n.host(2)
	bin := skerry.New(t, skerry.Options{}).Options.Binary
	s := skerry.Start(t, skerry.Options{
		Binary: a.program(bin), Listen: a.ip() + ":5000", Dial: n.dial, Args: []string{"--name", a.ip()},
	})
	if status, _, _ := s.Do(http.MethodGet, "/v2/", nil, nil); status != http.StatusOK {
		t.Fatalf("a client from the hub gets %d", status)
	}
	reach := func() error { // opens a connection
		return exec.Command(b.program("/usr/bin/timeout"), "1", "bash", "-c", "exec 3<>/dev/tcp/"+a.ip()+"/5000").Run()
	}
	if err := reach(); err != nil {
		t.Errorf("from the other host: %v", err)
	}
	a.dropFrom(b)
	if err := reach(); err == nil {
		t.Error("cut off, the other host still gets an answer")
	}
	a.heal()
	if err := reach(); err != nil {
		t.Errorf("healed: %v", err)
	}
}

// TestDelayAndLoss checks that a delay slows a connection, and that all bytes arrive despite delay and loss.
func TestDelayAndLoss(t *testing.T) {
	t.Parallel()
	n := newNetwork(t)
	h := n.host(1)
	var l net.Listener
	if err := inside(h.name(), func() (err error) {
		l, err = net.Listen("tcp", h.ip()+":7")
		return err
	}); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	go func() { // until l is closed
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go func() { carry(c, c); _ = c.Close() }()
		}
	}()
	echo := func(size int) time.Duration {
		t.Helper()
		begun := time.Now()
		c, err := n.dial(t.Context(), "tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = c.Close() }()
		want := blob{seed: 1, size: size}.bytes()
		go func() { _, _ = c.Write(want) }()
		got := make([]byte, size)
		if _, err := io.ReadFull(c, got); err != nil || !bytes.Equal(got, want) {
			t.Errorf("other bytes come back: %v", err)
		}
		return time.Since(begun)
	}
	echo(1)
	const by = 100 * time.Millisecond
	stop := h.slow(by)
	if d := echo(1); d < 2*by {
		t.Errorf("connecting and a byte take %s, each of which is to take %s more", d, by)
	}
	t.Log("a megabyte there and back, delayed: ", echo(1<<20))
	stop()
	h.lossy(30)
	t.Log("a megabyte there and back with loss: ", echo(1<<20))
	if out, err := exec.Command("ip", "netns", "exec", h.name(), "iptables", "-nvxL", "INPUT").Output(); err != nil ||
		regexp.MustCompile(`(?m)^\s*0 .*DROP`).Match(out) {
		t.Errorf("nothing was lost: %v\n%s", err, out)
	}
	h.heal()
	t.Log("a megabyte there and back: ", echo(1<<20))
}
