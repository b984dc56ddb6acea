package cache

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/lru"
	"skerry.dev/skerry/appliance/objects"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/tls"
)

const (
	// loginsFor is how long the pull secrets of a namespace are used before they are read again. It is shorter than the
	// deletion of a project takes. After a failed read they are read again after loginsAgain.
	loginsFor   = 2 * time.Second
	loginsAgain = 5 * time.Second
	// loginsMax and transportsMax limit how many logins and transports are remembered.
	loginsMax     = 1024
	transportsMax = 128
)

// credentials has the logins for other registries, and the certificates that identify those registries.
type credentials struct {
	cfg        *Config
	streams    *streamLogins
	network    *remote.Network
	transports lru.Cache[transportKey, tls.Transport]
	centre     *atomic.Pointer[Centre] // points to nil until [Cache.Follow]
}

// A transportKey identifies a transport by the certificates that it trusts.
type transportKey struct {
	ca       string // PEM certificates, in addition to those of the system
	insecure bool   // whether any certificate is trusted
	by       string // the registry that redirected to the host; empty if the configuration names the host
}

func newCredentials(cfg *Config) credentials {
	network := remote.NewNetwork()
	network.Log = cfg.Log
	return credentials{
		cfg: cfg, centre: new(atomic.Pointer[Centre]), network: network,
		streams:    &streamLogins{cfg: cfg, reads: lru.New[meta.RepoName, *secretsRead](loginsMax)},
		transports: lru.NewWithEvict(transportsMax, func(_ transportKey, t tls.Transport) { t.CloseIdleConnections() }),
	}
}

// repository returns the repository of an origin, with the logins that at.Via may use for it.
func (c *Cache) repository(ctx context.Context, at meta.Origin) remote.Repository {
	insecure := at.Insecure || c.Objects.Sources().Insecure(at.Name)
	if logins := c.centreLogin(at); logins != nil {
		return remote.Repository{Name: at.Name, Insecure: at.Insecure, Logins: logins, Foreign: true}
	}

	logins, current := c.credentials.streams.of(ctx, askStreamMax, at.Via)
	of, isCache := c.cached(at.Via)
	if !current && !isCache { // a cache must not depend on the cluster
		logins = logins.WithUnread()
	}
	if !isCache || c.Objects.Effective().Upstreams.LogsIn(of.Upstream) {
		logins = slices.Concat(logins, c.credentials.global(isCache))
	}
	return remote.Repository{Name: at.Name, Insecure: insecure, Logins: logins}
}

// errSeeStatus replaces the details of a broken pull secret, because any client can get the error.
var errSeeStatus = errors.New("an administrator can see the cause with skerry status")

// global returns the logins for all repositories. If their Secret is unreadable, an upstream's rejection proves
// nothing, and becomes [remote.ErrUnread] (I15). In two cases the rejection remains, and only names the Secret: one
// invalid entry must not affect all upstreams, and a cache must not depend on the cluster.
func (l credentials) global(isCache bool) remote.Keyring {
	const name = "Secret " + resource.PullSecret
	var logins remote.Keyring
	data, err := l.cfg.Objects.Secret(resource.PullSecret)
	if err == nil {
		logins, err = remote.ReadKeyring(data)
	}
	switch notCopied := errors.Is(err, objects.ErrNotCopied); {
	case err == nil:
		return logins.In(name)
	case errors.Is(err, meta.ErrNotFound) && !notCopied:
		return nil
	case len(logins) > 0, notCopied && isCache:
		return append(logins.In(name), remote.Unreadable(name, errSeeStatus)...)
	}
	return logins.WithUnread()
}

// PullSecretProblems returns a problem if the credentials for all upstreams cannot be read.
func (c *Cache) PullSecretProblems() []problem.Problem {
	const object = "secret/" + resource.PullSecret
	data, err := c.Objects.Secret(resource.PullSecret)
	if err == nil {
		err = remote.CheckKeyring(data)
	}
	if err == nil || errors.Is(err, meta.ErrNotFound) {
		return nil
	}
	return []problem.Problem{problem.PullSecretInvalid.New("correct " + object + ": " + err.Error()).About(object)}
}

// readLogins returns the logins in secrets. It logs and skips what it cannot parse. name is the source of the secrets.
func readLogins(ctx context.Context, log *slog.Logger, name string, secrets ...map[string][]byte) (all remote.Keyring) {
	for _, s := range secrets {
		k, err := remote.ReadKeyring(s)
		if err != nil {
			log.WarnContext(ctx, "pull secret not valid", "source", name, "err", err)
		}
		all = append(all, k.In(name)...)
	}
	return all
}

// transport returns the transport to the registry called host. If sent is true, it is the transport to the hosts that
// this registry redirects to. It trusts the certificates that image.config adds for the registry.
func (l credentials) transport(host string, insecure, sent bool) (http.RoundTripper, error) {
	ca, err := l.cfg.Objects.ForeignCA(host)
	if err != nil {
		return nil, err
	}
	return l.transportWithCA(append(ca, l.centreCA(host)...), host, insecure, sent)
}

// transportWithCA is [credentials.transport] with the given CA certificates.
func (l credentials) transportWithCA(ca []byte, host string, insecure, sent bool) (http.RoundTripper, error) {
	key := transportKey{ca: string(ca), insecure: insecure}
	if sent {
		key.by = host
	}
	if t, known := l.transports.Get(key); known {
		return t, nil
	}
	plain, err := tls.ForeignTransport(ca, insecure)
	if err != nil {
		return nil, err
	}
	dates := tls.CheckDates(plain, l.cfg.Clock)
	t := dates.Wrap(l.network.Over(plain, key.by))
	l.transports.Add(key, t)
	return t, nil
}
