//go:build !linux

package meta

import (
	"io"
	"os"
)

// uncached returns f, because this system has no O_DIRECT.
func uncached(f *os.File) (r io.ReaderAt, done func()) { return f, func() {} }
