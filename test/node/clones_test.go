package node_test

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/storage/backup"
	"skerry.dev/skerry/test/faketime"
)

// clonedDisk returns a copy of the data directory of a stopped node.
func clonedDisk(t *testing.T, data string) string {
	t.Helper()
	to := t.TempDir()
	out, err := exec.CommandContext(t.Context(), "cp", "-a", "--sparse=always", data+"/.", to).CombinedOutput()
	if err != nil {
		t.Fatal(err, string(out))
	}
	return to
}

// inBucket returns the settings of a node that checks its marks often.
func inBucket(s3 *fakeS3, data string) appliance.Config {
	return appliance.Config{Data: data, MarkEvery: 200 * time.Millisecond, Storage: config.Storage{
		Kind: "s3", Bucket: "images", Endpoint: s3.url, KeyID: "good", Key: "secret",
	}}
}

// scrubsOrphans runs a scrub, and expects the number of unknown blobs that it removes.
func (n *node) scrubsOrphans(want int) {
	n.t.Helper()
	report, err := n.a.Parts().GC.Scrub(n.t.Context(), api.ScrubRequest{}, func(api.ScrubReport) {})
	if err != nil || int(report.Orphans) != want {
		n.t.Errorf("the scrub has removed %d blobs, want %d: %v", report.Orphans, want, err)
	}
}

func (n *node) awaitForked(want bool) {
	n.t.Helper()
	succeeds(n.t, "the status", func() error {
		if got := n.status(); strings.Contains(got, "RegistryForked") != want {
			return fmt.Errorf("want a fork: %t, got %s", want, got)
		}
		return nil
	})
}

func TestACloneDeletesNothingInTheBucket(t *testing.T) {
	faketime.Parallel(t)
	s3 := openS3(t)
	original := start(t, inBucket(s3, t.TempDir()))
	original.push("team/app", "common", []byte("common"))
	original.stop()
	clone := start(t, inBucket(s3, clonedDisk(t, original.data)))
	original = start(t, inBucket(s3, original.data))
	original.push("team/app", "new", []byte("of the original"))
	clone.push("team/app", "new", []byte("of the clone"))
	original.awaitForked(true)
	clone.awaitForked(true)

	clone.scrubsOrphans(0)
	clone.want(http.StatusAccepted, http.MethodDelete, "/v2/team/app/manifests/"+digestOf(manifestOf([]byte("common"))),
		"", nil)
	_, err := clone.client().Collect(t.Context(), api.CollectRequest{Now: true})
	wantStatus(t, http.StatusConflict, err)
	if err := clone.a.Parts().GC.Sweep(t.Context()); err == nil || len(s3.Blobs("images")) != 3 {
		t.Errorf("a sweep returns %v, and leaves %v", err, s3.Blobs("images"))
	}

	clone.stop()
	original.noError(original.client().Claim(t.Context()))
	original.awaitForked(false)
	original.scrubsOrphans(1)
}

func TestARestoredRegistryTakesOverItsBucket(t *testing.T) {
	faketime.Parallel(t)
	s3 := openS3(t)
	n := start(t, inBucket(s3, t.TempDir()))
	n.push("team/app", "1", []byte("kept"))
	var archive bytes.Buffer
	n.noError(n.client().Backup(t.Context(), &archive))
	n.push("team/app", "2", []byte("after the backup"))
	n.stop()

	cfg := inBucket(s3, t.TempDir())
	own := backup.Options{Storage: cfg.Storage, TakeOver: true}
	_, err := backup.Restore(faketime.Context(t.Context()), cfg.Data, own, &archive, discardLogger())
	n.noError(err)
	n.noError(os.WriteFile(cfg.Data+"/admin-password", []byte(n.password), 0o600))
	n = start(t, cfg)
	n.scrubsOrphans(1)
	n.awaitForked(false)
}

func TestOnlyOneOfThreeClonesIsReady(t *testing.T) {
	faketime.Parallel(t)
	addresses := freeAddresses(t, 3)
	s := startCluster(t, addresses[:1])
	s.stopAll()
	for range 2 { // they even keep the name
		cfg := s.cfgs[0]
		cfg.Data = clonedDisk(t, cfg.Data)
		s.cfgs, s.stops = append(s.cfgs, cfg), append(s.stops, func() {})
	}
	s.start(1)
	s.takesPush(1, "only-here")
	s.move(addresses)
	onlyReady := func(want int) {
		t.Helper()
		succeeds(t, "one ready registry", func() error {
			for i := range addresses {
				if status, _ := s.public(i).do(http.MethodGet, "/readyz", "", nil); (status == http.StatusOK) != (i == want) {
					return fmt.Errorf("/readyz of clone %d: %d, want only clone %d ready", i, status, want)
				}
			}
			return nil
		})
	}
	onlyReady(1)
	s.reports(0, "TwoRegistries", "The one on n0 at "+addresses[1], "cloned")
	if err := s.local(2).Claim(t.Context()); err != nil {
		t.Fatal(err)
	}
	onlyReady(2)
}

// After a revert with memory, the log says that the node has a new blob, and its disk lacks the file.
func TestARunningNodeFetchesANewReplicaThatItLacks(t *testing.T) {
	faketime.Parallel(t)
	s := startCluster(t, freeAddresses(t, 3))
	for _, content := range []string{"a", "b", "c", "lost"} {
		s.takesPush(0, content)
	}
	if err := os.Remove(blobFile(s.cfgs[0].Data, []byte("lost"))); err != nil {
		t.Fatal(err)
	}
	s.takesPush(0, "later")
	succeeds(t, "two replicas", func() error {
		replicas := 0
		for _, cfg := range s.cfgs {
			if _, err := os.Stat(blobFile(cfg.Data, []byte("lost"))); err == nil {
				replicas++
			}
		}
		if replicas < 2 {
			return fmt.Errorf("%d replicas", replicas)
		}
		return nil
	})
}
