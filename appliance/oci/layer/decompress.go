package layer

import (
	"bufio"
	"compress/bzip2"
	"errors"
	"io"
	"strings"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
	"github.com/ulikunitz/xz"
)

// windowMax limits the window of a compressed file, in bytes, because the window is held in memory.
const windowMax = 128 << 20

// bufferBytes is the size of one read from the source.
const bufferBytes = 1 << 20

// Compression returns the compression format of a file, given its first bytes: gzip, zstd, xz, bzip2, or "" for none.
func Compression(head []byte) string {
	for magic, name := range map[string]string{
		"\x1f\x8b": "gzip", "\x28\xb5\x2f\xfd": "zstd", "\xfd7zXZ\x00": "xz", "BZh": "bzip2",
		"\x50\x2a\x4d\x18": "zstd", // a skippable frame, with which pzstd begins
	} {
		if strings.HasPrefix(string(head), magic) {
			return name
		}
	}
	return ""
}

// Decompress returns a reader for the content of r, which may be plain or compressed with gzip, zstd, xz or bzip2. It
// detects the format from the first bytes, because file names and media types are unreliable. The caller must close
// both the result and r.
func Decompress(r io.Reader) (io.ReadCloser, error) {
	b := bufio.NewReaderSize(r, bufferBytes)
	magic, err := b.Peek(6)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	switch Compression(magic) {
	case "gzip":
		return gzip.NewReader(b)
	case "zstd":
		d, err := zstd.NewReader(b, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(windowMax))
		if err != nil {
			return nil, err
		}
		return d.IOReadCloser(), nil
	case "xz":
		x, err := xz.ReaderConfig{DictCap: windowMax}.NewReader(b)
		if err != nil {
			return nil, err
		}
		return io.NopCloser(x), nil
	case "bzip2":
		return io.NopCloser(bzip2.NewReader(b)), nil
	}
	return io.NopCloser(b), nil
}
