package node_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/test/await"
	"skerry.dev/skerry/test/faketime"
	"skerry.dev/skerry/tls"
)

// freeAddresses returns addresses for nodes.
func freeAddresses(t *testing.T, n int) []string {
	t.Helper()
	if faketime.Active() {
		return faketime.Addresses(n)
	}
	return await.OwnAddresses(t, n)
}

// startThree runs three nodes of one registry, as change has them, until the end of the test.
func startThree(t *testing.T, change ...func(node int, c *appliance.Config)) (
	all []*appliance.Appliance, client *http.Client, password string,
) {
	t.Helper()
	addresses, secret := freeAddresses(t, 3), config.NewClusterSecret()
	dirs := []string{t.TempDir(), t.TempDir(), t.TempDir()} // they go after what is cleaned up below
	ctx, stop := context.WithCancel(context.WithoutCancel(t.Context()))
	var running sync.WaitGroup
	atEnd(t, func() {
		stop()
		running.Wait()
	})
	all = make([]*appliance.Appliance, len(addresses))
	var opening sync.WaitGroup
	host, _, err := net.SplitHostPort(addresses[0])
	if err != nil {
		t.Fatal(err)
	}
	for i, at := range addresses {
		cfg := appliance.Config{
			Names: []string{host},
			Data:  dirs[i], Listen: at, Node: fmt.Sprint("n", i), DiskSoft: 100, DiskHigh: 100, DiskCritical: 100,
			Peers: config.Peers{Addresses: addresses, Secret: secret}, SettleTime: time.Millisecond,
			Election: steadyLeader,
		}
		for _, f := range change {
			f(i, &cfg)
		}
		dirs[i] = cfg.Data
		opening.Add(1)
		running.Go(func() { // ends with ctx
			log := slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn})).With("node", cfg.Node)
			a, err := appliance.Open(ctx, forTest(cfg), log)
			all[i] = a
			opening.Done()
			if err == nil {
				err = errors.Join(a.Run(ctx), a.Close())
			}
			if err != nil {
				t.Error(err)
			}
		})
	}
	opening.Wait()
	if t.Failed() {
		t.FailNow()
	}
	for _, dir := range dirs {
		if b, err := os.ReadFile(filepath.Join(dir, "admin-password")); err == nil {
			password = strings.TrimSpace(string(b))
		}
	}
	ca, err := os.ReadFile(filepath.Join(dirs[0], "tls", "ca.crt"))
	if err != nil {
		t.Fatal(err)
	}
	transport, err := tls.HTTPTransport(ca)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(transport.CloseIdleConnections)
	return all, &http.Client{Transport: faketime.Transport(transport)}, password
}

// A nodePair is a cluster of two nodes.
type nodePair struct {
	nodes    [2]*appliance.Appliance
	stops    [2]func()
	password string
}

// startTwo starts nodes that reach each other at addresses. configure changes the settings of a node.
func startTwo(t *testing.T, addresses []string, configure func(node int, cfg *appliance.Config)) (c nodePair) {
	t.Helper()
	secret := config.NewClusterSecret()
	var opening sync.WaitGroup
	dirs := [2]string{t.TempDir(), t.TempDir()}
	for i, at := range addresses {
		opening.Go(func() {
			cfg := appliance.Config{
				Data: dirs[i], Listen: at, Node: fmt.Sprint("n", i), DiskSoft: 100, DiskHigh: 100, DiskCritical: 100,
				Peers: config.Peers{Addresses: addresses, Secret: secret}, SettleTime: time.Millisecond,
				Election: steadyLeader,
			}
			configure(i, &cfg)
			log := slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))
			a, err := appliance.Open(t.Context(), forTest(cfg), log.With("node", cfg.Node))
			if err != nil {
				t.Error(err)
				return
			}
			ctx, stop := context.WithCancel(context.WithoutCancel(t.Context()))
			ended := make(chan struct{})
			go func() { // ends with stop
				defer close(ended)
				if err := errors.Join(a.Run(ctx), a.Close()); err != nil {
					t.Error(err)
				}
			}()
			c.nodes[i], c.stops[i] = a, sync.OnceFunc(func() { stop(); <-ended })
		})
	}
	opening.Wait()
	for _, stop := range c.stops {
		if stop != nil {
			atEnd(t, stop)
		}
	}
	if t.Failed() {
		t.FailNow()
	}
	password, err := os.ReadFile(filepath.Join(dirs[0], "admin-password")) // of who founds: the first by name
	if err != nil {
		t.Fatal(err)
	}
	c.password = strings.TrimSpace(string(password))
	return c
}

// A restartableCluster is a cluster whose nodes can be stopped, and started again with other settings.
type restartableCluster struct {
	t     *testing.T
	cfgs  []appliance.Config
	stops []func()
}

// startCluster starts a node at each address. The others join the first one with a token.
func startCluster(t *testing.T, addresses []string) *restartableCluster {
	t.Helper()
	s := &restartableCluster{t: t}
	for _, at := range addresses {
		cfg := s.next(at)
		s.stops = append(s.stops, runNode(t, cfg))
		cfg.Join, cfg.Token = "", ""
		s.cfgs = append(s.cfgs, cfg)
	}
	s.recorded(addresses)
	return s
}

// next returns the settings of a further node.
func (s *restartableCluster) next(address string) appliance.Config {
	s.t.Helper()
	cfg := appliance.Config{
		Data: s.t.TempDir(), Listen: address, Node: fmt.Sprint("n", len(s.cfgs)), VoteAfter: time.Millisecond,
		DiskSoft: 100, DiskHigh: 100, DiskCritical: 100, SettleTime: time.Millisecond,
	}
	if len(s.cfgs) > 0 {
		cfg.Join = s.cfgs[0].Listen
		succeeds(s.t, "a token", func() (err error) {
			cfg.Token, err = s.local(0).Invite(s.t.Context(), time.Now().Add(time.Hour))
			return err
		})
	}
	return cfg
}

func (s *restartableCluster) local(i int) *api.Client { return socketClient(s.cfgs[i].Data) }

// public returns a client of node i.
func (s *restartableCluster) public(i int) *node {
	s.t.Helper()
	password, err := os.ReadFile(filepath.Join(s.cfgs[0].Data, "admin-password"))
	if err != nil {
		s.t.Fatal(err)
	}
	return &node{t: s.t, url: "https://" + s.cfgs[i].Listen, password: strings.TrimSpace(string(password)), over: unverified()}
}

func (s *restartableCluster) stopAll() {
	var stopping sync.WaitGroup
	for _, stop := range s.stops {
		stopping.Go(stop)
	}
	stopping.Wait()
}

func (s *restartableCluster) start(i int) { s.stops[i] = runNode(s.t, s.cfgs[i]) }

// move stops all nodes, and starts them at the addresses, which become their peers.
func (s *restartableCluster) move(addresses []string) {
	s.stopAll()
	peers := config.Peers{Addresses: addresses, Expect: len(addresses), Secret: config.NewClusterSecret()}
	for i, at := range addresses {
		s.cfgs[i].Listen, s.cfgs[i].Advertise, s.cfgs[i].Peers = at, at, peers
		s.start(i)
	}
}

// recorded waits until all nodes vote, and the first one lists them at the addresses.
func (s *restartableCluster) recorded(addresses []string) {
	s.t.Helper()
	succeeds(s.t, "the addresses are recorded", func() error {
		members, err := s.local(0).Members(s.t.Context())
		if !slices.EqualFunc(members, addresses, func(m api.Member, at string) bool { return m.Voter && m.Address == at }) {
			return errors.Join(err, fmt.Errorf("members %+v, want voters at %v", members, addresses))
		}
		return nil
	})
}

// reports waits until the status of node i has all the words, and returns it.
func (s *restartableCluster) reports(i int, words ...string) (status api.Status) {
	s.t.Helper()
	succeeds(s.t, "the status", func() (err error) {
		status, err = s.local(i).Status(s.t.Context())
		text := fmt.Sprint(status.WriteError, status.Conditions)
		if slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(text, w) }) {
			return errors.Join(err, fmt.Errorf("%s, want %q", text, words))
		}
		return err
	})
	return status
}

// takesPush waits until node i accepts an image.
func (s *restartableCluster) takesPush(i int, content string) {
	s.t.Helper()
	succeeds(s.t, "a push", func() error {
		n := s.public(i)
		status, answer := n.putBlob("team/app", []byte(content))
		if status == http.StatusCreated {
			status, answer = n.do(http.MethodPut, "/v2/team/app/manifests/"+content, manifestType, manifestOf([]byte(content)))
		}
		if status != http.StatusCreated {
			return fmt.Errorf("%d: %s", status, answer)
		}
		return nil
	})
}

// runNode runs a node until stop or the end of the test.
func runNode(t *testing.T, cfg appliance.Config) (stop func()) {
	t.Helper()
	a, err := appliance.Open(t.Context(), forTest(cfg), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(t.Context()))
	ended := make(chan struct{})
	go func() { // ends with stop
		defer close(ended)
		_ = a.Run(ctx) // without a majority it cannot say goodbye
		_ = a.Close()
	}()
	stop = func() { cancel(); <-ended }
	atEnd(t, stop)
	return stop
}

// A member is an appliance of several, on loopback.
type member struct {
	t     *testing.T
	a     *appliance.Appliance
	data  string
	url   string
	local *api.Client // by the socket, as an operator on the machine
}

// startMember starts a node whose clock is ahead, until the end of the test.
func startMember(t *testing.T, name string, ahead time.Duration, cfg appliance.Config, logs ...io.Writer) *member {
	t.Helper()
	cfg.Data, cfg.Node, cfg.Listen = t.TempDir(), name, "127.0.0.1:0"
	cfg.DiskSoft, cfg.DiskHigh, cfg.DiskCritical, cfg.SettleTime = 100, 100, 100, time.Millisecond
	cfg.Election = cmp.Or(cfg.Election, steadyLeader)
	cfg = withClock(cfg, func() time.Time { return time.Now().Add(ahead) })
	all := io.MultiWriter(append(logs, t.Output())...)
	log := slog.New(slog.NewTextHandler(all, &slog.HandlerOptions{Level: slog.LevelWarn}))
	a, err := appliance.Open(t.Context(), forTest(cfg), log.With("at", name))
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(t.Context()))
	done := make(chan error, 1)
	go func() { done <- a.Run(ctx) }() // ended by the cleanup
	atEnd(t, func() {
		cancel()
		if err := errors.Join(<-done, a.Close()); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	})
	return &member{t, a, cfg.Data, "https://" + a.Addr().String(), socketClient(cfg.Data)}
}

// do sends a request as a balancer would, under one name for all.
func (m *member) do(method, path string, body io.Reader, auth func(*http.Request)) (int, []byte) {
	m.t.Helper()
	req, err := http.NewRequestWithContext(m.t.Context(), method, m.url+path, body)
	if err != nil {
		m.t.Fatal(err)
	}
	req.Host = "registry.example"
	auth(req)
	resp, err := unverified().Do(req)
	if err != nil {
		m.t.Fatal(err)
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		m.t.Fatal(err)
	}
	return resp.StatusCode, b
}

// startJoinable runs a node that others can join until the test ends, and returns a client of its socket.
func startJoinable(t *testing.T, cfg appliance.Config) (*appliance.Appliance, *api.Client) {
	t.Helper()
	cfg.Data, cfg.Listen, cfg.DiskSoft, cfg.DiskHigh, cfg.DiskCritical = t.TempDir(), "127.0.0.1:0", 100, 100, 100
	cfg.SettleTime = time.Millisecond
	log := slog.New(slog.NewTextHandler(t.Output(), nil)).With("node", cfg.Node)
	a, err := appliance.Open(t.Context(), forTest(cfg), log)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(t.Context()))
	done := make(chan error, 1)
	go func() { done <- a.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := errors.Join(<-done, a.Close()); err != nil {
			t.Errorf("%s: %v", cfg.Node, err)
		}
	})
	return a, socketClient(cfg.Data)
}
