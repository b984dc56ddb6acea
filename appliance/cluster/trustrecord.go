package cluster

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/tls"
)

// The names of secrets in the metadata.
const (
	TrustName   = "trust"    // has a [Trust]
	nodeKeyName = "nodekey/" // the server ID follows; has a [KeyRecord]
)

// A Trust is the state of the CA rotations. The first rotation stores it. From then on, nodes know each other only by
// their node keys (ADR 148).
type Trust struct {
	Current tls.Authority `json:"current,omitzero"` // zero means the CA in the data directories
	Next    tls.Authority `json:"next,omitzero"`    // published, but not used yet
	Former  []byte        `json:"former,omitempty"` // a certificate that is published until all nodes use Current
	Rotated time.Time     `json:"rotated,omitzero"` // when Current came into use
	Lockout Lockout       `json:"lockout,omitzero"`

	Stored []byte `json:"-"` // as it was read; nil if there was no rotation
}

// A Lockout is the last rotation after a compromise.
type Lockout struct {
	ID      string   `json:"id"`             // the label of the node keys that the members create for it
	Members []string `json:"members"`        // the server IDs of the nodes that may stay
	Kept    []string `json:"kept,omitempty"` // those of them that are not awaited

	Replaced bool `json:"replaced,omitempty"` // the shared keys are replaced
	Done     bool `json:"done,omitempty"`     // the join tokens are deleted, and nodes may join again
}

// Running reports whether the lockout has begun and is not done.
func (l Lockout) Running() bool { return l.ID != "" && !l.Done }

// LabelFor returns the label that the key of a server must have, or "" if any key will do.
func (l Lockout) LabelFor(server string) string {
	if slices.Contains(l.Members, server) {
		return l.ID
	}
	return ""
}

// sum returns a checksum by which nodes compare their records. It is "" if there is no record.
func (t Trust) sum() string {
	if t.Stored == nil {
		return ""
	}
	sum := sha256.Sum256(t.Stored)
	return hex.EncodeToString(sum[:8])
}

// Trust returns the state of the CA rotations as far as this node knows it.
func (c *Cluster) Trust() (t Trust, err error) {
	t.Stored, err = c.readRecord(TrustName, &t)
	return t, err
}

// A KeyRecord is the public key of a node.
type KeyRecord struct {
	Key      string    `json:"key"`
	Label    string    `json:"label,omitempty"`   // the ID of the [Lockout] for which the node has created it
	Replaced time.Time `json:"replaced,omitzero"` // when it has done that
	// CA is the hash of the node's CA, until the first rotation. So a CA that is replaced by hand still locks out the
	// nodes that do not get it.
	CA string `json:"ca,omitempty"`
}

// Fingerprint returns a short form of the key.
func (r KeyRecord) Fingerprint() string { return fmt.Sprintf("%.8x", sha256.Sum256([]byte(r.Key))) }

// KeyRecord returns the recorded key of a server, or the zero value if there is none.
func (c *Cluster) KeyRecord(server string) (r KeyRecord, err error) {
	_, err = c.readRecord(nodeKeyName+server, &r)
	return r, err
}

// readRecord decodes a secret into record, and returns the secret. If there is none, it leaves record unchanged.
func (c *Cluster) readRecord(name string, record any) ([]byte, error) {
	b, err := c.db.Secret(name)
	if errors.Is(err, meta.ErrNotFound) {
		return nil, nil
	}
	if err == nil {
		err = json.Unmarshal(b, record)
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", name, err)
	}
	return b, nil
}
