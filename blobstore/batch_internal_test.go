package blobstore

import (
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/blobstore/stall"
)

func TestFillStoresOnlyMatchingBlobs(t *testing.T) {
	t.Parallel()
	s, _ := openFaulty(t)
	good := map[digest.Digest]string{
		digest.FromString("a"): "a", digest.FromString(""): "", digest.SHA512.FromString("b"): "b",
	}

	err := s.Fill(func(put PutSmall) (err error) {
		for d, content := range good {
			err = errors.Join(err, put(d, []byte(content)), put(d, []byte(content)))
		}
		for _, name := range []string{"a", "c"} {
			if err := put(digest.FromString(name), []byte("other")); !errors.Is(err, ErrDigest) {
				t.Errorf("other bytes for %s: %v", name, err)
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}

	for d, want := range good {
		f, err := s.Open(t.Context(), d)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := io.ReadAll(f); string(got) != want || errors.Join(err, f.Close()) != nil {
			t.Errorf("%s has %q, want %q: %v", d, got, want, err)
		}
	}
	if _, err := s.Open(t.Context(), digest.FromString("c")); !errors.Is(err, ErrNotFound) {
		t.Errorf("the blob with other bytes: %v", err)
	}
}

func TestFillNoticesAHungDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, d, result := uploadFrozen(t, 0)
		go func() {
			result <- s.Fill(func(put PutSmall) error { return put(digest.FromString("a"), []byte("a")) })
		}()

		<-time.After(stall.Limit + 5*time.Second)
		if err := s.watches.err(); !errors.Is(err, stall.ErrStalled) {
			t.Errorf("while the disk hangs: %v", err)
		}
		close(d.thaw)
		if err := <-result; err != nil {
			t.Errorf("after the stall: %v", err)
		}
	})
}
