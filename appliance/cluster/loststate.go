package cluster

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"time"

	"skerry.dev/skerry/appliance/cluster/spare"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/blobstore/durable"
	"skerry.dev/skerry/raft"
)

// The database and the log confirm each other. If both are missing or older, only the other files of the data directory
// can tell. A single node then refuses to start, and a node of a cluster gets a snapshot before it votes (ADR 131).

var (
	// errStateLost is the error of a node whose database and log both lack changes that it once had.
	errStateLost = errors.New("the content of meta/ and raft/ is missing or outdated")
	// errMemberStateLost is the errStateLost of a node with peers, which can repair it.
	errMemberStateLost = fmt.Errorf("%w", errStateLost)
)

// positionEvery is the least time between two writes of the file position.
const positionEvery = 5 * time.Second

// A logEvidence shows that a data directory has had the log up to an index.
type logEvidence struct {
	index uint64 // 0 if there is no evidence
	text  string
}

// registryFile returns the name of a file that only a node with metadata writes, or "" if there is none.
func registryFile(d *datadir.Dir) string {
	for _, name := range []string{datadir.Position, datadir.Members, datadir.Conditions, datadir.Scrub} {
		if _, err := os.Stat(d.Join(name)); err == nil {
			return name
		}
	}
	if _, index := spare.Find(d.Join(datadir.Spare)); index > 0 {
		return datadir.Spare
	}
	return ""
}

// newestEvidence returns the highest index that the files outside of meta/ and raft/ show.
func (c *Cluster) newestEvidence() logEvidence {
	position, file := c.readPosition(), registryFile(c.Dir)
	_, copied := spare.Find(c.Dir.Join(datadir.Spare))
	switch {
	case position > copied:
		return logEvidence{position, fmt.Sprintf("had reached log entry %d", position)}
	case copied > 0:
		return logEvidence{copied, fmt.Sprintf("has a spare copy up to log entry %d", copied)}
	case file != "":
		return logEvidence{1, fmt.Sprintf("has files of a registry, such as %q", file)}
	case c.Member != nil && !c.Member.Joining:
		return logEvidence{1, "belongs to a member of a cluster"}
	case c.Member == nil && blobstore.HasBlobs(c.Dir.Join(datadir.Storage)):
		return logEvidence{1, "has blobs, and a new registry needs an empty storage/"}
	}
	return logEvidence{}
}

// checkStateKept returns errStateLost if neither the log nor a database at this index reaches the newest evidence.
func (c *Cluster) checkStateKept(index uint64) error {
	had := c.newestEvidence()
	if index >= had.index {
		return nil
	}
	reach, err := c.logReach()
	if err != nil || reach >= had.index {
		return err
	}
	lost := errStateLost
	if c.inCluster() {
		lost = errMemberStateLost
	}
	return fmt.Errorf("%w: %s %s; %s", lost, c.Dir.Origin, had.text, c.lossRemedy())
}

func (c *Cluster) logReach() (uint64, error) {
	return raft.Reach(raft.Config{Dir: c.Dir.Join(datadir.Raft), NodeID: c.Server, Log: c.Log})
}

// lossRemedy returns the ways forward if the own disk cannot give the exact state.
func (c *Cluster) lossRemedy() string {
	if c.inCluster() {
		return "put back what was moved in the data directory, or start this node while the others have a quorum. " +
			"If that does not help, remove the node, and let it join again with an empty data directory"
	}
	return "put back what was moved in the data directory, or keep what is left with skerry check --repair --salvage, " +
		"or restore a backup into a new one with skerry restore. " +
		"For the steps, run skerry manual node-repair#files-of-the-data-directory-are-missing"
}

// positionText returns the content of the file position. Its checksum includes the ID of the node.
func (c *Cluster) positionText(index uint64) string {
	return fmt.Sprintf("%d %08x\n", index, crc32.ChecksumIEEE(fmt.Appendf(nil, "%d %s", index, c.Server)))
}

// readPosition returns the index in the file position, or 0 if the file is missing or corrupt.
func (c *Cluster) readPosition() (index uint64) {
	b, _ := os.ReadFile(c.Dir.Join(datadir.Position))
	if _, err := fmt.Sscan(string(b), &index); err != nil || string(b) != c.positionText(index) {
		return 0
	}
	return index
}

// savePosition raises the file position to the last checkpoint. It needs no sync, because a lower index is true as
// well. Calls must not overlap.
func (c *Cluster) savePosition() {
	index, _ := c.db.Durable()
	if index <= c.savedPosition || c.Dir.Check() != nil {
		return
	}
	if err := durable.WriteUnsynced(c.Dir.Join(datadir.Position), []byte(c.positionText(index)), 0o600); err != nil {
		c.Log.Debug("cannot save the position of the log", "err", err) // for example, the disk is full (I9)
		return
	}
	c.savedPosition = index
}

// positionLoop keeps the file position up to date until ctx ends.
func (c *Cluster) positionLoop(ctx context.Context) error {
	for pacer := wait.NewPacer(positionEvery, c.Activity.Next); pacer.Next(ctx, true); {
		c.savePosition()
	}
	return nil
}
