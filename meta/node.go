package meta

import (
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"go.etcd.io/bbolt"
)

// A NodeID identifies a node in lists of holders. Ids begin with 1, are assigned in the order of registration and
// never reused.
type NodeID uint16

// FirstNode is the id of the node on which the database was created. Until that node registers, it is the only one,
// and records without a node refer to it.
const FirstNode NodeID = 1

// Limits of nodes, as bytes and as a number of nodes.
const (
	serverMax   = 512 // server id and address
	nodeTextMax = 255 // name, zone and version
	nodesMax    = 256 // nodes that are not removed; a list of holders is never longer
)

// A NodeRole defines the tasks of a node.
type NodeRole string

// The roles of nodes.
const (
	RoleFull    NodeRole = "full"    // votes, serves requests and stores blobs
	RoleWitness NodeRole = "witness" // votes, and stores no blobs
)

// A NodeState is the administrative state of a node. It does not show whether the node can be reached.
type NodeState string

// The states of nodes.
const (
	NodeActive   NodeState = "active"
	NodeDraining NodeState = "draining" // its blobs count, but need copies on other nodes before it is removed
	NodeGone     NodeState = "gone"     // removed for good: its blobs do not count, and it cannot come back
)

func (s NodeState) valid() bool { return s == NodeActive || s == NodeDraining || s == NodeGone }

// A Node is a member of the cluster, or a former one.
type Node struct {
	ID       NodeID // assigned by the store
	Server   string // id in package raft: name and disk
	Name     string // host name
	Zone     string // "" if there is none
	Address  string // host:port for other nodes; resolved at every dial
	Role     NodeRole
	State    NodeState // changed only by [Store.SetNodeState]
	Version  string    // version of its program
	Level    uint16    // highest level of commands that its program can apply; see [Level]
	Capacity int64     // bytes that its disk has for blobs
	Joined   time.Time // set by the store
}

// Gone reports whether the node was removed for good.
func (n Node) Gone() bool { return n.State == NodeGone }

type nodeRecord struct {
	Server   string    `cbor:"1,keyasint"`
	Name     string    `cbor:"2,keyasint"`
	Zone     string    `cbor:"3,keyasint,omitempty"`
	Address  string    `cbor:"4,keyasint,omitempty"`
	Role     NodeRole  `cbor:"5,keyasint"`
	State    NodeState `cbor:"6,keyasint"`
	Version  string    `cbor:"7,keyasint,omitempty"`
	Level    uint16    `cbor:"8,keyasint"`
	Capacity int64     `cbor:"9,keyasint,omitempty"`
	Joined   int64     `cbor:"10,keyasint"`
}

func (r nodeRecord) node(n NodeID) Node {
	return Node{
		ID: n, Server: r.Server, Name: r.Name, Zone: r.Zone, Address: r.Address, Role: r.Role, State: r.State,
		Version: r.Version, Level: r.Level, Capacity: r.Capacity, Joined: time.UnixMilli(r.Joined),
	}
}

func keyNode(n NodeID) []byte { return binary.BigEndian.AppendUint16(nil, uint16(n)) }

func parseNode(b []byte) (NodeID, bool) {
	if len(b) != 2 {
		return 0, false
	}
	return NodeID(binary.BigEndian.Uint16(b)), true
}

// getNode returns the record of a node. found is false if the node never registered.
func getNode(tx *txn, n NodeID) (rec nodeRecord, found bool, err error) {
	v := bucket(tx, bucketNodes).Get(keyNode(n))
	if v == nil {
		return rec, false, nil
	}
	err = decode(v, &rec)
	return rec, true, err
}

// Nodes returns all nodes that ever registered, including removed ones, sorted by id. It reads a cached list, and
// returns a copy that the caller may change. The list includes a change before the command that made it is answered.
func (db *DB) Nodes() []Node {
	if all := db.nodes.Load(); all != nil {
		return slices.Clone(*all)
	}
	return nil
}

// Node returns the node with this server id, or [ErrNotFound].
func (db *DB) Node(server string) (Node, error) {
	if all := db.nodes.Load(); all != nil { // not Nodes, because pushes and pulls call this often
		for _, n := range *all {
			if n.Server == server {
				return n, nil
			}
		}
	}
	return Node{}, fmt.Errorf("node %.255q: %w", server, ErrNotFound)
}

// readNodes reads the list for [DB.Nodes].
func readNodes(tx *txn) (all []Node, err error) {
	for k, v := range under(bucket(tx, bucketNodes), nil) {
		n, ok := parseNode(k)
		var rec nodeRecord
		if err := decode(v, &rec); err != nil {
			return nil, err
		}
		if !ok {
			return nil, fmt.Errorf("node %x: %w", k, ErrCorrupt)
		}
		all = append(all, rec.node(n))
	}
	return all, nil
}

// load reads what is kept in memory from a database that is about to become current.
func (h *dbHandle) load() (all []Node, clock *ClockState, err error) {
	clock = new(ClockState)
	err = h.bolt.View(func(tx *bbolt.Tx) error {
		if tx.Bucket([]byte(bucketNodes.String())) == nil { // tests of the engine use another state machine
			return nil
		}
		if all, err = readNodes(&txn{Tx: tx}); err == nil {
			clock, err = readClock(&txn{Tx: tx})
		}
		return err
	})
	return all, clock, err
}
