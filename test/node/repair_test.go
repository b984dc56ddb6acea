package node_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/test/faketime"
)

func TestASingleNodeRepairsItsMetadata(t *testing.T) {
	faketime.Parallel(t)
	f := startCorruptible(t, 1)[0]
	for tag, harm := range map[string]func(){
		"flipped":      func() { f.flip("meta/*.db", "precious") },
		"no-current":   func() { f.remove("meta/CURRENT") },
		"no-directory": func() { f.remove("meta") },
	} {
		f.push(tag) // only the log and the database have it
		f.stop()
		f.remove("repaired")
		harm()
		f.start()
		f.reports(`"source":"the spare copy"`)
		f.pull("precious")
		f.pull(tag)
	}
	f.stop()
	checkClean(t, f.cfg.Data)
}

// delayRepairs records so many recent repairs that the next one waits for minutes.
func (f *corruptibleNode) delayRepairs() {
	f.writeFile("repaired", fmt.Appendf(nil, `{"time":%q,"repeats":20}`, time.Now().Format(time.RFC3339)))
}

func TestARunningNodeRepairsItselfWithABackoff(t *testing.T) {
	faketime.Parallel(t)
	f := startCorruptible(t, 1)[0]
	f.corruptRunning()
	f.reports(`"repair":{"last"`)
	f.pull("precious")
	f.push("later")
	if status, body := f.get("https://" + f.cfg.Listen + "/readyz"); status != http.StatusOK {
		t.Errorf("after the repair: %d %s", status, body)
	}

	f.corruptRunning()
	f.await("a second repair", func() bool { return strings.Contains(string(f.readFile("repaired")), `"repeats":1`) })
	f.push("later")

	f.delayRepairs()
	f.corruptRunning()
	f.reports("a short time ago")
	f.stop()
	f.flip("meta/*.db", "qrecious") // now only the marker knows of the fault
	var ahead atomic.Int64
	f.cfg.Clock = func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
	f.start()
	f.reports("a short time ago")
	ahead.Store(int64(10 * time.Minute))
	f.pull("later")
}

func TestANodeWithoutASourceStaysAliveAndUnavailable(t *testing.T) {
	faketime.Parallel(t)
	f := startCorruptible(t, 1)[0]
	f.stop()
	restoreSpare := f.save("spare")
	f.flip("meta/*.db", "precious")
	f.flip("spare/*.db", "admin")
	f.start()
	f.reports(`"reason":"MetadataCorrupt"`)
	f.reports("skerry restore")
	for path, want := range map[string]int{
		"/livez": 200, "/readyz/start": 200, "/readyz": 503, "/readyz/writes": 503, "/v2/a/b/manifests/precious": 503,
		"/apis/skerry.dev/v1/status": 503, "/metrics": 503,
	} {
		if status, body := f.get("https://" + f.cfg.Listen + path); status != want || strings.Contains(body, ".db") {
			t.Errorf("%s: status %d, want %d without details: %s", path, status, want, body)
		}
	}
	if _, body := f.get("http://" + f.cfg.MetricsListen + "/metrics"); !strings.Contains(body, "skerry_meta_corrupt 1") {
		t.Errorf("metrics: %s", body)
	}
	restoreSpare()
	f.pull("precious")
}

// Such a copy would give an outdated registry that looks complete.
func TestASpareCopyThatTheLogDoesNotReachIsRejected(t *testing.T) {
	faketime.Parallel(t)
	f := startCorruptible(t, 1)[0]
	f.stop()
	vote := filepath.Join(f.cfg.Data, "raft", "vote")
	restoreLog := f.save("raft")
	f.start()
	f.push("later")
	f.stop()
	f.remove("spare")
	f.start()
	f.await("a new spare copy", func() bool {
		files, _ := filepath.Glob(filepath.Join(f.cfg.Data, "spare", "*.db"))
		return len(files) == 1
	})
	f.push("last")
	f.stop()
	term, err := os.ReadFile(vote)
	f.must(err)
	restoreLog()
	f.must(os.WriteFile(vote, term, 0o600))
	f.flip("meta/*.db", "precious")
	f.start()
	f.reports("cannot repair itself yet")
}

func TestNodesRepairTheirMetadataFromPeers(t *testing.T) {
	faketime.Parallel(t)
	all := startCorruptible(t, 3)
	a, b, c := all[0], all[1], all[2]

	a.corruptRunning()
	a.reports(`"repair":{"last"`)
	a.push("second")
	b.pull("second")
	c.pull("second")

	// Two corrupt nodes wait for the third. One has lost its list of members, the other one its settings.
	for _, f := range all {
		f.stop()
	}
	a.remove("repaired")
	a.remove("meta")
	a.remove("members")
	b.flip("meta/*.db", "precious")
	b.cfg.Peers.Addresses = nil
	a.start()
	b.start()
	a.reports("is corrupt, too")
	c.start()
	for _, f := range all[:2] {
		f.reports(`"source":"a peer"`)
		f.pull("precious")
		f.pull("second")
	}
	b.push("third")

	// A node that must wait shows in the status of the others, which still take pushes.
	b.delayRepairs()
	b.corruptRunning()
	c.await("a report of n1", func() bool {
		c.current.Load().Parts().Cluster.PollSoon()
		_, body := c.get("http://" + c.cfg.MetricsListen + "/metrics")
		return strings.Contains(body, "skerry_cluster_corrupt_nodes 1")
	})
	c.reports(`"reason":"MetadataCorrupt","message":"Node n1 `)
	c.push("fourth")
	b.remove("repaired")
	b.pull("fourth")

	// The last node does not know yet that it is corrupt, too. Its snapshot must not spread that.
	a.stop()
	b.stop()
	a.remove("repaired")
	a.flip("meta/*.db", "precious")
	c.flip("meta/*.db", "schemaVersion")
	a.start()
	a.reports("cannot repair itself yet")
	c.reports(`"pending":true`)
}

// A restored registry has the CA of its former cluster, but another history.
func TestOnlyAMemberGetsASnapshot(t *testing.T) {
	faketime.Parallel(t)
	stranger := start(t, appliance.Config{Data: t.TempDir(), TLS: config.TLSSelf})
	f := startCorruptible(t, 1)[0]
	f.stop()
	for _, name := range []string{"meta", "spare", "tls"} {
		f.remove(name)
	}
	f.must(os.CopyFS(filepath.Join(f.cfg.Data, "tls"), os.DirFS(filepath.Join(stranger.data, "tls"))))
	f.cfg.Peers = config.Peers{
		Addresses: []string{f.cfg.Listen, stranger.a.Addr().String()}, Secret: config.NewClusterSecret(),
	}
	f.start()
	f.reports("not a member of the cluster")
}

func TestACorruptLogIsReplacedByASnapshotOfTheLeader(t *testing.T) {
	faketime.Parallel(t)
	f := startCorruptible(t, 3)[2]
	for tag, database := range map[string]bool{"in-the-log": false, "in-both-files": true} {
		f.stop()
		restoreCheckpoint := f.save("meta")
		f.start()
		f.push(tag)
		f.push("after-" + tag[3:])
		f.pull(tag)
		f.stop()
		restoreCheckpoint()
		f.remove("repaired")
		f.flip("raft/*.wal", tag)
		if database {
			f.flip("meta/*.db", "precious")
		}
		f.start()
		f.reports(`"repair":{"last"`)
		f.pull(tag)
		f.push("again-" + tag[3:])
	}
}
