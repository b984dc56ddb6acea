package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"syscall"
	"time"

	"skerry.dev/skerry/appliance/cluster/peer"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/tls"
)

// A Member is the record of a node that has joined a cluster, as its data directory keeps it.
type Member struct {
	Cluster string      `json:"cluster"` // as in [Cluster.ID]
	Node    meta.NodeID `json:"node"`
	Joining bool        `json:"joining,omitempty"` // the node has not received the metadata yet
}

// readMember reads the record of the cluster that this data directory joined. It returns nil if there is none.
func readMember(d *datadir.Dir) (*Member, error) {
	b, err := os.ReadFile(d.Join(datadir.Member))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil //nolint:nilnil // a founder
	}
	m := new(Member)
	if errors.Is(err, syscall.EIO) || err == nil && json.Unmarshal(b, m) != nil {
		err = fmt.Errorf("%w; remove it, and start with the settings for joining", errMemberCorrupt)
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", d.Join(datadir.Member), err)
	}
	return m, nil
}

func writeMember(d *datadir.Dir, m *Member) error {
	b, err := json.Marshal(m)
	if err != nil {
		return fmt.Errorf("encode membership: %w", err)
	}
	return d.Write(datadir.Member, string(b)+"\n")
}

// founded reports whether this data directory has or had metadata, or is about to get some.
func founded(d *datadir.Dir) bool {
	_, metaErr := os.Stat(d.Join(datadir.Meta))
	_, logErr := os.Stat(d.Join(datadir.Raft))
	return metaErr == nil || logErr == nil || registryFile(d) != ""
}

// CheckFounded returns an error unless a data directory has or had a registry.
func CheckFounded(data string) error {
	d := &datadir.Dir{Path: data}
	if founded(d) || blobstore.HasBlobs(d.Join(datadir.Storage)) {
		return nil
	}
	_, err := os.Stat(d.Join(datadir.Meta))
	return err
}

// markFounder marks this data directory as the first one of a new cluster. After this, the node never joins another
// cluster, even if it crashes.
func markFounder(d *datadir.Dir) error { return d.Mkdir(datadir.Meta) }

// joins reports whether this node has to join a cluster with a token.
func (c *Cluster) joins() bool { return c.Member == nil && c.Settings.Join != "" && !founded(c.Dir) }

// join lets a new data directory join the cluster that the settings name.
func (c *Cluster) join(ctx context.Context) error {
	defer c.answer(nil)() // the leader tries the address of this node
	admission, err := c.requestAdmission(ctx)
	if err != nil {
		return fmt.Errorf("join the cluster of %s: %w", c.Settings.Join, err)
	}
	return c.saveMembership(ctx, admission)
}

// saveMembership stores the membership in the data directory. It writes the record last, so after a crash before that
// the node joins again with the same server ID.
func (c *Cluster) saveMembership(ctx context.Context, admission peer.Admission) error {
	if err := c.checkAdmission(admission); err != nil {
		return fmt.Errorf("join the cluster: %w", err)
	}
	dir, err := c.Dir.Sub(datadir.TLS)
	if err != nil {
		return fmt.Errorf("join the cluster: %w", err)
	}
	if err := tls.InstallAuthority(dir, admission.CACert, admission.CAKey); err != nil {
		return fmt.Errorf("join the cluster: %w", err)
	}
	if err := c.admitNodeKeys(admission.Keys); err != nil {
		return fmt.Errorf("join the cluster: %w", err)
	}
	c.Member = &Member{Cluster: admission.Cluster, Node: meta.NodeID(admission.ID), Joining: true}
	ca, _ := tls.Fingerprint(admission.CACert) // InstallAuthority has parsed it
	c.Log.InfoContext(ctx, "joined the cluster",
		"cluster", admission.Cluster, "node", admission.ID, "members", len(admission.Members),
		"ca", ca, "admin_password", "the same as on node "+admission.Members[0].Name)
	return writeMember(c.Dir, c.Member)
}

// finishJoin records that a new member has the metadata. From then on, missing metadata is a loss.
func (c *Cluster) finishJoin(ctx context.Context) {
	if c.Member == nil || !c.Member.Joining {
		return
	}
	if err := writeMember(c.Dir, &Member{Cluster: c.Member.Cluster, Node: c.Member.Node}); err != nil {
		c.Log.WarnContext(ctx, "cannot record the end of the join, the next start tries again", "err", err)
	}
}

// joinAgain is the pause between attempts to join, because the other node may still be starting.
const joinAgain = 2 * time.Second

// requestAdmission asks a member for admission.
func (c *Cluster) requestAdmission(ctx context.Context) (admission peer.Admission, err error) {
	m, err := c.applicant()
	if err != nil {
		return admission, err
	}
	err = c.askWithToken(ctx, func(dial peer.Dial, token peer.Token) (err error) {
		admission, err = peer.Join(ctx, dial, token, m, PeerErrors()...)
		return err
	})
	return admission, err
}

// askWithToken repeats a request to the member in the setting join until an answer is final, or until ctx ends.
func (c *Cluster) askWithToken(ctx context.Context, ask func(peer.Dial, peer.Token) error) error {
	token, err := peer.ParseToken(c.Settings.Token)
	if err != nil {
		return err
	}
	address, err := config.JoinAddress(c.Settings.Join)
	if err != nil {
		return err
	}
	dial := func(ctx context.Context) (net.Conn, error) { return tls.DialJoin(ctx, address, token.CAHash) }
	c.Waiting(ctx, "its peer "+address)
	for {
		if err := c.checkReleaseAt(ctx, address); err != nil {
			return err
		}
		err := ask(dial, token)
		if err == nil || !temporary(err) {
			return err
		}
		c.Log.WarnContext(ctx, "cannot join yet", "address", address, "err", err)
		c.Waiting(ctx, "its peer "+address+": "+err.Error())
		if !wait.For(ctx, joinAgain) {
			return errors.Join(ctx.Err(), err)
		}
	}
}

// applicant describes this node for its request to join.
func (c *Cluster) applicant() (peer.Member, error) {
	key, err := c.Peers.NodeKey("")
	if err != nil {
		return peer.Member{}, err
	}
	n, err := c.description()
	return peer.Member{
		Server: n.Server, Name: n.Name, Zone: n.Zone, Address: n.Address, Role: string(n.Role),
		Version: n.Version, Level: n.Level, Capacity: n.Capacity, Place: c.Settings.Storage.SharedLocation(),
		Guessed: c.guessed, Key: key,
	}, err
}

// temporary reports whether joining can succeed later without any change of the settings.
func temporary(err error) bool {
	var remote *peer.RemoteError
	switch {
	case errors.Is(err, tls.ErrBusy), errors.Is(err, peer.ErrJoinsPaused), errors.Is(err, errCatchingUp):
		return true
	case errors.Is(err, tls.ErrOtherCluster), errors.Is(err, tls.ErrRefused):
		return false
	case errors.As(err, &remote):
		return remote.Code == "no-leader" || remote.Code == "unknown-fate" || remote.Code == ""
	}
	return true
}
