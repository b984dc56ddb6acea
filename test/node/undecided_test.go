package node_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/test/faketime"
)

// installed returns a stopped, unused registry. At its next start, it has a peer that is off.
func installed(t *testing.T) *restartableCluster {
	t.Helper()
	addresses := freeAddresses(t, 2)
	s := startCluster(t, addresses[:1])
	s.stopAll()
	s.cfgs[0].Peers = config.Peers{Addresses: addresses, Secret: config.NewClusterSecret()}
	return s
}

func TestAnUndecidedNodeLeavesNoTraceOutside(t *testing.T) {
	faketime.Parallel(t)
	var requests atomic.Int64
	vendor := faketime.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		http.NotFound(w, r)
	}))
	atEnd(t, vendor.Close)
	s3, s := openS3(t), installed(t)
	cfg, host := &s.cfgs[0], vendor.Listener.Addr().String()
	cfg.Storage, cfg.Backup.Dir, cfg.ObjectsDir = inBucket(s3, "").Storage, t.TempDir(), t.TempDir()
	cfg.SiteJoinFile = filepath.Join(t.TempDir(), "join")
	writeObjects(t, cfg.ObjectsDir,
		fmt.Sprintf("{apiVersion: config.openshift.io/v1, kind: Image, metadata: {name: cluster}, "+
			"spec: {registrySources: {insecureRegistries: [%q]}}}", host),
		objectDoc("Upstream", "vendor", fmt.Sprintf(`registry: %q, mirror: [{repository: base, tags: ["*"]}]`, host)))
	s.start(0)
	n, local := s.public(0), s.local(0)

	awaitProblem(t, local, problem.ClusterIncomplete, "waits for its peers: "+cfg.Peers.Addresses[1])
	for _, path := range []string{"/livez", "/metrics"} {
		n.want(http.StatusOK, http.MethodGet, path, "", nil)
	}
	for _, path := range []string{"/readyz", "/readyz/start", "/readyz/writes", "/ca.crt", "/v2/a/b/manifests/1"} {
		n.want(http.StatusServiceUnavailable, http.MethodGet, path, "", nil)
	}
	if text := problemText(t, local, problem.StorageFails) + problemText(t, local, problem.SiteJoinFails); text != "" {
		t.Errorf("the status has a misleading problem: %s", text)
	}
	backups, err := os.ReadDir(cfg.Backup.Dir)
	if err != nil || len(backups) > 0 || len(s3.Objects()) > 0 || requests.Load() > 0 {
		t.Errorf("backups %v (%v), bucket %q, %d requests upstream", backups, err, s3.Objects(), requests.Load())
	}

	// The commands of a timer do not end the wait.
	if _, err := local.Collect(t.Context(), api.CollectRequest{}); err == nil {
		t.Error("a waiting node has collected garbage")
	}
	if err := local.NoteBackup(t.Context(), api.BackupNote{}); err == nil {
		t.Error("a waiting node has recorded a backup")
	}
	if members, err := local.Members(t.Context()); err != nil || len(members) != 1 || !members[0].NotReady() {
		t.Errorf("members of a waiting node: %+v, %v", members, err)
	}

	// A local change is a use. The jobs start, and the status still misses the peer.
	n.noError(local.SetTeam(t.Context(), api.Team{Name: "team", Title: "Team"}))
	awaitProblem(t, local, problem.ClusterIncomplete, "1 of 2 expected nodes")
	awaitProblem(t, local, problem.SiteJoinFails, "join")
	eventually(t, "the bucket is claimed", func() bool { return len(s3.Objects()) > 0 })
	eventuallySlow(t, "the mirror runs", func() bool { return requests.Load() > 0 })
	s.takesPush(0, "one")

	// A used registry never waits.
	s.stopAll()
	s.start(0)
	n.want(http.StatusOK, http.MethodGet, "/v2/team/app/manifests/one", "", nil)
}

func TestAnUnusedNodeThatIsItsOnlyPeerServes(t *testing.T) {
	faketime.Parallel(t)
	s := installed(t)
	s.move([]string{s.cfgs[0].Listen})
	s.takesPush(0, "one")
	awaitProblem(t, s.local(0), problem.ClusterIncomplete, "")
}

func TestUnusedClonesWaitUntilOneIsUsed(t *testing.T) {
	faketime.Parallel(t)
	s := installed(t)
	clone := s.cfgs[0]
	clone.Data = clonedDisk(t, clone.Data)
	s.cfgs, s.stops = append(s.cfgs, clone), append(s.stops, func() {})
	s.move(clone.Peers.Addresses)
	awaitProblem(t, s.local(1), problem.TwoRegistries, "so they wait")

	s.public(1).noError(s.local(1).SetTeam(t.Context(), api.Team{Name: "team", Title: "Team"}))
	awaitProblem(t, s.local(1), problem.TwoRegistries, "The one on n0 (")
	s.public(1).want(http.StatusOK, http.MethodGet, "/readyz", "", nil)
	s.public(0).want(http.StatusServiceUnavailable, http.MethodGet, "/readyz", "", nil)
}
