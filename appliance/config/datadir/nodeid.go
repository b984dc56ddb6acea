package datadir

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"skerry.dev/skerry/appliance/lazy"
)

const (
	// idMax is the length of the longest ID that certificates of nodes can have.
	idMax = 255
	// idNameMax is how much of the name of the node is used in its ID.
	idNameMax = 200
)

// NodeID returns the server ID of this data directory: the name of the node at the first start, and 130 random bits.
// The ID stays when the node gets another name. A new data directory never gets an old ID, so that raft cannot confuse
// two servers. Characters that a certificate cannot have become hyphens.
//
// A stored ID that is invalid is replaced, unless the log has it already; see [Dir.CheckNodeID].
func (d *Dir) NodeID(node string) (string, error) {
	id, err := d.StoredNodeID()
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}
	if err == nil && (validID(id) || d.has(Raft) || d.has(Member)) {
		return id, nil
	}
	name := strings.Map(func(r rune) rune {
		if forbiddenInID(r) {
			return '-'
		}
		return r
	}, node)
	id = name[:min(len(name), idNameMax)] + "." + strings.ToLower(rand.Text())
	return id, d.WriteNodeID(id)
}

// NodeIDFile returns the path of the file with the ID.
func (d *Dir) NodeIDFile() string { return d.Join(nodeID) }

// StoredNodeID returns the content of that file.
func (d *Dir) StoredNodeID() (string, error) {
	b, err := os.ReadFile(d.NodeIDFile())
	if err != nil {
		return "", fmt.Errorf("read node id: %w", err)
	}
	return strings.TrimSpace(string(b)), nil
}

// WriteNodeID replaces the content of that file.
func (d *Dir) WriteNodeID(id string) error { return d.Write(nodeID, id+"\n") }

// randomHalves matches the two halves of the random part of an ID.
var randomHalves = lazy.Regexp(`\.([a-z2-7]{13})([a-z2-7]{13})$`)

// IsOtherNode reports whether id belongs to another node than own does, and so is not a corrupt copy of it.
func IsOtherNode(id, own string) bool {
	halves := randomHalves().FindStringSubmatch(id)
	return halves != nil && !strings.Contains(own, halves[1]) && !strings.Contains(own, halves[2])
}

// CheckNodeID returns an error if other nodes cannot know this one by id. Such an ID works only without TLS.
func (d *Dir) CheckNodeID(id string) error {
	if validID(id) {
		return nil
	}
	return fmt.Errorf("%s has the ID %.300q, but TLS needs 1 to %d ASCII characters without spaces: start with "+
		"--tls off, run skerry backup create, and then skerry restore into a new data directory", d.Join(nodeID), id, idMax)
}

func validID(id string) bool {
	return id != "" && len(id) <= idMax && !strings.ContainsFunc(id, forbiddenInID)
}

func forbiddenInID(r rune) bool { return r <= ' ' || r > '~' }

// has reports whether the data directory has a file or a directory.
func (d *Dir) has(name string) bool {
	_, err := os.Stat(d.Join(name))
	return !errors.Is(err, fs.ErrNotExist)
}
