package backup

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/opencontainers/go-digest"
)

// errList is returned for text that is not a blobList.
var errList = errors.New("expected a line with digest and size for each blob")

// parseList reads the text of a list.
func parseList(text io.Reader) (*blobList, error) {
	l := new(blobList)
	return l, readList(text, func(d digest.Digest, size int64) error {
		l.set(d, size)
		return nil
	})
}

// readList calls visit for each line of a list.
func readList(text io.Reader, visit func(d digest.Digest, size int64) error) error {
	lines := bufio.NewScanner(text)
	for lines.Scan() {
		name, number, _ := strings.Cut(lines.Text(), " ")
		size, err := strconv.ParseInt(number, 10, 64)
		if err != nil || size < 0 || digest.Digest(name).Validate() != nil {
			return errors.Join(lines.Err(), fmt.Errorf("%w, got %.100q", errList, lines.Text()))
		}
		if err := visit(digest.Digest(name), size); err != nil {
			return err
		}
	}
	if errors.Is(lines.Err(), bufio.ErrTooLong) {
		return errList
	}
	return lines.Err()
}

// appendLine appends the line of a blob to the text of a list.
func appendLine(text []byte, d digest.Digest, size int64) []byte {
	return fmt.Appendf(text, "%s %d\n", d, size)
}

// A listReader produces the text of a list, shard by shard.
type listReader struct {
	list  *blobList // nil after the last shard, so that the memory is freed
	shard int
	lines bytes.Buffer
}

// text returns a line with the digest and the size of each blob. l must not change while the text is read.
func (l *blobList) text() io.Reader { return &listReader{list: l} }

// Read implements [io.Reader].
func (r *listReader) Read(b []byte) (int, error) {
	for ; r.lines.Len() < len(b) && r.shard < listShards; r.shard++ {
		for _, e := range r.list.shards[r.shard] {
			r.lines.Write(appendLine(r.lines.AvailableBuffer(), e.digest(), e.size))
		}
	}

	if r.shard == listShards && r.list != nil {
		for _, d := range slices.Sorted(maps.Keys(r.list.others)) {
			r.lines.Write(appendLine(r.lines.AvailableBuffer(), d, r.list.others[d]))
		}
		r.list = nil
	}
	return r.lines.Read(b)
}
