package meta

import (
	"context"
	"fmt"
)

// Blobs are stored either on the disk of each node, or in a bucket that all nodes share: the place. With disks,
// records name the holders of each blob. With a shared place, every node in the cluster holds every blob, whatever
// the records name. A removed blob stays in the trash until any node has deleted it.
//
// The place is part of the replicated state, so that all nodes use the same one. A blob that was stored in another
// place cannot be linked.

const (
	// placeKey is the key of the place in the system bucket. Without it, each node uses its disk.
	placeKey = "place"
	placeMax = 1024
	// placeLevel is the level of the commands that change the place.
	placeLevel = 3
)

// Place returns the place that all nodes share, as it was passed to [Store.SetPlace]. It returns "" if each node
// stores blobs on its own disk.
func (db *DB) Place() (place string, err error) {
	err = db.view(func(tx *txn) error {
		var m holderFilter
		err := m.load(tx)
		place = m.place
		return err
	})
	return place, err
}

// setPlace is the command behind [Store.SetPlace].
type setPlace struct {
	stamp
	Place string `cbor:"4,keyasint,omitempty"`
}

// SetPlace sets the place for the blobs of all nodes; "" is the disk of each node. It returns [ErrConflict] if there
// are blobs and more than one node, because the blobs would be left behind. A single node may change the place at any
// time; it must know where its blobs are.
func (s *Store) SetPlace(ctx context.Context, place string) error {
	if err := s.propose(ctx, setPlace{s.stamp(""), place}, nil); err != nil {
		return fmt.Errorf("set the storage of blobs: %w", err)
	}
	return nil
}

func (c *commandTx) setPlace(cmd *setPlace) (any, error) {
	if len(cmd.Place) > placeMax {
		return nil, ErrName
	}
	r, err := c.cluster()
	switch {
	case err != nil:
		return nil, err
	case cmd.Place == c.members.place:
		return nil, nil
	case c.state.Blobs > 0 && r.last-r.gone > 1:
		return nil, ErrConflict
	}
	c.members.place = cmd.Place
	if cmd.Place == "" {
		return nil, bucket(c.tx, bucketSystem).Delete([]byte(placeKey))
	}
	return nil, bucket(c.tx, bucketSystem).Put([]byte(placeKey), []byte(cmd.Place))
}
