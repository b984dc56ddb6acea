package main

import (
	"context"
	cryptotls "crypto/tls"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// A crowd is machines that pull one image at the same time. Each has its own address and its own TLS connection.
type crowd struct {
	machines int
	base     string
	repo     string
	image    crowdImage
	// login returns the account of a machine. If it is nil, the server asks for no login.
	login        func(machine int) (name, password string)
	http1, http2 bool  // what the machines offer
	rate         int64 // bytes a second that each machine reads; 0 is unlimited
}

// pull lets all machines begin in the same instant, and returns the errors of those that failed.
func (c crowd) pull(ctx context.Context) (failed []error) {
	var mu sync.Mutex // guards failed
	var all sync.WaitGroup
	begin := make(chan struct{})
	for i := range c.machines {
		all.Go(func() {
			<-begin
			if err := c.machine(ctx, i); err != nil {
				mu.Lock()
				defer mu.Unlock()
				failed = append(failed, err)
			}
		})
	}
	close(begin)
	all.Wait()
	return failed
}

// machine gets a token, and reads the manifest and then each blob.
func (c crowd) machine(ctx context.Context, i int) error {
	t := c.transport(i)
	defer t.CloseIdleConnections()
	client := &Client{base: c.base, http: &http.Client{Transport: t, Timeout: most}}
	if c.login != nil {
		client.name, client.password = c.login(i)
		text, err := client.text(ctx, "/v2/_token?scope=repository:"+c.repo+":pull")
		if err != nil {
			return err
		}
		var answer struct{ Token string }
		if err := json.Unmarshal(text, &answer); err != nil {
			return err
		}
		client.password, client.token = "", answer.Token
	}
	to := &throttledDiscard{ctx: ctx, rate: c.rate}
	for _, f := range c.image {
		a, err := client.read(ctx, http.MethodGet, "/v2/"+c.repo+"/"+f.path, to)
		if err != nil {
			return err
		}
		if a.read != int64(len(f.content)) {
			return fmt.Errorf("%s: %d bytes, want %d", f.path, a.read, len(f.content))
		}
	}
	return nil
}

// transport returns the connection of a machine.
func (c crowd) transport(i int) *http.Transport {
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 1, byte(i/250), byte(1+i%250))}}
	// Loopback would let each machine buffer megabytes. Then a server would never wait for a slow machine, and all
	// machines together would use up the memory that the kernel has for TCP.
	dialer.Control = func(_, _ string, socket syscall.RawConn) error {
		return socket.Control(func(fd uintptr) {
			_ = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_RCVBUF, crowdWindow) // the kernel may give less
		})
	}
	t := &http.Transport{
		DialContext: dialer.DialContext, DisableCompression: true, Protocols: new(http.Protocols),
		TLSClientConfig: &cryptotls.Config{InsecureSkipVerify: true},
	}
	t.Protocols.SetHTTP1(c.http1)
	t.Protocols.SetHTTP2(c.http2)
	return t
}

// crowdWindow is the receive buffer that a machine asks for. The kernel doubles it.
const crowdWindow = 128 << 10

// A throttledDiscard discards what a machine reads, at most at its rate.
type throttledDiscard struct {
	ctx  context.Context //nolint:containedctx // a Writer has no other way to it
	rate int64
}

func (d *throttledDiscard) Write(p []byte) (int, error) {
	if d.rate == 0 {
		return len(p), nil
	}
	return len(p), rest(d.ctx, time.Duration(len(p))*time.Second/time.Duration(d.rate))
}
