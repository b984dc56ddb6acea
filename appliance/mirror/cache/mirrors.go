package cache

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// mirrorsFor is how long the mirror sets of the Kubernetes cluster are used before they are read again.
const mirrorsFor = 10 * time.Second

// mirrorSets knows which repositories mirror those of other registries. It combines the mirror sets of this registry
// with those of the Kubernetes cluster. The cluster is asked on demand, at most once in mirrorsFor.
type mirrorSets struct {
	cfg *Config

	mu    wait.Mutex       // held while the cluster is asked, because other callers need the answer, too
	known resource.Mirrors // of the cluster
	read  bool             // whether the cluster has ever answered
	next  time.Time        // when to ask the cluster again
}

// all returns the mirrors of this registry's objects, followed by those of the Kubernetes cluster.
func (m *mirrorSets) all(ctx context.Context) resource.Mirrors {
	return append(m.cfg.Objects.Effective().Mirrors(), m.ofCluster(ctx, false)...)
}

// needed is like all, for a client that has nothing to fall back on. It waits longer for a slow cluster's first
// answer, because a mirror may be the only reachable source.
func (m *mirrorSets) needed(ctx context.Context) resource.Mirrors {
	deadline, has := ctx.Deadline()
	patient := !has || time.Until(deadline) > followMax // the registries need time, too
	return append(m.cfg.Objects.Effective().Mirrors(), m.ofCluster(ctx, patient)...)
}

// ofCluster returns the mirrors of the Kubernetes cluster. If the cluster does not answer, the last known ones are
// kept.
func (m *mirrorSets) ofCluster(ctx context.Context, patient bool) resource.Mirrors {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.cfg.Kubernetes.Unavailable() || time.Now().Before(m.next) {
		return m.known
	}

	within := askStreamMax
	if patient && !m.read && m.cfg.Kubernetes.Slow() {
		within = findStreamMax
	}
	docs, err := m.cfg.Kubernetes.MirrorSets(ctx, within)
	var now resource.Mirrors
	if err == nil {
		now, err = resource.ReadMirrors(docs...)
	}
	if err == nil {
		m.known, m.read, m.next = now, true, time.Now().Add(mirrorsFor)
	} else if ctx.Err() == nil { // keep the known mirrors
		m.next = time.Now().Add(loginsAgain)
		m.cfg.Log.WarnContext(ctx, "mirror sets of the cluster not read", "err", err)
	}
	return m.known
}

// Ask calls f with the mirrors of an origin and with the origin itself, until f succeeds. If a registry is temporarily
// unable to answer, Ask repeats the calls by [remote.Retry]. If all calls fail, it returns the first error.
func (c *Cache) Ask(ctx context.Context, at meta.Origin, f func(remote.Repository) error) error {
	return c.askWithRetries(ctx, at, c.mirrors.needed(ctx).Of(at.Name, false), true, f)
}

// AskNames is like [Cache.Ask], for tags and lists. It uses only mirrors that are up to date for tags.
func (c *Cache) AskNames(ctx context.Context, at meta.Origin, f func(remote.Repository) error) error {
	return c.askNames(ctx, at, false, f)
}

// askNames is [Cache.AskNames]. If here is true, this registry has an older answer to serve. Then the calls are not
// repeated, so that the client gets that answer at once.
func (c *Cache) askNames(ctx context.Context, at meta.Origin, here bool, f func(remote.Repository) error) error {
	mirrors := c.mirrors.needed
	if here {
		mirrors = c.mirrors.all
	}
	return c.askWithRetries(ctx, at, mirrors(ctx).Of(at.Name, true), !here, f)
}

// askWithRetries calls askRound. If repeat is true, it does so again while one of the registries is worth waiting
// for. It also does so once after the pull secrets have arrived late.
func (c *Cache) askWithRetries(
	ctx context.Context, at meta.Origin, names []string, repeat bool, f func(remote.Repository) error,
) error {
	var last sourcesRound
	awaited := false
	attempt := func() error {
		last = c.askRound(ctx, at, names, f)
		if errors.Is(last.Err, remote.ErrUnread) && !awaited {
			awaited = true
			if _, current := c.credentials.streams.of(ctx, followMax, at.Via); current {
				last = c.askRound(ctx, at, names, f)
			}
		}

		if !repeat || !worthTryingNext(last.Err) || len(last.Failures) == 0 {
			return nil
		}
		return &last.Round
	}
	gaveUp := new(remote.Retry).Do(ctx, attempt)

	// A dead mirror must not end a job because of an image that the origin has deleted.
	if absent := remote.DespiteDead(last.ofOrigin, last.Err); absent != nil && remote.InJob(ctx) {
		return absent
	}
	return cmp.Or(gaveUp, last.Err)
}

// A sourcesRound is the result of asking an origin and its mirrors once. Err is nil after a success.
type sourcesRound struct {
	remote.Round
	ofOrigin error
}

func (c *Cache) askRound(
	ctx context.Context, at meta.Origin, names []string, f func(remote.Repository) error,
) (round sourcesRound) {
	round.Err = c.askEach(ctx, at, names, func(r remote.Repository) error {
		err := f(r)
		if r.Name == at.Name {
			round.ofOrigin = err
		}
		lostAtOrigin := r.Name == at.Name && remote.Missing(err) && len(round.Failures) > 0
		if remote.Temporary(err) || lostAtOrigin {
			round.Failures = append(round.Failures, err)
		}
		return err
	})

	round.Dispensable = remote.IsDispensable(ctx) || remote.DespiteDead(round.ofOrigin, round.Err) != nil
	return round
}

// askEach calls f with each of the named repositories, until f succeeds or its error is none of a registry.
func (c *Cache) askEach(
	ctx context.Context, at meta.Origin, names []string, f func(remote.Repository) error,
) error {
	if len(names) == 0 {
		return &remote.Error{From: at.Name, Err: remote.ErrMirrored}
	}
	first := remote.ErrOurs
	for _, name := range names {
		err := f(c.repository(ctx, meta.Origin{Name: name, Insecure: at.Insecure, Via: at.Via}))
		if !worthTryingNext(err) {
			return err
		}
		if errors.Is(first, remote.ErrOurs) || errors.Is(first, meta.ErrNotFound) || remote.Absent(first) && busy(err) ||
			errors.Is(err, remote.ErrUnread) {
			first = err
		} else {
			first = remote.Despite(first, err)
		}
	}
	return first
}

// busy reports whether a registry has responded that it cannot serve a request now. It may have what its mirror lacks.
// An unreachable registry does not count, because disconnected sites reach only the mirror.
func busy(err error) bool {
	var said *remote.Error
	return errors.As(err, &said) && said.Status != 0 && remote.Temporary(err)
}

// worthTryingNext reports whether another registry may succeed after one has failed with err.
func worthTryingNext(err error) bool {
	var said *remote.Error
	return errors.As(err, &said) || errors.Is(err, meta.ErrNotFound)
}

// sameRepository reports whether two origins name one repository. A stored origin may have any spelling of its host.
func sameRepository(a, b meta.Origin) bool {
	return a.Name == b.Name || naming.Name(a.Name) == naming.Name(b.Name)
}

// localRepository returns the local repository that r means, or "" if it belongs to another registry.
func (c *Cache) localRepository(r remote.Repository) meta.RepoName {
	if host, path, _ := strings.Cut(r.Name, "/"); !r.Foreign && c.Objects.Ours(host) {
		return meta.RepoName(path)
	}
	return ""
}

// copyLocalAs is like copyLocal, but calls mayCopy first.
func (c *Cache) copyLocalAs(ctx context.Context, w ManifestImport, r remote.Repository, from meta.RepoName) error {
	if err := c.mayCopy(ctx, w.Repo, r, from); err != nil {
		return err
	}
	return c.copyLocal(ctx, w, from)
}

// mayCopy returns nil if repo may copy images from the local repository that r means. One of the logins of r, or an
// anonymous client, must be allowed to pull from there, as if this were another registry.
func (c *Cache) mayCopy(ctx context.Context, repo meta.RepoName, r remote.Repository, from meta.RepoName) error {
	host, path, _ := strings.Cut(r.Name, "/")
	failure := &remote.Error{From: r.Name, Status: http.StatusForbidden}
	if r.Logins.HasUnread() {
		failure = remote.Unread(failure)
	}
	for _, login := range append(r.Logins.Of(host, path), remote.Login{}) {
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+r.Name, nil)
		if err != nil {
			return err
		}
		req.RemoteAddr = "image stream " + string(repo)
		login.SetAuthHeader(req)
		who, err := c.Authenticate(req)
		nobody := login == (remote.Login{}) && errors.Is(err, auth.ErrNoCredentials)
		// The request without a login is anonymous. It must not have the rights of the client that caused the import.
		if nobody || err == nil && login != (remote.Login{}) {
			if err = who.Allow(ctx, auth.Pull, string(from)); err == nil {
				return nil
			}
		}
		if errors.Is(err, auth.ErrUnavailable) {
			failure = &remote.Error{From: r.Name, Status: http.StatusServiceUnavailable, Err: auth.ErrUnavailable}
		}
	}
	return failure
}
