package archive

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"

	"skerry.dev/skerry/appliance/plain"
)

// These limits keep a small archive from causing a large use of memory or time.
const (
	// roomMin and roomFactor limit the memory for the names and the JSON of a compressed archive. The limit is roomMin,
	// plus roomFactor times the size of the archive. Real archives consist mostly of layers, which are not kept in memory.
	roomMin    = 32 << 20
	roomFactor = 20
	// imagesMax limits the images in a list. listEntriesMax limits its JSON fields and items, at all levels.
	imagesMax      = 100_000
	listEntriesMax = 10 * imagesMax
	// againBytesMax limits the bytes of files that are read more than once, because lists or links name them again.
	againBytesMax = 64 << 20
	// flawsNamed is how many flaws an error names.
	flawsNamed = 100
	// foldersMax is how many levels of directories are searched.
	foldersMax = 16
	// nestingMax is how many archives may be around an image. archivesMax limits all archives in one file on the disk.
	nestingMax  = 4
	archivesMax = 10_000
	// unpackedMin and unpackedFactor limit the bytes that these archives may unpack to, because the ratios of nested
	// compressions multiply. The limit is unpackedMin, plus unpackedFactor times the size of the file.
	unpackedMin    = 256 << 20
	unpackedFactor = 1000
)

// roomFor returns how much memory the names and the JSON of a compressed archive may take.
func roomFor(size int64) int { return int(min(roomMin+roomFactor*size, keptBytesMax)) }

// A nesting describes how deep files are in archives. The zero value is a directory on the disk.
type nesting struct {
	level int     // how many archives are around the files
	left  *budget // shared by all archives in one file on the disk
}

// A budget holds the resources that are left for the archives in one file on the disk.
type budget struct {
	memory, archives int
	unpacked         int64
}

// outer implements fileSource.
func (n nesting) outer() nesting { return n }

// inner returns the nesting of the files in an archive, which has size bytes and lies at n.
func (n nesting) inner(size int64) (nesting, error) {
	switch n.level {
	case 0:
		n.left = &budget{memory: roomFor(size), archives: archivesMax, unpacked: unpackedMin + unpackedFactor*size}
	case nestingMax:
		return n, plain.Limitf("archives are nested deeper than the limit of %d levels: %s", nestingMax, unpackFirst)
	}
	n.level++
	return n, nil
}

// unpackFirst is the remedy for each limit of archives in archives.
const unpackFirst = "unpack the outer archive, and load the directory"

// chargeArchive counts an archive that lies at n. It returns an error if there are too many.
func (n nesting) chargeArchive() error {
	if n.level == 0 {
		return nil
	}
	if n.left.archives--; n.left.archives < 0 {
		return plain.Limitf("there are more archives in one file than the limit of %d: %s", archivesMax, unpackFirst)
	}
	return nil
}

// chargeBytes counts unpacked bytes. It returns an error if there are too many.
func (n nesting) chargeBytes(bytes int64) error {
	if n.left.unpacked -= bytes; n.left.unpacked < 0 {
		return plain.Limitf("the archives in one file unpack to more than the limit of %d times its size: %s",
			unpackedFactor, unpackFirst)
	}
	return nil
}

// A notImageListError means that a file has the name of a list of images, but lists none.
type notImageListError struct{ error }

// An imageList is a list whose items are counted before memory is allocated for them.
type imageList[T any] []T

// UnmarshalJSON implements [json.Unmarshaler].
func (l *imageList[T]) UnmarshalJSON(text []byte) error {
	var items []struct{}
	if err := json.Unmarshal(text, &items); err != nil {
		return err
	}
	if len(items) > imagesMax {
		return plain.Limitf("the list is over the limit of %d images: save fewer images at a time", imagesMax)
	}
	return json.Unmarshal(text, (*[]T)(l))
}

// decodeList decodes a file with an [imageList]. It estimates the number of entries by counting commas, including the
// rare commas in strings. Outline is the type of v without its fields. A file that does not fit it belongs to another
// program, and a file that fits only the outline is damaged.
func decodeList[Outline any](name string, text []byte, v any) error {
	if bytes.Count(text, []byte(",")) > listEntriesMax {
		return plain.Limitf("%s is over the limit of %d fields and items: save fewer images at a time", name, listEntriesMax)
	}

	// The path in an error of v cannot tell these apart, because it starts again at the imageList.
	if errors.As(json.Unmarshal(text, new(Outline)), new(*json.UnmarshalTypeError)) {
		return notImageListError{fmt.Errorf("%s is not a list of images", name)}
	}
	if err := json.Unmarshal(text, v); err != nil {
		return fmt.Errorf("read %s: %w", name, err)
	}
	return nil
}

// readDocument reads a small file of the tree. It returns an error once repeated reads exceed againBytesMax.
func (t *tree) readDocument(f *file, sizeMax int64) ([]byte, error) {
	if f.read && f.size <= sizeMax {
		if t.again += f.size; t.again > againBytesMax {
			return nil, plain.Limitf("the archive names the same files over and over, past the limit of %s",
				plain.Bytes(againBytesMax))
		}
	}
	f.read = true
	return f.readAll(sizeMax)
}
