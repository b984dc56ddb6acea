package blobstore

import (
	"errors"
	"os"
	"slices"
	"testing"

	"github.com/opencontainers/go-digest"
	"golang.org/x/sys/unix"
)

func commitBytes(t *testing.T, s *Store, content []byte) digest.Digest {
	t.Helper()
	u, err := s.Create("repo", "", -1)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := u.Write(content); err != nil {
		t.Fatal(err)
	}
	d := digest.FromBytes(content)
	pin, err := u.Commit(t.Context(), d)
	if err != nil {
		t.Fatal(err)
	}
	pin.Release()
	return d
}

// badSector makes reads fail after the first buffer of a file.
func badSector(cause error) func(*os.File, []byte, int64) (int, error) {
	return func(f *os.File, p []byte, offset int64) (int, error) {
		if offset > 0 {
			return 0, &os.PathError{Op: "read", Path: f.Name(), Err: cause}
		}
		return f.ReadAt(p, offset)
	}
}

func TestReadErrorQuarantinesNothing(t *testing.T) {
	for _, cause := range []error{unix.EIO, unix.EUCLEAN, unix.EBADMSG} {
		s, _ := openFaulty(t)
		d := commitBytes(t, s, make([]byte, 100_000))
		s.readAt = badSector(cause)
		verified := s.Verify(t.Context(), d, nil)
		_, opened := s.Open(t.Context(), d)
		_, pinned := s.Pin(t.Context(), d)
		for _, err := range []error{verified, opened, pinned} {
			if !errors.Is(err, ErrUnreadable) || !errors.Is(err, ErrDisk) || errors.Is(err, ErrDigest) {
				t.Errorf("%v: error %v, want ErrUnreadable", cause, err)
			}
		}
		if got := s.Unreadable(); !slices.Equal(got, []digest.Digest{d}) {
			t.Errorf("%v: unreadable blobs %v", cause, got)
		}

		s.readAt = (*os.File).ReadAt
		f, err := s.Open(t.Context(), d)
		if err != nil {
			t.Fatalf("after %v: %v", cause, err)
		}
		_ = f.Close()
		if got := s.Unreadable(); len(got) > 0 {
			t.Errorf("after %v: unreadable blobs %v", cause, got)
		}
	}
}

func TestPushReplacesAnUnreadableBlob(t *testing.T) {
	s, _ := openFaulty(t)
	content := make([]byte, 100_000)
	s.readAt = badSector(unix.EIO)
	if err := s.Verify(t.Context(), commitBytes(t, s, content), nil); !errors.Is(err, ErrUnreadable) {
		t.Fatalf("verify: %v", err)
	}
	commitBytes(t, s, content)
	if got := s.Unreadable(); len(got) > 0 {
		t.Errorf("unreadable blobs %v", got)
	}
}

func TestFailedDiskBlamesNoBlob(t *testing.T) {
	s, disk := openFaulty(t)
	d := commitBytes(t, s, make([]byte, 100_000))
	s.readAt = badSector(unix.EIO)
	disk.fails, disk.err = "syncdir", unix.EIO
	if err := s.Verify(t.Context(), d, nil); !errors.Is(err, ErrDisk) || len(s.Unreadable()) > 0 {
		t.Errorf("verify: %v; unreadable blobs %v", err, s.Unreadable())
	}
}
