package directory

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/auth/ldap"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

const (
	// lookEvery is the pause between two looks at the objects, at the roles, and at the work that is due.
	lookEvery = 250 * time.Millisecond
	// asksMax limits the logins that one node has at the directories at a time.
	asksMax = 32
)

// Config has what [Open] needs. All fields are required.
type Config struct {
	Meta    *meta.Store
	Log     *slog.Logger
	Now     func() time.Time // of the registry
	Machine func() time.Time // [time.Now], except in tests
	Leading func() bool
	// Isolated means that no directory is contacted.
	Isolated bool
	// Record writes to the audit log that actor has created, stopped or restored an account.
	Record func(ctx context.Context, actor, account, result string)
	// Demoted, if not nil, is called after actor has stopped an account, or has removed it from a group.
	Demoted func(ctx context.Context, actor string, a meta.Account)
}

// Directories are all directories of the registry, as one node sees them. They are safe for concurrent use.
type Directories struct {
	cfg     Config
	key     string // random, so that the hashes of passwords are useless outside this process
	metrics metrics
	asks    chan struct{} // has a value for each login that is at a directory

	reading    sync.Mutex    // held while the objects are read
	generation atomic.Uint64 // of the objects in set; stored after set
	set        atomic.Pointer[providerSet]

	mu            sync.Mutex // guards the fields below
	pendingLogins map[passwordHash]*pendingLogin
	closed        bool
}

var _ auth.Directories = (*Directories)(nil)

// A providerSet has the directories that exist at one time, sorted by name. Only the content of answers changes.
type providerSet struct {
	names    []string
	all      []*provider
	refusals *refusalCache
}

func (s *providerSet) byName(name string) *provider {
	if i := slices.Index(s.names, name); i >= 0 {
		return s.all[i]
	}
	return nil
}

// Open reads the objects. It does not connect. The caller must call [Directories.Run] and [Directories.Close].
func Open(cfg Config) (*Directories, error) {
	d := &Directories{
		cfg: cfg, key: rand.Text(), metrics: newMetrics(), asks: make(chan struct{}, asksMax),
		pendingLogins: map[passwordHash]*pendingLogin{},
	}
	d.set.Store(&providerSet{})
	d.generation.Store(cfg.Meta.ResourceGeneration())
	return d, d.read()
}

// Names implements [auth.Directories].
func (d *Directories) Names() []string { return d.current().names }

// Run watches the directories until ctx ends. On the leader, it also compares the accounts with them.
func (d *Directories) Run(ctx context.Context) error {
	var watching sync.WaitGroup
	defer watching.Wait()
	var started []*provider
	for again := true; again; again = wait.For(ctx, lookEvery) {
		changed := d.cfg.Meta.Changed()
		all := d.current().all
		for _, p := range all {
			if !slices.Contains(started, p) {
				watching.Go(func() { p.watch(ctx) }) // ends with ctx, or when the object changes
			}
		}
		started = all
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
	return nil
}

// Close ends the logins that still wait for a directory, and closes all connections.
func (d *Directories) Close() {
	d.cancelLogins()
	for _, p := range d.set.Load().all {
		p.retire()
	}
}

// current returns the directories as the objects describe them now. If no object has changed, it reads only memory.
func (d *Directories) current() *providerSet {
	if d.generation.Load() == d.cfg.Meta.ResourceGeneration() {
		return d.set.Load()
	}
	d.reading.Lock()
	defer d.reading.Unlock()
	generation := d.cfg.Meta.ResourceGeneration() // first, so that the data is at least as new
	keys, known := d.cfg.Meta.ResourcesChangedSince(d.generation.Load())
	if !known || slices.ContainsFunc(keys, func(k meta.ResourceKey) bool {
		return k.Kind == resource.LDAPKind || k.Kind == resource.SecretKind || k.Kind == resource.ConfigMapKind
	}) {
		if err := d.read(); err != nil { // the next call tries again
			d.cfg.Log.Debug("cannot read the directories, the last ones stay in force", "err", err)
			return d.set.Load()
		}
	}
	d.generation.Store(generation)
	return d.set.Load()
}

// read puts the objects into force. A directory whose settings have not changed keeps its state.
func (d *Directories) read() error {
	objects, err := d.cfg.Meta.Resources(resource.LDAPKind)
	if err != nil {
		return fmt.Errorf("read the directories: %w", err)
	}
	last := d.set.Load()
	next := &providerSet{refusals: newRefusalCache()}
	for _, o := range objects {
		spec, err := resource.ReadLDAP(o.Doc)
		spec.Name = o.Name // also if the object is invalid, because its groups must stay reserved
		cfg, missing := d.clientConfig(spec, "", nil)
		p := last.byName(o.Name)
		if p == nil || !reflect.DeepEqual(p.spec, spec) || !reflect.DeepEqual(p.settings, cfg) ||
			(p.client == nil) != (err != nil || missing != nil) {
			p = d.newProvider(spec, cfg, errors.Join(err, missing), p)
		}
		next.names = append(next.names, o.Name)
		next.all = append(next.all, p)
	}
	d.set.Store(next)
	for _, p := range last.all {
		if !slices.Contains(next.all, p) {
			p.retire()
		}
	}
	return nil
}

// clientConfig returns the settings for the client of a directory. If password and ca are empty, it reads the objects
// that spec names.
func (d *Directories) clientConfig(spec resource.LDAP, password string, ca []byte) (c ldap.Config, err error) {
	c = ldap.Config{
		Name: spec.Name, Servers: spec.Servers, CA: ca, Insecure: spec.Insecure, Domains: spec.Domains,
		BindDN: spec.BindDN, BindPassword: password, Secret: spec.SecretName,
		Base: spec.Base, Attribute: spec.Attribute, Filter: spec.Filter, OneLevel: spec.OneLevel,
		IDs: spec.IDs, Usernames: spec.Usernames, GroupsBase: spec.GroupsBase, GroupsFilter: spec.GroupsFilter,
	}
	if password == "" && spec.SecretName != "" {
		stored, err := d.value(resource.SecretKind, spec.SecretName, resource.BindPasswordKey, resource.SecretData)
		if err != nil {
			return c, fmt.Errorf("spec.bindPassword: %w", err)
		}
		if stored, err = plain.CheckedText("spec.bindPassword", stored); err != nil {
			return c, err
		}
		c.BindPassword = plain.Password(stored)
	}
	if len(ca) == 0 && spec.CAName != "" {
		if c.CA, err = d.value(resource.ConfigMapKind, spec.CAName, resource.LDAPCAKey, resource.ConfigMapData); err != nil {
			return c, fmt.Errorf("spec.ca: %w", err)
		}
	}
	return c, nil
}

// value returns the value of a key in a Secret or a ConfigMap.
func (d *Directories) value(kind, name, key string, decode func([]byte) (map[string][]byte, error)) ([]byte, error) {
	k, _ := resource.KindOf(kind)
	r, err := d.cfg.Meta.Resource(kind, k.Namespace, name)
	if errors.Is(err, meta.ErrNotFound) {
		create := map[string]string{resource.SecretKind: "secret create generic", resource.ConfigMapKind: "configmap create"}
		return nil, fmt.Errorf("there is no %s/%s; run skerry %s %s --from-file %s=FILE",
			k.Short, name, create[kind], name, key)
	}
	if err != nil {
		return nil, err
	}
	data, err := decode(r.Doc)
	if err == nil && len(data[key]) == 0 {
		err = fmt.Errorf("%s/%s has no key %s; add it", k.Short, name, key)
	}
	return data[key], err
}

// A passwordHash is a keyed hash of a password, and of the name or the ID that the password was sent for.
type passwordHash [sha256.Size]byte

// sum returns the hash. whose must not contain a zero byte.
func (d *Directories) sum(whose, password string) passwordHash {
	mac := hmac.New(sha256.New, []byte(d.key))
	mac.Write([]byte(whose + "\x00" + password))
	return passwordHash(mac.Sum(nil))
}

// A timestamp is a time by two clocks. The steady one does not follow a clock that is set back, and the registry's one
// also counts the time in which the machine was suspended.
type timestamp struct{ steady, shown time.Time }

func (d *Directories) now() timestamp { return timestamp{d.cfg.Machine(), d.cfg.Now()} }

// age returns the time since m, by the clock that says more.
func (d *Directories) age(m timestamp) time.Duration {
	return max(d.cfg.Machine().Sub(m.steady), d.cfg.Now().Sub(m.shown))
}

// within reports whether less than limit has passed since m. Each request with a known password calls it, so it reads
// the cheap clocks of this machine first. It reads the registry's clock only if one of these is past the limit.
func (d *Directories) within(m timestamp, limit time.Duration) bool {
	now := d.cfg.Machine()
	return now.Sub(m.steady) < limit && now.Unix()-m.steady.Unix() < int64(limit/time.Second) || d.age(m) < limit
}
