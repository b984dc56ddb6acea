package sockets

import (
	"errors"
	"net"
)

// Duplicate implements [Network]. Only a server needs it.
func (system) Duplicate(net.Listener) (net.Listener, error) { return nil, errors.ErrUnsupported }
