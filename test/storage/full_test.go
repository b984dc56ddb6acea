//go:build storage

package storage

import (
	"bytes"
	"context"
	"crypto/rand"
	"net/http"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"
)

// Over its quota, SeaweedFS responds to each write with 500. Without a free volume, it lets each write wait.
func TestAFullSeaweedFSIsEmptied(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		flags []string
		shell string
	}{
		"over its quota":        {shell: "s3.bucket.quota -name BUCKET -op set -sizeMB 1\ns3.bucket.quota.enforce -apply\n"},
		"without a free volume": {flags: []string{"-volume.max=9", "-master.volumeSizeLimitMB=4"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var server shared
			end := runSeaweedFS(t, t.TempDir(), &server, test.flags...)
			t.Cleanup(func() { end() })
			p := seaweedBucket(t, &server)
			c := start(t, "", p.options("--storage-disable-redirect"))
			layer := func(tag string) []byte { return bytes.Repeat([]byte(tag), 100) }
			for _, tag := range []string{"kept", "before", "after"} {
				if err := c.Push("team/"+tag, "v1", layer(tag)); err != nil {
					t.Fatal(err)
				}
			}
			bucket := server.admin + "/buckets/" + p.cfg.Bucket
			c.until("the bucket is full", func() bool {
				server.shell(t, strings.ReplaceAll(test.shell, "BUCKET", p.cfg.Bucket))
				noise := make([]byte, 2<<20)
				_, _ = rand.Read(noise) // never fails
				return askFiler(t, http.MethodPut, bucket+"/"+secretName(), noise) != http.StatusCreated
			})
			frees := func(tag string) {
				hex := digest.FromBytes(layer(tag)).Encoded()
				blob := bucket + "/site/one/blobs/sha256/" + hex[:2] + "/" + hex
				before, begun := askFiler(t, http.MethodHead, blob, nil), time.Now()
				c.command("rm", "team/"+tag+":v1")
				c.command("gc", "--now", "--yes")
				t.Logf("%s a restart, the collection takes %v", tag, time.Since(begun))
				if after := askFiler(t, http.MethodHead, blob, nil); before != http.StatusOK || after != http.StatusNotFound {
					t.Errorf("%s a restart: the blob has the status %d, and then %d", tag, before, after)
				}
			}
			frees("before")
			c.Restart()
			frees("after")
			if !strings.Contains(c.Log(), "cannot update the marks") {
				t.Error("the bucket has accepted a mark, so it was not full")
			}
			if err := c.Pull("team/kept", "v1", layer("kept")); err != nil {
				t.Error(err)
			}
		})
	}
}

// shell runs commands in the shell of SeaweedFS.
func (s *shared) shell(t *testing.T, commands string) {
	t.Helper()
	if commands == "" {
		return
	}
	cmd := exec.CommandContext(t.Context(), "weed", "shell", "-master", s.master)
	cmd.Stdin = strings.NewReader(commands)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("weed shell: %v\n%s", err, out)
	}
}

// askFiler returns the status of a request, or 0 if it gets no response.
func askFiler(t *testing.T, method, url string, body []byte) int {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0
	}
	defer resp.Body.Close()
	return resp.StatusCode
}
