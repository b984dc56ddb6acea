package meta

import (
	"errors"
	"os"
	"syscall"
)

// extend allocates blocks with fallocate; see extender.
func extend(f *os.File, from, to int64) (bool, error) {
	for {
		err := syscall.Fallocate(int(f.Fd()), 0, from, to-from)
		switch {
		case err == nil:
			return true, nil
		case errors.Is(err, syscall.EINTR):
			continue
		case errors.Is(err, syscall.EOPNOTSUPP) || errors.Is(err, syscall.ENOSYS):
			return false, nil
		default:
			return false, os.NewSyscallError("fallocate", err)
		}
	}
}

// returnPages unmaps the pages of the file that were read. The system keeps them in its cache, and maps them again when
// they are used. Otherwise, a read of the whole database would count as memory of this process. The caller must have a
// transaction, so that nothing else gets the addresses meanwhile.
func (h *dbHandle) returnPages() {
	info, err := h.file.Stat()
	if err != nil {
		return
	}
	_, _, _ = syscall.Syscall(syscall.SYS_MADVISE, h.bolt.Info().Data, uintptr(info.Size()), syscall.MADV_DONTNEED)
}
