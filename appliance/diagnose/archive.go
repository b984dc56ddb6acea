package diagnose

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"path"
	"strings"
	"time"
)

// unpackedMax limits what one node can add to an archive, in bytes.
const unpackedMax = 256 << 20

// An archiveFile is one file of an archive.
type archiveFile struct {
	name string
	text []byte
}

// pack returns a tar.gz of the files.
func pack(files []archiveFile, at time.Time) ([]byte, error) {
	var b bytes.Buffer
	zip := gzip.NewWriter(&b)
	out := tar.NewWriter(zip)
	for _, f := range files {
		head := tar.Header{Name: f.name, Mode: 0o600, Size: int64(len(f.text)), ModTime: at, Typeflag: tar.TypeReg}
		if err := out.WriteHeader(&head); err != nil {
			return nil, fmt.Errorf("pack %s: %w", f.name, err)
		}
		if _, err := out.Write(f.text); err != nil {
			return nil, fmt.Errorf("pack %s: %w", f.name, err)
		}
	}
	if err := errors.Join(out.Close(), zip.Close()); err != nil {
		return nil, err
	}
	return b.Bytes(), nil
}

// unpack returns the files of a tar.gz.
func unpack(archive []byte) (files []archiveFile, err error) {
	zip, err := gzip.NewReader(bytes.NewReader(archive))
	if err != nil {
		return nil, fmt.Errorf("read archive: %w", err)
	}
	in := tar.NewReader(io.LimitReader(zip, unpackedMax))
	for {
		head, err := in.Next()
		if errors.Is(err, io.EOF) {
			return files, nil
		}
		if err != nil {
			return nil, fmt.Errorf("read archive: %w", err)
		}
		text, err := io.ReadAll(in)
		if err != nil {
			return nil, fmt.Errorf("read archive: %w", err)
		}
		files = append(files, archiveFile{head.Name, text})
	}
}

// Problems returns what an archive lacks: a line for each node that did not answer, and for each file that could not be
// made.
func Problems(archive []byte) (lines []string, err error) {
	files, err := unpack(archive)
	if err != nil {
		return nil, err
	}
	for _, f := range files {
		if path.Base(f.name) != problemsFile {
			continue
		}
		for line := range strings.Lines(string(f.text)) {
			lines = append(lines, path.Base(path.Dir(f.name))+": "+strings.TrimSpace(line))
		}
	}
	return lines, nil
}
