package tls

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"fmt"
	"net"
	"slices"
	"sync"
)

// The nodes of an idle cluster exchange the same few heartbeats for ever. So each write to a connection of
// [ProtocolRaft] is one of two frames:
//
//	slot                     one byte below dedupSlots: the same data as the remembered write in that slot
//	dedupSlots, size, data   new data, with its size as a big-endian uint64
//
// Both ends remember new data of up to dedupMax bytes, and use the slots in turn.
const (
	dedupSlots  = 4
	dedupMax    = 1024
	dedupHeader = 1 + 8
	// dedupJoined is how much data is copied behind the header, so that both share a TLS record.
	dedupJoined = 16<<10 - dedupHeader
)

// featureDedup is an organizational unit in the certificates of all nodes. A node of 1.11.0 uses the frames only if it
// finds this unit. Remove in 1.13.0.
const featureDedup = "raft-dedup"

// withDedup returns c with frames if the protocol uses them.
func withDedup(c net.Conn, protocol string) net.Conn {
	if protocol != ProtocolRaft {
		return c
	}
	return &dedupConn{Conn: c, in: bufio.NewReaderSize(c, dedupHeader+dedupMax)}
}

// recentWrites are the last small writes in one direction.
type recentWrites struct {
	slots [dedupSlots][]byte
	next  int
}

// add replaces the oldest write by a copy of data, and returns the copy.
func (r *recentWrites) add(data []byte) []byte {
	slot := &r.slots[r.next]
	*slot = append((*slot)[:0], data...)
	r.next = (r.next + 1) % dedupSlots
	return *slot
}

// A dedupConn sends one byte instead of a repeated write. As with TLS, it is unusable after a failed write.
type dedupConn struct {
	net.Conn

	writing sync.Mutex // guards the next two
	sent    recentWrites
	frame   []byte

	reading  sync.Mutex // guards the rest
	in       *bufio.Reader
	received recentWrites
	small    []byte // the unread part of a remembered write
	large    uint64 // the number of unread bytes of another write
}

// Write implements net.Conn.
func (c *dedupConn) Write(b []byte) (int, error) {
	if len(b) == 0 {
		return 0, nil
	}
	c.writing.Lock()
	defer c.writing.Unlock()
	joined := min(len(b), dedupJoined)
	if slot := slices.IndexFunc(c.sent.slots[:], func(s []byte) bool { return bytes.Equal(s, b) }); slot >= 0 {
		c.frame = append(c.frame[:0], byte(slot))
	} else {
		c.frame = binary.BigEndian.AppendUint64(append(c.frame[:0], dedupSlots), uint64(len(b)))
		c.frame = append(c.frame, b[:joined]...)
		if len(b) <= dedupMax {
			c.sent.add(b)
		}
	}
	if _, err := c.Conn.Write(c.frame); err != nil {
		return 0, err
	}
	if joined == len(b) {
		return joined, nil
	}
	n, err := c.Conn.Write(b[joined:])
	return joined + n, err
}

// Read implements net.Conn.
func (c *dedupConn) Read(b []byte) (int, error) {
	c.reading.Lock()
	defer c.reading.Unlock()
	for len(c.small) == 0 && c.large == 0 {
		if err := c.nextFrameLocked(); err != nil {
			return 0, err
		}
	}
	if c.large == 0 {
		n := copy(b, c.small)
		c.small = c.small[n:]
		return n, nil
	}
	n, err := c.in.Read(b[:min(uint64(len(b)), c.large)])
	c.large -= uint64(len(b[:n]))
	return n, err
}

// nextFrameLocked sets small or large. It consumes nothing if it fails, so a read can be repeated after a timeout.
func (c *dedupConn) nextFrameLocked() error {
	frame, err := c.in.Peek(1)
	if err != nil {
		return err
	}
	switch kind := frame[0]; {
	case kind < dedupSlots && len(c.received.slots[kind]) > 0:
		c.small = c.received.slots[kind]
	case kind == dedupSlots:
		if frame, err = c.peekDataLocked(); err != nil {
			return err
		}
	default:
		return fmt.Errorf("invalid frame %d; %w", kind, ErrProtocol)
	}
	_, err = c.in.Discard(len(frame))
	return err
}

// peekDataLocked sets small or large from a frame with new data, and returns the part of the frame that it has used.
func (c *dedupConn) peekDataLocked() ([]byte, error) {
	header, err := c.in.Peek(dedupHeader)
	if err != nil {
		return nil, err
	}
	size := binary.BigEndian.Uint64(header[1:])
	if size > dedupMax {
		c.large = size
		return header, nil
	}
	frame, err := c.in.Peek(dedupHeader + int(size))
	if err != nil {
		return nil, err
	}
	c.small = c.received.add(frame[dedupHeader:])
	return frame, nil
}
