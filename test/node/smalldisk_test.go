//go:build system

package node_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/appliance/storage/backup"
	"skerry.dev/skerry/meta"
)

// A full disk cuts a record off. The next one that is written begins on a line of its own.
func TestARecordThatWasCutOffTakesNoOther(t *testing.T) {
	t.Parallel()
	dir := filepath.Dir(smallDisk(t, "64k"))
	file := filepath.Join(dir, "audit.log")
	n := start(t, appliance.Config{Data: t.TempDir(), AuditLog: file})
	pushed := 0
	push := func() []byte {
		content := fmt.Append(nil, "content ", pushed)
		pushed++
		if status, answer := n.putBlob("a/b", content); status != http.StatusCreated {
			t.Fatalf("push: %d %s", status, answer)
		}
		return content
	}
	push()
	fillDisk(t, filepath.Join(dir, "hog"))
	for range 4096 / 100 { // until the page that the file has is full
		push()
	}
	if err := os.Remove(filepath.Join(dir, "hog")); err != nil {
		t.Fatal(err)
	}
	want := []string{digestOf(push()), digestOf(push())}
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	torn := 0
	var got []string
	for line := range strings.Lines(string(b)) {
		var r struct{ Digest string }
		if json.Unmarshal([]byte(line), &r) != nil {
			torn++
		}
		got = append(got, r.Digest)
	}
	if torn != 1 || len(got) > pushed {
		t.Errorf("%d of %d lines are no records, want 1", torn, len(got))
	}
	if last := got[len(got)-2:]; last[0] != want[0] || last[1] != want[1] {
		t.Errorf("the last records are of %v, want %v", last, want)
	}
}

func TestARestoreToASmallDiskAsksForRoom(t *testing.T) {
	t.Parallel()
	n := start(t, appliance.Config{Data: filepath.Join(t.TempDir(), "data")})
	n.push("a/first", "1", layer(61, largeBlobSize))
	b := n.beginBackup()
	if _, err := io.Copy(&b.read, b.body); err != nil {
		t.Fatal(err)
	}
	small := filepath.Join(smallDisk(t, "40m"), "data")
	_, err := backup.Restore(t.Context(), small, backup.Options{}, &b.read, discardLogger())
	if err == nil || !strings.Contains(err.Error(), "the disk is too small for the backup: free space") {
		t.Error(err)
	}
	if _, err := os.Stat(small); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a part of the registry is there: %v", err)
	}
}

func TestARepairOnANearlyFullDiskEndsWithPulls(t *testing.T) {
	t.Parallel()
	f := startCorruptible(t, 1)[0]
	for i := range 300 { // their replay needs more room than is left
		f.local(http.MethodPut, fmt.Sprint("/v2/a/b/manifests/v", i), manifestOf([]byte("precious")))
	}
	f.push("last")
	f.stop()
	data := f.copyOfData()
	f.cfg.Data = smallDisk(t, "60m")
	f.copyTree(f.cfg.Data, data)
	f.flip("meta/*.db", "precious")
	f.writeFile("room", make([]byte, 3*mib))
	fillDisk(t, filepath.Join(filepath.Dir(f.cfg.Data), "hog"))
	f.remove("room")
	f.start()
	f.pull("last")
	f.stop()
}

func TestADiskWithoutInodesIsNamedAndServed(t *testing.T) {
	t.Parallel()
	cfg, content := appliance.Config{Data: smallDisk(t, "100m,nr_inodes=200"), LogSegmentBytes: mib}, []byte("before")
	n := start(t, cfg)
	n.push("a/b", "1", content)
	hog := filepath.Join(filepath.Dir(cfg.Data), "hog")
	takeAll := func() {
		for err := os.MkdirAll(hog, 0o700); err == nil; { // ends with the 200 inodes
			_, err = os.MkdirTemp(hog, "") //nolint:usetesting // it must be on the small disk
		}
	}
	n.stop()
	removeAll(t, cfg.Data, "storage/reserve")
	takeAll()
	n = start(t, cfg)
	n.want(http.StatusOK, http.MethodGet, blobPath("a/b", content), "", nil)
	conn, err := datadir.Dial(t.Context(), cfg.Data)
	if err != nil {
		t.Fatalf("local commands do not find the registry: %v", err)
	}
	conn.Close()
	eventually(t, "the 507 and the status name the inodes", func() bool {
		takeAll()
		status, answer := n.putBlob("a/b", []byte("more"))
		return status == http.StatusInsufficientStorage && strings.Contains(answer, "inodes") &&
			strings.Contains(n.status(), "inodes")
	})
	removeAll(t, hog, "")
	n.awaitWrites(http.StatusOK)
	n.push("a/b", "2", []byte("after"))
}

// A data directory in memory is told as what it is, and made nothing else of.
func TestADirectoryInMemoryIsEphemeral(t *testing.T) {
	t.Parallel()
	n := start(t, appliance.Config{Data: smallDisk(t, "64m"), LogSegmentBytes: mib})
	c := n.wantCondition("StorageExists", "True", "Creation Successful")
	if !strings.Contains(c.Message, "in memory") {
		t.Errorf("message %q", c.Message)
	}
	n.config("{managementState: Managed, replicas: 1, storage: {pvc: {}}}")
	n.wantCondition("StorageExists", "False", "PVC Issues Found")
}

// leave takes all the room but so many bytes of the file system of dir.
func leave(t *testing.T, hog string, bytes int64) {
	t.Helper()
	fillDisk(t, hog)
	info, err := os.Stat(hog)
	if err == nil {
		err = os.Truncate(hog, info.Size()-bytes)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// Watermarks are for a registry that serves. Who checks its data, or builds a new
// directory from a backup, may have a disk that is fuller than that, and is the last
// one to be told to make room first; nor is the reserve theirs to give up.
func TestWatermarksDoNotStopCheckAndRestore(t *testing.T) {
	t.Parallel()
	data := smallDisk(t, "160m")
	hog := filepath.Join(filepath.Dir(data), "hog")
	n := start(t, appliance.Config{Data: data, LogSegmentBytes: mib})
	content := layer(61, 8*mib)
	n.push("a/b", "1", content)
	var archive bytes.Buffer
	if err := n.client().Backup(t.Context(), &archive); err != nil {
		t.Fatal(err)
	}
	n.stop()
	reserve := filepath.Join(data, "storage", "reserve")
	before, err := os.Stat(reserve)
	if err != nil {
		t.Fatal(err)
	}
	for _, room := range []int64{3 * mib, 0} { // above 95 %, and to the last byte
		leave(t, hog, room)
		if found := checked(t, data); len(found) > 0 {
			t.Errorf("with %d bytes left: %+v", room, found)
		}
		if now, err := os.Stat(reserve); err != nil || !os.SameFile(before, now) {
			t.Errorf("with %d bytes left the reserve was given up", room)
		}
	}

	other := smallDisk(t, "512m")
	leave(t, filepath.Join(filepath.Dir(other), "hog"), 12*mib) // more than 97 %
	report, err := backup.Restore(t.Context(), other, backup.Options{}, &archive, discardLogger())
	if err != nil || report.Blobs != 1 {
		t.Fatalf("restored %+v (%v)", report, err)
	}
	if found := checked(t, other); len(found) > 0 {
		t.Errorf("restored: %+v", found)
	}
}

// checked is what an offline check finds wrong with a data directory.
func checked(t *testing.T, data string) (all []meta.Problem) {
	t.Helper()
	err := appliance.Check(t.Context(), data, config.Storage{}, discardLogger(), func(p meta.Problem) {
		all = append(all, p)
	})
	if err != nil {
		t.Error("check: ", err)
	}
	return all
}
