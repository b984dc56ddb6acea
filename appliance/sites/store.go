package sites

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/lru"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/record"
)

// RecordBytesMax limits a record and a revision before compression.
const RecordBytesMax = record.BytesMax

// A recordStore has the records of one kind that are named by the digests of their JSON.
type recordStore struct {
	meta *meta.Store
	kind record.Kind[record.Text]
}

// Put stores a document, unless it is there. It returns [meta.ErrName] if the document is too large.
func (s recordStore) Put(ctx context.Context, doc []byte) error {
	d := digest.FromBytes(doc)
	if s.Has(d) {
		return nil
	}
	return s.kind.PutCompressed(ctx, s.meta, "", d.String(), doc)
}

// Has reports whether a document is stored.
func (s recordStore) Has(d digest.Digest) bool {
	_, err := s.kind.Stored(s.meta.DB, "", d.String())
	return err == nil
}

// JSON returns a document as it travels, or [meta.ErrNotFound].
func (s recordStore) JSON(d digest.Digest) ([]byte, error) {
	doc, err := s.kind.Get(s.meta.DB, "", d.String())
	if err != nil {
		return nil, fmt.Errorf("%s %.80s: %w", s.kind, d, err)
	}
	return doc, nil
}

// Sweep deletes all documents except those in keep.
func (s recordStore) Sweep(ctx context.Context, keep map[digest.Digest]bool) error {
	return s.kind.Sweep(ctx, s.meta, func(_, name string) bool { return keep[digest.Digest(name)] })
}

// Revisions are the stored revisions of a centre or of a site. They are safe for concurrent use.
type Revisions struct {
	recordStore
	Lists  Lists
	parsed lru.Cache[digest.Digest, *Revision]
	listed lru.Cache[[2]digest.Digest, []Image] // by revision and list
}

// NewRevisions returns the revisions that are records of one kind. Their lists have another kind.
func NewRevisions(store *meta.Store, kind record.Kind[record.Text]) *Revisions {
	const parsedMax, listedMax = 64, 16
	return &Revisions{
		recordStore: recordStore{store, kind}, Lists: Lists{recordStore{store, kind + "Attachments"}},
		parsed: lru.New[digest.Digest, *Revision](parsedMax), listed: lru.New[[2]digest.Digest, []Image](listedMax),
	}
}

// Get returns a revision, or [meta.ErrNotFound]. For the empty digest, it returns a revision without images.
func (s *Revisions) Get(d digest.Digest) (*Revision, error) {
	if d == "" {
		return &Revision{}, nil
	}
	if r, known := s.parsed.Get(d); known {
		return r, nil
	}
	doc, err := s.JSON(d)
	if err != nil {
		return nil, err
	}
	r, err := ParseRevision(d, doc)
	if err == nil {
		s.parsed.Add(d, r)
	}
	return r, err
}

// Images returns the images of a revision with their attachments in a list, or [meta.ErrNotFound]. Both digests may be
// empty. The caller must not change the result.
func (s *Revisions) Images(revision, list digest.Digest) ([]Image, error) {
	r, err := s.Get(revision)
	if err != nil {
		return nil, err
	}
	if list == "" {
		return r.Images, nil
	}
	key := [2]digest.Digest{revision, list}
	if images, known := s.listed.Get(key); known {
		return images, nil
	}
	attached, err := Reader(s.Lists.JSON).List(list)
	if err != nil {
		return nil, err
	}
	images := slices.Clone(r.Images)
	none := new(api.Attachments)
	for n, i := range images {
		images[n].Attached = cmp.Or(attached[i.Ref()], none)
	}
	s.listed.Add(key, images)
	return images, nil
}
