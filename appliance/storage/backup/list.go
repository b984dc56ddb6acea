package backup

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/opencontainers/go-digest"
)

// A blobList has the sizes of blobs. As text, it has a line with the digest and the size of each blob.
type blobList map[digest.Digest]int64

// errList is returned for text that is not a blobList.
var errList = errors.New("expected a line with digest and size for each blob")

// parseList reads the text of a list.
func parseList(text io.Reader) (blobList, error) {
	l := blobList{}
	return l, readList(text, func(d digest.Digest, size int64) error {
		l[d] = size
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

// has reports whether l has the blob with this size.
func (l blobList) has(d digest.Digest, size int64) bool {
	have, ok := l[d]
	return ok && have == size
}

// lacks returns the blobs of want that l does not have.
func (l blobList) lacks(want blobList) (missing []digest.Digest) {
	for d, size := range want {
		if !l.has(d, size) {
			missing = append(missing, d)
		}
	}
	return missing
}
