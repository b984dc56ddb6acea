package archive

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/airgap/bundle"
)

// An Archive has images that other programs have written. It implements [bundle.Source].
type Archive struct {
	// Named lists the names that were assigned to images without a name.
	Named []string
	// Notes has messages about images that a cluster cannot use without further steps.
	Notes []string

	flaws        []bundle.Refusal
	files        map[digest.Digest]*file
	made         map[digest.Digest][]byte
	repositories []bundle.Repository
	blobs        []bundle.Blob
	recalled     []bundle.Named
	when         time.Time
	had          map[digestPrefix]bool
	turns        *streamSlots
	streams      int
}

var (
	_ bundle.Source   = (*Archive)(nil)
	_ bundle.Filer    = (*Archive)(nil)
	_ bundle.Flawed   = (*Archive)(nil)
	_ bundle.Recaller = (*Archive)(nil)
	_ bundle.Sparse   = (*Archive)(nil)
)

// contents holds the images and blobs that were found in a tree.
type contents struct {
	named   []bundle.Named
	unnamed []unnamedImage
	files   map[digest.Digest]*file  // by the digest that a name or a list gives; not verified yet
	made    map[digest.Digest][]byte // manifests that were created for images without one
	left    []bundle.Refusal         // the images that cannot be loaded
	had     map[digestPrefix]bool    // the blobs that a registry has recorded as present

	recalled []bundle.Named // tags of images that are in an earlier archive
	when     time.Time      // when the archive was made; zero if unknown
	notes    []string       // see [Archive.Notes]
}

func newContents() *contents {
	return &contents{files: map[digest.Digest]*file{}, made: map[digest.Digest][]byte{}, had: map[digestPrefix]bool{}}
}

// count returns how many images are known, including those that cannot be loaded.
func (c *contents) count() int { return len(c.named) + len(c.unnamed) + len(c.left) + len(c.recalled) }

// recordUnloadable records that an image cannot be loaded.
func (c *contents) recordUnloadable(name string, err error) {
	c.left = append(c.left, bundle.Refusal{Name: name, Why: fmt.Sprintf("%.1000s", err.Error())})
}

func (c *contents) addNote(format string, args ...any) {
	c.notes = append(c.notes, fmt.Sprintf(format, args...))
}

// Open opens the images at some paths. A path may be an archive, a piece of an archive, or a directory of archives. The
// caller must close the Archive.
func Open(paths ...string) (*Archive, error) { return OpenAs("", paths...) }

// OpenAs is like [Open], with a REPOSITORY[:TAG] for images that have no name, or only a tag. If it is empty, they are
// named after their files. With a tag, there must be at most one image that has only a tag.
func OpenAs(as string, paths ...string) (*Archive, error) {
	c := collector{
		all: newContents(), slots: &streamSlots{}, seen: map[string]bool{},
		tags: map[bundle.Named]digest.Digest{}, retagged: map[digest.Digest]bool{},
	}
	if err := c.setName(as); err != nil {
		return nil, err
	}
	for _, name := range paths {
		if err := c.addPath(name); err != nil {
			if len(paths) == 1 {
				return nil, errors.Join(fmt.Errorf("%s: %w", name, err), c.slots.Close())
			}
			c.all.recordUnloadable(name, err)
		}
	}
	if err := c.checkTag(); err != nil {
		return nil, errors.Join(err, c.slots.Close())
	}

	a := &Archive{
		Named: slices.Compact(c.given), files: c.all.files, made: c.all.made, recalled: c.all.recalled, when: c.all.when,
		had: c.all.had, turns: c.slots, streams: 4, Notes: c.all.notes,
	}
	var left []bundle.Refusal
	a.repositories, left = bundle.Arrange(c.all.named, a.Document)
	a.flaws = append(c.all.left, left...)
	for d, f := range a.files {
		if _, is := f.from.(*stream); is {
			a.streams = 1
		}
		a.blobs = append(a.blobs, bundle.Blob{Digest: d, Size: f.size})
	}
	slices.SortFunc(a.blobs, func(x, y bundle.Blob) int {
		return cmp.Or(a.files[x.Digest].place-a.files[y.Digest].place, strings.Compare(string(x.Digest), string(y.Digest)))
	})
	if len(a.repositories) == 0 && len(a.recalled) == 0 {
		var why []string
		for _, r := range a.flaws[:min(len(a.flaws), flawsNamed)] {
			why = append(why, r.Name+": "+r.Why)
		}
		return nil, errors.Join(
			fmt.Errorf("%s: no image found: %s", strings.Join(paths, ", "), strings.Join(why, "\n")), a.Close())
	}
	return a, nil
}

// Repositories implements [bundle.Source].
func (a *Archive) Repositories() []bundle.Repository { return a.repositories }

// Made implements [bundle.Source]. Only archives of oc-mirror have the time.
func (a *Archive) Made() time.Time { return a.when }

// Recalled implements [bundle.Recaller].
func (a *Archive) Recalled() []bundle.Named { return a.recalled }

// Flaws implements [bundle.Flawed].
func (a *Archive) Flaws() []bundle.Refusal { return a.flaws }

// Lost implements [bundle.Sparse]. oc-mirror copies whole images, and a registry records each blob that it had.
func (a *Archive) Lost(d digest.Digest) bool { return !a.when.IsZero() || a.had[prefixOf(d.Encoded())] }

// Blobs implements [bundle.Source].
func (a *Archive) Blobs() []bundle.Blob { return a.blobs }

// Document implements [bundle.Source].
func (a *Archive) Document(d digest.Digest) ([]byte, error) {
	if text, is := a.made[d]; is {
		return text, nil
	}
	f := a.files[d]
	if f == nil {
		return nil, missingError(d)
	}
	text, err := f.readAll(documentBytesMax)
	switch {
	case err != nil || d.Algorithm().FromBytes(text) == d:
		return text, err
	case len(text) == 0:
		return nil, fmt.Errorf("%s is empty", f.name)
	}
	return nil, fmt.Errorf("%s does not match its digest: copy it again", f.name)
}

// A missingError means that a manifest is missing.
type missingError digest.Digest

// Error implements error.
func (e missingError) Error() string { return fmt.Sprintf("manifest %s is missing", string(e)) }

// Is reports that the error matches [fs.ErrNotExist].
func (e missingError) Is(target error) bool { return target == fs.ErrNotExist }

// Open implements [bundle.Source].
func (a *Archive) Open(b bundle.Blob) (io.ReadCloser, error) { return a.files[b.Digest].open() }

// Sections implements [bundle.Filer].
func (a *Archive) Sections(b bundle.Blob) []bundle.Section {
	f := a.files[b.Digest]
	return f.from.sections(f)
}

// Streams implements [bundle.Source].
func (a *Archive) Streams() int { return a.streams }

// Close implements [bundle.Source].
func (a *Archive) Close() error { return a.turns.Close() }
