package node_test

import (
	"context"
	cryptotls "crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/cluster/peer"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/tls"
)

// A fleet is a cluster whose nodes can be stopped, and started again with other settings.
type fleet struct {
	t     *testing.T
	cfgs  []appliance.Config
	stops []func()
}

// newFleet starts a node at each address. The others join the first one with a token.
func newFleet(t *testing.T, addresses []string) *fleet {
	t.Helper()
	s := &fleet{t: t}
	for _, at := range addresses {
		cfg := s.next(at)
		s.stops = append(s.stops, ownNode(t, cfg))
		cfg.Join, cfg.Token = "", ""
		s.cfgs = append(s.cfgs, cfg)
	}
	s.recorded(addresses)
	return s
}

// next returns the settings of a further node.
func (s *fleet) next(address string) appliance.Config {
	s.t.Helper()
	cfg := appliance.Config{
		Data: s.t.TempDir(), Listen: address, Node: fmt.Sprint("n", len(s.cfgs)), VoteAfter: time.Millisecond,
		DiskSoft: 100, DiskHigh: 100, DiskCritical: 100, SettleTime: time.Millisecond,
	}
	if len(s.cfgs) > 0 {
		cfg.Join = s.cfgs[0].Listen
		within(s.t, "a token", func() (err error) {
			cfg.Token, err = s.local(0).Invite(s.t.Context(), time.Now().Add(time.Hour))
			return err
		})
	}
	return cfg
}

func (s *fleet) local(i int) *api.Client { return socket(s.cfgs[i].Data) }

// public returns a client of node i.
func (s *fleet) public(i int) *node {
	s.t.Helper()
	password, err := os.ReadFile(filepath.Join(s.cfgs[0].Data, "admin-password"))
	if err != nil {
		s.t.Fatal(err)
	}
	over := &http.Transport{TLSClientConfig: &cryptotls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true}
	return &node{
		t: s.t, url: "https://" + s.cfgs[i].Listen, password: strings.TrimSpace(string(password)),
		over: &http.Client{Transport: over},
	}
}

func (s *fleet) stopAll() {
	var stopping sync.WaitGroup
	for _, stop := range s.stops {
		stopping.Go(stop)
	}
	stopping.Wait()
}

func (s *fleet) start(i int) { s.stops[i] = ownNode(s.t, s.cfgs[i]) }

// move stops all nodes, and starts them at the addresses, which become their peers.
func (s *fleet) move(addresses []string) {
	s.stopAll()
	peers := config.Peers{Addresses: addresses, Expect: len(addresses), Secret: config.NewClusterSecret()}
	for i, at := range addresses {
		s.cfgs[i].Listen, s.cfgs[i].Advertise, s.cfgs[i].Peers = at, at, peers
		s.start(i)
	}
}

// recorded waits until all nodes vote, and the first one lists them at the addresses.
func (s *fleet) recorded(addresses []string) {
	s.t.Helper()
	within(s.t, "the addresses are recorded", func() error {
		members, err := s.local(0).Members(s.t.Context())
		if !slices.EqualFunc(members, addresses, func(m api.Member, at string) bool { return m.Voter && m.Address == at }) {
			return errors.Join(err, fmt.Errorf("members %+v, want voters at %v", members, addresses))
		}
		return nil
	})
}

// reports waits until the status of node i has all the words, and returns it.
func (s *fleet) reports(i int, words ...string) (status api.Status) {
	s.t.Helper()
	within(s.t, "the status", func() (err error) {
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
func (s *fleet) takesPush(i int, content string) {
	s.t.Helper()
	within(s.t, "a push", func() error {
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

func TestNodesFindEachOtherAtNewAddresses(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		nodes int
		moved func(old, free []string) []string
	}{
		"all":          {3, func(_, free []string) []string { return free }},
		"swapped":      {3, func(old, _ []string) []string { return []string{old[1], old[2], old[0]} }},
		"two of three": {3, func(old, free []string) []string { return []string{old[0], free[1], free[2]} }},
		"two nodes":    {2, func(_, free []string) []string { return free }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			old := freeAddresses(t, c.nodes)
			s := newFleet(t, old)
			s.takesPush(0, "before")
			moved := c.moved(old, freeAddresses(t, c.nodes))
			s.move(moved)
			s.recorded(moved)
			for i := range moved {
				s.takesPush(i, fmt.Sprint("after", i))
				s.public(i).want(http.StatusOK, http.MethodGet, blobPath("team/app", []byte("before")), "", nil)
			}

			s.stopAll() // the recorded addresses suffice from now on
			for i := range moved {
				s.cfgs[i].Peers = config.Peers{}
				s.start(i)
			}
			s.takesPush(0, "later")
		})
	}
}

func TestASingleNodeThatMovedTakesMembers(t *testing.T) {
	t.Parallel()
	s, moved := newFleet(t, freeAddresses(t, 1)), freeAddresses(t, 2)
	s.move(moved[:1])
	ownNode(t, s.next(moved[1]))
	s.recorded(moved)
}

func TestMovedNodesWithoutPeersNameTheRemedy(t *testing.T) {
	t.Parallel()
	s := newFleet(t, freeAddresses(t, 2))
	s.stopAll()
	s.cfgs[0].Listen = freeAddresses(t, 1)[0]
	s.start(0)
	if status, answer := s.public(0).do(http.MethodGet, "/readyz/writes", "", nil); status == http.StatusOK {
		t.Errorf("writes are ready right after the start: %s", answer)
	}
	s.reports(0, "set peers if they have new addresses", "n1 at "+s.cfgs[1].Listen+": connection refused")
}

func TestAnAddressIsTriedBeforeANodeJoins(t *testing.T) {
	t.Parallel()
	at := freeAddresses(t, 3)
	s := newFleet(t, at[:1])
	for _, c := range []struct {
		node, advertise string
		want            []string
	}{
		{"n1", at[2], []string{"connection refused", "--advertise"}},
		{"n1", at[0], []string{"another node responds there", "--advertise"}},
		{"n0", at[1], []string{"it runs", "--node", "--advertise"}},
	} {
		cfg := s.next(at[1])
		cfg.Node, cfg.Advertise = c.node, c.advertise
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		_, err := appliance.Open(ctx, cfg, slog.New(slog.DiscardHandler))
		cancel()
		text := fmt.Sprint(err)
		missing := slices.ContainsFunc(c.want, func(w string) bool { return !strings.Contains(text, w) })
		if missing || strings.Contains(text, "cluster remove") {
			t.Fatalf("%s at %s: %v, want %q", c.node, c.advertise, err, c.want)
		}
		s.recorded(at[:1])
	}
}

func TestAChangedAddressIsTriedBeforeItIsRecorded(t *testing.T) {
	t.Parallel()
	at := freeAddresses(t, 3)
	s := newFleet(t, at[:2])
	s.stops[1]()
	s.cfgs[1].Advertise = at[2]
	s.start(1)
	s.reports(1, "n0 cannot reach this node at "+at[2], "connection refused", "--advertise")
	s.takesPush(1, "all-the-same")
	s.recorded(at[:2])
}

// Older versions record a node without a trial, and do not listen while they join.
func TestANodeThatNeverAnsweredDoesNotCount(t *testing.T) {
	t.Parallel()
	at := freeAddresses(t, 2)
	s := newFleet(t, at[:1])
	token, err := peer.ParseToken(s.next(at[1]).Token)
	if err != nil {
		t.Fatal(err)
	}
	dial := func(ctx context.Context) (net.Conn, error) { return tls.DialJoin(ctx, at[0], token.CAHash) }
	silent := peer.Member{Server: "n1.x", Name: "n1", Address: at[1], Role: "full", Version: "1", Level: meta.Level}
	if _, err := peer.Join(t.Context(), dial, token, silent); err != nil {
		t.Fatal(err)
	}
	s.takesPush(0, "first")
	s.stopAll()
	s.start(0)
	s.takesPush(0, "second")
	members, err := s.local(0).Members(t.Context())
	if err != nil || len(members) != 2 || members[1].Voter || !strings.Contains(members[1].Problem, "never responded") {
		t.Errorf("members %+v, %v", members, err)
	}
}

// With a witness, the log goes on while one of the two nodes with blobs is away.
func TestWritesAreNotReadyWithoutANodeForTheCopies(t *testing.T) {
	t.Parallel()
	at := freeAddresses(t, 3)
	s := newFleet(t, at[:2])
	witness := s.next(at[2])
	witness.Witness = true
	ownNode(t, witness)
	s.recorded(at)
	s.stops[1]()
	s.stops[0]() // so that only its vote shows that n1 took part
	s.start(0)
	if status := s.reports(0, "a push needs 2 nodes"); status.WriteReady {
		t.Error("writes are ready")
	}
	s.start(1)
	eventually(t, "writes are ready again", func() bool { return s.reports(0).WriteReady })
}

func TestANodeThatRefusesIsNotAway(t *testing.T) {
	t.Parallel()
	for want, replace := range map[string]func(s *fleet){
		"another CA": func(s *fleet) {
			if err := os.RemoveAll(filepath.Join(s.cfgs[1].Data, "tls")); err != nil {
				s.t.Fatal(err)
			}
			s.start(1)
		},
		"another cluster": func(s *fleet) {
			s.cfgs[1].Data = s.t.TempDir()
			s.start(1)
		},
		"another program": func(s *fleet) {
			l, err := net.Listen("tcp", s.cfgs[1].Listen)
			if err != nil {
				s.t.Fatal(err)
			}
			other := &httptest.Server{Listener: l, Config: &http.Server{Handler: http.NotFoundHandler()}}
			other.Start()
			s.t.Cleanup(other.Close)
		},
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			s := newFleet(t, freeAddresses(t, 2))
			s.stops[1]()
			replace(s)
			status := s.reports(0, want, "other nodes respond")
			if len(status.Cluster.Away) > 0 || strings.Contains(status.WriteError, "recover") {
				t.Errorf("away %v, writes: %s", status.Cluster.Away, status.WriteError)
			}
		})
	}
}
