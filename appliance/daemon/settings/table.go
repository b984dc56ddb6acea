package settings

import (
	"slices"

	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/config/setting"
)

// Values holds all settings of a node.
type Values struct {
	config.Config
	LogFormat, LogLevel string
	Maintenance         bool
}

// Defaults returns the values of a node without any setting.
func Defaults() Values {
	return Values{Config: config.Defaults(), LogFormat: "text", LogLevel: "info"}
}

// Table returns the table of all settings. The table reads and writes v, which must hold the defaults. The flags,
// the variables, the file, reloads and the manual are derived from this table.
func Table(v *Values) setting.Table {
	return slices.Concat(
		nodeSettings(&v.Config),
		clusterSettings(&v.Config),
		tlsSettings(&v.Config),
		metricsSettings(&v.Config),
		accessSettings(&v.Config),
		contentSettings(&v.Config),
		objectSettings(&v.Config),
		storageSettings(&v.Storage),
		backupSettings(&v.Backup, &v.Maintenance),
		logSettings(v),
		raftSettings(&v.Config),
	)
}

// nodeSettings returns the settings for the identity, the data directory and the addresses of the node.
func nodeSettings(c *config.Config) setting.Table {
	return setting.Table{
		{
			Key: "data", Value: setting.Path(&c.Data),
			Meaning: "store all data of the registry in `DIR`",
		},
		{
			Key: "listen", Value: setting.Text(&c.Listen),
			Meaning: "serve clients at `ADDRESS`, for example :5000",
		},
		{
			Key: "files-http", Value: setting.Text(&c.FilesHTTP),
			Meaning: "also serve public files at `ADDRESS`, over plain HTTP, for firmware",
		},
		{
			Key: "name", Value: setting.List(&c.Names),
			Meaning: "add a host `NAME` or IP address that clients use (repeatable)",
		},
		{
			Key: "public-url", Value: setting.List(&c.PublicURLs), Default: "the address in the request",
			Meaning: "give clients this public `URL` of a registry behind a proxy: https://HOST or https://HOST:PORT; " +
				"clients that use another address get the first URL (repeatable)",
		},
		{
			Key: "trusted-proxies", Value: setting.List(&c.TrustedProxies),
			Meaning: "trust the X-Forwarded headers of the proxy at `ADDRESS`, an IP address or a network (repeatable)",
		},
		{
			Key: "console", Value: setting.OffOn(&c.ConsoleOff),
			Meaning: "serve the web console at /console/",
		},
		{
			Key: "node", Value: setting.Text(&c.Node), Default: "the host name",
			Meaning: "set the `NAME` of this node",
		},
		{
			Key: "zone", Value: setting.Text(&c.Zone), Default: "in a pod, the zone of the Kubernetes node",
			Meaning: "set the `ZONE` of this node, for example a rack or a site",
		},
	}
}

// metricsSettings returns the settings for the metrics listener, which needs no password.
func metricsSettings(c *config.Config) setting.Table {
	return setting.Table{
		{
			Key: "metrics-listen", Value: setting.Text(&c.MetricsListen),
			Meaning: "serve /metrics and the probes also at `ADDRESS`, over plain HTTP and without a password",
		},
		{
			Key: "metrics-anywhere", Value: setting.OnOff(&c.MetricsAnywhere),
			Meaning: "allow metrics-listen on addresses other than loopback",
		},
	}
}

// accessSettings returns the settings for the audit log, rate limits and external identities. The oidc settings follow
// the flags of kube-apiserver.
func accessSettings(c *config.Config) setting.Table {
	return setting.Table{
		{
			Key: "audit-log", Value: setting.Path(&c.AuditLog), Default: "the main log",
			Meaning: "write a JSON line to `FILE` for each push, delete, failed login and administrative action; a " +
				"reload opens the file again",
		},
		{
			Key: "audit-pulls", Value: setting.OnOff(&c.AuditPulls),
			Meaning: "also write a record for each pull of an image to the audit log",
		},
		{
			Key: "min-password-length", Value: setting.Number(&c.MinPasswordLength), Default: "no minimum", Live: true,
			Meaning: "reject new passwords with fewer than `N` characters; existing, imported and generated ones still work",
		},
		{
			Key: "account-requests-per-second", Value: setting.Number(&c.Rates.Account), Default: "no limit", Live: true,
			Meaning: "reject requests with 429 if a user sends more than `N` per second to this node",
		},
		{
			Key: "anonymous-requests-per-second", Value: setting.Number(&c.Rates.Address), Default: "no limit", Live: true,
			Meaning: "reject requests with 429 if anonymous clients send more than `N` per second from one address",
		},
		{
			Key: "oidc-issuer", Value: setting.Text(&c.OIDC.Issuer),
			Meaning: "accept tokens of the OIDC issuer at `URL`",
		},
		{
			Key: "oidc-audience", Value: setting.Text(&c.OIDC.Audience),
			Meaning: "accept only OIDC tokens for the client `ID`",
		},
		{
			Key: "oidc-client-secret-file", Value: setting.Path(&c.OIDC.ClientSecretFile),
			Meaning: "sign in to the console with the client secret in `FILE`, if the OIDC issuer needs one",
		},
		{
			Key: "oidc-username-claim", Value: setting.Text(&c.OIDC.UsernameClaim), Default: "sub",
			Meaning: "take the user name from this `CLAIM` of the token",
		},
		{
			Key: "oidc-username-prefix", Value: setting.Text(&c.OIDC.UsernamePrefix),
			Default: "the issuer and #, but none for the claim email",
			Meaning: "put `PREFIX` before the names of OIDC users; - means no prefix",
		},
		{
			Key: "oidc-groups-claim", Value: setting.Text(&c.OIDC.GroupsClaim),
			Meaning: "take the groups of the user from this `CLAIM` of the token",
		},
		{
			Key: "oidc-groups-prefix", Value: setting.Text(&c.OIDC.GroupsPrefix),
			Meaning: "put `PREFIX` before the names of OIDC groups",
		},
		{
			Key: "oidc-ca", Value: setting.Path(&c.OIDC.CAFile), Default: "the system's",
			Meaning: "trust the CA certificate in `FILE` for the connection to the OIDC issuer",
		},
		{
			Key: "oidc-issuer-files", Value: setting.List(&c.OIDC.IssuerFiles),
			Meaning: "also accept tokens of the OIDC issuer that `FILE` describes; give one file for each issuer",
		},
		{
			Key: "kubeconfig", Value: setting.Path(&c.Kubeconfig), Default: "in a pod, the cluster of the pod",
			Meaning: "accept the users and roles of the Kubernetes cluster that the kubeconfig `FILE` names",
		},
	}
}

// contentSettings returns the settings for maintenance, disk limits and the drain.
func contentSettings(c *config.Config) setting.Table {
	return setting.Table{
		{
			Key: "isolated", Value: setting.OnOff(&c.Isolated),
			Meaning: "contact no centre, upstream, webhook, directory or Kubernetes cluster; use it to test a restore",
		},
		{
			Key: "read-only", Value: setting.OnOff(&c.ReadOnly), Live: true,
			Meaning: "reject pushes and deletes",
		},
		{
			Key: "grace", Value: setting.Age(&c.Grace), Live: true,
			Meaning: "keep deleted content for `DURATION`, so that it can be undeleted; if not set, scheduled " +
				"deletions get 4d while the disks have space",
		},
		{
			Key: "collect-every", Value: setting.Period(&c.CollectEvery), Live: true,
			Meaning: "run the garbage collection every `DURATION`",
		},
		{
			Key: "scrub-period", Value: setting.Age(&c.ScrubPeriod), Live: true,
			Meaning: "verify every blob once in `DURATION`",
		},
		{
			Key: "maintenance-windows", Value: setting.List(&c.MaintenanceWindows), Default: "always", Live: true,
			IfEmpty: "maintenance starts at any time",
			Meaning: "start scheduled garbage collections and scrubs only in this `WINDOW` of the day, in UTC: 22:00-06:00, " +
				"or with days, Sat Sun 06:00-22:00; if a disk is full, garbage is collected at any time (repeatable)",
		},
		{
			Key: "upload-ttl", Value: setting.Period(&c.UploadTTL), Live: true,
			Meaning: "delete an unfinished upload after `DURATION` without progress",
		},
		{
			Key: "disk-soft", Value: setting.Percent(&c.DiskSoft),
			Meaning: "log a warning and evict cached upstream content when `PERCENT` of the disk is in use",
		},
		{
			Key: "disk-low", Value: setting.Percent(&c.DiskLow),
			Meaning: "stop the eviction when only `PERCENT` of the disk is in use",
		},
		{
			Key: "disk-high", Value: setting.Percent(&c.DiskHigh),
			Meaning: "reject uploads when `PERCENT` of the disk is in use",
		},
		{
			Key: "disk-critical", Value: setting.Percent(&c.DiskCritical),
			Meaning: "reject all writes except deletes when `PERCENT` of the disk is in use",
		},
		{
			Key: "drain-timeout", Value: setting.Period(&c.DrainTimeout), Live: true,
			Meaning: "wait up to `DURATION` for running requests when the registry stops",
		},
	}
}

// logSettings returns the settings of the logger.
func logSettings(v *Values) setting.Table {
	return setting.Table{
		{
			Key: "log-format", Value: setting.Choice(&v.LogFormat, "text", "json"),
			Meaning: "write the log in `FORMAT`: text or json",
		},
		{
			Key: "log-level", Value: setting.Choice(&v.LogLevel, "debug", "info", "warn", "error"), Live: true,
			Meaning: "log messages of this `LEVEL` and above: debug, info, warn or error",
		},
	}
}

// raftSettings returns the settings of the metadata log. Few operators need them.
func raftSettings(c *config.Config) setting.Table {
	return setting.Table{
		{
			Key: "log-snapshot-entries", Value: setting.Number(&c.LogSnapshotEntries), Default: "8192", Rare: true,
			Meaning: "truncate the metadata log after `N` entries",
		},
		{
			Key: "log-trailing-entries", Value: setting.Number(&c.LogTrailingEntries), Rare: true,
			Default: "16384, at most 32 MiB", Meaning: "keep the last `N` entries when the metadata log is truncated",
		},
		{
			Key: "log-snapshot-every", Value: setting.Period(&c.LogSnapshotEvery), Default: "2m", Rare: true,
			Meaning: "check the length of the metadata log every `DURATION`",
		},
		{
			Key: "log-segment-bytes", Value: setting.Size(&c.LogSegmentBytes), Default: "64 MiB",
			Meaning: "allocate disk space for the metadata log in segments of `BYTES`",
		},
	}
}
