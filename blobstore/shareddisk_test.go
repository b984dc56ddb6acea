//go:build system

package blobstore_test

import (
	"errors"
	"io"
	"testing"

	"skerry.dev/skerry/blobstore"
)

func TestRunningUploadLeavesRoomOnASharedDisk(t *testing.T) {
	s := openWith(t, blobstore.Config{
		Dir: mount(t, "size=16m"), Soft: 50, High: 60, Critical: 75, Reserve: -1, Shared: true,
	})
	u, err := s.Create("r", "", -1)
	if err != nil {
		t.Fatal(err)
	}
	defer u.Close()
	if err := u.Expect(13 << 20); !errors.Is(err, blobstore.ErrFull) {
		t.Errorf("announce 13 of 16 MiB: %v, want ErrFull", err)
	}
	const fits = 12<<20 - 200<<10
	if err := u.Expect(fits); err != nil {
		t.Fatal(err)
	}
	if _, err := u.ReadFrom(io.LimitReader(zeros{}, fits)); err != nil {
		t.Fatalf("write the announced bytes: %v", err)
	}
	_, err = u.ReadFrom(io.LimitReader(zeros{}, 2<<20))
	if left := usage(t, s).Free; !errors.Is(err, blobstore.ErrFull) || left < 4<<20 {
		t.Errorf("write more: %v with %d bytes free, want ErrFull with 4 MiB", err, left)
	}
}
