package backup

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"skerry.dev/skerry/appliance/trust/encryption"
	"skerry.dev/skerry/meta"
)

const (
	// recipientsPrefix and the name of a node are the secret in the metadata that has the node's backup-recipients.
	recipientsPrefix = "backup-recipients/"
	// encryptionLevel is the level from which on all programs can encrypt backups.
	encryptionLevel = 12
)

// recipients returns the recipients of this node's backups. A node without the setting uses that of another node,
// because every node has the same secrets, and a load balancer may send a request for a backup to any node.
func (k *Keeper) recipients() (encryption.Recipients, error) {
	if own := k.cfg.Live.Now().Backup.Recipients; len(own) > 0 {
		return encryption.ParseRecipients(own)
	}
	for _, n := range k.node.others() {
		text, err := k.node.shared(recipientsPrefix + n.Name)
		if err != nil && !errors.Is(err, meta.ErrNotFound) {
			return encryption.Recipients{}, fmt.Errorf("read backup-recipients of node %s: %w", n.Name, err)
		}
		if len(text) > 0 {
			return encryption.ParseRecipients(strings.Fields(string(text)))
		}
	}
	return encryption.Recipients{}, nil
}

// shareRecipients tells the other nodes if this node's setting has changed.
func (k *Keeper) shareRecipients(ctx context.Context, own []string) error {
	name, text := recipientsPrefix+k.cfg.Node, strings.Join(own, " ")
	if shared, _ := k.node.shared(name); string(shared) == text { // an unreadable list is written again
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, shareTimeout)
	defer cancel()
	return k.node.share(ctx, name, []byte(text))
}

// olderNodes returns the nodes that cannot encrypt backups.
func (k *Keeper) olderNodes() (names []string) {
	for _, n := range k.node.others() {
		if n.Level < encryptionLevel {
			names = append(names, n.Name)
		}
	}
	return names
}
