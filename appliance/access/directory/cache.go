package directory

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"skerry.dev/skerry/kube/resource"
)

const (
	// knownFor is how long a node accepts a login again without asking the directory.
	knownFor = time.Hour
	// spellingsMax limits the remembered logins of one account, so that no user can fill the memory.
	spellingsMax = 8
	// refusalsMax limits the refusals in memory.
	refusalsMax = 1 << 14
)

// A loginCache has what a node knows about the passwords of one directory. It is never saved.
type loginCache struct {
	mu      sync.Mutex // guards the maps
	logins  map[passwordHash]*cachedLogin
	entries map[string]*failedAttempts // by the ID of the entry
}

// A cachedLogin is a name and a password that the directory has accepted. Only forgotten changes.
type cachedLogin struct {
	account, binding string
	password         passwordHash // with the ID of the entry, so it is the same for all spellings of the name
	accepted         timestamp
	forgotten        atomic.Bool
}

func newLoginCache() *loginCache {
	return &loginCache{logins: map[passwordHash]*cachedLogin{}, entries: map[string]*failedAttempts{}}
}

func (c *loginCache) get(key passwordHash) *cachedLogin {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.logins[key]
}

// put keeps a login. If only is set, it forgets the other passwords of the account.
func (c *loginCache) put(key passwordHash, l *cachedLogin, only bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	var others []*cachedLogin
	c.removeLocked(func(k passwordHash, other *cachedLogin) bool {
		if other.account != l.account {
			return k == key
		}
		if k == key || other.binding != l.binding || only && other.password != l.password {
			return true
		}
		others = append(others, other)
		return false
	})
	if len(others) >= spellingsMax {
		oldest := slices.MinFunc(others, func(a, b *cachedLogin) int { return a.accepted.steady.Compare(b.accepted.steady) })
		c.removeLocked(func(_ passwordHash, other *cachedLogin) bool { return other == oldest })
	}
	c.logins[key] = l
}

// remove ends the logins for which is returns true.
func (c *loginCache) remove(is func(*cachedLogin) bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.removeLocked(func(_ passwordHash, l *cachedLogin) bool { return is(l) })
}

func (c *loginCache) removeLocked(is func(passwordHash, *cachedLogin) bool) {
	maps.DeleteFunc(c.logins, func(key passwordHash, l *cachedLogin) bool {
		if is(key, l) {
			l.forgotten.Store(true)
		}
		return l.forgotten.Load()
	})
}

// all returns the remembered logins.
func (c *loginCache) all() []*cachedLogin {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Collect(maps.Values(c.logins))
}

// removeExpired drops what can no longer be used. It uses the steady clock, so that a wrong clock drops nothing (I13).
func (c *loginCache) removeExpired() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.removeLocked(func(_ passwordHash, l *cachedLogin) bool {
		return time.Since(l.accepted.steady) > resource.KeepLoginsMax
	})
	maps.DeleteFunc(c.entries, func(_ string, a *failedAttempts) bool { return time.Since(a.used) > wrongFor })
}

// attemptsOf returns the wrong passwords of an entry.
func (c *loginCache) attemptsOf(id string) *failedAttempts {
	c.mu.Lock()
	defer c.mu.Unlock()
	a := c.entries[id]
	if a == nil {
		a = &failedAttempts{}
		c.entries[id] = a
	}
	a.used = time.Now()
	return a
}

// refusalCache has the last refusals, so that a client in a loop does not cause a search with each request.
type refusalCache struct {
	mu  sync.Mutex // guards all
	all map[passwordHash]cachedRefusal
}

// A cachedRefusal is a refusal. It counts for a short time, and only while no account has changed.
type cachedRefusal struct {
	err        error
	given      timestamp
	life       time.Duration
	generation uint64
}

func newRefusalCache() *refusalCache { return &refusalCache{all: map[passwordHash]cachedRefusal{}} }

func (c *refusalCache) get(key passwordHash) cachedRefusal {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.all[key]
}

func (c *refusalCache) put(key passwordHash, next cachedRefusal) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.all) >= refusalsMax {
		clear(c.all) // that costs searches, but no binds
	}
	c.all[key] = next
}
