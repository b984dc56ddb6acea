package node_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/test/faketime"
)

// Balancers ask /readyz/writes: it follows the majority, within seconds.
func TestWithoutAMajorityWritesAreNotReady(t *testing.T) {
	faketime.Parallel(t)
	first, client := startJoinable(t, appliance.Config{
		Node: "n0", MetricsListen: "127.0.0.1:0", VoteAfter: time.Millisecond,
	})
	n := &node{t: t, a: first, metrics: "http://" + first.MetricsAddr().String()}
	var (
		cfgs  []appliance.Config
		stops []func()
	)
	for i, at := range freeAddresses(t, 2) {
		cfgs = append(cfgs, appliance.Config{
			Data: t.TempDir(), Listen: at, Node: fmt.Sprint("n", i+1), DiskSoft: 100, DiskHigh: 100, DiskCritical: 100,
			VoteAfter: time.Millisecond, SettleTime: time.Millisecond,
		})
		joining := cfgs[i]
		joining.Join = first.Addr().String()
		succeeds(t, "a token is made", func() (err error) { // a busy machine may be without a leader for a moment
			joining.Token, err = client.Invite(t.Context(), time.Now().Add(time.Hour))
			return err
		})
		stops = append(stops, runNode(t, joining))
	}
	ready := func(want int) func() bool {
		return func() bool { status, _ := n.at("/readyz/writes"); return status == want }
	}
	eventually(t, "all three vote", func() bool {
		members, err := client.Members(t.Context())
		return err == nil && len(members) == 3 && !slices.ContainsFunc(members, func(m api.Member) bool { return !m.Voter })
	})
	for _, stop := range stops {
		stop()
	}
	eventually(t, "the majority is missed", func() bool { // the check of the copies may fail first
		_, answer := n.at("/readyz/writes")
		return strings.Contains(answer, "[-]majority failed: quorum lost: most nodes are unreachable")
	})
	if status, answer := n.at("/readyz/start"); status != http.StatusServiceUnavailable {
		t.Errorf("/readyz/start: %d %s, though it takes no part", status, answer)
	}
	status, answer := n.at("/readyz/writes")
	n.judge("/readyz/writes", status, http.StatusServiceUnavailable, answer, "[-]majority failed: quorum lost")
	if s := first.State(); s.Writes == nil || s.Reads != nil {
		t.Errorf("the supervisor is told: reads %v, writes %v", s.Reads, s.Writes)
	}
	changesAreRefused(t, client)
	eventually(t, "the status names the nodes that do not respond", func() bool {
		s, err := client.Status(t.Context())
		return err == nil && slices.Equal(s.Cluster.Away, []string{"n1", "n2"})
	})
	runNode(t, cfgs[0])
	eventually(t, "writes are ready again", ready(http.StatusOK))
	eventually(t, "the node takes part again", func() bool { // a busy machine may lose its leader once more
		status, _ := n.at("/readyz/start")
		return status == http.StatusOK
	})

	// A node that was removed while it was away must not advise to recover the cluster.
	succeeds(t, "n2 is removed", func() error { // a busy machine may lose its leader meanwhile
		members, err := client.Members(t.Context())
		if err != nil || !slices.ContainsFunc(members, func(m api.Member) bool { return m.Name == "n2" }) {
			return err
		}
		return client.RemoveMember(t.Context(), "n2", true)
	})
	cfgs[1].MetricsListen = freeAddresses(t, 1)[0]
	runNode(t, cfgs[1])
	removed := &node{t: t, metrics: "http://" + cfgs[1].MetricsListen}
	eventually(t, "the removed node says so", func() bool {
		_, answer := removed.at("/readyz/writes")
		return strings.Contains(answer, "[-]majority failed: this node was removed from the cluster")
	})
}

// changesAreRefused asks a node without a majority for three changes at once, because each waits for a leader.
func changesAreRefused(t *testing.T, client *api.Client) {
	const advice = "see skerry cluster recover --help"
	var asking sync.WaitGroup
	defer asking.Wait()
	asking.Go(func() {
		begun := time.Now()
		_, err := client.DeleteImages(t.Context(), api.ImagesRequest{Images: []string{"a/b"}, DryRun: true}, silent)
		if took := time.Since(begun); err == nil || !strings.Contains(err.Error(), advice) || took > 15*time.Second {
			t.Errorf("a deletion ends after %v with the error %v", took, err)
		}
	})
	asking.Go(func() {
		if _, err := client.Prune(t.Context(), api.PruneRequest{}); err == nil || !strings.Contains(err.Error(), advice) {
			t.Errorf("the pruner ends with the error %v", err)
		}
	})
	upload, err := client.HTTP.Post(client.Base+"/v2/team/app/blobs/uploads/", "", nil)
	if err != nil {
		t.Fatal(err)
	}
	if upload.Body.Close(); upload.StatusCode != http.StatusServiceUnavailable {
		t.Errorf("an upload begins with the status %s, though it cannot end", upload.Status)
	}
}
