package layer_test

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"hash/crc32"
	"io"
	"slices"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/oci/layer"
)

// hugeWindows returns the beginnings of files whose decoders would take 1 GiB or more.
func hugeWindows() [][]byte {
	summed := func(text string) []byte {
		return binary.LittleEndian.AppendUint32([]byte(text), crc32.ChecksumIEEE([]byte(text)))
	}
	return [][]byte{
		slices.Concat([]byte("\xfd7zXZ\x00"), summed("\x00\x01"), summed("\x02\x00\x21\x01\x24\x00\x00\x00"), []byte{0}),
		[]byte("\x28\xb5\x2f\xfd\x00\xa0\x01\x00\x00"),
	}
}

func TestHugeWindowsAreRefused(t *testing.T) {
	for _, text := range hugeWindows() {
		r, err := layer.Decompress(bytes.NewReader(text))
		if err == nil {
			_, err = io.ReadAll(r)
		}
		if err == nil || !strings.Contains(err.Error(), "exceed") {
			t.Errorf("%s: %v", layer.Compression(text), err)
		}
	}
}

// Decompress returns uncompressed input unchanged.
func FuzzDecompress(f *testing.F) {
	var b bytes.Buffer
	if err := gzip.NewWriter(&b).Close(); err != nil {
		f.Fatal(err)
	}
	for _, text := range append(hugeWindows(), b.Bytes(), []byte("BZh9"), []byte("plain")) {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		r, err := layer.Decompress(bytes.NewReader(text))
		if err != nil {
			return
		}
		defer r.Close()
		got, _ := io.ReadAll(io.LimitReader(r, int64(len(text))+1<<20))
		if layer.Compression(text) == "" && !bytes.Equal(got, text) {
			t.Errorf("%q became %q", text, got)
		}
	})
}

func TestZstdMayBeginWithASkippableFrame(t *testing.T) {
	const skippable, frame = "\x50\x2a\x4d\x18\x00\x00\x00\x00", "\x28\xb5\x2f\xfd\x20\x02\x11\x00\x00hi"
	r, err := layer.Decompress(bytes.NewBufferString(skippable + frame))
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	if got, err := io.ReadAll(r); err != nil || string(got) != "hi" {
		t.Errorf("got %q, %v", got, err)
	}
}
