package cluster

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/raft"
	"skerry.dev/skerry/tls"
)

// The files node-id and member have no checksum. The log has a copy of the first, and the metadata of both.

// errMemberCorrupt is the problem of a file member that differs from the metadata.
var errMemberCorrupt = errors.New("the file is corrupt")

// errIDLost is the error of a data directory in which neither the file node-id nor the log has an ID.
var errIDLost = errors.New("the ID of this node is unknown")

// loadIdentity sets c.Server and c.Member. A data directory with a log never gets a new ID.
func (c *Cluster) loadIdentity(ctx context.Context) (err error) {
	if err := c.checkSalvageFinished(); err != nil {
		return err
	}
	if c.Member, err = readMember(c.Dir); errors.Is(err, errMemberCorrupt) && founded(c.Dir) {
		c.Member = new(Member) // until repairMember
	} else if err != nil {
		return err
	}
	owner := raft.Owner(c.Dir.Join(datadir.Raft))
	stored, err := c.Dir.StoredNodeID()
	switch {
	case owner == "" && stored == "" && (c.hasLog() || registryFile(c.Dir) != "") && !errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("%w, because %s is missing or empty; %s", errIDLost, c.Dir.NodeIDFile(), c.lossRemedy())
	case owner == "":
		c.Server, err = c.Dir.NodeID(c.Settings.Node)
		return err
	case errors.Is(err, fs.ErrPermission):
		return err
	case datadir.IsOtherNode(stored, owner):
		return c.wrongID(stored, owner)
	}
	c.Server = owner
	if stored != owner && !c.Offline {
		c.logFileRepair(ctx, c.Dir.NodeIDFile(), c.Dir.WriteNodeID(owner))
	}
	return nil
}

func (c *Cluster) hasLog() bool {
	files, _ := os.ReadDir(c.Dir.Join(datadir.Raft)) // opening the log reports an error
	return len(files) > 0
}

func (c *Cluster) wrongID(stored, owner string) error {
	return fmt.Errorf("%s has the ID %.300q, but the data belongs to %q; if the file is corrupt, write that ID into it, "+
		"and otherwise put back what was moved in the data directory", c.Dir.NodeIDFile(), stored, owner)
}

// checkID compares the ID with the metadata, for an old log that records no owner. With a wrong ID, the node would wait
// for a leader for ever.
func (c *Cluster) checkID() error {
	if raft.Owner(c.logDir) != "" {
		return nil
	}
	self := c.Self()
	for _, n := range c.db.Nodes() {
		if n.ID == self && n.Server != c.Server {
			return c.wrongID(c.Server, n.Server)
		}
	}
	return nil
}

// checkMember returns what the file member must have, and an error if it differs.
func (c *Cluster) checkMember() (*Member, error) {
	self, err := c.db.Node(c.Server)
	if c.Member == nil || err != nil || c.ID() == "" {
		return nil, nil // there is nothing to compare
	}
	want := &Member{Cluster: c.ID(), Node: self.ID}
	have, err := readMember(c.Dir)
	if err != nil || have == nil || have.Node != want.Node || have.Cluster != "" && have.Cluster != want.Cluster {
		return want, errMemberCorrupt
	}
	return want, nil
}

// repairMember rewrites the file member if it differs from the metadata.
func (c *Cluster) repairMember(ctx context.Context) {
	if want, err := c.checkMember(); err != nil {
		c.logFileRepair(ctx, c.Dir.Join(datadir.Member), writeMember(c.Dir, want))
	}
}

func (c *Cluster) logFileRepair(ctx context.Context, path string, err error) {
	if err != nil { // for example, the disk is full (I9)
		c.Log.WarnContext(ctx, "identity file is corrupt, and cannot be rewritten", "file", datadir.Named(path), "err", err)
		return
	}
	c.Log.WarnContext(ctx, "identity file repaired", "file", datadir.Named(path))
}

// CheckFiles verifies the identity, the CA and the log of this node on its disk, and calls found with each problem.
func (c *Cluster) CheckFiles(found func(meta.Problem)) {
	report := func(path, what string) {
		found(meta.Problem{Invariant: "I14", Where: datadir.Named(path), What: datadir.Named(what)})
	}
	const repairable = "the file is corrupt or missing; the next start repairs it"
	if stored, err := c.Dir.StoredNodeID(); stored != c.Server && !errors.Is(err, fs.ErrPermission) {
		report(c.Dir.NodeIDFile(), repairable)
	}
	if _, err := c.checkMember(); err != nil {
		report(c.Dir.Join(datadir.Member), repairable)
	}
	if err := tls.CheckAuthority(c.Dir.Join(datadir.TLS)); err != nil && !errors.Is(err, fs.ErrPermission) {
		report(c.Dir.Join(datadir.TLS), err.Error())
	}
	if c.Node == nil { // an offline node has verified its log when it opened
		return
	}
	if c.DatabaseUnlinked() {
		report(c.Dir.Join(datadir.Meta), DatabaseLost)
	}
	if err := c.Node.VerifyLog(); err != nil {
		report(c.Dir.Join(datadir.Raft), err.Error()+"; the node tries to repair it, and skerry status shows if it cannot")
	}
}
