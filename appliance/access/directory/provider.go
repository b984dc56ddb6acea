package directory

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/auth/ldap"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/kube/resource"
)

// retryEvery is the pause between two attempts to use a directory that has failed.
const retryEvery = 10 * time.Second

// A provider is one directory with one version of its settings. It is safe for concurrent use.
type provider struct {
	d        *Directories
	spec     resource.LDAP
	settings ldap.Config
	client   *ldap.Client // nil if the settings are unusable; then the directory is always away
	cache    *loginCache  // shared with the earlier versions of the settings

	retired     atomic.Bool                 // the object has changed, or was deleted
	braking     atomic.Bool                 // the last check on this node has kept missing accounts
	lastFailure atomic.Pointer[lastFailure] // nil if the last request has succeeded

	counting sync.Mutex // guards the fields below; held during a search
	counted  time.Time
	brake    error // the result of the last count of missing accounts
}

// A lastFailure is the last failure of a directory on this node. It is immutable.
type lastFailure struct {
	err   error
	away  bool      // logins do not ask the directory
	since time.Time // of the first failure in a row
}

// newProvider returns a provider. broken is the reason why its settings are unusable, or nil. last may be nil.
func (d *Directories) newProvider(spec resource.LDAP, settings ldap.Config, broken error, last *provider) *provider {
	p := &provider{d: d, spec: spec, settings: settings, cache: newLoginCache()}
	if last != nil && last.spec.UID == spec.UID {
		p.cache = last.cache
	}
	settings.Now = d.cfg.Now
	if d.cfg.Isolated {
		broken = config.ErrIsolated
	}
	if broken == nil {
		p.client, broken = ldap.New(settings)
	}
	if broken != nil {
		p.lastFailure.Store(&lastFailure{broken, true, d.cfg.Now()})
	}
	return p
}

func (p *provider) retire() {
	p.retired.Store(true)
	if p.client != nil {
		p.client.Close()
	}
}

// actor returns the name under which the changes of accounts are recorded.
func (p *provider) actor() string { return "system:ldap:" + p.spec.Name }

func (p *provider) isUnreachable() bool {
	t := p.lastFailure.Load()
	return t != nil && t.away
}

// recordFailure records an error of the directory, and returns the error for clients. They do not get the cause,
// because they have not logged in.
func (p *provider) recordFailure(ctx context.Context, err error) error {
	last := p.lastFailure.Load()
	next := &lastFailure{err, errors.Is(err, ldap.ErrAway), p.d.cfg.Now()}
	if last != nil && last.away == next.away {
		next.since = last.since
	} else {
		p.d.cfg.Log.WarnContext(ctx, "directory fails", "directory", p.spec.Name, "err", err)
	}
	p.lastFailure.Store(next)
	return p.unavailable()
}

func (p *provider) unavailable() error {
	return unavailable(p.spec.Name + " does not respond; try again, or use a token")
}

func unavailable(sentence string) error {
	return &auth.UnavailableError{Sentence: sentence, Err: errors.New(sentence)}
}

// watch tries the directory at each interval, and sooner after a failure. On the leader, it also checks the accounts.
func (p *provider) watch(ctx context.Context) {
	if p.client == nil {
		p.d.cfg.Log.WarnContext(ctx, "directory fails", "directory", p.spec.Name, "err", p.lastFailure.Load().err)
		return
	}
	var last timestamp
	var led, unfinished bool
	var roles roleGroupTracker
	for first := true; (first || wait.For(ctx, lookEvery)) && !p.retired.Load(); first = false {
		pause := p.spec.CheckEvery
		if unfinished || p.lastFailure.Load() != nil {
			pause = min(pause, retryEvery)
		}
		leads := p.d.cfg.Leading()
		if news := leads && roles.changed(p); first || news || leads && !led || p.d.age(last) >= pause {
			unfinished = !p.reconnectAndCheck(ctx, leads)
			last = p.d.now()
			p.cache.removeExpired()
		}
		led = leads
	}
}

// reconnectAndCheck connects anew, so that it notices a refusal of the registry's account. It returns false if it must
// be repeated.
func (p *provider) reconnectAndCheck(ctx context.Context, leads bool) (finished bool) {
	p.client.Reset()
	err := p.client.Do(ctx, (*ldap.Session).Probe)
	if ctx.Err() != nil {
		return true
	}
	if err != nil {
		_ = p.recordFailure(ctx, err) // no client waits
	} else if p.lastFailure.Swap(nil) != nil {
		p.d.cfg.Log.InfoContext(ctx, "directory works again", "directory", p.spec.Name)
	}
	return !leads || p.check(ctx)
}

// roleGroupTracker follows the groups of one directory that have roles.
type roleGroupTracker struct {
	generation uint64
	groups     []string
}

// changed reports whether roles name other groups than at the last call, or the brake was released.
func (r *roleGroupTracker) changed(p *provider) bool {
	generation := p.d.cfg.Meta.AccessGeneration()
	if generation == r.generation {
		return false
	}
	groups, err := p.groupsWithRoles()
	if err != nil {
		return false // the next call tries again
	}
	was := r.groups
	r.generation, r.groups = generation, groups
	return p.brakeReleased() || !slices.Equal(was, groups)
}
