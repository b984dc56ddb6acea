package release

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/oci/layer"
	"skerry.dev/skerry/appliance/plain"
)

// Limits of graph data. In 2026, the vendor's data have 1800 files with 1.2 MB, which are 100 KB in an archive.
const (
	// DataBytesMax limits the files of graph data together. Callers also use it as the limit of the packed archive.
	DataBytesMax     = 16 << 20
	dataFileBytesMax = 1 << 20
	dataFilesMax     = 20_000
	// unpackedBytesMax limits an archive with its other files. A layer of an image may have a whole system.
	unpackedBytesMax = 512 << 20
)

// ErrNoData is the error for an archive or a directory without graph data.
var ErrNoData = errors.New("it has no graph data: expected the folders channels and blocked-edges")

// dataFiles collects the files that may be graph data.
type dataFiles struct {
	texts map[string][]byte
	times map[string]time.Time
	bytes int
}

func newDataFiles() *dataFiles {
	return &dataFiles{texts: map[string][]byte{}, times: map[string]time.Time{}}
}

// ReadData reads graph data from a tar archive, which may be compressed. The data may lie in a folder, as in
// a layer of a graph image. It returns [ErrNoData] if the archive has none, and [plain.ErrLimit] if it is too large.
func ReadData(r io.Reader) (*Data, error) {
	archive, err := layer.Decompress(r)
	if err != nil {
		return nil, fmt.Errorf("read the archive of graph data: %w", err)
	}
	defer archive.Close()
	unpacked := &io.LimitedReader{R: archive, N: unpackedBytesMax}
	files := newDataFiles()
	err = files.addArchive(unpacked)
	if err == nil {
		_, err = io.Copy(io.Discard, unpacked) // the checksum is at the end
	}
	switch {
	case unpacked.N == 0:
		return nil, plain.Limitf("the unpacked archive of graph data is over the limit of %s", plain.Bytes(unpackedBytesMax))
	case err != nil:
		return nil, fmt.Errorf("read the archive of graph data: %w", err)
	}
	return files.parse()
}

func (f *dataFiles) addArchive(archive io.Reader) error {
	for e, err := range layer.Entries(archive, layer.Options{NoWhiteouts: true}) {
		if err != nil {
			return err
		}
		switch _, inner := splitData(e.Name); {
		case inner == "" || e.Kind == layer.Dir:
		case e.Kind == layer.File:
			if err := f.add(e.Name, e.Header.ModTime, e.Content); err != nil {
				return err
			}
		case path.Dir(inner) == blockedDir:
			return fmt.Errorf("%.200s is a link: pack the files themselves, with tar --dereference --hard-dereference", e.Name)
		}
	}
	return nil
}

// ReadDataDir reads graph data from a directory, such as a clone of the vendor's repository. It returns the errors of
// [ReadData].
func ReadDataDir(dir fs.FS) (*Data, error) {
	files := newDataFiles()
	names := []string{versionFile, rawFile}
	for _, folder := range []string{channelsDir, blockedDir} {
		entries, err := fs.ReadDir(dir, folder)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		for _, e := range entries {
			names = append(names, folder+"/"+e.Name())
		}
	}
	for _, name := range names {
		if _, inner := splitData(name); inner != name {
			continue
		}
		err := files.addFile(dir, name)
		if optional := name == versionFile || name == rawFile; err != nil && (!optional || !errors.Is(err, fs.ErrNotExist)) {
			return nil, err
		}
	}
	return files.parse()
}

func (f *dataFiles) addFile(dir fs.FS, name string) error {
	info, err := fs.Stat(dir, name)
	if err != nil {
		return err
	}
	if !info.Mode().IsRegular() { // a pipe would block
		return fmt.Errorf("%s is not a regular file: remove it from the graph data", name)
	}
	file, err := dir.Open(name)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }() // it was only read
	return f.add(name, info.ModTime(), file)
}

// splitData returns the folder that has the graph data to which a file belongs, and the name of the file in them. The
// name is empty for other files.
func splitData(name string) (root, inner string) {
	base := path.Base(name)
	folder := path.Base(path.Dir(name))
	switch ext := path.Ext(base); {
	case strings.HasPrefix(base, "."): // macOS adds such files
	case (folder == channelsDir || folder == blockedDir) && (ext == ".yaml" || ext == ".yml"), folder+"/"+base == rawFile:
		inner = folder + "/" + base
	case base == versionFile:
		inner = base
	}
	return strings.TrimSuffix(name, inner), inner
}

func (f *dataFiles) add(name string, changed time.Time, r io.Reader) error {
	text, err := plain.ReadAll(r, fmt.Sprintf("%.200s", name), dataFileBytesMax)
	if err != nil {
		return err
	}
	if f.bytes += len(name) + len(text); f.bytes > DataBytesMax || len(f.texts) == dataFilesMax {
		return plain.Limitf("the graph data are over the limit of %d files or %s", dataFilesMax, plain.Bytes(DataBytesMax))
	}
	f.texts[name], f.times[name] = text, changed
	return nil
}

// parse parses the files in the folder that has channels.
func (f *dataFiles) parse() (*Data, error) {
	roots := map[string]bool{}
	for name := range f.texts {
		if root, inner := splitData(name); path.Dir(inner) == channelsDir {
			roots[root] = true
		}
	}
	folders := slices.Sorted(maps.Keys(roots))
	if len(folders) == 0 {
		return nil, ErrNoData
	}
	if len(folders) > 1 {
		return nil, fmt.Errorf("it has graph data in /%.200s and in /%.200s: keep only one of them", folders[0], folders[1])
	}
	files := map[string][]byte{}
	var newest time.Time
	for name, text := range f.texts {
		if root, inner := splitData(name); root == folders[0] {
			files[inner] = text
			if f.times[name].After(newest) {
				newest = f.times[name]
			}
		}
	}
	return parseData(files, newest)
}

// Archive returns the data as a tar archive with gzip, in the layout of the vendor's archive. The same data always give
// the same bytes.
func (d *Data) Archive() []byte {
	var packed bytes.Buffer
	z := gzip.NewWriter(&packed)
	archive := tar.NewWriter(z)
	// The writes cannot fail, because they go to memory and the sizes are right.
	for _, folder := range []string{blockedDir, channelsDir, path.Dir(rawFile)} {
		_ = archive.WriteHeader(&tar.Header{Typeflag: tar.TypeDir, Name: folder + "/", Mode: 0o755, ModTime: d.Time})
	}
	for _, name := range slices.Sorted(maps.Keys(d.files)) {
		_ = archive.WriteHeader(&tar.Header{Name: name, Size: int64(len(d.files[name])), Mode: 0o644, ModTime: d.Time})
		_, _ = archive.Write(d.files[name])
	}
	_, _ = archive.Close(), z.Close()
	return packed.Bytes()
}
