package settings

import (
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/config/setting"
)

// clusterSettings returns the settings with which nodes find each other and form a cluster.
func clusterSettings(c *config.Config) setting.Table {
	return setting.Table{
		{
			Key: "join", Value: setting.Text(&c.Join),
			Meaning: "join the cluster of the node at `ADDRESS` if the data directory is new or unused",
		},
		{
			Key: "token", Value: setting.Text(&c.Token), Secret: true,
			Meaning: "join with this `TOKEN`; skerry cluster token create prints one",
		},
		{
			Key: "peers", Value: setting.List(&c.Peers.Addresses),
			Meaning: "find the other nodes at `ADDRESS`: list all nodes, or give one DNS name for all of them; nodes with new " +
				"or unused data directories join the cluster that they find there, or form one together (repeatable)",
		},
		{
			Key: "expect", Value: setting.Number(&c.Peers.Expect), Default: "the number of peers",
			Meaning: "form a new cluster when `N` nodes are reachable; required if peers is one DNS name",
		},
		{
			Key: "cluster-secret", Value: setting.Text(&c.Peers.Secret), Secret: true,
			Meaning: "let nodes join without a token if they have the same `SECRET`; skerry cluster secret prints one",
		},
		{
			Key: "cluster-secret-file", Value: setting.Path(&c.Peers.SecretFile),
			Meaning: "read the cluster secret from `FILE`",
		},
		{
			Key: "cluster-secret-name", Value: setting.Text(&c.Peers.SecretName),
			Meaning: "read the cluster secret from the Kubernetes Secret `NAME` (key cluster-secret) in the namespace of " +
				"this pod; if the Secret is empty, the node writes a new cluster secret to it",
		},
		{
			Key: "advertise", Value: setting.Text(&c.Advertise),
			Default: "its address in peers, or the host name with the port of listen",
			Meaning: "tell other nodes to reach this node at `ADDRESS`",
		},
		{
			Key: "peer-listen", Value: setting.Text(&c.PeerListen),
			Meaning: "serve other nodes also at `ADDRESS`, for example if a firewall separates them from clients",
		},
		{
			Key: "witness", Value: setting.OnOff(&c.Witness),
			Meaning: "vote in the cluster, but store no blobs",
		},
		{
			Key: "vote-after", Value: setting.Period(&c.VoteAfter), Default: "10s", Rare: true,
			Meaning: "let a new node vote after it was in contact for `DURATION`",
		},
		{
			Key: "repair-after", Value: setting.Period(&c.RepairAfter),
			Meaning: "copy the blobs of a node to other nodes when that node has been unreachable for `DURATION`",
		},
	}
}
