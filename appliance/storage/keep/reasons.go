package keep

import (
	"context"
	"errors"
	"slices"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/registry/deletion"
	"skerry.dev/skerry/meta"
)

// A reason is a row of the table. A job gets its images from the source that the row has. A row without a source is a
// rule of the metadata or of a plan, and the table has it only for readers.
type reason struct {
	name   string // for programs; rows may share it
	binds  Job
	why    error // for people
	costly bool  // see [Sources]

	// These are the kinds of sources.
	images    func(*List, Query) Guard
	keepers   func(*List, context.Context) ([]deletion.Keeper, error) // with their own refusals
	untagged  func(*List, Query) (func(meta.Loose) bool, error)       // see [meta.Prune].Held
	revisions func(*List, Query) Revisions

	// explain, if not nil, answers for readers in the place of the source.
	explain func(*reader, context.Context) explainer
}

const (
	pruners = Pruning | PruningHeld
	cleanup = pruners | Retention | Eviction
)

// reasons returns the table. If several reasons keep an image, a refusal names the first.
func reasons() []reason { return slices.Concat(usedElsewhere(), ofTheRegistry()) }

// usedElsewhere has the rows for images that a cluster, a site, an object or another image needs.
func usedElsewhere() []reason {
	return []reason{{
		name: "InCluster", binds: cleanup | Collection | Removal | Deletion, why: deletion.ErrInUse,
		images: (*List).inCluster, explain: (*reader).inCluster,
	}, {
		name: "SentToSites", binds: Removal, why: errors.New("a rollout sends the image to sites"),
		keepers: func(l *List, ctx context.Context) ([]deletion.Keeper, error) { return l.Rollouts.Keepers(ctx) },
		explain: (*reader).sentToSites,
	}, {
		name: "Rollout", binds: cleanup | Collection, why: errors.New("a rollout names the image"),
		images: func(l *List, _ Query) Guard { return asGuard(l.Rollouts.OfRollouts) },
	}, {
		name: "UpdateGraph", binds: cleanup, why: errors.New("the UpdateGraph names the image"),
		images: func(l *List, _ Query) Guard { return one(l.GraphData) },
	}, {
		name: "Scanner", binds: cleanup, why: errors.New("the Scanner names the image"),
		images: func(l *List, _ Query) Guard { return one(l.ScanDatabase) },
	}, {
		name: "AwaitsGate", binds: pruners | Retention, why: errors.New("a tag waits for the image to pass the gate"),
		images: func(l *List, _ Query) Guard { return asGuard(l.Mirrors.nextImages) },
	}, {
		name: "AwaitsGate", binds: Eviction, why: errors.New("a tag waits for the image to pass the gate"),
		images: func(l *List, _ Query) Guard { return asGuard(l.Mirrors.nextMirroredImages) },
	}, {
		// Eviction ignores components, because one catalog would otherwise keep an entire cache.
		name: "Component", binds: pruners | StrictestPruning | Retention, costly: true,
		why:    errors.New("an operator catalog or an OpenShift release lists the image"),
		images: func(l *List, q Query) Guard { return l.Components(q.Search) },
	}}
}

// ofTheRegistry has the rows that follow from how an image has arrived, and how it is pulled and named.
func ofTheRegistry() []reason {
	return []reason{{
		name: "Mirrored", binds: Eviction | Report, why: errors.New("a scheduled mirror selects the image"),
		images:  func(l *List, _ Query) Guard { return asGuard(l.Mirrors.images) },
		explain: (*reader).mirrored,
	}, {
		// Retention counts the tags of [Mirrors.Selected] among those that a rule keeps.
		name: "Mirrored", binds: Retention, why: errors.New("a scheduled mirror selects the image"),
		explain: (*reader).mirrored,
	}, {
		name: "AddedToMirror", binds: Eviction, why: errors.New("a user has added the image to a scheduled mirror"),
		images: func(l *List, q Query) Guard { return asGuard(l.Mirrors.within(q.repo).addedByUsers) },
	}, {
		name: "Imported", binds: Eviction, why: errors.New("a user has imported or loaded the image"),
		images: (*List).imports,
	}, {
		name: "ImportedByDigest", binds: Pruning | StrictestPruning,
		why:      errors.New("a user has imported or loaded the image by its digest"),
		untagged: (*List).pins,
	}, {
		name: "PassedGate", binds: pruners, costly: true, why: errors.New("the cached image has passed the gate"),
		images: (*List).passes,
	}, {
		name: "PulledByDigest", binds: Pruning, why: errPulled,
		untagged:  func(_ *List, q Query) (func(meta.Loose) bool, error) { return q.Pulls.Pinned, nil },
		revisions: func(_ *List, q Query) Revisions { return q.Pulls.PinnedRevisions },
		explain:   (*reader).pinned,
	}, {
		// Retention deletes the tags of such an image, and records it as [Retired].
		name: "PulledByDigest", binds: Retention, why: errPulled,
		explain: (*reader).stillPulled,
	}, {
		name: "Fallback", binds: pruners, why: errors.New("a cache needs the image if its upstream fails"),
		revisions: func(l *List, _ Query) Revisions { return l.Mirrors.NeededInOutages },
		explain:   (*reader).fallback,
	}, {
		name: "Immutable", binds: Retention | Removal, why: errors.New("a rule protects its tag"),
		explain: (*reader).immutable,
	}, {
		name: "Part", binds: pruners | Retention | Removal, why: errors.New("a tagged index lists the image"),
		explain: (*reader).part,
	}, {
		name: "Tagged", binds: pruners, why: errors.New("the image has a tag"),
		explain: (*reader).tagged,
	}}
}

var errPulled = errors.New("the image was pulled by digest")

// inCluster is the source of the images that the Kubernetes cluster uses. Jobs that delete by their own decision stop
// if the list is stale. The others use the last known list.
func (l *List) inCluster(q Query) Guard {
	switch {
	case q.Job&pruners != 0:
		return l.Kubernetes.PruneGuard(q.Young)
	case q.Job&Retention != 0:
		return l.Kubernetes.RetentionGuard(q.Young)
	case q.Job&(Removal|Deletion) != 0:
		return func(ctx context.Context) (meta.InUse, error) {
			used, _, err := l.Kubernetes.Needed(ctx)
			return used, err
		}
	}

	return func(ctx context.Context) (meta.InUse, error) {
		used, stale, err := l.Kubernetes.InUse(ctx, 0)
		if q.Job == Collection {
			return used, err
		}
		return used, errors.Join(err, stale)
	}
}

func asGuard(source func() (meta.InUse, error)) Guard {
	return func(context.Context) (meta.InUse, error) { return source() }
}

// one returns a source with the image that an object names.
func one(named func() (meta.RepoName, digest.Digest, error)) Guard {
	return func(context.Context) (meta.InUse, error) {
		repo, d, err := named()
		if err != nil || repo == "" {
			return nil, err
		}
		return image{repo, d}, nil
	}
}
