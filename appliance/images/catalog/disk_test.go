package catalog_test

import (
	"os"
	"path/filepath"
	"testing"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/images/catalog"
)

func TestTheDiskOfANodeAddsUp(t *testing.T) {
	w := newWorld(t)
	w.push("app", "1", 1<<20)
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "copy"), make([]byte, 3<<20), 0o600); err != nil {
		t.Fatal(err)
	}
	d := catalog.Disk{
		Total: 100 << 20, Free: 50 << 20,
		Uploads: t.TempDir(), Quarantine: t.TempDir(), Metadata: t.TempDir(), Log: t.TempDir(), Scans: dir + "/",
	}
	w.Disk = func() (catalog.Disk, error) { return d, nil }
	for _, blobs := range []string{"", dir} {
		d.Blobs = blobs
		u, err := w.DiskUsage(t.Context(), api.Viewer{Admin: true})
		here := u.Blobs
		if u.ImagesHere {
			here = u.Images.Live
		}
		if err != nil || u.ImagesHere != (blobs == "") || here == 0 || u.Scans == 0 || here+u.Scans+u.Other != 50<<20 {
			t.Errorf("blobs in %q: %+v (%v)", blobs, u, err)
		}
	}
}

func TestUnreadableScansDoNotHideTheDisk(t *testing.T) {
	w := newWorld(t)
	w.Disk = func() (catalog.Disk, error) { return catalog.Disk{Total: 100, Free: 40, Scans: os.DevNull + "/"}, nil }
	if u, err := w.DiskUsage(t.Context(), api.Viewer{Admin: true}); err != nil || u.Other != 60 {
		t.Errorf("%+v (%v)", u, err)
	}
}
