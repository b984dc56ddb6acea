package meta

import (
	"context"
	"fmt"
	"math"
)

// putNode is the command behind [Store.PutNode].
type putNode struct {
	stamp
	Server   string   `cbor:"4,keyasint"`
	Name     string   `cbor:"5,keyasint"`
	Zone     string   `cbor:"6,keyasint,omitempty"`
	Address  string   `cbor:"7,keyasint,omitempty"`
	Role     NodeRole `cbor:"8,keyasint"`
	Version  string   `cbor:"9,keyasint,omitempty"`
	Level    uint16   `cbor:"10,keyasint"`
	Capacity int64    `cbor:"11,keyasint,omitempty"`
}

type putNodeReply struct {
	ID NodeID `cbor:"1,keyasint"`
}

// PutNode registers a node, or updates its record, and returns its id. Server identifies the node. PutNode ignores
// n.ID, n.State and n.Joined. An empty Role means [RoleFull], and a Level of 0 the one of this program. If nothing
// changes, no entry is written to the log.
//
// The first node to register must be the one on which the database was created. It gets [FirstNode], which is the
// holder of the existing blobs.
//
// PutNode returns [ErrNode] if the node was removed; the node must join again with an empty disk. It returns
// [ErrLevel] if the program of the node is older than commands already in use. It returns [ErrConflict] if there are
// too many nodes, and [ErrName] if a field is invalid or too long.
func (s *Store) PutNode(ctx context.Context, n Node, actor string) (NodeID, error) {
	if n.Role == "" {
		n.Role = RoleFull
	}
	if n.Level == 0 {
		n.Level = Level
	}
	if old, err := s.Node(n.Server); err == nil && !old.Gone() {
		n.ID = old.ID
		n.State = old.State
		n.Joined = old.Joined
		if n == old {
			return old.ID, nil
		}
		if old.Level < n.Level {
			if err := s.noteUpgrade(ctx, old.Level); err != nil {
				return 0, err
			}
		}
	}
	c := putNode{s.stamp(actor), n.Server, n.Name, n.Zone, n.Address, n.Role, n.Version, n.Level, n.Capacity}
	var reply putNodeReply
	if err := s.propose(ctx, c, &reply); err != nil {
		return 0, fmt.Errorf("put node %.255q: %w", n.Server, err)
	}
	return reply.ID, nil
}

func (cmd putNode) valid() bool {
	return within(cmd.Server, 1, serverMax) && within(cmd.Name, 1, nodeTextMax) && within(cmd.Zone, 0, nodeTextMax) &&
		within(cmd.Address, 0, serverMax) && within(cmd.Version, 0, nodeTextMax) && cmd.Capacity >= 0 &&
		(cmd.Role == RoleFull || cmd.Role == RoleWitness)
}

func (c *commandTx) putNode(cmd *putNode) (any, error) {
	if !cmd.valid() {
		return nil, ErrName
	}
	cl, err := c.cluster()
	if err != nil {
		return nil, err
	}
	if cmd.Level < max(cl.level, c.level) {
		return nil, ErrLevel
	}
	rec := nodeRecord{
		Server: cmd.Server, Name: cmd.Name, Zone: cmd.Zone, Address: cmd.Address, Role: cmd.Role, State: NodeActive,
		Version: cmd.Version, Level: cmd.Level, Capacity: cmd.Capacity, Joined: c.now,
	}
	all, err := readNodes(c.tx)
	if err != nil {
		return nil, err
	}
	for _, old := range all {
		if old.Server != cmd.Server {
			continue
		}
		if old.Gone() {
			return nil, ErrNode
		}
		rec.State, rec.Joined = old.State, old.Joined.UnixMilli()
		return putNodeReply{old.ID}, c.writeNode(old.ID, rec)
	}
	if len(all)-int(cl.gone) >= nodesMax || cl.last == math.MaxUint16 {
		return nil, ErrConflict
	}
	cl.last++
	if err := c.putCluster(cl); err != nil {
		return nil, err
	}
	return putNodeReply{cl.last}, c.writeNode(cl.last, rec)
}

func (c *commandTx) writeNode(n NodeID, rec nodeRecord) error {
	return bucket(c.tx, bucketNodes).Put(keyNode(n), encode(rec))
}

// setNodeState is the command behind [Store.SetNodeState].
type setNodeState struct {
	stamp
	Node  NodeID    `cbor:"4,keyasint"`
	State NodeState `cbor:"5,keyasint"`
}

// SetNodeState changes the state of a node. The blobs of a removed node do not count any more, even where records
// still name it. These records are updated at their next change. [NodeGone] is final.
//
// SetNodeState returns [ErrNode] if the node does not exist or was removed. It returns [ErrConflict] if no node would
// be left.
func (s *Store) SetNodeState(ctx context.Context, n NodeID, state NodeState, actor string) error {
	c := setNodeState{s.stamp(actor), n, state}
	if err := s.propose(ctx, c, nil); err != nil {
		return fmt.Errorf("set state of node %d: %w", n, err)
	}
	return nil
}

func (c *commandTx) setNodeState(cmd *setNodeState) (any, error) {
	if !cmd.State.valid() {
		return nil, ErrName
	}
	rec, found, err := getNode(c.tx, cmd.Node)
	if err != nil {
		return nil, err
	}
	if !found || rec.State == NodeGone {
		return nil, ErrNode
	}
	if cmd.State == NodeGone {
		cl, err := c.cluster()
		if err != nil {
			return nil, err
		}
		if cl.last-cl.gone == 1 {
			return nil, ErrConflict
		}
		cl.gone++
		if err := c.putCluster(cl); err != nil {
			return nil, err
		}
	}
	rec.State = cmd.State
	return nil, c.writeNode(cmd.Node, rec)
}
