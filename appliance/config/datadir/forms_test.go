package datadir_test

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"skerry.dev/skerry/appliance/config/datadir"
)

// lay creates files below root. A content that begins with "-> " makes a link.
func lay(t *testing.T, root string, files map[string]string) {
	t.Helper()
	for name, content := range files {
		path := filepath.Join(root, name)
		err := os.MkdirAll(filepath.Dir(path), 0o700)
		if target, link := strings.CutPrefix(content, "-> "); link {
			err = errors.Join(err, os.Symlink(target, path))
		} else {
			err = errors.Join(err, os.WriteFile(path, []byte(content), 0o600))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

func openDir(t *testing.T, path string) *datadir.Dir {
	t.Helper()
	d, err := datadir.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { d.Close() })
	return d
}

func TestNoRegistryIsFoundedInThePlaceOfAMissingDisk(t *testing.T) {
	for name, c := range map[string]struct {
		file, content string
		refused       bool
	}{
		"fstab":        {"etc/fstab", `UUID=1 ROOT/my\040disk ext4 nofail 0 2`, true},
		"unit":         {"etc/systemd/system/d.mount", "[Mount]\nWhere=ROOT/my disk\n", true},
		"link":         {"my disk", "-> nowhere", true},
		"note":         {"notes/NOTE", "", true},
		"service":      {"var/lib/skerry-mounts/NOTE", "", true},
		"bind":         {"etc/fstab", `ROOT/etc ROOT/my\040disk none bind`, true},
		"metadata":     {"etc/fstab", `UUID=1 ROOT/my\040disk/skerry/meta ext4`, true},
		"comment":      {"etc/fstab", `#UUID=1 ROOT/my\040disk ext4`, false},
		"another disk": {"etc/fstab", "UUID=1 ROOT/my ext4\nproc /proc proc\n/dev/sda1 / ext4\n/f none swap", false},
	} {
		t.Run(name, func(t *testing.T) {
			root := t.TempDir()
			r := strings.NewReplacer("ROOT", root, "NOTE", strings.ReplaceAll(root+"/my disk", "/", "%2F"))
			lay(t, root, map[string]string{r.Replace(c.file): r.Replace(c.content)})
			err := datadir.Mounts{Root: root, Notes: root + "/notes"}.CheckNew(root + "/my disk/skerry")
			if errors.Is(err, datadir.ErrNotMounted) != c.refused {
				t.Errorf("got %v, want refused: %t", err, c.refused)
			}
			if name == "link" {
				return
			}
			lay(t, root, map[string]string{"my disk/skerry/node-id": "hidden"})
			err = datadir.Mounts{Root: root, Notes: root + "/notes"}.CheckStart(root + "/my disk/skerry")
			if errors.Is(err, datadir.ErrNotMounted) != c.refused {
				t.Errorf("with a registry on the bare mount point: got %v, want refused: %t", err, c.refused)
			}
		})
	}
}

func TestACopyFollowsLinks(t *testing.T) {
	root := t.TempDir()
	lay(t, root, map[string]string{
		"link": "-> data", "data/raft/vote": "v", "data/meta": "-> ../ssd", "ssd/CURRENT": "c",
		"data/storage": "-> nowhere", "data/tls/ca.crt": "t", "data/backups/one": "b",
	})
	d, err := datadir.Copy(root+"/link", syscall.EROFS, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	copied := map[string]bool{"raft/vote": true, "meta/CURRENT": true, "tls/ca.crt": true, "backups": false}
	for name, want := range copied {
		if _, err := os.Stat(d.Join(name)); (err == nil) != want {
			t.Errorf("%s: %v, want copied: %t", name, err, want)
		}
	}
}

func TestRenewKeepsTheLinkToTheBlobs(t *testing.T) {
	root := t.TempDir()
	lay(t, root, map[string]string{
		"data/left": "", "data/storage": "-> ../hdd", "hdd/blobs/one": "b", "hdd/lost+found/one": "l",
	})
	if err := openDir(t, root+"/data").Renew(); err != nil {
		t.Fatal(err)
	}
	if left, err := os.ReadDir(root + "/data/storage"); len(left) != 1 || left[0].Name() != "lost+found" {
		t.Errorf("the disk of the blobs has %v, %v", left, err)
	}
}

func TestNothingIsWrittenBelowAnUnmountedDataDirectory(t *testing.T) {
	data := filepath.Join(t.TempDir(), "data")
	d := openDir(t, data)
	if err := errors.Join(os.Rename(data, data+".away"), os.Mkdir(data, 0o700)); err != nil {
		t.Fatal(err)
	}
	if err := d.Write(datadir.Scrub, "x"); err == nil {
		t.Error("a file was written")
	}
}

func TestTheSocketWorksWithALongPath(t *testing.T) {
	data := filepath.Join(t.TempDir(), strings.Repeat("x", 200))
	l, err := openDir(t, data).Listen(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if _, err := os.Stat(filepath.Join(data, datadir.Socket)); err != nil {
		t.Error(err)
	}
	conn, err := datadir.Dial(t.Context(), data)
	if err != nil {
		t.Fatal(err)
	}
	conn.Close()
}

func TestANodeIDFitsIntoACertificate(t *testing.T) {
	for name, c := range map[string]struct {
		files map[string]string
		valid bool
	}{
		"new":          {nil, true},
		"never used":   {map[string]string{"node-id": "Büro.1\n"}, true},
		"known to log": {map[string]string{"node-id": "Büro.1\n", "raft/vote": ""}, false},
	} {
		data := t.TempDir()
		lay(t, data, c.files)
		d := openDir(t, data)
		id, err := d.NodeID("Büro PC" + strings.Repeat("x", 300))
		if err != nil {
			t.Fatal(err)
		}
		if err := d.CheckNodeID(id); (err == nil) != c.valid || err != nil && !strings.Contains(err.Error(), "node-id") {
			t.Errorf("%s: ID %q: %v", name, id, err)
		}
	}
}
