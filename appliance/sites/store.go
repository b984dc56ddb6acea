package sites

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/lru"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/meta"
)

// RecordBytesMax limits a record and a revision before compression.
const RecordBytesMax = 32 << 20

// Put stores a value as a record in the metadata. A record is JSON, which is compressed if it is long.
func Put(ctx context.Context, store *meta.Store, kind, name string, value any) error {
	doc, err := json.Marshal(value)
	if err != nil {
		return err
	}
	_, err = store.PutResource(ctx, meta.Resource{Kind: kind, Name: name, Doc: pack(doc)})
	return err
}

// Get reads a record into value. If there is none, it leaves value unchanged and returns nil.
func Get(db *meta.DB, kind, name string, value any) error {
	r, err := db.Resource(kind, "", name)
	if errors.Is(err, meta.ErrNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	return Decode(r, value)
}

// Decode reads a stored record into value.
func Decode(r meta.Resource, value any) error {
	doc, err := unpack(r.Doc)
	if err == nil {
		err = json.Unmarshal(doc, value)
	}
	if err != nil {
		return fmt.Errorf("read %s %s: %w", r.Kind, r.Name, err)
	}
	return nil
}

// Sweep deletes the records of a kind for which keep returns false.
func Sweep(ctx context.Context, store *meta.Store, kind string, keep func(name string) bool) error {
	all, err := store.Resources(kind)
	for _, r := range all {
		if keep(r.Name) {
			continue
		}
		if err := store.DeleteResource(ctx, kind, "", r.Name); err != nil && !errors.Is(err, meta.ErrNotFound) {
			return err
		}
	}
	return err
}

func pack(doc []byte) []byte {
	const packedFrom = 4 << 10
	if len(doc) < packedFrom {
		return doc
	}
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	_, _ = z.Write(doc) // a buffer never fails
	_ = z.Close()
	return b.Bytes()
}

func unpack(stored []byte) ([]byte, error) {
	if !bytes.HasPrefix(stored, []byte{0x1f, 0x8b}) {
		return stored, nil
	}
	z, err := gzip.NewReader(bytes.NewReader(stored))
	if err != nil {
		return nil, err
	}
	return plain.ReadAll(z, "the record", RecordBytesMax)
}

// records are the records of one kind that are named by the digests of their JSON.
type records struct {
	meta *meta.Store
	kind string
}

// Put stores a document, unless it is there. It returns [meta.ErrName] if the document is too large.
func (s records) Put(ctx context.Context, doc []byte) error {
	d := digest.FromBytes(doc)
	if s.Has(d) {
		return nil
	}
	_, err := s.meta.PutResource(ctx, meta.Resource{Kind: s.kind, Name: d.String(), Doc: pack(doc)})
	return err
}

// Has reports whether a document is stored.
func (s records) Has(d digest.Digest) bool {
	_, err := s.meta.Resource(s.kind, "", d.String())
	return err == nil
}

// JSON returns a document as it travels, or [meta.ErrNotFound].
func (s records) JSON(d digest.Digest) ([]byte, error) {
	r, err := s.meta.Resource(s.kind, "", d.String())
	if err != nil {
		return nil, fmt.Errorf("%s %.80s: %w", s.kind, d, err)
	}
	return unpack(r.Doc)
}

// Sweep deletes all documents except those in keep.
func (s records) Sweep(ctx context.Context, keep map[digest.Digest]bool) error {
	return Sweep(ctx, s.meta, s.kind, func(name string) bool { return keep[digest.Digest(name)] })
}

// Revisions are the stored revisions of a centre or of a site. They are safe for concurrent use.
type Revisions struct {
	records
	Lists  Lists
	parsed lru.Cache[digest.Digest, *Revision]
	listed lru.Cache[[2]digest.Digest, []Image] // by revision and list
}

// NewRevisions returns the revisions that are records of one kind. Their lists have another kind, because a leader of
// release 1.1.0 would delete them as unused revisions.
func NewRevisions(store *meta.Store, kind string) *Revisions {
	const parsedMax, listedMax = 64, 16
	return &Revisions{
		records: records{store, kind}, Lists: Lists{records{store, kind + "Attachments"}},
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
	images, none := slices.Clone(r.Images), new(api.Attachments)
	for n, i := range images {
		images[n].Attached = cmp.Or(attached[i.Ref()], none)
	}
	s.listed.Add(key, images)
	return images, nil
}
