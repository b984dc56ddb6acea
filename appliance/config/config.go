package config

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"slices"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/sockets"
	"skerry.dev/skerry/appliance/trace"
	"skerry.dev/skerry/kube"
)

// Config has the settings of one node. A zero field means its default.
type Config struct {
	// Data is the data directory. It is created if it does not exist. Default "data" in the working directory.
	Data string
	// Listen is the address of the public listener, host:port. Default ":5000".
	Listen string
	// TLS is the mode of the public listener. Default [TLSSelf].
	TLS TLSMode
	// PlainAnywhere allows [TLSOff] on an address that is not loopback. Passwords then cross the network unencrypted.
	PlainAnywhere bool
	// Names are additional host names and addresses that clients use for this node. The certificate has them as well as
	// the names that the node finds by itself.
	Names []string
	// PublicURLs are the URLs at which clients reach the registry through a proxy. Default: the host of each request.
	PublicURLs []string
	// TrustedProxies are the addresses and networks of the proxies that may report the addresses of their clients.
	TrustedProxies []string
	// TLSValidity is the validity of the server certificates of the own CA. Default 825 days.
	TLSValidity time.Duration
	// TLSCert and TLSKey are the PEM files of [TLSFiles].
	TLSCert, TLSKey string
	// ACMEDirectory is the URL of the ACME server of [TLSACME]. The node asks it for a certificate for each host name in
	// Names. Default Let's Encrypt.
	ACMEDirectory string
	// ACMEEmail is the address for messages of the operators of the ACME server. Optional.
	ACMEEmail string
	// ACMECA is a PEM file with the CA of the ACME server itself. Default the CAs of the system.
	ACMECA string
	// ACMEHTTP is an address, host:port, for HTTP-01 challenges. The ACME server must reach it at port 80 of the names.
	// If empty, TLS-ALPN-01 is used, and the server must reach Listen at port 443.
	ACMEHTTP string
	// ACME has the settings that only some ACME servers need.
	ACME ACME
	// ClientCA is a PEM file with CAs whose client certificates are accepted.
	ClientCA string

	// FilesHTTP is an additional address, host:port, that serves over plain HTTP the files that everybody may read. It may
	// be equal to ACMEHTTP. If empty, only Listen serves files.
	FilesHTTP string

	// MetricsListen is an additional address, host:port, that serves metrics and probes over plain HTTP without a login.
	// If empty, only Listen serves metrics, and only to administrators.
	MetricsListen string
	// MetricsAnywhere allows a MetricsListen that is not loopback.
	MetricsAnywhere bool

	// Node is the name of this node in the cluster. Default the host name. Zone is its zone. Default none, or the zone of
	// the machine in Kubernetes.
	Node, Zone string
	// Advertise is the address, host:port, at which other nodes reach this one. A name is resolved for each connection.
	// Default the address of PeerListen or Listen. If that means all addresses, the default is the entry of Peers for
	// this machine, or else the host name. If other nodes cannot reach the host name, they use the address that they see.
	Advertise string
	// PeerListen is an additional address, host:port, for other nodes only. If empty, other nodes use Listen, which needs
	// TLS then.
	PeerListen string
	// Join is the address of a node, host:port or https URL, whose cluster a new data directory joins. Token is the
	// output of "skerry cluster token create". Both have no effect after the node has joined.
	Join, Token string
	// Peers are the nodes with which a new node finds or founds a cluster without a token.
	Peers Peers
	// Witness makes this node a voter without blobs. It can only be set for a node that joins.
	Witness bool
	// VoteAfter is how long a new node must have been in contact before it votes. Default 10 s.
	VoteAfter time.Duration
	// RepairAfter is how long a node may be away before other nodes replace its copies. Default 15 min.
	RepairAfter time.Duration

	// AuditLog is the file for the audit log. It gets a JSON line for each push, delete, refused login and action of an
	// administrator. Default: the ordinary log.
	AuditLog string
	// AuditPulls adds a record to the audit log for each pull of a manifest.
	AuditPulls bool
	// MinPasswordLength is the least number of characters of a password that a person chooses. Default: no minimum.
	MinPasswordLength int
	// OIDC has the issuers whose tokens are accepted. Default none.
	OIDC OIDC
	// Kubeconfig is the file for access to the Kubernetes cluster whose users may log in. Default: the cluster in which
	// this process is a pod, if there is one.
	Kubeconfig string

	// ObjectsDir is a directory with objects, which the node syncs at its start and at each reload. Default none.
	ObjectsDir string
	// ObjectsPruneKinds are the kinds that this sync may delete in addition to the default ones.
	ObjectsPruneKinds []string
	// SiteJoinFile has the URL of a centre and a token, with which the registry joins once. Default none.
	SiteJoinFile string

	// ConsoleOff turns off the web console.
	ConsoleOff bool

	// Rates limit the requests of each client. Default none.
	Rates Rates

	// Isolated turns off all contact with centres, upstreams, webhooks, directories and Kubernetes, to test a restore.
	Isolated bool
	// ReadOnly refuses pushes and deletes. Pulls and maintenance go on.
	ReadOnly bool
	// Grace is how long deleted and unreferenced content is kept. Default 24 h.
	Grace time.Duration
	// GraceSet is true if the operator has set Grace, even to its default.
	GraceSet bool
	// CollectEvery is the pause between garbage collections. Default 24 h.
	CollectEvery time.Duration
	// CollectFirst is the pause before the first collection after a start. It is shorter, because some nodes are switched
	// off every night. Default 10 min, at most CollectEvery.
	CollectFirst time.Duration
	// ScrubPeriod is the time for one scrub of all blobs. Default 30 days.
	ScrubPeriod time.Duration
	// MaintenanceWindows are the times of the week at which scheduled garbage collections and scrubs may run, such as
	// "22:00-06:00" and "Sat Sun 06:00-22:00", in UTC. Default always. A full disk is collected at any time.
	MaintenanceWindows []string
	// UploadTTL is how long an upload is kept that no client continues. Default 48 h.
	UploadTTL time.Duration
	// OrphanAge is the minimum age at which a scrub removes a blob that is not in the metadata. A push creates the file
	// first, and the metadata follows. Default 1 h.
	OrphanAge time.Duration
	// DiskSoft, DiskHigh and DiskCritical are thresholds for the used disk space, in percent. Above DiskSoft the log
	// warns, and cached blobs of upstreams are evicted. Above DiskHigh uploads are refused. Above DiskCritical all writes
	// except deletes are refused. Defaults 80, 90 and 95.
	DiskSoft, DiskHigh, DiskCritical int
	// DiskLow is the used disk space, in percent, at which eviction stops. Default 75, at most DiskSoft.
	DiskLow int
	// DiskShared is true if kubelet uses the disk too. Then running uploads also stop at DiskCritical.
	DiskShared bool
	// Storage is the location of the blobs. Default: spec.storage of the Config object, or Data if that is empty.
	Storage Storage
	// Backup has the settings of the scheduled backups. Default none.
	Backup Backup

	// DrainTimeout is how long running requests may take after the node was asked to stop. Default 30 s.
	DrainTimeout time.Duration
	// SettleTime is how long a stop waits for the next request of a push after the last one has ended. Default 1 s.
	SettleTime time.Duration
	// HealthTime is how long the condition Degraded must stay the same before webhooks learn of it. Nodes that restart,
	// or a new leader, change it for a moment. Default 15 s.
	HealthTime time.Duration
	// MarkEvery is the interval at which the leader compares the marks in a bucket. All copies of a registry must have the
	// same. Default 30 s.
	MarkEvery time.Duration
	// Election is how long a node waits for its leader, and a leader for a majority, before it gives up. Default 500 ms.
	Election time.Duration
	// LogSnapshotEntries is the number of entries after which the metadata log is truncated. LogTrailingEntries is the
	// number of entries that stay for slow nodes. LogSnapshotEvery is the interval of the check. Defaults 8192, 16384 (at
	// most 32 MiB) and 2 minutes.
	LogSnapshotEntries, LogTrailingEntries uint64
	LogSnapshotEvery                       time.Duration
	// LogSegmentBytes is the size of the files of the metadata log. Default 64 MiB.
	LogSegmentBytes int
	// ReserveBytes is the size of the reserve for deletes on a full disk. Default 256 MiB, less on a small disk.
	ReserveBytes int64

	// Verbosity, if not nil, is called with the log level that the Config object asks for. A nil level means the level of
	// the settings. There is only one call at a time.
	Verbosity func(level *slog.Level)

	// Clock returns the time of this machine. Default [time.Now].
	Clock func() time.Time

	// Network has the sockets of the node. Default: those of the operating system.
	Network sockets.Network

	// MountEvents is the file that becomes readable after each mount and unmount. Default /proc/self/mountinfo.
	MountEvents string

	// Reread reads the settings again and reloads them, for the control API. If nil, the control API refuses a reload.
	Reread func(ctx context.Context) (api.ReloadReport, error)

	// Waiting, if not nil, gets a message whenever the start has to wait, for example for other nodes.
	Waiting func(message string)

	// Repairing, if not nil, gets the state twice a second while the node runs without its metadata.
	Repairing func(message string)

	// LargeJobs, if not nil, is told of each job that may read all blobs or all images.
	LargeJobs JobWatcher

	// Output is the queue of the logger, if it has one.
	Output Output

	// Traces records requests. If nil, they are not traced.
	Traces *trace.Tracer

	// Process returns what the program around the node knows of itself. If nil, skerry diagnose does without it.
	Process func() Process

	// Problems returns the problems of that program from memory, such as a failed reload. It may be nil.
	Problems func() []problem.Problem
}

// Rates are limits on requests per second. 0 means no limit.
type Rates struct {
	Account int // for each account
	Address int // for all requests without a login from one address
}

// Defaults returns a Config with the default of each setting that has a constant one.
func Defaults() Config {
	return Config{
		Data:         "data",
		Listen:       ":5000",
		TLS:          TLSSelf,
		RepairAfter:  15 * time.Minute,
		Grace:        24 * time.Hour,
		CollectEvery: 24 * time.Hour,
		CollectFirst: 10 * time.Minute,
		ScrubPeriod:  30 * 24 * time.Hour,
		UploadTTL:    48 * time.Hour,
		OrphanAge:    time.Hour,
		DiskLow:      75,
		DiskSoft:     80,
		DiskHigh:     90,
		DiskCritical: 95,
		DrainTimeout: 30 * time.Second,
		SettleTime:   time.Second,
		MarkEvery:    30 * time.Second,
		HealthTime:   15 * time.Second,
		Storage:      Storage{Kind: StorageLocal},
	}
}

// WithDefaults returns c with all defaults. It returns an error if a setting is invalid; the error joins all
// [Conflict]s.
func (c Config) WithDefaults() (Config, error) {
	d := Defaults()
	c.Data = cmp.Or(c.Data, d.Data)
	c.Listen = cmp.Or(c.Listen, d.Listen)
	c.Names = bareNames(c.Names)
	c.TLS = cmp.Or(c.TLS, d.TLS)
	c.RepairAfter = cmp.Or(c.RepairAfter, d.RepairAfter)
	c.Grace = cmp.Or(c.Grace, d.Grace)
	c.CollectEvery = cmp.Or(c.CollectEvery, d.CollectEvery)
	c.CollectFirst = min(cmp.Or(c.CollectFirst, d.CollectFirst), c.CollectEvery)
	c.ScrubPeriod = cmp.Or(c.ScrubPeriod, d.ScrubPeriod)
	c.UploadTTL = cmp.Or(c.UploadTTL, d.UploadTTL)
	c.OrphanAge = cmp.Or(c.OrphanAge, d.OrphanAge)
	c.DiskSoft = cmp.Or(c.DiskSoft, d.DiskSoft)
	c.DiskLow = min(cmp.Or(c.DiskLow, d.DiskLow), c.DiskSoft)
	c.DiskHigh = cmp.Or(c.DiskHigh, d.DiskHigh)
	c.DiskCritical = cmp.Or(c.DiskCritical, d.DiskCritical)
	c.DrainTimeout = cmp.Or(c.DrainTimeout, d.DrainTimeout)
	c.SettleTime = cmp.Or(c.SettleTime, d.SettleTime)
	c.MarkEvery = cmp.Or(c.MarkEvery, d.MarkEvery)
	c.HealthTime = cmp.Or(c.HealthTime, d.HealthTime)
	c.Storage.Kind = cmp.Or(c.Storage.Kind, d.Storage.Kind)
	if c.Node == "" {
		name, err := os.Hostname()
		if err != nil {
			return c, fmt.Errorf("find the host name (give --node instead): %w", err)
		}
		c.Node = name
	}
	var errs []error
	for _, x := range c.Conflicts() {
		errs = append(errs, x)
	}
	return c, errors.Join(errs...)
}

// shortestSnapshotEvery is the shortest LogSnapshotEvery that the log accepts.
const shortestSnapshotEvery = 5 * time.Millisecond

// Conflicts returns everything that is wrong with c. The defaults must be filled in.
func (c Config) Conflicts() []Conflict {
	found := c.listenConflicts()
	if host, _, err := net.SplitHostPort(c.Listen); err == nil {
		found = append(found, c.tlsConflicts(host)...)
	}
	if c.DiskSoft > c.DiskHigh || c.DiskHigh > c.DiskCritical {
		found = append(found, Conflict{[]string{"disk-high", "disk-soft", "disk-critical"}, fmt.Sprintf(
			"soft %d, high %d and critical %d percent: none may be above the next one", c.DiskSoft, c.DiskHigh, c.DiskCritical)})
	}
	if every := c.LogSnapshotEvery; every != 0 && every < shortestSnapshotEvery {
		found = append(found, Conflict{
			[]string{"log-snapshot-every"}, fmt.Sprintf("%s: expected at least %s", every, shortestSnapshotEvery),
		})
	}
	found = append(found, c.OIDC.conflicts()...)
	if c.Kubeconfig != "" {
		if _, err := kube.Find(kube.Config{Kubeconfig: c.Kubeconfig}); err != nil {
			found = append(found, Conflict{[]string{"kubeconfig"}, err.Error()})
		}
	}
	return slices.Concat(found, c.nameConflicts(), c.frontConflicts(), c.exposed(), c.formConflicts(),
		c.maintenanceConflicts(), c.Storage.Conflicts(), c.Backup.Conflicts(), c.isolationConflicts(), c.negative())
}

// exposed returns what is wrong with the address for metrics.
func (c Config) exposed() []Conflict {
	host, _, err := net.SplitHostPort(c.MetricsListen)
	if err != nil || loopback(host) || c.MetricsAnywhere { // listenConflicts reports the error
		return nil
	}
	return []Conflict{{[]string{"metrics-listen"}, fmt.Sprintf(
		"metrics on %s would be readable for the entire network; listen on 127.0.0.1, scrape /metrics of the public "+
			"address with a password, or allow it with metrics-anywhere", c.MetricsListen)}}
}

func (c Config) negative() (found []Conflict) {
	for _, p := range []struct {
		key  string
		time time.Duration
	}{
		{"vote-after", c.VoteAfter},
		{"grace", c.Grace},
		{"collect-every", c.CollectEvery},
		{"scrub-period", c.ScrubPeriod},
		{"upload-ttl", c.UploadTTL},
		{"drain-timeout", c.DrainTimeout},
	} {
		if p.time < 0 {
			found = append(found, Conflict{[]string{p.key}, fmt.Sprintf("%s: must not be negative", p.time)})
		}
	}
	return found
}

func loopback(host string) bool {
	if host == "localhost" {
		return true
	}
	addr, err := netip.ParseAddr(host)
	return err == nil && addr.IsLoopback()
}
