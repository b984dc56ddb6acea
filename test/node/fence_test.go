package node_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/cluster"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/faketime"
)

// open starts the node, and waits until it listens.
func (f *corruptibleNode) open() {
	f.t.Helper()
	f.cfg.FilesHTTP = freeAddresses(f.t, 1)[0]
	f.start()
	f.await("the node is open", func() bool { return f.current.Load() != nil })
}

// awaitPublic waits until a path of the public address has a status.
func (f *corruptibleNode) awaitPublic(path string, want int) {
	f.t.Helper()
	f.await(fmt.Sprint(path, " has the status ", want), func() bool {
		f.current.Load().Parts().Cluster.PollSoon()
		status, _ := f.get("https://" + f.cfg.Listen + path)
		return status == want
	})
}

// wantFenced checks, without waiting, that the public routes fail with the cause. The local socket must work.
func (f *corruptibleNode) wantFenced(cause, reason string) {
	f.t.Helper()
	var urls []string
	for _, path := range []string{
		"/v2/", "/v2/a/b/manifests/precious", "/v2/a/b/manifests/livez", "/token", "/files/a/b:precious/", "/console/",
		api.Prefix + "/status", api.Prefix + "/sites", "/api/v1", "/version", "/metrics", "/readyz", "/readyz/writes",
	} {
		urls = append(urls, "https://"+f.cfg.Listen+path)
	}
	if f.cfg.FilesHTTP != "" {
		urls = append(urls, "http://"+f.cfg.FilesHTTP+"/files/a/b:precious/")
	}
	for _, url := range urls {
		if status, body := f.get(url); status != http.StatusServiceUnavailable || !strings.Contains(body, cause) {
			f.t.Errorf("%s: status %d, %s", url, status, body)
		}
	}
	f.awaitPublic("/livez", http.StatusOK)
	f.awaitPublic("/readyz/start?exclude=majority", http.StatusOK)
	f.pull("precious")
	f.reports(reason)
	f.reports(`"readReady":false`)
}

// expel removes another node from the cluster.
func (f *corruptibleNode) expel(other *corruptibleNode) {
	f.t.Helper()
	f.await("the removal", func() bool {
		_ = socketClient(f.cfg.Data).RemoveMember(f.t.Context(), other.cfg.Node, true) // an election may hide the result
		return f.current.Load().Parts().Cluster.Node.Status().Voters < 3
	})
}

func TestANodeThatWasRemovedWhileDownIsFencedUntilItsRecovery(t *testing.T) {
	faketime.Parallel(t)
	all := startCorruptible(t, 3)
	f := all[2]
	f.stop()
	all[0].expel(f)
	for _, member := range all[:2] { // otherwise the leader may still send the entry of the removal
		member.stop()
		member.open()
		member.push("without-" + f.cfg.Node)
	}
	f.open()
	f.wantFenced("was removed", "NodeRemoved")

	for _, each := range all {
		each.stop()
	}
	f.open()
	f.wantFenced("was removed", "NodeRemoved")

	f.stop()
	f.must(cluster.Recover(t.Context(), f.cfg.Data, discardLogger(), func(cluster.Remainder) error { return nil }))
	f.open()
	f.awaitPublic("/readyz/writes", http.StatusOK)
}

func TestANodeThatWasRemovedWhileRunningIsFencedUntilItRejoins(t *testing.T) {
	faketime.Parallel(t)
	all := startCorruptible(t, 3)
	f := all[2]
	all[0].expel(f)
	f.awaitPublic("/readyz", http.StatusServiceUnavailable)
	f.wantFenced("was removed", "NodeRemoved")

	f.stop()
	err := cluster.Recover(t.Context(), f.cfg.Data, discardLogger(), func(cluster.Remainder) error { return nil })
	if err != nil && !strings.Contains(err.Error(), "skerry backup create") { // it succeeds if the log lacks the removal
		t.Errorf("the recovery fails without a remedy: %v", err)
	}
	f.remove(".")
	f.open()
	f.awaitPublic("/readyz/writes", http.StatusOK)
}

func TestAHaltedNodeIsFencedWhileItsPeersHaveALeader(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ reason, file, cause string }{
		{"NodeDiverged", "raft/diverged", "has diverged"},
		{"LogCorrupt", "raft/vote", "is corrupt"},
	} {
		faketime.Run(t, c.reason, func(t *testing.T) {
			all := startCorruptible(t, 3)
			f := all[2]
			f.stop()
			f.writeFile(c.file, make([]byte, 8192))
			all[0].push("later")
			f.open()
			f.wantFenced(c.cause, c.reason)
			all[0].reports("serves only its local socket")
			all[1].reports(c.reason)
			for n := range 50 { // a third of the repositories would be its share
				repo := meta.RepoName(fmt.Sprint("cache/r", n))
				if fetchesThroughPeer(t, all[0].current.Load(), repo) && fetchesThroughPeer(t, all[1].current.Load(), repo) {
					t.Fatalf("pulls of %s are forwarded to the halted node", repo)
				}
			}

			all[1].stop()
			f.awaitPublic("/readyz", http.StatusOK)
			f.awaitPublic("/v2/", http.StatusUnauthorized)
			all[1].start()
			f.awaitPublic("/v2/", http.StatusServiceUnavailable)
		})
	}
}
