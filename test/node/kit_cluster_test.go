package node_test

import (
	"cmp"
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

	"golang.org/x/sync/errgroup"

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
	addresses := freeAddresses(t, 3)
	host, _, err := net.SplitHostPort(addresses[0])
	if err != nil {
		t.Fatal(err)
	}
	all, _ = startPeers(t, addresses, func(node int, cfg *appliance.Config) {
		cfg.Names = []string{host}
		for _, f := range change {
			f(node, cfg)
		}
	})

	ca, err := os.ReadFile(filepath.Join(all[0].Parts().Settings.Data, "tls", "ca.crt"))
	if err != nil {
		t.Fatal(err)
	}
	transport, err := tls.HTTPTransport(ca)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(transport.CloseIdleConnections)
	return all, &http.Client{Transport: faketime.Transport(transport)}, adminPassword(all)
}

// startPeers starts nodes that find each other at addresses. configure changes the settings of a node. The nodes stop
// together at the end of the test.
func startPeers(t *testing.T, addresses []string, configure func(node int, cfg *appliance.Config)) (
	all []*appliance.Appliance, stops []func() error,
) {
	t.Helper()
	all, stops = make([]*appliance.Appliance, len(addresses)), make([]func() error, len(addresses))
	secret := config.NewClusterSecret()
	var opening sync.WaitGroup
	for i, at := range addresses {
		cfg := appliance.Config{
			Data: t.TempDir(), Listen: at, Node: fmt.Sprint("n", i), DiskSoft: 100, DiskHigh: 100, DiskCritical: 100,
			Peers: config.Peers{Addresses: addresses, Secret: secret}, SettleTime: time.Millisecond,
			Election: steadyLeader,
		}
		configure(i, &cfg)
		opening.Go(func() {
			log := slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))
			a, err := appliance.Open(t.Context(), forTest(cfg), log.With("node", cfg.Node))
			all[i], stops[i] = a, func() error { return err }
			if err == nil {
				stops[i] = runOpen(t, a)
			}
		})
	}
	opening.Wait()

	atEnd(t, func() {
		var stopping errgroup.Group
		for _, stop := range stops {
			stopping.Go(stop)
		}
		if err := stopping.Wait(); err != nil {
			t.Error(err)
		}
	})
	if slices.Contains(all, nil) {
		t.FailNow() // the cleanup reports the error
	}
	afterChange(t)
	return all, stops
}

// adminPassword returns the password in the data directory of the node that has founded the cluster.
func adminPassword(all []*appliance.Appliance) string {
	for _, a := range all {
		if b, err := os.ReadFile(filepath.Join(a.Parts().Settings.Data, "admin-password")); err == nil {
			return strings.TrimSpace(string(b))
		}
	}
	return ""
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
	all, stops := startPeers(t, addresses, configure)
	for i, stop := range stops {
		c.nodes[i], c.stops[i] = all[i], func() {
			_ = stop() // the cleanup reports the error
			afterChange(t)
		}
	}
	c.password = adminPassword(all)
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
	at := "https://" + s.cfgs[i].Listen
	return &node{t: s.t, url: at, password: strings.TrimSpace(string(password)), over: unverified()}
}

func (s *restartableCluster) stopAll() {
	defer unsettled(s.t)() // no node remains that could settle
	var stopping sync.WaitGroup
	for _, stop := range s.stops {
		stopping.Go(stop)
	}
	stopping.Wait()
}

func (s *restartableCluster) start(i int) { s.stops[i] = runNode(s.t, s.cfgs[i]) }

// move stops all nodes, and starts them at the addresses, which become their peers.
func (s *restartableCluster) move(addresses []string) {
	defer unsettled(s.t)() // the nodes may belong to different registries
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
	afterChange(s.t)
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
	_, stop = openAndRun(t, cfg)
	return stop
}

// openAndRun is like runNode, and also returns the node.
func openAndRun(t *testing.T, cfg appliance.Config) (a *appliance.Appliance, stop func()) {
	t.Helper()
	a, err := appliance.Open(t.Context(), forTest(cfg), discardLogger())
	if err != nil {
		t.Fatal(err)
	}
	end := runOpen(t, a)
	stop = func() {
		_ = end() // without a majority it cannot say goodbye
		afterChange(t)
	}
	atEnd(t, stop)
	afterChange(t)
	return a, stop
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
	runToEnd(t, a)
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
	runToEnd(t, a)
	return a, socketClient(cfg.Data)
}
