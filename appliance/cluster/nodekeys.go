package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"skerry.dev/skerry/appliance/cluster/peer"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/raft"
)

// The metadata has the public keys of the members, but a node needs them to get the metadata. So it has three more
// sources: a file, its admission, and the polls of members that it knows already. Each list has a log index, and the
// newest list is in force. So neither a replay of old entries nor an older copy of the metadata brings back a key.

// trustEvery is how soon a change of the keys or the CA is put into force.
const trustEvery = 200 * time.Millisecond

// nodeKeys has the list of keys that is in force. It is safe for concurrent use.
type nodeKeys struct {
	inForce atomic.Pointer[peer.NodeKeys] // nil means none

	mu        sync.Mutex    // held while inForce is replaced, and during disk writes; guards the fields below
	saved     peer.NodeKeys // in the file
	authority string        // the checksum of the Trust whose CA is in use
}

// keysFile is the content of the file. It has a checksum, because a corrupt index would outrank the metadata.
type keysFile struct {
	List json.RawMessage `json:"list"`
	CRC  uint32          `json:"crc32"`
}

// NodeKeys returns the list of keys that is in force on this node. It reads only memory.
func (c *Cluster) NodeKeys() peer.NodeKeys {
	if k := c.keys.inForce.Load(); k != nil {
		return *k
	}
	return peer.NodeKeys{}
}

// useNodeKeysLocked puts a list into force. The caller must hold c.keys.mu.
func (c *Cluster) useNodeKeysLocked(k peer.NodeKeys) {
	c.Peers.SetNodeKeys(k.Keys, k.Required)
	c.keys.inForce.Store(&k) // last, because other nodes take it as a confirmation
}

// loadNodeKeys puts the list in the file into force.
func (c *Cluster) loadNodeKeys(ctx context.Context) {
	c.keys.mu.Lock()
	defer c.keys.mu.Unlock()
	b, err := os.ReadFile(c.Dir.Join(datadir.NodeKeys))
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	var f keysFile
	if err != nil || json.Unmarshal(b, &f) != nil || crc32.ChecksumIEEE(f.List) != f.CRC ||
		json.Unmarshal(f.List, &c.keys.saved) != nil {
		c.Log.WarnContext(ctx, "cannot read the list of node keys, using the metadata", "err", datadir.NamedError(err))
		return
	}
	c.useNodeKeysLocked(c.keys.saved)
}

// saveNodeKeysLocked writes a required list into the file, unless it is there already. The caller must hold
// c.keys.mu.
func (c *Cluster) saveNodeKeysLocked(k peer.NodeKeys) error {
	if !k.Required || k.Same(c.keys.saved) && k.Index == c.keys.saved.Index || c.Dir.ReadOnly() {
		return nil
	}
	list, err := json.Marshal(k)
	if err != nil {
		return err
	}
	b, err := json.Marshal(keysFile{list, crc32.ChecksumIEEE(list)})
	if err != nil {
		return err
	}
	if err := c.Dir.Write(datadir.NodeKeys, string(b)+"\n"); err != nil {
		return err
	}
	c.keys.saved = k
	return nil
}

// admitNodeKeys saves the list of an admission, and puts it into force.
func (c *Cluster) admitNodeKeys(k peer.NodeKeys) error {
	c.keys.mu.Lock()
	defer c.keys.mu.Unlock()
	k.Trust = ""
	c.useNodeKeysLocked(k)
	return c.saveNodeKeysLocked(k)
}

// hearNodeKeys puts the list of another member into force if it is newer than everything that this node has. That is
// how a node that was down learns the key of a leader that has joined meanwhile.
func (c *Cluster) hearNodeKeys(k peer.NodeKeys) {
	if applied, _ := c.db.Position(); !k.Required || k.Index <= applied {
		return
	}
	c.keys.mu.Lock()
	defer c.keys.mu.Unlock()
	if k.Index > c.NodeKeys().Index {
		k.Trust = c.keys.authority // the CA comes only with the metadata
		c.useNodeKeysLocked(k)
	}
}

// FollowTrust puts the node keys and the CA of the metadata into force, unless this node knows newer keys.
func (c *Cluster) FollowTrust(ctx context.Context) error {
	_, err := c.followTrust(ctx)
	return err
}

// followTrust is FollowTrust. It reports false if it has to be called again even if the metadata stays the same.
func (c *Cluster) followTrust(ctx context.Context) (settled bool, err error) {
	if c.Peers == nil {
		return true, nil
	}
	// The metadata of a confirmed leader is the newest, whatever index a list has from before a recovery.
	applied, _ := c.db.Position()
	newest := applied < c.NodeKeys().Index && c.Leading() && c.Confirm(ctx) == nil

	c.keys.mu.Lock()
	defer c.keys.mu.Unlock()
	have := c.NodeKeys()
	index, _ := c.db.Position() // before the data, which may be newer
	if index < have.Index && !newest {
		return false, nil
	}
	t, err := c.Trust()
	if err != nil {
		return false, err
	}
	want := peer.NodeKeys{Index: index, Required: t.Stored != nil, Trust: t.sum()}
	if want.Keys, settled, err = c.recordedKeys(want.Required); err != nil {
		return false, err
	}
	if want.Trust != c.keys.authority {
		c.Peers.SetNodeKeys(want.Keys, want.Required) // first, because the other nodes may still have the former CA
		//nolint:contextcheck // it only writes local files
		if err := c.Peers.SetAuthority(t.Current, slices.Concat(t.Next.Cert, t.Former)); err != nil {
			return false, err
		}
		c.keys.authority = want.Trust
	}
	if !want.Same(have) || newest {
		c.useNodeKeysLocked(want)
	}
	if err := c.saveNodeKeysLocked(c.NodeKeys()); err != nil { // for example, the disk is full (I9)
		c.Log.DebugContext(ctx, "cannot save the list of node keys", "err", err)
	}
	return settled, nil
}

// recordedKeys returns the keys of the members. A removed node counts while it is a member of the log, because it may
// have to hand over its leadership. In that case settled is false.
func (c *Cluster) recordedKeys(required bool) (keys map[string]string, settled bool, err error) {
	ca, err := c.Peers.CAHash()
	if err != nil {
		return nil, false, err
	}
	keys, settled = map[string]string{}, true
	for _, n := range c.db.Nodes() {
		if n.Gone() {
			if !slices.ContainsFunc(c.Node.Members(), func(m raft.Member) bool { return m.ID == n.Server }) {
				continue
			}
			settled = false
		}
		r, err := c.KeyRecord(n.Server)
		if err != nil {
			return nil, false, err
		}
		if r.Key != "" && (required || r.CA == ca) {
			keys[n.Server] = r.Key
		}
	}
	return keys, settled, nil
}

// trustLoop follows the keys and the CA in the metadata, and keeps the key of this node recorded, until ctx ends.
func (c *Cluster) trustLoop(ctx context.Context) error {
	if c.Peers == nil {
		return nil
	}
	var failure string
	idle := false
	for pacer := wait.NewPacer(trustEvery, c.db.Changed); pacer.Next(ctx, idle); {
		settled, err := c.followTrust(ctx)
		if err == nil && settled && (len(c.db.Nodes()) > 1 || c.NodeKeys().Required) && c.HasLeader() {
			err = c.RecordOwnKey(ctx)
		}
		idle = settled // after an error, the next change or the idle pause brings another try
		if err != nil && err.Error() != failure && ctx.Err() == nil {
			failure = err.Error()
			c.Log.WarnContext(ctx, "cannot update the node keys yet", "err", datadir.NamedError(err))
		}
	}
	return nil
}

// RecordOwnKey records the key of this node, unless the metadata has it. After a compromise, it first revokes the
// cluster secret of this node, and replaces the key. It uses only log commands that all versions know.
func (c *Cluster) RecordOwnKey(ctx context.Context) error {
	if self, err := c.db.Node(c.Server); c.Peers == nil || err != nil || self.Gone() || c.Dir.ReadOnly() {
		return ignoreError(meta.ErrNotFound, err)
	}
	t, err := c.Trust()
	if err != nil {
		return err
	}
	have, err := c.KeyRecord(c.Server)
	if err != nil {
		return err
	}
	want := have
	want.Key = c.Peers.ShownNodeKey()
	if label := t.Lockout.LabelFor(c.Server); label != "" && label != have.Label {
		want.Label, want.Replaced = label, c.Clock.Now().UTC().Truncate(time.Second)
	}
	if t.Stored == nil {
		want.CA, err = c.Peers.CAHash()
	}
	if err != nil || have == want {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, CallMax)
	defer cancel()
	if t.Lockout.Running() && !t.Lockout.Replaced {
		if err := c.revokeSecret(ctx); err != nil {
			return fmt.Errorf("revoke the cluster secret: %w", err)
		}
	}
	if want.Key, err = c.Peers.NodeKey(want.Label); err != nil {
		return err
	}
	return c.putKeyRecord(ctx, c.Server, want)
}

func (c *Cluster) putKeyRecord(ctx context.Context, server string, r KeyRecord) error {
	b, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return c.Meta.PutSecret(ctx, nodeKeyName+server, b)
}

// RecordJoinerKey implements the function RecordKey of [peer.Config].
func (c *Cluster) RecordJoinerKey(ctx context.Context, server, key string) (peer.NodeKeys, error) {
	if err := c.RecordOwnKey(ctx); err != nil {
		return peer.NodeKeys{}, err
	}
	ca, err := c.Peers.CAHash()
	if err != nil {
		return peer.NodeKeys{}, err
	}
	if err := c.putKeyRecord(ctx, server, KeyRecord{Key: key, CA: ca}); err != nil {
		return peer.NodeKeys{}, err
	}
	err = c.FollowTrust(ctx)
	return c.NodeKeys(), err
}
