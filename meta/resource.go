package meta

import (
	"context"
	"fmt"
	"strings"
)

// A Resource is a configuration object in the form of a Kubernetes object. Doc is its JSON, which this package does
// not interpret.
type Resource struct {
	Kind, Namespace, Name string
	Version               uint64 // log index of the last change; in PutResource, 0 means any version
	Doc                   []byte // at most 1 MiB
}

type resourceRecord struct {
	Version uint64 `cbor:"1,keyasint"`
	Doc     []byte `cbor:"2,keyasint"`
}

// keyResource returns the key of an object. The separator is a byte that no name has.
func keyResource(kind, namespace, name string) []byte {
	return []byte(kind + "\x00" + namespace + "\x00" + name)
}

// Resource returns an object, or [ErrNotFound].
func (db *DB) Resource(kind, namespace, name string) (res Resource, err error) {
	err = db.view(func(tx *txn) error {
		v := bucket(tx, bucketResources).Get(keyResource(kind, namespace, name))
		if v == nil {
			return ErrNotFound
		}
		var rec resourceRecord
		err := decode(v, &rec)
		res = Resource{kind, namespace, name, rec.Version, rec.Doc}
		return err
	})
	return res, err
}

// Resources returns the objects of a kind, sorted by namespace and name.
func (db *DB) Resources(kind string) ([]Resource, error) { return db.resourcesUnder(kind, "") }

// ResourcesIn returns the objects of a kind in one namespace, sorted by name.
func (db *DB) ResourcesIn(kind, namespace string) ([]Resource, error) {
	return db.resourcesUnder(kind, namespace+"\x00")
}

// resourcesUnder returns the objects of a kind whose keys continue with prefix.
func (db *DB) resourcesUnder(kind, prefix string) (all []Resource, err error) {
	err = db.view(func(tx *txn) error {
		for rest, v := range under(bucket(tx, bucketResources), []byte(kind+"\x00"+prefix)) {
			var rec resourceRecord
			if err := decode(v, &rec); err != nil {
				return err
			}
			namespace, name, _ := strings.Cut(prefix+string(rest), "\x00")
			all = append(all, Resource{kind, namespace, name, rec.Version, rec.Doc})
		}
		return nil
	})
	return all, err
}

// putResource is the command behind [Store.PutResource].
type putResource struct {
	stamp
	Kind      string `cbor:"4,keyasint"`
	Namespace string `cbor:"5,keyasint,omitempty"`
	Name      string `cbor:"6,keyasint"`
	Version   uint64 `cbor:"7,keyasint,omitempty"`
	Doc       []byte `cbor:"8,keyasint"`
}

type putResourceReply struct {
	Version uint64 `cbor:"1,keyasint"`
}

// PutResource creates or replaces an object and returns it with its new version. If r.Version is not 0, it must be
// the current version; otherwise PutResource returns [ErrConflict]. It returns [ErrName] if Doc exceeds 1 MiB, or if
// a name is too long, has a zero byte or is empty. Only Namespace may be empty.
func (s *Store) PutResource(ctx context.Context, r Resource) (Resource, error) {
	var reply putResourceReply
	c := putResource{s.stamp(""), r.Kind, r.Namespace, r.Name, r.Version, r.Doc}
	if err := s.propose(ctx, c, &reply); err != nil {
		return Resource{}, fmt.Errorf("put %s %s/%s: %w", r.Kind, r.Namespace, r.Name, err)
	}
	r.Version = reply.Version
	return r, nil
}

func (c *commandTx) putResource(cmd *putResource) (any, error) {
	if !within(cmd.Kind, 1, resourceNameMax) || !within(cmd.Namespace, 0, resourceNameMax) ||
		!within(cmd.Name, 1, resourceNameMax) || len(cmd.Doc) > resourceMax {
		return nil, ErrName
	}
	b := bucket(c.tx, bucketResources)
	key := keyResource(cmd.Kind, cmd.Namespace, cmd.Name)
	if cmd.Version != 0 {
		var old resourceRecord
		v := b.Get(key)
		if v == nil {
			return nil, ErrConflict
		}
		if err := decode(v, &old); err != nil {
			return nil, err
		}
		if old.Version != cmd.Version {
			return nil, ErrConflict
		}
	}
	c.changeStreamObject(cmd.Kind, cmd.Name, b.Get(key) == nil)
	return putResourceReply{c.entry}, b.Put(key, encode(resourceRecord{c.entry, cmd.Doc}))
}

// deleteResource is the command behind [Store.DeleteResource].
type deleteResource struct {
	stamp
	Kind      string `cbor:"4,keyasint"`
	Namespace string `cbor:"5,keyasint,omitempty"`
	Name      string `cbor:"6,keyasint"`
}

// DeleteResource removes an object. It returns [ErrNotFound] if there is none.
func (s *Store) DeleteResource(ctx context.Context, kind, ns, name string) error {
	c := deleteResource{s.stamp(""), kind, ns, name}
	if err := s.propose(ctx, c, nil); err != nil {
		return fmt.Errorf("delete %s %s/%s: %w", kind, ns, name, err)
	}
	return nil
}

func (c *commandTx) deleteResource(cmd *deleteResource) (any, error) {
	b := bucket(c.tx, bucketResources)
	key := keyResource(cmd.Kind, cmd.Namespace, cmd.Name)
	if b.Get(key) == nil {
		return nil, ErrNotFound
	}
	c.changeStreamObject(cmd.Kind, cmd.Name, false)
	return nil, b.Delete(key)
}

// ResourceGeneration returns a number that rises whenever an object may have changed. It rises before the command
// that made the change is answered, and with every installed snapshot. The call is one atomic load. Data that is read
// after the generation is at least as new.
func (db *DB) ResourceGeneration() uint64 { return db.resources.generation.Load() }
