package meta

import (
	"fmt"
	"slices"
)

// A clusterRecord counts the nodes, so that most commands need not read any node. It is stored beside the state, but
// only after a node has registered.
type clusterRecord struct {
	last  NodeID // the last assigned node id
	gone  NodeID // how many nodes were removed
	level uint16 // the highest level of any command applied
}

// clusterKey is the key of the clusterRecord in the system bucket.
const clusterKey = "cluster"

func getCluster(tx *txn) (r clusterRecord, err error) {
	v := bucket(tx, bucketSystem).Get([]byte(clusterKey))
	if v == nil {
		return clusterRecord{level: 1}, nil
	}
	u := unpacker{b: v}
	last := u.uint()
	gone := u.uint()
	level := u.uint()
	r = clusterRecord{NodeID(last), NodeID(gone), uint16(level)}
	if !u.ok() || uint64(r.last) != last || uint64(r.gone) != gone || uint64(r.level) != level {
		return r, fmt.Errorf("cluster record %x: %w", v, ErrCorrupt)
	}
	return r, nil
}

func (r clusterRecord) pack() []byte {
	var p packer
	p.uint(uint64(r.last))
	p.uint(uint64(r.gone))
	p.uint(uint64(r.level))
	return p.b
}

// cluster returns the record, including changes of this command.
func (c *commandTx) cluster() (clusterRecord, error) {
	err := c.members.load(c.tx)
	return c.members.clusterRecord, err
}

func (c *commandTx) putCluster(r clusterRecord) error {
	c.members.clusterRecord, c.members.read = r, true
	return bucket(c.tx, bucketSystem).Put([]byte(clusterKey), r.pack())
}

// raiseLevel records that a command of that level was applied. Programs of a lower level cannot read everything that
// it may have written.
func (c *commandTx) raiseLevel(level uint16) error {
	if level <= 1 {
		return nil
	}
	r, err := c.cluster()
	if err != nil || r.level >= level {
		return err
	}
	r.level = level
	return c.putCluster(r)
}

// holderFilter decides which holders count. It belongs to one transaction. While no node was removed, it reads no node.
type holderFilter struct {
	clusterRecord
	place string // the storage that all nodes share; "" if each has its own disk
	read  bool
	seen  map[NodeID]nodeRecord // cache; a zero record for nodes that never registered
}

// load reads the cluster record once.
func (f *holderFilter) load(tx *txn) (err error) {
	if !f.read {
		f.clusterRecord, err = getCluster(tx)
		if f.level >= placeLevel {
			f.place = string(bucket(tx, bucketSystem).Get([]byte(placeKey)))
		}
		f.read = err == nil
	}
	return err
}

// node returns the record of a node, or a zero record if it never registered.
func (f *holderFilter) node(tx *txn, n NodeID) (nodeRecord, error) {
	if rec, seen := f.seen[n]; seen {
		return rec, nil
	}
	rec, _, err := getNode(tx, n)
	if err != nil {
		return rec, err
	}
	if f.seen == nil {
		f.seen = map[NodeID]nodeRecord{}
	}
	f.seen[n] = rec
	return rec, nil
}

// alive reports whether the copies on node n count. The node must have registered and not be removed. Before any node
// has registered, the first node counts.
func (f *holderFilter) alive(tx *txn, n NodeID) (bool, error) {
	if err := f.load(tx); err != nil {
		return false, err
	}
	if f.gone == 0 {
		return n == FirstNode || n > 0 && n <= f.last, nil
	}
	rec, err := f.node(tx, n)
	return rec.State != "" && rec.State != NodeGone, err
}

// living returns the holders that count. It may return its argument.
func (f *holderFilter) living(tx *txn, holders []NodeID) (left []NodeID, err error) {
	if err := f.load(tx); err != nil || f.gone == 0 {
		return holders, err
	}
	for _, n := range holders {
		ok, err := f.alive(tx, n)
		if err != nil {
			return nil, err
		}
		if ok {
			left = append(left, n)
		}
	}
	return left, nil
}

// holds reports whether node n, which must be alive, has a blob with these holders. With shared storage, each node has
// it. A blob without holders is only in another registry.
func (f *holderFilter) holds(n NodeID, holders []NodeID) bool {
	return f.place != "" && len(holders) > 0 || slices.Contains(holders, n)
}

// holders returns the nodes that have a blob with the recorded holders.
func (f *holderFilter) holders(tx *txn, recorded []NodeID) (all []NodeID, err error) {
	if err := f.load(tx); err != nil || f.place == "" || len(recorded) == 0 {
		return f.living(tx, recorded)
	}
	for n := FirstNode; n <= max(f.last, FirstNode); n++ {
		if ok, err := f.alive(tx, n); err != nil {
			return nil, err
		} else if ok {
			all = append(all, n)
		}
	}
	return all, nil
}

// with returns holders with n added. The list is ascending.
func with(holders []NodeID, n NodeID) []NodeID {
	at, found := slices.BinarySearch(holders, n)
	if found {
		return holders
	}
	return slices.Insert(holders, at, n)
}

// without returns holders without n.
func without(holders []NodeID, n NodeID) []NodeID {
	at, found := slices.BinarySearch(holders, n)
	if !found {
		return holders
	}
	return slices.Concat(holders[:at], holders[at+1:])
}
