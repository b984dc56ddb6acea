package centre

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// A rolloutView has the rollouts and the withdrawals of one generation of the objects. It is immutable.
type rolloutView struct {
	generation  uint64
	rollouts    []*rollout // sorted by name
	withdrawals []api.Withdrawal
	withdrawn   digest.Digest // of the record of the withdrawals
	banned      withdrawalIndex
}

// withdrawalIndex has the IDs of the withdrawals that are not lifted, by image.
type withdrawalIndex map[sites.Ref]string

func (w withdrawalIndex) has(i sites.Image) bool {
	_, ok := w[i.Ref()]
	return ok
}

// without returns the images that are not withdrawn. The caller must not change the result.
func (w withdrawalIndex) without(images []sites.Image) []sites.Image {
	if len(w) == 0 {
		return images
	}
	return slices.DeleteFunc(slices.Clone(images), w.has)
}

// A rollout is a Rollout object with its revisions. It is immutable.
type rollout struct {
	*resource.Rollout
	version  uint64 // of the object
	history  rolloutHistory
	recorded uint64 // the version of history
	told     sites.Rollout
	hash     digest.Digest // of told
	images   []sites.Image // of the present revision
	content  digest.Digest // of these images
	tags     map[sites.Name]digest.Digest
	banned   withdrawalIndex // of the view
	repos    map[meta.RepoName]bool
}

// view returns the present view. Any node may call it.
func (c *Centre) view() (*rolloutView, error) {
	v := &rolloutView{generation: c.Meta.ResourceGeneration()}
	before := c.viewed.Load()
	if before != nil && before.generation == v.generation {
		return before, nil
	}
	if err := c.readWithdrawals(v); err != nil {
		return nil, err
	}
	if before != nil && before.withdrawn != v.withdrawn {
		before = nil // a withdrawal can pause a rollout
	}
	stored, err := c.Meta.Resources(resource.RolloutKind)
	if err != nil {
		return nil, err
	}
	for _, object := range stored {
		r, err := c.readRollout(object, before.rollout(object.Name), v.banned)
		if err != nil {
			return nil, fmt.Errorf("rollout %s: %w", object.Name, err)
		}
		v.rollouts = append(v.rollouts, r)
	}
	c.viewed.Store(v)
	return v, nil
}

func (c *Centre) readWithdrawals(v *rolloutView) error {
	list, err := withdrawalsKind.Stored(c.Meta.DB, "", withdrawalsName)
	if errors.Is(err, meta.ErrNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	v.withdrawn = digest.FromBytes(list.Doc)
	v.withdrawals, err = withdrawalsKind.Decode(list)
	v.banned = withdrawalIndex{}
	for _, w := range v.withdrawals {
		if !w.Lifted {
			v.banned[sites.Ref{Repository: w.Repository, Digest: w.Digest}] = w.ID
		}
	}
	return err
}

// readRollout returns before if the rollout has not changed. before may be nil.
func (c *Centre) readRollout(object meta.Resource, before *rollout, b withdrawalIndex) (*rollout, error) {
	record, err := historyKind.Stored(c.Meta.DB, "", object.Name)
	if err != nil && !errors.Is(err, meta.ErrNotFound) {
		return nil, err
	}
	if before != nil && before.version == object.Version && before.recorded == record.Version {
		return before, nil
	}
	r := &rollout{version: object.Version, recorded: record.Version, banned: b, repos: map[meta.RepoName]bool{}}
	if r.Rollout, err = resource.ReadRollout(object.Doc); err != nil {
		return nil, err
	}
	if record.Doc != nil {
		if r.history, err = historyKind.Decode(record); err != nil {
			return nil, err
		}
	}
	if r.history.UID != string(r.UID) {
		r.history = rolloutHistory{UID: string(r.UID)}
	}
	if r.images, err = c.revisions.Images(r.history.present(), r.history.list()); err != nil {
		return nil, err
	}
	if err := c.addEntries(&r.history); err != nil {
		return nil, err
	}
	r.content = contentOf(r.images)
	r.tags = make(map[sites.Name]digest.Digest, len(r.images))
	for _, i := range r.images {
		r.tags[i.Name()] = i.Digest
		r.repos[i.Repository] = true
	}
	r.told = sites.Rollout{
		Name: r.Name, ID: string(r.UID), Revision: r.history.present(), Windows: r.Spec.Windows,
		Paused: r.Spec.Paused || r.awaitsReplacement(),
	}
	told, err := json.Marshal(r.told)
	r.told.Attached = r.history.list()
	if r.told.Attached != sites.EmptyList { // otherwise an upgrade of the centre would outdate all reports
		told = append(told, r.told.Attached...)
	}
	r.hash = digest.FromBytes(told)
	return r, err
}

func (r *rollout) pinned() bool { return r.Spec.Revision != "" }

// awaitsReplacement reports whether the present revision has a withdrawn image for which no replacement was sought.
// Sites must then get the rollout as paused. Otherwise a site that lags would give up a working image for nothing.
func (r *rollout) awaitsReplacement() bool {
	return slices.ContainsFunc(r.images, func(i sites.Image) bool {
		return r.banned.has(i) && (r.pinned() || !slices.Contains(r.history.Unreplaced, r.banned[i.Ref()]))
	})
}

// rollout returns the rollout with this name, or nil. v may be nil.
func (v *rolloutView) rollout(name string) *rollout {
	if v == nil {
		return nil
	}
	if at := slices.IndexFunc(v.rollouts, func(r *rollout) bool { return r.Name == name }); at >= 0 {
		return v.rollouts[at]
	}
	return nil
}

// of returns the rollouts that select a site.
func (v *rolloutView) of(s *site) (all []*rollout) {
	for _, r := range v.rollouts {
		if r.Selects(s.labels) {
			all = append(all, r)
		}
	}
	return all
}

// wanted returns what a site must have, and the digest that identifies it.
func (v *rolloutView) wanted(s *site, held bool) (*sites.DesiredState, digest.Digest) {
	w := &sites.DesiredState{Site: s.name, Hold: held, Withdrawals: v.withdrawals}
	parts := fmt.Appendf(nil, "%s %t %s", s.name, held, v.withdrawn)
	if !held {
		w.Spec = s.spec
		parts = append(parts, s.specJSON...)
		for _, r := range v.of(s) {
			w.Rollouts = append(w.Rollouts, r.told)
			parts = append(parts, r.hash...)
		}
	}
	return w, digest.FromBytes(parts)
}

// A site has the parts of a Site object that a centre needs. It is immutable.
type site struct {
	name, uid string
	labels    map[string]string
	spec      resource.SiteSpec
	specJSON  []byte
}

func parseSite(r meta.Resource) (*site, error) {
	o, err := resource.ReadSite(r.Doc)
	if err != nil {
		return nil, err
	}
	spec, err := json.Marshal(o.Spec)
	return &site{o.Name, string(o.UID), o.Labels, o.Spec, spec}, err
}

// site returns a site, or [meta.ErrNotFound]. Any node may call it.
func (c *Centre) site(name string) (*site, error) {
	r, err := c.Meta.Resource(resource.SiteKind, "", name)
	if errors.Is(err, meta.ErrNotFound) {
		return nil, fmt.Errorf("%w: there is no site %.100q; run skerry site list", err, name)
	}
	if err != nil {
		return nil, err
	}
	return parseSite(r)
}

// siteCache has the sites and the logins of the last table, because parsing thousands of them takes long.
type siteCache struct {
	sites  map[string]versionedValue[*site]
	logins map[string]versionedValue[login]
}

type versionedValue[T any] struct {
	version uint64
	value   T
}

// reread returns all records of a kind by name. It parses only those that differ from before.
func reread[T any](
	db *meta.DB, kind string, before map[string]versionedValue[T], parse func(meta.Resource) (T, error),
) (map[string]versionedValue[T], error) {
	stored, err := db.Resources(kind)
	all := make(map[string]versionedValue[T], len(stored))
	for _, r := range stored {
		known := before[r.Name]
		if known.version != r.Version && err == nil {
			known.version = r.Version
			known.value, err = parse(r)
		}
		all[r.Name] = known
	}
	return all, err
}

// list returns all sites and logins. The caller must not change the result.
func (c *Centre) list() (l siteCache, err error) {
	c.listing.Lock()
	defer c.listing.Unlock()
	if l.sites, err = reread(c.Meta.DB, resource.SiteKind, c.listed.sites, parseSite); err != nil {
		return l, err
	}
	l.logins, err = reread(c.Meta.DB, string(loginKind), c.listed.logins, func(r meta.Resource) (l login, err error) {
		l, err = loginKind.Decode(r)
		l.PublicKey, l.Written = "", nil // they are large, and no list needs them
		return l, err
	})
	if err == nil {
		c.listed = l
	}
	return l, err
}
