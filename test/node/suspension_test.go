package node_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/faketime"
)

// corruptBeforeAdoption changes the manifests of a stopped node, as if under a release without checksums.
func corruptBeforeAdoption(t *testing.T, data string) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(data, "meta", "*.db"))
	if err != nil || len(files) != 1 {
		t.Fatalf("database files %v, %v", files, err)
	}
	db, err := os.ReadFile(files[0])
	if err != nil {
		t.Fatal(err)
	}
	db = bytes.ReplaceAll(db, []byte("schemaVersion"), []byte("schemaVersioo"))
	for _, at := range regexp.MustCompile(`(?s)checksums(\x01.{9,300}?)mark\x01`).FindAllSubmatchIndex(db, -1) {
		record, sum := db[at[2]:at[3]-4], db[at[3]-4:]
		record[0] = 0 // the version
		binary.BigEndian.PutUint32(sum, crc32.Checksum(record, crc32.MakeTable(crc32.Castagnoli)))
	}
	if err := os.WriteFile(files[0], db, 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestNodesThatDifferSuspendDeletionEverywhere(t *testing.T) {
	t.Parallel()
	dirs, configs := []string{t.TempDir(), t.TempDir(), t.TempDir()}, map[int]appliance.Config{}
	startAll := func(t *testing.T) (all []*node) {
		nodes, client, password := startThree(t, func(i int, c *appliance.Config) {
			if _, restart := configs[i]; !restart {
				c.Data = dirs[i]
				configs[i] = *c
			}
			*c = configs[i]
		})
		for _, a := range nodes {
			all = append(all, &node{t: t, a: a, url: "https://" + a.Addr().String(), password: password, over: client})
		}
		return all
	}
	content := []byte("layer")
	t.Run("push", func(t *testing.T) { startAll(t)[0].push("a/b", "1", content) })
	corruptBeforeAdoption(t, dirs[0])
	for i, c := range configs {
		c.Election = 2 * time.Second // the restart needs one
		configs[i] = c
	}
	all := startAll(t)
	awaitAll := func(what string, differ bool) {
		eventuallySlow(t, what, func() bool {
			reached := true
			for _, n := range all {
				n.a.Parts().Cluster.PollSoon()
				status, body := n.do(http.MethodGet, "/apis/skerry.dev/v1/status", "", nil)
				reached = reached && status == http.StatusOK && strings.Contains(body, "MetadataDiffers") == differ &&
					errors.Is(n.a.Parts().Meta.ApproveDeletion(t.Context()), meta.ErrSuspended) == differ
			}
			return reached
		})
	}
	awaitAll("all nodes suspend deletion", true)
	eventuallySlow(t, "a push repairs the manifest", func() bool {
		status, _ := all[1].do(http.MethodPut, "/v2/a/b/manifests/1", manifestType, manifestOf(content))
		return status == http.StatusCreated
	})
	awaitAll("all nodes resume deletion", false)
}

// The checksums of all nodes agree, so the divergence is the only reason.
func TestADivergedNodeSuspendsDeletionEverywhere(t *testing.T) {
	faketime.Parallel(t)
	all := startCorruptible(t, 3)
	awaitAll := func(what string, want error) {
		for _, f := range all {
			f.await(what, func() bool {
				a := f.current.Load()
				if a == nil {
					return false
				}
				a.Parts().Cluster.PollSoon()
				return errors.Is(a.Parts().Meta.ApproveDeletion(t.Context()), want)
			})
		}
	}
	diverged := all[2]
	diverged.stop()
	diverged.writeFile("raft/diverged", nil)
	diverged.start()
	awaitAll("deletion is suspended", meta.ErrSuspended)
	all[0].reports("NodeDiverged")

	diverged.stop()
	diverged.remove("raft/diverged")
	diverged.start()
	awaitAll("deletion resumes", nil)
}

func TestASuspensionKeepsTagsTrashAndOrphans(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir(), OrphanAge: time.Nanosecond})
	fileOf := func(content string) string {
		hex := digest.FromString(content).Encoded()
		return filepath.Join(n.data, "storage", "blobs", "sha256", hex[:2], hex)
	}
	n.push("a/b", "1", []byte("old"))
	n.push("a/b", "2", []byte("new"))
	n.apply(retentionHead + "\n  - {repositories: [a/b], tags: ['*'], keep: {mostRecentlyPushedCount: 1}}")
	n.putBlob("a/b", []byte("trash"))
	release, err := pinBlob(t, n.a, digest.FromString("trash"))
	if err != nil {
		t.Fatal(err)
	}
	if r, err := n.a.Parts().Meta.Collect(t.Context(), meta.Collect{Now: true}); err != nil || r.Blobs != 1 {
		t.Fatalf("collected %+v, %v", r, err)
	}
	n.a.Parts().Meta.SuspendDeletion(errors.New("nodes disagree"))
	release()
	orphan := fileOf("orphan")
	err = errors.Join(os.MkdirAll(filepath.Dir(orphan), 0o700), os.WriteFile(orphan, []byte("orphan"), 0o600))
	if err != nil {
		t.Fatal(err)
	}
	for _, suspended := range []bool{true, false} {
		n.do(http.MethodPost, "/apis/skerry.dev/v1/collect", "application/json", []byte("{}"))
		n.want(http.StatusOK, http.MethodPost, "/apis/skerry.dev/v1/scrub", "application/json", []byte("{}"))
		_, err := n.client().Retain(t.Context(), api.RetentionRequest{})
		if (err != nil) != suspended || strings.Contains(n.tags("a/b"), `"1"`) != suspended {
			t.Errorf("suspended %v: retention: %v, tags %s", suspended, err, n.tags("a/b"))
		}
		for _, content := range []string{"trash", "orphan"} {
			if _, err := os.Stat(fileOf(content)); (err == nil) != suspended {
				t.Errorf("suspended %v: %s: %v", suspended, content, err)
			}
		}
		n.a.Parts().Meta.SuspendDeletion(nil)
	}
}
