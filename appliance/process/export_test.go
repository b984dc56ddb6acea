package process

import "io/fs"

// FreeMemory returns the free memory of a machine with these files.
func FreeMemory(root fs.FS) int64 { return freeMemory(root) }
