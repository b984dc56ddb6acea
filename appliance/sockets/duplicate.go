package sockets

import (
	"cmp"
	"errors"
	"net"
	"os"
	"syscall"

	"skerry.dev/skerry/appliance/unix"
)

// Duplicate implements [Network]. It avoids the method File of l, because [net.FileListener] makes such a file blocking
// for a moment, and so l too.
func (system) Duplicate(l net.Listener) (net.Listener, error) {
	socket, ok := l.(syscall.Conn)
	if !ok {
		return nil, errors.New("the listener has no file descriptor")
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return nil, err
	}

	var duplicate int
	var duplicateErr error
	err = raw.Control(func(fd uintptr) { duplicate, duplicateErr = unix.FcntlInt(fd, unix.F_DUPFD_CLOEXEC, 0) })
	if err := cmp.Or(err, duplicateErr); err != nil {
		return nil, err
	}

	file := os.NewFile(uintptr(duplicate), l.Addr().String())
	defer file.Close() // the new listener has its own descriptor
	return net.FileListener(file)
}
