package node_test

import (
	"context"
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
	"testing"
	"time"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/cluster/peer"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/faketime"
	"skerry.dev/skerry/tls"
)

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
		faketime.Run(t, name, func(t *testing.T) {
			old := freeAddresses(t, c.nodes)
			s := startCluster(t, old)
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
	faketime.Parallel(t)
	s, moved := startCluster(t, freeAddresses(t, 1)), freeAddresses(t, 2)
	s.move(moved[:1])
	runNode(t, s.next(moved[1]))
	s.recorded(moved)
}

func TestMovedNodesWithoutPeersNameTheRemedy(t *testing.T) {
	faketime.Parallel(t)
	s := startCluster(t, freeAddresses(t, 2))
	s.stopAll()
	s.cfgs[0].Listen = freeAddresses(t, 1)[0]
	s.start(0)
	if status, answer := s.public(0).do(http.MethodGet, "/readyz/writes", "", nil); status == http.StatusOK {
		t.Errorf("writes are ready right after the start: %s", answer)
	}
	s.reports(0, "set peers if they have new addresses", "n1 at "+s.cfgs[1].Listen+": connection refused")
}

func TestAnAddressIsTriedBeforeANodeJoins(t *testing.T) {
	faketime.Parallel(t)
	at := freeAddresses(t, 3)
	s := startCluster(t, at[:1])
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
		_, err := appliance.Open(ctx, forTest(cfg), slog.New(slog.DiscardHandler))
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
	faketime.Parallel(t)
	at := freeAddresses(t, 3)
	s := startCluster(t, at[:2])
	s.stops[1]()
	s.cfgs[1].Advertise = at[2]
	s.start(1)
	s.reports(1, "n0 cannot reach this node at "+at[2], "connection refused", "--advertise")
	s.takesPush(1, "all-the-same")
	s.recorded(at[:2])
}

// The node responds to the trial of its address, and fails right after its admission.
func TestANodeThatNeverAnsweredDoesNotCount(t *testing.T) {
	faketime.Parallel(t)
	at := freeAddresses(t, 2)
	s := startCluster(t, at[:1])
	token, err := peer.ParseToken(s.next(at[1]).Token)
	if err != nil {
		t.Fatal(err)
	}
	dial := func(ctx context.Context) (net.Conn, error) {
		return tls.DialJoin(faketime.Context(ctx), at[0], token.CAHash)
	}
	silent := peer.Member{Server: "n1.x", Name: "n1", Address: at[1], Role: "full", Version: "1", Level: meta.Level}
	applicant, err := tls.OpenPeers(tls.PeersConfig{
		Dir: t.TempDir(), Bootstrap: true, Server: silent.Server, Log: discardLogger(), Network: faketime.Network(),
	})
	if err != nil {
		t.Fatal(err)
	}
	go func() { // ends with applicant
		for conn, err := applicant.HTTP().Accept(); err == nil; conn, err = applicant.HTTP().Accept() {
			_ = conn.Close()
		}
	}()
	if _, err = applicant.Listen(t.Context(), "tcp", at[1]); err == nil {
		_, err = peer.Join(t.Context(), dial, token, silent)
	}
	if err := errors.Join(err, applicant.Close()); err != nil {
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
	faketime.Parallel(t)
	at := freeAddresses(t, 3)
	s := startCluster(t, at[:2])
	witness := s.next(at[2])
	witness.Witness = true
	runNode(t, witness)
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
	for want, replace := range map[string]func(s *restartableCluster){
		"another CA": func(s *restartableCluster) {
			if err := os.RemoveAll(filepath.Join(s.cfgs[1].Data, "tls")); err != nil {
				s.t.Fatal(err)
			}
			s.start(1)
		},
		"another cluster": func(s *restartableCluster) {
			s.cfgs[1].Data = s.t.TempDir()
			s.start(1)
		},
		"another program": func(s *restartableCluster) {
			l, err := faketime.Listen("tcp", s.cfgs[1].Listen)
			if err != nil {
				s.t.Fatal(err)
			}
			other := &httptest.Server{Listener: l, Config: &http.Server{Handler: http.NotFoundHandler()}}
			other.Start()
			s.t.Cleanup(other.Close)
		},
	} {
		faketime.Run(t, want, func(t *testing.T) {
			s := startCluster(t, freeAddresses(t, 2))
			unsettled(t)
			s.stops[1]()
			replace(s)
			status := s.reports(0, want, "other nodes respond")
			if len(status.Cluster.Away) > 0 || strings.Contains(status.WriteError, "recover") {
				t.Errorf("away %v, writes: %s", status.Cluster.Away, status.WriteError)
			}
		})
	}
}
