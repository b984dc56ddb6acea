// Package record stores the private records of the parts of a node in the metadata. A record is a [meta.Resource] that
// users cannot apply. The package that owns a kind declares it as a constant:
//
//	const teamKind record.Kind[api.Team] = "TeamText"
//
// Other releases read the same records. So each kind needs a row in meta/FORMAT.md, and a call of recordtest.Frozen.
package record

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/meta"
)

const (
	// BytesMax limits a compressed record when it is unpacked.
	BytesMax = 32 << 20
	// compressFrom is the size in bytes from which [Kind.PutCompressed] compresses.
	compressFrom = 4 << 10
	gzipMagic    = "\x1f\x8b"
)

// A Kind names the records that contain a T. They are stored as JSON, unless T is [Text].
type Kind[T any] string

// Text is UTF-8 that is stored unchanged.
type Text []byte

// Get returns the value of a record, or [meta.ErrNotFound].
func (k Kind[T]) Get(db *meta.DB, namespace, name string) (value T, err error) {
	r, err := k.Stored(db, namespace, name)
	if err != nil {
		return value, err
	}
	return k.Decode(r)
}

// Load reads a record into value. If there is none, it leaves value unchanged and returns nil.
func (k Kind[T]) Load(db *meta.DB, namespace, name string, value *T) error {
	r, err := k.Stored(db, namespace, name)
	if errors.Is(err, meta.ErrNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	return decode(r, value)
}

// Stored returns a record without decoding it, or [meta.ErrNotFound].
func (k Kind[T]) Stored(db *meta.DB, namespace, name string) (meta.Resource, error) {
	return db.Resource(string(k), namespace, name)
}

// List returns all records without decoding them, sorted by namespace and name.
func (k Kind[T]) List(db *meta.DB) ([]meta.Resource, error) { return db.Resources(string(k)) }

// Decode returns the value of a result of [Kind.Stored] or [Kind.List].
func (Kind[T]) Decode(r meta.Resource) (value T, err error) {
	err = decode(r, &value)
	return value, err
}

// Put creates or replaces a record. It returns [meta.ErrName] if the record is too large.
func (k Kind[T]) Put(ctx context.Context, store *meta.Store, namespace, name string, value T) error {
	return k.Replace(ctx, store, meta.Resource{Namespace: namespace, Name: name}, value)
}

// Replace is like [Kind.Put] for a result of [Kind.Stored]. It returns [meta.ErrConflict] if the record has changed
// since then. Without a version, old only gives the name.
func (k Kind[T]) Replace(ctx context.Context, store *meta.Store, old meta.Resource, value T) error {
	doc, err := k.encode(value)
	if err != nil {
		return err
	}
	old.Kind, old.Doc = string(k), doc
	_, err = store.PutResource(ctx, old)
	return err
}

// PutCompressed is like [Kind.Put], but compresses a long record. A released kind must not change from Put to
// PutCompressed, because earlier releases could not read it.
func (k Kind[T]) PutCompressed(ctx context.Context, store *meta.Store, namespace, name string, value T) error {
	doc, err := k.encode(value)
	if err != nil {
		return err
	}
	_, err = store.PutResource(ctx, meta.Resource{Kind: string(k), Namespace: namespace, Name: name, Doc: compress(doc)})
	return err
}

// Delete removes a record. It returns nil if there is none.
func (k Kind[T]) Delete(ctx context.Context, store *meta.Store, namespace, name string) error {
	err := store.DeleteResource(ctx, string(k), namespace, name)
	if errors.Is(err, meta.ErrNotFound) {
		return nil
	}
	return err
}

// Sweep deletes the records for which keep returns false.
func (k Kind[T]) Sweep(ctx context.Context, store *meta.Store, keep func(namespace, name string) bool) error {
	all, err := k.List(store.DB)
	if err != nil {
		return err
	}
	for _, r := range all {
		if keep(r.Namespace, r.Name) {
			continue
		}
		if err := k.Delete(ctx, store, r.Namespace, r.Name); err != nil {
			return err
		}
	}
	return nil
}

func (k Kind[T]) encode(value T) ([]byte, error) {
	if text, ok := any(value).(Text); ok {
		return text, nil
	}
	doc, err := json.Marshal(&value)
	if err != nil {
		return nil, fmt.Errorf("encode %s: %w", string(k), err)
	}
	return doc, nil
}

func decode(r meta.Resource, value any) error {
	doc, err := decompress(r.Doc)
	if text, ok := value.(*Text); ok {
		*text = doc
	} else if err == nil {
		err = json.Unmarshal(doc, value)
	}
	if err != nil {
		return fmt.Errorf("read %s %s: %w", r.Kind, r.Name, err)
	}
	return nil
}

func compress(doc []byte) []byte {
	if len(doc) < compressFrom {
		return doc
	}
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	_, _ = z.Write(doc) // a buffer never fails
	_ = z.Close()
	return b.Bytes()
}

func decompress(stored []byte) ([]byte, error) {
	if !bytes.HasPrefix(stored, []byte(gzipMagic)) { // which is not UTF-8
		return stored, nil
	}
	z, err := gzip.NewReader(bytes.NewReader(stored))
	if err != nil {
		return nil, err
	}
	return plain.ReadAll(z, "the record", BytesMax)
}
