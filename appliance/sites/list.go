package sites

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/meta"
)

const (
	// EmptyList names the list of a revision whose images have no attachments. It is neither stored nor sent.
	EmptyList digest.Digest = "sha256:44136fa355b3678a1146ad16f7e8649e94fb4fc21fe77e8310c060f61caaff8a"
	// listBytesMax limits all documents of a list together.
	listBytesMax = 24 << 20
	// partBytes is the size beyond which a part takes no further image.
	partBytes = 512 << 10
)

// ErrList is returned for a list of attachments that is incomplete or invalid.
var ErrList = errors.New("invalid list of attachments")

// A List has the attachments of the images of a revision. It leaves out the images that have none.
//
// It travels as a root document that names its parts by their digests. A new signature changes one part, so the centre
// stores and a site fetches only that part and the root.
type List map[Ref]*api.Attachments

type listRoot struct {
	Parts []digest.Digest `json:"parts,omitempty"`
}

// A listEntry is one image in a part, which is an array of them.
type listEntry struct {
	Repository meta.RepoName `json:"repository"`
	Digest     digest.Digest `json:"digest"`
	api.Attachments
}

// Documents are revisions and the documents of lists, by their digests.
type Documents = map[digest.Digest][]byte

// Encode returns the name and the documents of the list. It returns [plain.ErrLimit] if they are too large.
func (l List) Encode() (digest.Digest, Documents, error) {
	var root listRoot
	var part []byte
	docs, total := Documents{}, 0
	endPart := func() {
		if len(part) == 0 {
			return
		}
		doc := fmt.Appendf(nil, "[%s]", part[1:])
		d := digest.FromBytes(doc)
		root.Parts, docs[d] = append(root.Parts, d), doc
		total += len(doc)
		part = nil
	}
	for _, ref := range slices.SortedFunc(maps.Keys(l), compareRefs) {
		entry, err := json.Marshal(listEntry{ref.Repository, ref.Digest, *l[ref]})
		if err != nil {
			return "", nil, err
		}
		// One digest in 64 begins a part, so that the other parts stay the same when images come and go.
		if hex := ref.Digest.Encoded(); hex[len(hex)-2:] < "04" || len(part)+len(entry) > partBytes {
			endPart()
		}
		part = append(append(part, ','), entry...)
	}
	endPart()
	if total > listBytesMax {
		return "", nil, plain.Limitf("the list of attachments is over the limit of %d MiB", listBytesMax>>20)
	}
	doc, err := json.Marshal(root)
	d := digest.FromBytes(doc)
	docs[d] = doc
	return d, docs, err
}

func compareRefs(a, b Ref) int {
	return cmp.Or(cmp.Compare(a.Repository, b.Repository), cmp.Compare(a.Digest, b.Digest))
}

// A Reader returns the document with a valid digest. It may return nil for a document that it lacks.
type Reader func(digest.Digest) ([]byte, error)

// decode reads a document of a list into value, and returns its size.
func (read Reader) decode(d digest.Digest, value any) (int, error) {
	if d.Validate() != nil {
		return 0, fmt.Errorf("%w: %.100q is not a digest", ErrList, d)
	}
	doc, err := read(d)
	if err != nil {
		return 0, err
	}
	if digest.FromBytes(doc) != d || json.Unmarshal(doc, value) != nil {
		return 0, fmt.Errorf("%w: %s is missing or corrupt", ErrList, d)
	}
	return len(doc), nil
}

// parts returns the parts of the list d.
func (read Reader) parts(d digest.Digest) ([]digest.Digest, error) {
	if d == "" || d == EmptyList {
		return nil, nil
	}
	var root listRoot
	_, err := read.decode(d, &root)
	return root.Parts, err
}

// List reads and checks the list d. It returns the errors of read, and [ErrList].
func (read Reader) List(d digest.Digest) (List, error) {
	parts, err := read.parts(d)
	if err != nil {
		return nil, err
	}
	list, total := List{}, 0
	for _, part := range parts {
		var entries []listEntry
		size, err := read.decode(part, &entries)
		if err != nil {
			return nil, err
		}
		if total += size; total > listBytesMax {
			return nil, fmt.Errorf("%w: it is over the limit of %d MiB", ErrList, listBytesMax>>20)
		}
		for _, e := range entries {
			if slices.ContainsFunc(e.Manifests, invalidAttachment) {
				return nil, fmt.Errorf("%w: %s has an invalid tag or digest", ErrList, part)
			}
			list[Ref{e.Repository, e.Digest}] = &e.Attachments
		}
	}
	return list, nil
}

func invalidAttachment(a api.Attachment) bool {
	return a.Digest.Validate() != nil || a.Tag != "" && a.Tag.AttachedTo() == ""
}

// Collect adds the documents of the list d to docs. It checks them as [Reader.List] does.
func (read Reader) Collect(d digest.Digest, docs Documents) error {
	_, err := Reader(func(d digest.Digest) (doc []byte, err error) {
		if docs[d] == nil {
			docs[d], err = read(d)
		}
		return docs[d], err
	}).List(d)
	return err
}

// Lists are the stored lists of a centre or of a site. They are safe for concurrent use.
type Lists struct{ recordStore }

// Or returns a Reader that calls read for the documents that are not stored.
func (s Lists) Or(read Reader) Reader {
	return func(d digest.Digest) ([]byte, error) {
		if doc, err := s.JSON(d); !errors.Is(err, meta.ErrNotFound) {
			return doc, err
		}
		return read(d)
	}
}

// Store checks and stores the list d. docs must have those of its documents that are not stored yet.
func (s Lists) Store(ctx context.Context, d digest.Digest, docs Documents) error {
	own := Documents{}
	if err := s.Or(func(d digest.Digest) ([]byte, error) { return docs[d], nil }).Collect(d, own); err != nil {
		return err
	}
	for _, doc := range own {
		if err := s.Put(ctx, doc); err != nil {
			return err
		}
	}
	return nil
}

// Names returns the digests of all documents of some stored lists.
func (s Lists) Names(lists []digest.Digest) (map[digest.Digest]bool, error) {
	names := map[digest.Digest]bool{}
	for _, d := range lists {
		parts, err := Reader(s.JSON).parts(d)
		if err != nil {
			return nil, err
		}
		for _, name := range append(parts, d) {
			names[name] = true
		}
	}
	return names, nil
}

// Keep deletes all lists except the given ones.
func (s Lists) Keep(ctx context.Context, lists []digest.Digest) error {
	names, err := s.Names(lists)
	if err != nil {
		return err
	}
	return s.Sweep(ctx, names)
}
