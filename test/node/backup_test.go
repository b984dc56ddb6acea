package node_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/storage/backup"
	"skerry.dev/skerry/test/faketime"
)

// A slowBackup is one whose client has read the first bytes, and waits.
type slowBackup struct {
	n    *node
	body io.ReadCloser
	read bytes.Buffer
}

// beginBackup begins one that cannot end before the rest is read: the first blob
// is larger than what the connection buffers.
func (n *node) beginBackup() *slowBackup {
	n.t.Helper()
	req, err := http.NewRequestWithContext(n.t.Context(), http.MethodGet, n.url+"/apis/skerry.dev/v1/backup", nil)
	if err != nil {
		n.t.Fatal(err)
	}
	req.SetBasicAuth("admin", n.password)
	resp, err := n.over.Do(req)
	if err != nil {
		n.t.Fatal(err)
	}
	b := &slowBackup{n: n, body: resp.Body}
	atEnd(n.t, func() { _ = b.body.Close() })
	if _, err := io.CopyN(&b.read, b.body, 1<<10); err != nil {
		n.t.Fatal(err)
	}
	return b
}

// restore reads the rest and restores it into a new directory.
func (b *slowBackup) restore() (data string, report *backup.Report) {
	t := b.n.t
	t.Helper()
	data = filepath.Join(t.TempDir(), "restored")
	report, err := backup.Restore(t.Context(), data, backup.Options{}, io.MultiReader(&b.read, b.body), discardLogger())
	if err != nil {
		t.Fatal(err)
	}
	return data, report
}

func TestABackupGoesOnPastABlobThatCannotBeRead(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: filepath.Join(t.TempDir(), "data")})
	first, later := layer(60, largeBlobSize), []byte("later")
	n.push("a/first", "1", first)
	n.push("a/later", "1", later)
	b := n.beginBackup()
	if err := os.Truncate(blobFile(n.data, first), 40*mib); err != nil {
		t.Fatal(err)
	}
	data, report := b.restore()
	if len(report.Damaged) != 1 || report.Damaged[0] != digest.FromBytes(first) || report.Blobs != 1 {
		t.Errorf("restored %+v", report)
	}
	if len(report.Lacking) != 1 || report.Lacking[0].Image != "a/first:1" ||
		report.Lacking[0].Blobs[0] != report.Damaged[0] {
		t.Errorf("lacking: %+v", report.Lacking)
	}
	if got, err := os.ReadFile(blobFile(data, later)); err != nil || !bytes.Equal(got, later) {
		t.Errorf("restored %q (%v)", got, err)
	}
}

// A single wrong byte on the disk with the backup must not cost all images.
func TestABackupThatWasDamagedLaterIsRestoredWithoutTheDamagedBlob(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: filepath.Join(t.TempDir(), "data")})
	first, later := []byte("the bytes of the first image"), []byte("later")
	n.push("a/first", "1", first)
	n.push("a/later", "1", later)
	n.putImage("b/untagged", layeredImage(later, first).Digest.String(), later, first)
	if status, answer := n.putBlob("c/refused", first); status != http.StatusCreated { // no image needs it there
		t.Fatalf("push blob: status %d: %s", status, answer)
	}
	b := n.beginBackup()
	if _, err := io.Copy(&b.read, b.body); err != nil {
		t.Fatal(err)
	}
	archive := b.read.Bytes()
	cut := archive[:bytes.Index(archive, first)+1]
	to := filepath.Join(t.TempDir(), "cut")
	_, err := backup.Restore(t.Context(), to, backup.Options{}, bytes.NewReader(cut), discardLogger())
	if err == nil || !strings.Contains(err.Error(), "the archive is cut off") {
		t.Errorf("an archive without its end: %v", err)
	}
	archive[bytes.Index(archive, first)]++
	data, report := b.restore()
	if len(report.Damaged) != 1 || report.Damaged[0] != digest.FromBytes(first) || report.Blobs != 1 ||
		report.Bytes != int64(len(later)) {
		t.Errorf("restored %+v", report)
	}
	if len(report.Lacking) != 2 || report.Lacking[0].Image != "a/first:1" || report.Lacking[1].Image != "b/untagged" {
		t.Errorf("lacking: %+v", report.Lacking)
	}
	if got, err := os.ReadFile(blobFile(data, later)); err != nil || !bytes.Equal(got, later) {
		t.Errorf("restored %q (%v)", got, err)
	}
}

func TestABackupHoldsWhatIsDeletedMeanwhile(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{
		Data: filepath.Join(t.TempDir(), "data"), Grace: time.Millisecond, OrphanAge: time.Nanosecond,
	})
	later := []byte("later")
	n.push("a/later", "1", later)
	b := n.pausedBackup()
	n.want(http.StatusAccepted, http.MethodDelete, "/v2/a/later/manifests/"+digestOf(manifestOf(later)), "", nil)
	const api = "/apis/skerry.dev/v1/"
	eventually(t, "the blob is collected", func() bool {
		n.want(http.StatusOK, http.MethodPost, api+"collect", "application/json", []byte("{}"))
		status, _ := n.do(http.MethodGet, blobPath("a/later", later), "", nil) // HEAD would keep it
		return status == http.StatusNotFound
	})
	n.want(http.StatusOK, http.MethodPost, api+"scrub", "application/json", []byte("{}"))
	now := func() string {
		return n.want(http.StatusOK, http.MethodPost, api+"collect", "application/json", []byte(`{"now":true,"dryRun":true}`))
	}
	if report := now(); !strings.Contains(report, `"backupRuns":true`) {
		t.Errorf("a collection does not report that its space waits for the backup: %s", report)
	}
	if _, report := b.restore(); report.Blobs != 1 || len(report.Damaged) > 0 {
		t.Errorf("restored %+v", report)
	}
	eventually(t, "the space of the blob is free after the backup", func() bool {
		_, err := os.Stat(blobFile(n.data, later))
		return errors.Is(err, fs.ErrNotExist)
	})
	if report := now(); strings.Contains(report, "backupRuns") {
		t.Errorf("a collection after the backup still reports one: %s", report)
	}
}

// An open snapshot would keep every page that pushes replace.
func TestADatabaseDoesNotGrowWithEveryPushWhileABackupCopiesBlobs(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: filepath.Join(t.TempDir(), "data")})
	n.push("a/first", "1", layer(60, largeBlobSize))
	b := n.beginBackup()
	size := func() int64 {
		st, err := n.a.Parts().Meta.Stats()
		if err != nil {
			t.Fatal(err)
		}
		return st.DatabaseBytes
	}
	before := size()
	for i := range 300 { // 24 MiB, if nothing were used again
		n.push("a/more", "1", fmt.Append(nil, i))
		if i%100 == 99 {
			<-time.After(1200 * time.Millisecond) // a checkpoint
		}
	}
	if grown := size() - before; grown > 12*mib {
		t.Errorf("grew by %d KiB", grown>>10)
	}
	b.restore()
}

// In a cluster, another node may collect such a blob while the backup runs.
func TestALostBlobOfADeletedImageIsNoProblem(t *testing.T) {
	faketime.Parallel(t)
	w, content := watch(t, appliance.Config{}), []byte("layer")
	w.push("team/app", "1", content)
	w.noError(os.Remove(blobFile(w.data, content)))
	w.do(http.MethodGet, blobPath("team/app", content), "", nil)
	for _, want := range []int{1, 0} {
		w.agree(want, problem.BlobFilesMissing)
		if _, report := w.beginBackup().restore(); len(report.Damaged) != want {
			t.Errorf("the backup lacks %v, want %d", report.Damaged, want)
		}
		w.do(http.MethodDelete, "/v2/team/app/manifests/"+digestOf(manifestOf(content)), "", nil)
	}
}
