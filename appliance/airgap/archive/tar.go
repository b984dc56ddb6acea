package archive

import (
	"archive/tar"
	"bufio"
	"errors"
	"io"
	"path"
	"strings"

	"skerry.dev/skerry/appliance/oci/layer"
)

const (
	// linkBytesMax is the size below which a file is kept in memory, whatever it contains. A registry's links are such
	// files.
	linkBytesMax = 512
	// headBytes is how many bytes are read to identify a file.
	headBytes = 4096
)

// unpack adds the files of a tar archive, which may be in several pieces.
func (t *tree) unpack(parts []*file, turns *streamSlots) error {
	outer, size := parts[0].from.outer(), int64(0)
	for _, f := range parts {
		size += f.size
	}
	in, err := outer.inner(size)
	if err != nil {
		return err
	}
	_, streamed := parts[0].from.(*stream)
	var head []byte
	if !streamed {
		if head, err = parts[0].head(); err != nil {
			return explain(err, parts)
		}
		streamed = layer.Compression(head) != ""
	}
	before := t.taken
	switch {
	case outer.level > 0:
		t.room = before + in.left.memory
		defer func() { in.left.memory -= t.taken - before }()
	case streamed:
		t.room = min(before+roomFor(size), keptBytesMax)
	}
	defer func() { t.room = keptBytesMax }() // for the other files of the tree
	if streamed {
		return explain(t.indexCompressed(&stream{nesting: in, parts: parts, slot: &turns[outer.level]}), parts)
	}
	if err := readable(head); err != nil {
		return err
	}
	return explain(t.index(newVolume(parts, in)), parts)
}

// index adds the files of an uncompressed archive.
func (t *tree) index(v *volume) error {
	r := v.openAll()
	defer r.Close()
	s := newBufferedSeeker(r)
	return t.each(tar.NewReader(s), func(head *tar.Header, content io.Reader) (err error) {
		// The reader has read the header of this file and nothing more, so s.at is where the content begins.
		one := &file{name: layer.Clean(head.Name), size: head.Size, mtime: head.ModTime.Unix(), offset: s.at, from: v}
		one.used = sparse(head)
		if path.Base(one.name) == "link" && roleOf(one.name) == useful && one.size < linkBytesMax {
			one.cached = &cachedContent{} // a registry has many links, so read them now
			text := make([]byte, one.size)
			if _, err = io.ReadFull(content, text); err != nil {
				return err
			}
			one.cached.text = text
		}
		return t.add(one)
	})
}

// each calls regular for each regular file in an archive, and records links.
func (t *tree) each(r *tar.Reader, regular func(*tar.Header, io.Reader) error) error {
	for {
		head, err := r.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		name := layer.Clean(head.Name)
		switch head.Typeflag {
		case tar.TypeReg:
			err = regular(head, r)
		case tar.TypeLink:
			err = t.link(name, layer.Clean(head.Linkname))
		case tar.TypeSymlink:
			err = t.link(name, layer.Clean(path.Join(path.Dir(name), head.Linkname)))
		}
		if err != nil {
			return err
		}
	}
}

// indexCompressed reads a compressed archive to its end. It keeps the files that are needed to determine its contents.
func (t *tree) indexCompressed(s *stream) error {
	if err := s.rewind(); err != nil {
		return err
	}
	head, err := s.plain.Peek(headBytes)
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	if err := readable(head); err != nil {
		return err
	}
	buffer := bufio.NewReaderSize(nil, headBytes)
	return t.each(s.tar, func(head *tar.Header, content io.Reader) error {
		one := &file{
			name: layer.Clean(head.Name), size: head.Size, mtime: head.ModTime.Unix(), offset: s.count, from: s,
			cached: &cachedContent{}, used: sparse(head),
		}
		s.count++
		if err := t.add(one); err != nil || t.files[one.name] != one {
			return err
		}
		buffer.Reset(content)
		return t.cacheIfNeeded(one, buffer, head)
	})
}

// cacheIfNeeded keeps a file if it may be needed to determine the contents of the archive. Manifests and lists are
// JSON.
func (t *tree) cacheIfNeeded(f *file, r *bufio.Reader, head *tar.Header) (err error) {
	magic, _ := r.Peek(headBytes) // the file may be shorter
	f.detected = fileTypeOf(magic)
	switch {
	case layerType(magic) != "" && !sparse(head):
		f.cached.packed, err = compressedLayerOf(f.name, r)
	case f.size > documentMax(f.name):
	case f.size < linkBytesMax || mirrorDocument(f.name) || len(magic) > 0 && strings.IndexByte("{[", magic[0]) >= 0:
		if err := t.chargeMemory(int(f.size), f.name); err != nil {
			return err
		}
		f.cached.text = make([]byte, f.size)
		_, err = io.ReadFull(r, f.cached.text)
	}
	return err
}

// sparse reports whether a file has holes. Holes take no space in the archive, so a tiny archive could take forever to
// read.
func sparse(head *tar.Header) bool {
	return head.PAXRecords["GNU.sparse.size"] != "" || head.PAXRecords["GNU.sparse.realsize"] != ""
}
