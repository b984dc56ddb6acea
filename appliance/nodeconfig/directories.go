package nodeconfig

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/blobstore/durable"
)

// makeDirectory creates a directory that the runtimes of all users can read. The umask applies only to the records,
// which can have copies of private files, and to K3s and RKE2, whose registries.yaml can get passwords.
func makeDirectory(dir string) error {
	public := dir
	for _, private := range []string{records, daemonRecords, "/etc/rancher"} {
		if root, _, isRecord := strings.Cut(dir, private+"/"); isRecord {
			public = root + filepath.Dir(private)
			break // the path of a record can contain /etc/rancher
		}
	}

	if err := durable.MkdirPublic(public); err != nil {
		return err
	}
	return durable.MkdirAll(dir, 0o755)
}

// HiddenDirectories returns a warning about the directories below root that hide one of the files from other users, or
// "". root is "" for /.
func HiddenDirectories(root string, files ...string) string {
	const list, enter = 0o004, 0o001
	root = filepath.Join("/", root)

	var hidden []string
	for _, file := range files {
		needed := os.FileMode(list | enter) // clients list the directory of a file
		for dir := filepath.Dir(file); len(dir) > len(root); dir, needed = filepath.Dir(dir), enter {
			if info, err := os.Stat(dir); err == nil && info.Mode()&needed != needed {
				hidden = append(hidden, dir)
			}
		}
	}
	if len(hidden) == 0 {
		return ""
	}

	slices.Sort(hidden)
	return fmt.Sprintf("other users cannot read %s, so their clients miss the files in it; "+
		"to allow that, give any private key in it the mode 600, and run\n  %s",
		hidden[0], plain.Command(append([]string{"chmod", "o+rx"}, slices.Compact(hidden)...)...))
}
