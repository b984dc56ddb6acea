package objects

import (
	"errors"

	"skerry.dev/skerry/meta"
)

// A collection is a [Set], or a type that changes like one. Its zero value must be empty.
type collection[T, C any] interface {
	With(name string, value T) C
	Without(name string) C
}

// A cache has the objects of one kind in memory, as read returns them. It is not safe for concurrent use.
type cache[T any, C collection[T, C]] struct {
	kind       string
	read       func(doc []byte) (T, error)
	readStored func(meta.Resource) T // if not nil, it replaces read, and all objects are valid

	valid      C          // by keyOf
	invalid    Set[error] // the errors of read, by keyOf
	generation uint64     // of the metadata; the objects are at least as new
	complete   bool       // all objects were read; false before the first refresh and after an error of the metadata
	err        error      // of the metadata, in the last refresh
}

// A setCache is a cache with a plain [Set].
type setCache[T any] = cache[T, Set[T]]

// keyOf returns the key of an object in a cache. Keys sort by name, and then by namespace.
func keyOf(namespace, name string) string {
	if namespace == "" {
		return name
	}
	return name + "\x00" + namespace
}

// refresh reads the objects that have changed since the last call, and reports whether there were any. If the metadata
// does not know which objects have changed, refresh reads all of them. The error is about the objects that this call
// could not read.
func (c *cache[T, C]) refresh(db *meta.DB) (changed bool, err error) {
	generation := db.ResourceGeneration() // first, so that the objects are at least as new
	keys, known := db.ResourcesChangedSince(c.generation)
	c.generation = generation
	if !c.complete || !known {
		return true, c.readAll(db)
	}
	for _, key := range keys {
		if key.Kind != c.kind {
			continue
		}
		changed = true
		switch r, failed := db.Resource(key.Kind, key.Namespace, key.Name); {
		case failed == nil:
			err = errors.Join(err, c.put(r))
		case errors.Is(failed, meta.ErrNotFound):
			gone := keyOf(key.Namespace, key.Name)
			c.valid, c.invalid = c.valid.Without(gone), c.invalid.Without(gone)
		default:
			return true, c.readAll(db)
		}
	}
	return changed, err
}

// readAll replaces all objects. After an error, the cache has the objects that could be read.
func (c *cache[T, C]) readAll(db *meta.DB) error {
	stored, err := db.Resources(c.kind)
	c.valid, c.invalid, c.complete, c.err = *new(C), Set[error]{}, err == nil, err
	for _, r := range stored {
		_ = c.put(r) // problems has the error
	}
	return c.problems()
}

// put adds or replaces one object. It returns the error of an invalid object.
func (c *cache[T, C]) put(r meta.Resource) error {
	key := keyOf(r.Namespace, r.Name)
	if c.readStored != nil {
		c.valid = c.valid.With(key, c.readStored(r))
		return nil
	}

	value, err := c.read(r.Doc)
	if err != nil {
		c.valid, c.invalid = c.valid.Without(key), c.invalid.With(key, err)
		return err
	}
	c.valid, c.invalid = c.valid.With(key, value), c.invalid.Without(key)
	return nil
}

// problems returns the errors of the metadata and of all invalid objects.
func (c *cache[T, C]) problems() error {
	errs := []error{c.err}
	for _, err := range c.invalid.All() {
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}
