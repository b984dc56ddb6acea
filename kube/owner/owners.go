package owner

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"skerry.dev/skerry/appliance/lru"
	"skerry.dev/skerry/kube"
	"skerry.dev/skerry/meta"
)

// recordsMax is how many records are cached for pulls.
const recordsMax = 4096

// A LockedError is returned for a repository of a former owner.
type LockedError struct{ Repo meta.RepoName }

// Error returns a message for users, with the remedy.
func (e *LockedError) Error() string {
	return fmt.Sprintf("the repository %s is older than its project, and is locked; an administrator can run "+
		"skerry kube adopt %s to give it to the project, or add --empty to free the name", e.Repo, e.Repo.Namespace())
}

// IsLocked reports whether err is a [*LockedError].
func IsLocked(err error) bool { return errors.As(err, new(*LockedError)) }

// Config has what [Owners] needs. All fields are required.
type Config struct {
	Cluster *kube.Cluster
	Meta    *meta.Store
	// Confirm returns nil once this node has all committed changes.
	Confirm func(context.Context) error
	// Returned is called after a project has got repositories that were locked or retired.
	Returned func(ctx context.Context, namespace string) error
	// Replacing is called before another project is recorded for a name. After an error, the former project stays
	// recorded, so the new one cannot push.
	Replacing func(ctx context.Context, namespace string) error
	// Now is the clock of the metadata.
	Now func() time.Time
	Log *slog.Logger
}

// Owners decides which project a repository belongs to. Every node has one. It is safe for concurrent use.
type Owners struct {
	Config
	records lru.Cache[string, cachedRecord]
}

type cachedRecord struct {
	ownerRecord
	generation uint64 // see [meta.DB.ResourceGeneration]
}

// New returns the Owners of a cluster.
func New(cfg Config) *Owners { return &Owners{cfg, lru.New[string, cachedRecord](recordsMax)} }

// May is like [kube.Cluster.May], but the roles of a project count only for its own repositories. For those of a former
// owner, May returns a [*LockedError], unless the user has the permission in the entire cluster.
func (o *Owners) May(ctx context.Context, u kube.User, act kube.Act, repo meta.RepoName) error {
	if o.Cluster.Lacks(kube.StreamsGroup) {
		return o.Cluster.May(ctx, u, act, string(repo))
	}
	d, err := o.record(repo.Namespace())
	if err != nil {
		return err
	}
	g, err := o.Cluster.Grant(ctx, u, act, string(repo), d.Owner.UID)
	if err != nil || g.Everywhere {
		return err
	}
	refusal := o.covers(ctx, d, g, act, repo)
	if refusal == nil {
		return nil
	}
	if err := o.Cluster.MayEverywhere(ctx, u, act, string(repo)); !errors.Is(err, kube.ErrDenied) {
		return err
	}
	return refusal
}

// covers returns nil if a permission in a namespace counts for a repository. It records the owner before a first push.
func (o *Owners) covers(
	ctx context.Context, d ownerRecord, g kube.Grant, act kube.Act, repo meta.RepoName,
) (err error) {
	firstPush := act == kube.Push && g.UID != "" && o.Cluster.Serves(kube.StreamsGroup)
	switch {
	case d.version == 0 && !firstPush:
		return nil
	case g.Err != nil:
		return g.Err
	case g.UID == "":
		return kube.ErrDenied
	case g.UID != d.Owner.UID:
		if d, err = o.update(ctx, repo.Namespace(), noOverride); err != nil {
			return err
		}
		if g.UID != d.Owner.UID { // the project was deleted after the review
			return kube.ErrDenied
		}
	}
	return o.lockOf(d, repo)
}

// Verify asks the cluster for the project of a repository, and reports whether there is one. It returns a
// [*LockedError] if the repository has a former owner. Call it before anything passes between a repository and an image
// stream, and before reading the repository: Verify may retire it.
func (o *Owners) Verify(ctx context.Context, repo meta.RepoName) (exists bool, err error) {
	d, err := o.record(repo.Namespace())
	if err != nil {
		return false, err
	}
	uid, err := o.Cluster.NamespaceUID(ctx, repo.Namespace())
	if err == nil && uid != "" && uid != d.Owner.UID {
		d, err = o.update(ctx, repo.Namespace(), noOverride)
	}
	if err != nil {
		return false, err
	}
	return uid != "", o.lockOf(d, repo)
}

// Lock returns a [*LockedError] if a repository is known to have a former owner. It does not ask the cluster.
func (o *Owners) Lock(repo meta.RepoName) error {
	d, err := o.record(repo.Namespace())
	if err != nil {
		return err
	}
	return o.lockOf(d, repo)
}

// Recorded reports whether a project is known to have, or to have had, a name. It does not ask the cluster.
func (o *Owners) Recorded(namespace string) (bool, error) {
	d, err := o.record(namespace)
	return d.Owner.UID != "", err
}

// Tenure returns a function that reports whether the recorded owner of a namespace is still the present one. If it is
// not, whatever was read from the namespace since then may be that of the former owner.
func (o *Owners) Tenure(namespace string) (lasts func() bool) {
	before, _ := o.record(namespace) // Verify reports an error
	return func() bool {
		now, _ := o.record(namespace)
		return now.Owner == before.Owner
	}
}

func (o *Owners) lockOf(d ownerRecord, repo meta.RepoName) error {
	if len(d.Locks) == 0 {
		return nil
	}
	number, err := o.Meta.RepositoryNumber(repo)
	if err != nil && !meta.Absent(err) {
		return err
	}
	if _, locked := d.ownerOf(number); locked {
		return &LockedError{repo}
	}
	return nil
}

// record is readRecord with a cache. The caller must not change the result.
func (o *Owners) record(namespace string) (ownerRecord, error) {
	generation := o.Meta.ResourceGeneration()
	if c, has := o.records.Get(namespace); has && c.generation == generation {
		return c.ownerRecord, nil
	}
	d, err := readRecord(o.Meta.DB, namespace)
	if err == nil {
		o.records.Add(namespace, cachedRecord{d, generation})
	}
	return d, err
}
