package skerry

import (
	"os"
	"strings"
)

// InMemory reports whether a path is in the directory where make test keeps temporary files, if there is room.
func InMemory(path string) bool { return strings.HasPrefix(path, "/dev/shm/") }

// UseDisk moves the temporary files of this process back to the disk. Call it in TestMain of a package of make unit
// that starts servers as processes, because each server allocates 320 MiB for its log and its reserve.
func UseDisk() {
	if InMemory(os.TempDir()) {
		_ = os.Unsetenv("TMPDIR") // never fails on Linux
	}
}
