package meta

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"

	"go.etcd.io/bbolt"
)

// A logPosition is the last log entry that the state includes.
type logPosition struct {
	index    uint64
	position []byte // immutable once stored in a logPosition
}

// The bucket "engine" has the key "mark", with this value: version u8, applied index u64 big endian, position.
const markVersion = 1

var (
	engineBucket = []byte("engine") //nolint:gochecknoglobals // a constant that Go cannot express
	markKey      = []byte("mark")   //nolint:gochecknoglobals // the same
)

var errNoEngine = errors.New("not a database of this program: the engine bucket is missing")

func putLogPosition(tx *bbolt.Tx, m logPosition) error {
	v := append(binary.BigEndian.AppendUint64([]byte{markVersion}, m.index), m.position...)
	return tx.Bucket(engineBucket).Put(markKey, v)
}

func getLogPosition(tx *bbolt.Tx) (m logPosition, err error) {
	b := tx.Bucket(engineBucket)
	if b == nil {
		return m, errNoEngine
	}
	m, err = decodeLogPosition(b.Get(markKey))
	m.position = bytes.Clone(m.position)
	return m, err
}

// decodeLogPosition returns a position that shares the memory of v.
func decodeLogPosition(v []byte) (m logPosition, err error) {
	if len(v) < 9 || v[0] != markVersion {
		return m, fmt.Errorf("the log position %x has an unknown version", v)
	}
	m.index = binary.BigEndian.Uint64(v[1:])
	if len(v) > 9 {
		m.position = v[9:]
	}
	return m, nil
}
