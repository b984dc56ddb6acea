package cluster

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"skerry.dev/skerry/appliance/cluster/peer"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/config/datadir"
)

// JoinConflicts returns what keeps the data directory from entering a cluster with these settings. It changes nothing.
// A member has no conflicts, because it does not join again.
func JoinConflicts(s config.Config) (found []config.Conflict) {
	check := func(err error, keys ...string) {
		if err != nil {
			found = append(found, config.Conflict{Keys: keys, Text: err.Error()})
		}
	}
	dir := &datadir.Dir{Path: s.Data}
	if _, err := os.Stat(dir.Join(datadir.Member)); !errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	switch has := founded(dir) && !hasUnusedMark(dir); {
	case has && s.Join != "" && s.HasPeerPort():
		check(errUsed(s), "join", "data")
		return found
	case has, s.Join == "" && len(s.Peers.Addresses) == 0:
		return nil
	}
	if s.Join != "" {
		_, err := config.JoinAddress(s.Join)
		check(err, "join")
		if _, err := peer.ParseToken(s.Token); err != nil {
			check(fmt.Errorf("%w; set token to the output of skerry cluster token create", err), "token", "join")
		}
		if !s.HasPeerPort() {
			check(ErrAlone, "join", "tls", "peer-listen")
		}
	}
	host, _ := os.Hostname() // the start reports an error
	check(peer.CheckText(cmp.Or(s.Node, host)), "node")
	check(peer.CheckText(s.Zone), "zone")
	if s.Advertise != "" {
		check(cmp.Or(peer.CheckText(s.Advertise), config.CheckAddress(s.Advertise)), "advertise")
	}
	for _, address := range s.Peers.Addresses {
		check(config.CheckAddress(address), "peers")
	}
	return found
}

// errUsed returns the error for a registry that has the setting join, and must not be given up.
func errUsed(s config.Config) error {
	return fmt.Errorf("data directory %s already has a registry that may be in use, and cannot join %s; "+
		"give an empty data directory, or remove the setting join", s.Data, s.Join)
}
