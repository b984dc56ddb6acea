package meta

import (
	"slices"
	"sync"
	"sync/atomic"
)

// changeLogMax is how many changes a changeLog remembers.
const changeLogMax = 1024

// A changeLog counts the generations of some data, and remembers the keys of the latest changes. So a reader that keeps
// the data in memory needs to read only these keys again. The zero value is ready. It is safe for concurrent use.
//
// All keys must have one type. It is no type parameter, because each package that uses a [DB] would compile the methods
// again.
type changeLog struct {
	generation atomic.Uint64 // changed only while mu is held

	mu      sync.Mutex // guards recent and dropped
	recent  []keyChange
	dropped uint64 // all changes after this generation are in recent
}

// A keyChange is a key whose data may have changed with a generation.
type keyChange struct {
	generation uint64
	key        any
}

// note begins a new generation for each command that has the flag changes. The commands must be committed already.
// keyOf gets a pointer to the body. If it returns false, all keys count as changed.
func (l *changeLog) note(commands [][]byte, changes commandFlags, keyOf func(cmd commandBody) (any, bool)) {
	for _, c := range commands {
		t, body, err := splitCommand(c)
		if err != nil || !t.has(changes) {
			continue
		}
		cmd, err := t.decode(body)
		if key, ok := keyOf(cmd); ok && err == nil {
			l.put(key)
		} else {
			l.reset()
		}
	}
}

// put begins a new generation in which one key has changed.
func (l *changeLog) put(key any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.recent = append(l.recent, keyChange{l.generation.Add(1), key})
	if len(l.recent) > changeLogMax {
		l.dropped = l.recent[0].generation
		l.recent = l.recent[1:]
	}
}

// reset begins a new generation in which all keys have changed.
func (l *changeLog) reset() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.dropped, l.recent = l.generation.Add(1), nil
}

// keysSince returns each key that may have changed after a generation once. It returns false if these are not known.
func keysSince[K comparable](l *changeLog, generation uint64) (keys []K, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if generation < l.dropped {
		return nil, false
	}
	seen := map[K]bool{}
	for _, c := range slices.Backward(l.recent) {
		if c.generation <= generation {
			break
		}
		if key := c.key.(K); !seen[key] {
			keys, seen[key] = append(keys, key), true
		}
	}
	return keys, true
}

// A Grantee is a subject that can have role bindings: a user, a group or a token.
type Grantee struct {
	Kind SubjectKind
	Name string
}

// AccessChangedSince returns the subjects whose account, token or bindings may have changed after a result of
// [DB.AccessGeneration]. It returns false after a snapshot, a step of the clock, or more than 1,024 changes. Then the
// caller must read all of [DB.Access] again.
func (db *DB) AccessChangedSince(generation uint64) ([]Grantee, bool) {
	return keysSince[Grantee](&db.access, generation)
}

// granteeOf returns the one [Grantee] that a command changes.
func granteeOf(cmd commandBody) (any, bool) {
	switch c := cmd.(type) {
	case *putAccount:
		return Grantee{SubjectUser, c.Name}, true
	case *replaceAccount:
		return Grantee{SubjectUser, c.Name}, true
	case *replaceHash:
		return Grantee{SubjectUser, c.Name}, true
	case *deleteAccount:
		return Grantee{SubjectUser, c.Name}, true
	case *disableName:
		return Grantee{SubjectUser, c.Name}, true
	case *createToken:
		return Grantee{SubjectToken, c.Name}, true
	case *replaceToken:
		return Grantee{SubjectToken, c.Name}, true
	case *deleteToken:
		return Grantee{SubjectToken, c.Name}, true
	case *grant:
		return Grantee{c.Kind, c.Subject}, true
	case *revoke:
		return Grantee{c.Kind, c.Subject}, true
	default:
		return nil, false
	}
}

// A ResourceKey identifies an object.
type ResourceKey struct{ Kind, Namespace, Name string }

// ResourcesChangedSince returns the objects that may have been stored or deleted after a result of
// [DB.ResourceGeneration]. It returns false in the same cases as [DB.AccessChangedSince]. Then the caller must read all
// objects again.
func (db *DB) ResourcesChangedSince(generation uint64) ([]ResourceKey, bool) {
	return keysSince[ResourceKey](&db.resources, generation)
}

// resourceOf returns the [ResourceKey] of the one object that a command changes.
func resourceOf(cmd commandBody) (any, bool) {
	switch c := cmd.(type) {
	case *putResource:
		return ResourceKey{c.Kind, c.Namespace, c.Name}, true
	case *deleteResource:
		return ResourceKey{c.Kind, c.Namespace, c.Name}, true
	default:
		return nil, false
	}
}
