package status

import (
	"net"
	"time"

	"skerry.dev/skerry/appliance/access"
	"skerry.dev/skerry/appliance/access/imagepolicy"
	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/cluster"
	"skerry.dev/skerry/appliance/cluster/membership"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/appliance/images/webhook"
	"skerry.dev/skerry/appliance/kubernetes"
	"skerry.dev/skerry/appliance/mirror/cache"
	"skerry.dev/skerry/appliance/mirror/delta/exchange"
	"skerry.dev/skerry/appliance/objects"
	"skerry.dev/skerry/appliance/openshift/updates"
	"skerry.dev/skerry/appliance/scans"
	"skerry.dev/skerry/appliance/server"
	"skerry.dev/skerry/appliance/sites/node"
	"skerry.dev/skerry/appliance/storage"
	"skerry.dev/skerry/appliance/storage/backup"
	"skerry.dev/skerry/appliance/storage/gc"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/tls"
)

// Parts are the parts of a node that have a state.
type Parts struct {
	Settings *config.Config // as of the start
	Started  time.Time
	Addr     net.Addr

	Dir        *datadir.Dir
	Storage    *storage.Store
	Cluster    *cluster.Cluster
	Meta       *meta.Store
	Objects    *objects.Objects
	TLS        *tls.Public // nil if the public address speaks plain HTTP
	Kubernetes *kubernetes.Integration
	GC         *gc.Collector
	Backups    *backup.Keeper
	Access     *access.Control
	Server     *server.Server
	Members    *membership.Manager
	Policy     *imagepolicy.Policy
	Cache      *cache.Cache
	Deltas     *exchange.Sender
	Webhooks   *webhook.Sender
	Updates    *updates.Service
	Sites      *node.Sites
	Scans      *scans.Service

	Declared    func() []problem.Problem // returns the problems of objects from files; may be nil
	KeyProblems func() []problem.Problem
}
