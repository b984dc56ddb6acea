//go:build !linux

package meta

import "os"

// extend does nothing, because this system cannot allocate blocks. A full disk is noticed at the write.
func extend(*os.File, int64, int64) (bool, error) { return false, nil }

// returnPages does nothing. The system takes the pages back when it needs memory.
func (*dbHandle) returnPages() {}
