package blobstore_test

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/blobstore/blobstoretest"
)

// linkedBlob returns a store with one blob, and another hard link to its file.
func linkedBlob(t *testing.T, data []byte) (s *blobstore.Store, b blobstore.Info, link string) {
	t.Helper()
	dir := t.TempDir()
	s, link = open(t, filepath.Join(dir, "store")), filepath.Join(dir, "link")
	d := blobstoretest.Push(t, s, data)
	if err := os.Link(filepath.Join(dir, "store/blobs/sha256", d.Encoded()[:2], d.Encoded()), link); err != nil {
		t.Fatal(err)
	}

	b, err := s.Stat(t.Context(), d)
	if err != nil || !b.Linked {
		t.Fatalf("%+v: %v", b, err)
	}
	return s, b, link
}

func TestAnUnsharedBlobSurvivesAWriteToItsOtherLink(t *testing.T) {
	data := bytes.Repeat([]byte("layer"), 100_000)
	s, b, link := linkedBlob(t, data)
	reader, err := s.Open(t.Context(), b.Digest)
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()

	if err := s.Unshare(t.Context(), b, 100, nil); err != nil {
		t.Fatal(err)
	}
	if got, err := io.ReadAll(reader); err != nil || !bytes.Equal(got, data) {
		t.Errorf("an earlier reader got %d bytes: %v", len(got), err)
	}

	if err := os.WriteFile(link, []byte("wiped"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := s.Verify(t.Context(), b.Digest, nil); err != nil {
		t.Error(err)
	}
	if _, err := s.Remove(t.Context(), b.Digest, func() (bool, error) { return false, nil }); err != nil {
		t.Errorf("the blob cannot be removed: %v", err)
	}
	if err := s.Unshare(t.Context(), b, 100, nil); !errors.Is(err, blobstore.ErrNotFound) {
		t.Errorf("for a removed blob: %v", err)
	}
}

func TestAFailedUnshareLeavesNoUpload(t *testing.T) {
	s, b, link := linkedBlob(t, []byte("layer"))
	if err := s.Unshare(t.Context(), b, 0, nil); !errors.Is(err, blobstore.ErrFull) {
		t.Errorf("without room: %v", err)
	}

	if err := os.WriteFile(link, []byte("wiped"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := s.Unshare(t.Context(), b, 100, nil); !errors.Is(err, blobstore.ErrDigest) {
		t.Errorf("for a damaged blob: %v", err)
	}
	if n, _, err := s.PurgeUploads(t.Context(), time.Now().Add(time.Hour)); n != 0 || err != nil {
		t.Errorf("%d uploads were left, %v", n, err)
	}
}
