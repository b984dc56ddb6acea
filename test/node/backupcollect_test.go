package node_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/storage/backup"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/faketime"
)

var laterLayer = []byte("later")

// pausedBackup begins a backup without a connection and its buffers. So it waits before it has read any blob.
func (n *node) pausedBackup() *slowBackup {
	n.t.Helper()
	from, to := io.Pipe()
	ended := make(chan struct{})
	go func() { // ends when from is read or closed
		defer close(ended)
		_ = to.CloseWithError(n.a.Parts().Backups.Backup(context.WithoutCancel(n.t.Context()), to))
	}()
	atEnd(n.t, func() {
		_ = from.Close()
		<-ended
	})

	b := &slowBackup{n: n, body: from}
	_, err := io.CopyN(&b.read, from, 1)
	n.noError(err)
	return b
}

func (n *node) deleteImage(repo string, content []byte) {
	n.t.Helper()
	n.want(http.StatusAccepted, http.MethodDelete, "/v2/"+repo+"/manifests/"+digestOf(manifestOf(content)), "", nil)
}

// wantCollected reads the rest of a backup, which must say that a collection has taken its images.
func (b *slowBackup) wantCollected() {
	b.n.t.Helper()
	report, err := backup.Inspect(io.MultiReader(&b.read, b.body))
	if !errors.Is(err, backup.ErrIncomplete) || !strings.Contains(err.Error(), "garbage collection has removed images") {
		b.n.t.Errorf("the backup ends with %+v and %v", report, err)
	}
}

// backupBesideDeletion starts three nodes. The second one writes a backup, whose image a/later is deleted meanwhile.
func backupBesideDeletion(t *testing.T, change func(*appliance.Config)) ([]*appliance.Appliance, []*node, *slowBackup) {
	t.Helper()
	all, over, password := startThree(t, func(_ int, c *appliance.Config) { change(c) })
	var nodes []*node
	for _, a := range all {
		nodes = append(nodes, &node{t: t, a: a, url: "https://" + a.Addr().String(), password: password, over: over})
	}

	nodes[0].push("a/later", "1", laterLayer)
	nodes[1].want(http.StatusOK, http.MethodHead, "/v2/a/later/manifests/1", "", nil) // it has caught up
	b := nodes[1].pausedBackup()
	nodes[0].deleteImage("a/later", laterLayer)
	settle(t) // a dry run does not wait until its node has the deletion
	return all, nodes, b
}

const collectPath = "/apis/skerry.dev/v1/collect"

func TestACollectionByHandTakesNothingFromABackupOnAnotherNode(t *testing.T) {
	faketime.Parallel(t)
	_, nodes, b := backupBesideDeletion(t, func(*appliance.Config) {})

	for _, n := range nodes {
		answer := n.want(http.StatusConflict, http.MethodPost, collectPath, "application/json", []byte(`{"now":true}`))
		if !strings.Contains(answer, "a backup is running on n1") {
			t.Errorf("the refusal does not name the backup: %s", answer)
		}
		if r := n.collectNow(true); !r.BackupRuns || r.Manifests != 1 {
			t.Errorf("a dry run reports %+v", r)
		}
	}
	nodes[0].want(http.StatusOK, http.MethodPost, collectPath, "application/json", []byte(`{}`)) // the grace goes on

	if _, report := b.restore(); report.Blobs != 1 || len(report.Damaged) > 0 {
		t.Errorf("restored %+v", report)
	}
	eventually(t, "the backup has ended", func() bool { return !nodes[0].collectNow(true).BackupRuns })
	if r := nodes[0].collectNow(false); r.Manifests != 1 {
		t.Errorf("after the backup: %+v", r)
	}
}

func TestANodeWithoutItsDiskLetsNoCollectionEndABackup(t *testing.T) {
	faketime.Parallel(t)
	all, nodes, _ := backupBesideDeletion(t, func(*appliance.Config) {})
	nodes[2].push("a/third", "1", []byte("third")) // a node without blobs would accept the empty directory as its disk
	unplug(t, all[2].Parts().Settings.Data)
	eventually(t, "the node reports no free space", func() bool {
		all[0].Parts().Cluster.RefreshDisks(t.Context(), true)
		seen, _ := all[0].Parts().Cluster.LastStatus(all[2].Parts().Cluster.Self())
		return seen.Full()
	})

	nodes[0].want(http.StatusConflict, http.MethodPost, collectPath, "application/json", []byte(`{"now":true}`))
}

func TestAScheduledCollectionWaitsForABackupThatOutlastsTheGrace(t *testing.T) {
	faketime.Parallel(t)
	const grace = 3 * time.Second
	all, nodes, b := backupBesideDeletion(t, func(c *appliance.Config) {
		c.Grace, c.CollectFirst, c.CollectEvery = grace, grace/6, grace/6
	})
	known := func() bool {
		known, err := all[0].Parts().Meta.Known(digest.FromBytes(laterLayer))
		return err != nil || known
	}

	<-time.After(2 * grace) // nothing is to happen
	nodes[0].want(http.StatusConflict, http.MethodPost, collectPath, "application/json", []byte(`{}`))
	if !known() {
		t.Error("the blob was collected during the backup")
	}
	if _, report := b.restore(); report.Blobs != 1 || len(report.Damaged) > 0 {
		t.Errorf("restored %+v", report)
	}
	eventually(t, "the collection follows the backup", func() bool { return !known() })
}

func TestASiteThatNeedsRoomEndsABackup(t *testing.T) {
	t.Parallel()
	for name, pushedAgain := range map[string]bool{"the blob is gone": false, "it is pushed again": true} {
		faketime.Run(t, name, func(t *testing.T) {
			n := start(t, appliance.Config{Data: filepath.Join(t.TempDir(), "data"), Grace: time.Millisecond})
			n.push("a/later", "1", laterLayer)
			b := n.pausedBackup()
			n.deleteImage("a/later", laterLayer)

			eventually(t, "the space is free during the backup", func() bool {
				n.noError(n.a.Parts().GC.CollectForRoom(t.Context()))
				_, err := os.Stat(blobFile(n.data, laterLayer))
				return errors.Is(err, os.ErrNotExist)
			})
			if pushedAgain { // as if the push came after the backup has looked for the blob
				n.push("b/new", "1", laterLayer)
				n.noError(os.Remove(blobFile(n.data, laterLayer)))
			}
			b.wantCollected()
		})
	}
}

func TestABackupNamesTheImagesOfItsOwnSnapshot(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: filepath.Join(t.TempDir(), "data")})
	n.push("a/deleted", "1", laterLayer)
	n.push("a/moved", "1", laterLayer)
	n.putImage("a/untagged", layeredImage(laterLayer, []byte("x")).Digest.String(), laterLayer, []byte("x"))

	b := n.pausedBackup()
	n.deleteImage("a/deleted", laterLayer)
	n.push("a/moved", "1", []byte("other"))
	n.push("a/new", "1", laterLayer)
	n.noError(os.Remove(blobFile(n.data, laterLayer)))

	lost := []digest.Digest{digest.FromBytes(laterLayer)}
	want := []api.Lack{
		{Image: "a/deleted:1", Blobs: lost}, {Image: "a/moved:1", Blobs: lost}, {Image: "a/untagged", Blobs: lost},
	}
	if _, report := b.restore(); !reflect.DeepEqual(report.Lacking, want) {
		t.Errorf("lacking: %+v, want %+v", report.Lacking, want)
	}
}

// loseLaterLayer starts three nodes, and calls push with the third. Then that node stops, and no other has laterLayer.
func loseLaterLayer(t *testing.T, push func(*node)) (survivor *node) {
	t.Helper()
	s := startCluster(t, freeAddresses(t, 3))
	s.takesPush(2, "one")
	push(s.public(2))

	var replicas []string
	eventually(t, "the blob has a second replica", func() bool {
		replicas = []string{blobFile(s.cfgs[0].Data, laterLayer), blobFile(s.cfgs[1].Data, laterLayer)}
		replicas = slices.DeleteFunc(replicas, func(path string) bool { _, err := os.Stat(path); return err != nil })
		return len(replicas) > 0
	})
	unsettled(t)
	s.stops[2]()
	for _, path := range replicas {
		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
	}
	s.takesPush(0, "two")
	return s.public(0)
}

func TestALayerOfAnInterruptedPushStopsNoBackup(t *testing.T) {
	faketime.Parallel(t)
	n := loseLaterLayer(t, func(n *node) { n.putBlob("ci/app", laterLayer) })

	data, report := n.beginBackup().restore()
	if report.Blobs != 2 || len(report.Damaged) > 0 {
		t.Errorf("restored %+v", report)
	}
	checkClean(t, data)
}

func TestABackupDoesNotWaitForTheUnneededLayersOfAHungNode(t *testing.T) {
	faketime.Parallel(t)
	const layers = 12 // each would take 10 seconds
	addresses := freeAddresses(t, 2)
	s := startCluster(t, addresses[:1])
	for i := range layers {
		if status, answer := s.public(0).putBlob("ci/app", []byte{byte(i)}); status != http.StatusCreated {
			t.Fatalf("%d: %s", status, answer)
		}
	}
	witness := s.next(addresses[1])
	witness.Witness = true
	runNode(t, witness)
	s.cfgs = append(s.cfgs, witness)

	s.stops[0]()
	hung, err := faketime.Listen("tcp", addresses[0])
	if err != nil {
		t.Fatal(err)
	}
	defer hung.Close()
	eventually(t, "the witness misses the node", func() bool {
		status, err := s.local(1).Status(t.Context())
		return err == nil && len(status.Cluster.Away) > 0
	})

	begun, b := time.Now(), s.public(1).beginBackup()
	if _, err := backup.Inspect(io.MultiReader(&b.read, b.body)); err != nil || time.Since(begun) > 30*time.Second {
		t.Errorf("the backup ends after %v with %v", time.Since(begun), err)
	}
}

func TestAnUnreachableLayerOfADeletedImageStopsABackup(t *testing.T) {
	faketime.Parallel(t)
	n := loseLaterLayer(t, func(n *node) {
		n.push("ci/app", "1", laterLayer)
		n.deleteImage("ci/app", laterLayer)
	})

	b := n.beginBackup()
	if report, err := backup.Inspect(io.MultiReader(&b.read, b.body)); !errors.Is(err, backup.ErrIncomplete) {
		t.Errorf("the backup ends with %+v and %v", report, err)
	}
}

func TestABackupIsNotCorruptBecauseADeletedImageHadLostABlob(t *testing.T) {
	faketime.Parallel(t)
	n := newNode(t)
	n.push("a/later", "1", laterLayer)
	n.deleteImage("a/later", laterLayer)
	store := n.a.Parts().Meta
	n.noError(os.Remove(blobFile(n.data, laterLayer)))
	_, err := store.DropHolder(t.Context(), store.Self(), []digest.Digest{digest.FromBytes(laterLayer)}, meta.Lost{})
	n.noError(err)

	b := n.pausedBackup()
	v, err := backup.CheckArchive(t.Context(), io.MultiReader(&b.read, b.body), discardLogger())
	if err != nil || len(v.Problems)+len(v.Damaged) > 0 {
		t.Errorf("the check finds %+v (%v)", v, err)
	}
}
