//go:build crash

package corruption

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const blockSize = 4096

// A fileKind is a row of the result. Each file of a data directory has one.
type fileKind string

const (
	database   fileKind = "database"
	checkpoint fileKind = "checkpoint"
	logSegment fileKind = "log"
	logState   fileKind = "log-state" // the vote, the commit index and the list of segments
	spareCopy  fileKind = "spare"
	blobFile   fileKind = "blob"
	otherFile  fileKind = "other" // identities, keys and notes
)

var fileKinds = []fileKind{database, checkpoint, logSegment, logState, spareCopy, blobFile, otherFile}

func kindOf(name string) fileKind {
	dir, _, _ := strings.Cut(name, "/")
	switch {
	case dir == "meta" && filepath.Ext(name) == ".db":
		return database
	case dir == "meta":
		return checkpoint
	case dir == "raft" && filepath.Ext(name) == ".wal":
		return logSegment
	case dir == "raft":
		return logState
	case strings.HasPrefix(dir, "spare"):
		return spareCopy
	case strings.HasPrefix(name, "storage/blobs/"):
		return blobFile
	}
	return otherFile
}

// A faultKind is a way in which a disk fails.
type faultKind string

const (
	flippedBit      faultKind = "bit"
	zeroedBlock     faultKind = "zero"
	staleBlock      faultKind = "stale"
	unreadableBlock faultKind = "eio"
)

// faultKinds has flipped bits twice, because a file has more bits than blocks.
var faultKinds = []faultKind{flippedBit, zeroedBlock, staleBlock, unreadableBlock, flippedBit}

// A fault replaces some bytes of a file.
type fault struct {
	file   string // relative to the data directory
	offset int
	bytes  []byte
}

func (f fault) String() string {
	return fmt.Sprintf("%d bytes at %d of %s", len(f.bytes), f.offset, f.file)
}

// chooseFault returns a fault at a byte that is not zero. A stale block has the content of the earlier state. If the
// block has not changed since then, it has the bytes of a deleted file: here, random ones.
func chooseFault(t *testing.T, random *rand.Rand, now, earlier dirState, in fileKind, kind faultKind) fault {
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(now)), func(name string) bool {
		return kindOf(name) != in || len(now[name].content) == 0
	})
	if len(names) == 0 {
		t.Fatalf("the data directory has no file of the kind %s", in)
	}
	name := names[random.IntN(len(names))]
	file := now[name]
	at := random.IntN(len(file.content))
	for file.content[at] == 0 { // the last byte is not zero
		at = random.IntN(len(file.content))
	}
	if kind == flippedBit {
		return fault{name, at, []byte{file.content[at] ^ 1<<random.IntN(8)}}
	}
	at -= at % blockSize
	block := make([]byte, min(blockSize, int(file.size)-at))
	if kind == staleBlock {
		block = earlier[name].readAt(at, len(block))
		if bytes.Equal(block, file.readAt(at, len(block))) {
			block = randomBytes(random, len(block))
		}
	}
	return fault{name, at, block}
}

// write puts the fault into a data directory.
func (f fault) write(t *testing.T, dir string) {
	file, err := os.OpenFile(filepath.Join(dir, f.file), os.O_WRONLY, 0)
	must(t, err)
	_, err = file.WriteAt(f.bytes, int64(f.offset))
	must(t, err)
	must(t, file.Close())
}

func randomBytes(random *rand.Rand, n int) []byte {
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(1 + random.IntN(255))
	}
	return b
}
