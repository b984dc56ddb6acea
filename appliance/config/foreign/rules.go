package foreign

// Advice that both programs need.
const (
	htpasswd = "skerry user import VALUE, then skerry role grant; an account has no permissions at first"
	oldData  = "data: a new, empty directory; then bring the images: skerry bundle load VALUE"
	stderr   = "-the log goes to standard error, or to the journal"
	cached   = "-not needed; each node has all metadata on its disk"
	webhook  = "an object of the kind Webhook (skerry explain webhook.spec)"
	clientCA = "-client-ca: VALUE accepts client certificates, but does not require them; passwords work without one"
)

// distribution returns the rules for config.yml of Distribution 2 and 3.
func distribution() []rule {
	return []rule{
		{"version", "-not needed"},
		{"log.level loglevel", "log-level: VALUE"},
		{"log.formatter", "log-format: text or json"},
		{"log.accesslog", "audit-log: FILE, and audit-pulls: true"},
		{"log.fields log.hooks", stderr},
		{"storage.filesystem.rootdirectory", oldData},
		{"storage.inmemory", "data: a directory on a tmpfs"},
		{"storage.s3", "storage: s3"},
		{"storage.gcs", "storage: gcs"},
		{"storage.azure", "storage: azure"},
		{"storage.cache redis", cached},
		{"storage.delete", "the role registry-editor may delete (skerry role grant)" +
			ifOff + "grant system:image-pusher, which cannot delete; administrators always can"},
		{"storage.redirect.disable", "storage-disable-redirect: VALUE"},
		{"storage.maintenance.readonly.enabled", "read-only: VALUE"},
		{"storage.maintenance.uploadpurging.age", "upload-ttl: VALUE"},
		{"auth.htpasswd.path", htpasswd},
		{"auth.htpasswd.realm", "-not needed"},
		{"auth.token", "-Skerry issues its own tokens; for an identity provider, see oidc-issuer"},
		{"http.addr", "listen: VALUE"},
		{"http.host", "public-url: [VALUE]"},
		{"http.prefix", "-the registry is always at /v2/"},
		{"http.secret", "-not needed; an upload stays on its node"},
		{"http.draintimeout", "drain-timeout: VALUE"},
		{"http.tls.certificate", "tls: files, and tls-cert: VALUE"},
		{"http.tls.key", "tls-key: VALUE"},
		{"http.tls.clientcas", clientCA},
		{"http.tls.letsencrypt", "tls: acme"},
		{"http.tls.letsencrypt.email", "acme-email: VALUE"},
		{"http.tls.letsencrypt.hosts", "name: [VALUE] (with all host names)"},
		{"http.tls.letsencrypt.directoryurl", "acme-directory: VALUE"},
		{"http.debug.addr", "metrics-listen: VALUE"},
		{"http.debug.prometheus", "/metrics is always there"},
		{"http.headers", "-set other headers in a proxy"},
		{"notifications", webhook + ", with format: Distribution"},
		{"health", "/livez and /readyz are always there"},
		{"proxy.remoteurl", "skerry upstream create HOST; the names of its images then start with HOST"},
		{"proxy.username proxy.password", "skerry secret create docker-registry installation-pull-secrets"},
		{"proxy.ttl", "-a cache keeps images until the disk is full to disk-soft"},
	}
}

// zot returns the rules for config.json of zot.
func zot() []rule {
	return []rule{
		{"distspecversion version", "-not needed"},
		{"log.level", "log-level: VALUE"},
		{"log.output", stderr},
		{"log.audit", "audit-log: VALUE"},
		{"storage.rootdirectory", "data: a new, empty directory; then bring the images: skerry import"},
		{"storage.dedupe", "-not needed; a blob is always stored once"},
		{"storage.commit", "-not needed; a push is always synced to the disk"},
		{"storage.gc", "garbage collection is always on" + ifOff + "-garbage collection cannot be turned off"},
		{"storage.gcdelay", "grace: VALUE"},
		{"storage.gcinterval", "collect-every: VALUE"},
		{"storage.retention", "an object of the kind RetentionPolicy (skerry explain retentionpolicy.spec)"},
		{"storage.subpaths", "-all repositories share one storage"},
		{"storage.cachedriver storage.remotecache", cached},
		{"storage.storagedriver.name", "storage: VALUE"},
		{"http.port", "listen: VALUE"},
		{"http.externalurl", "public-url: [VALUE]"},
		{"http.realm", "-not needed"},
		{"http.compat", "-not needed; Docker's formats are always accepted"},
		{"http.tls.cert", "tls: files, and tls-cert: VALUE"},
		{"http.tls.key", "tls-key: VALUE"},
		{"http.tls.cacert", clientCA},
		{"http.auth.htpasswd.path", htpasswd},
		{"http.auth.ldap", "skerry ldap create; see skerry manual ldap"},
		{"http.auth.openid", "oidc-issuer, oidc-audience and oidc-client-secret-file"},
		{"http.auth.bearer", "-Skerry issues its own tokens; for an identity provider, see oidc-issuer"},
		{"http.auth.apikey", "skerry token create"},
		{"http.auth.faildelay", "failed logins are always limited"},
		{"http.accesscontrol", "skerry role grant"},
		{"http.ratelimit", "account-requests-per-second and anonymous-requests-per-second, for each client"},
		{"cluster", "peers and cluster-secret-file; all nodes serve all repositories"},
		{"extensions.sync", "objects of the kind Upstream (skerry explain upstream.spec)"},
		{"extensions.scrub.enable", "the scrub is always on" + ifOff + "-the scrub is always on"},
		{"extensions.scrub.interval", "scrub-period: VALUE"},
		{"extensions.metrics", "metrics-listen: ADDRESS, or /metrics with credentials"},
		{"extensions.ui", "the console is at /console/"},
		{"extensions.search.enable", "skerry ls, and the console"},
		{"extensions.search.cve", "import Trivy's database, and run skerry scanner create"},
		{"extensions.trust", "an image policy in the ConfigMap image-policy"},
		{"extensions.events", webhook},
	}
}

// drivers returns the rules for the parameters of Distribution's drivers for object stores, which zot uses too.
func drivers(at string) []rule {
	all := []rule{
		{"bucket", "storage-bucket: VALUE"},
		{"container", "storage-bucket: VALUE"},
		{"rootdirectory", "storage-prefix: a new prefix; then bring the images: skerry import"},
		{"region", "storage-region: VALUE"},
		{"regionendpoint", "storage-endpoint: URL, with https:// or http://"},
		{"serviceurl", "storage-endpoint: URL"},
		{"secure", "https:// in storage-endpoint" + ifOff + "http:// in storage-endpoint"},
		{"skipverify", "-certificates are always verified; see storage-ca-file"},
		{"forcepathstyle", "the default; see storage-virtual-hosted" + ifOff + "storage-virtual-hosted: true"},
		{"accesskey", "storage-key-id: ID"},
		{"secretkey", "storage-key-file: FILE"},
		{"accountname", "storage-account: VALUE"},
		{"accountkey", "storage-key-file: FILE"},
		{"keyfile", "storage-key-file: VALUE"},
		{"encrypt", "storage-encrypt: VALUE"},
		{"keyid", "storage-kms-key: VALUE"},
		{"chunksize", "storage-chunk-mib: the size in MiB"},
	}
	for i := range all {
		all[i].keys = at + "." + all[i].keys
	}
	return all
}
