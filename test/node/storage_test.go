package node_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/test/faketime"
	"skerry.dev/skerry/test/refused"
)

func TestStorageThatCannotBeIsNamed(t *testing.T) {
	faketime.Parallel(t)
	s3 := config.Storage{Kind: "s3", Bucket: "b", Region: "eu-west-1"}
	with := func(change func(*config.Storage)) config.Storage {
		s := s3
		change(&s)
		return s
	}
	for key, s := range map[string]config.Storage{
		"":                   s3,
		" ":                  with(func(s *config.Storage) { s.KeyFile = "/aws/credentials" }),
		"storage-bucket":     with(func(s *config.Storage) { s.Bucket = "" }),
		"storage-region":     with(func(s *config.Storage) { s.Region = "" }),
		"storage-key-id":     with(func(s *config.Storage) { s.KeyID = "AKIA" }),
		"storage-key-id ":    with(func(s *config.Storage) { s.Key = "secret" }),
		"storage-chunk-mib":  with(func(s *config.Storage) { s.ChunkMiB = 4 }),
		"storage-endpoint":   with(func(s *config.Storage) { s.Endpoint = "minio:9000" }),
		"storage-prefix":     with(func(s *config.Storage) { s.Prefix = "a/../b" }),
		"storage-prefix ":    with(func(s *config.Storage) { s.Prefix = "/a" }),
		"storage-prefix  ":   with(func(s *config.Storage) { s.Prefix = "a//b" }),
		"storage-prefix   ":  with(func(s *config.Storage) { s.Prefix = "a b" }),
		"storage-account":    {Kind: "azure", Bucket: "b"},
		"storage-key":        {Kind: "gcs", Bucket: "b", Key: "k"},
		"storage-bucket    ": {Bucket: "b"},
	} {
		found := s.Conflicts()
		if strings.TrimSpace(key) == "" {
			if len(found) != 0 {
				t.Errorf("%+v: %v", s, found)
			}
			continue
		}
		if len(found) != 1 || found[0].Keys[0] != strings.TrimSpace(key) {
			t.Errorf("%+v: %v, want one conflict, of %s", s, found, key)
		}
	}
}

func TestReachOfTheLocalDiskIsFine(t *testing.T) {
	faketime.Parallel(t)
	if err := (config.Storage{}).Reach(t.Context()); err != nil {
		t.Error(err)
	}
	missing := config.Storage{
		Kind: "s3", Bucket: "b", Endpoint: "http://" + refused.Address(t), KeyID: "k",
		KeyFile: filepath.Join(t.TempDir(), "none"),
	}
	if err := missing.Reach(t.Context()); !errors.Is(err, blobstore.ErrRefused) {
		t.Errorf("with a key that cannot be read: %v", err)
	}
}

func TestDataThatDoesNotLastIsNamed(t *testing.T) {
	faketime.Parallel(t)
	dir, err := os.MkdirTemp("/dev/shm", "skerry-") //nolint:usetesting // it has to be in memory
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	n := start(t, appliance.Config{Data: dir, LogSegmentBytes: 1 << 20})
	if s := n.status(); !strings.Contains(s, `"ephemeral":"tmpfs"`) && !strings.Contains(s, `"ephemeral": "tmpfs"`) {
		t.Errorf("status does not tell: %s", s)
	}
}

// Platforms give workloads an identity by variables; then there is no Secret.
func TestAnIdentityTakesThePlaceOfTheSecret(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "good")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	s3 := openS3(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	n.config(s3.inBucket("images"))
	n.storageIs("s3 images")
	n.wantCondition("StorageExists", "True", "S3 Bucket Exists")

	// The store has the registry's own address, so that clients would show it their login.
	large := bytes.Repeat([]byte("0123456789abcdef"), 8<<10)
	n.push("team/app", "1", large)
	n.pull(large)
}
