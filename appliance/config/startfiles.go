package config

import (
	"crypto/sha256"
	"os"

	"skerry.dev/skerry/appliance/config/setting"
	"skerry.dev/skerry/appliance/plain"
)

// StartFiles are the files in the settings that only a start reads, with checksums of their content.
type StartFiles []startFile

type startFile struct {
	key, path string
	sum       [sha256.Size]byte
}

// StartFiles reads these files, for [StartFiles.Changed].
func (c Config) StartFiles() (files StartFiles) {
	for _, f := range []startFile{
		{key: "storage-key-file", path: c.Storage.KeyFile},
		{key: "storage-ca-file", path: c.Storage.CAFile},
		{key: "kubeconfig", path: c.Kubeconfig},
	} {
		if f.path != "" && Rereadable(f.path) {
			f.sum = sumFile(f.path)
			files = append(files, f)
		}
	}
	return files
}

// Changed returns the files that have changed. A restart is needed for them.
func (files StartFiles) Changed() (changes []setting.Change) {
	for _, f := range files {
		if sumFile(f.path) != f.sum {
			changes = append(changes, setting.Change{
				Key: f.key, From: f.path, To: f.path + " (changed)",
			})
		}
	}
	return changes
}

// Rereadable reports false for a pipe or a device, which give their content only once.
func Rereadable(path string) bool {
	info, err := os.Stat(path)
	return err != nil || info.Mode().IsRegular()
}

func sumFile(path string) [sha256.Size]byte {
	content, _ := plain.ReadFile(path) // an unreadable file counts as empty, which no valid file is
	return sha256.Sum256(content)
}
