package appliance

import (
	"context"
	"sync"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/images/blocks"
	"skerry.dev/skerry/appliance/images/catalog"
	"skerry.dev/skerry/appliance/images/edit"
	"skerry.dev/skerry/appliance/registry"
	"skerry.dev/skerry/appliance/teams"
	"skerry.dev/skerry/meta"
)

// newCatalog makes the part that answers what the registry holds.
func (a *Appliance) newCatalog() *catalog.Catalog {
	return catalog.New(catalog.Config{
		Log: a.log, Meta: a.meta, Blob: a.storage.ReadBlob, InUse: a.keep.FromDeletion,
		Shared: func() bool { return a.storage.Bucket != nil }, FewCopies: a.storage.FewCopies,
		FromCentre: a.sites.FetchedBytes, Disk: func() (catalog.Disk, error) { return a.Parts().DiskUse() },
		KeepReasons: func(ctx context.Context, v api.Viewer, repo meta.RepoName) catalog.KeepReasons {
			now := a.cluster.Clock.Now()
			return a.keep.Explain(ctx, v, repo, a.keep.PullClock(now, now, a.cluster.Clock.Wrong()))
		},
		LocalTag: func(repo meta.RepoName, tag meta.Tag) (string, error) { return a.cache.DescribeLocalTag(repo, tag) },
		PolicyVerdict: func(ctx context.Context, repo meta.RepoName, tag meta.Tag, m meta.Manifest) api.PolicyVerdict {
			return a.policy.Verdict(ctx, repo, tag, m)
		},
	})
}

// blocksOperator blocks and unblocks images.
func (a *Appliance) blocksOperator() blocks.Operator {
	return blocks.Operator{
		Meta: a.meta, Objects: a.syncer.Operator(), Confirm: a.cluster.ConfirmRead, Unconfirmed: a.cluster.Unconfirmed,
		InCluster: a.kubernetes.Needed, InRollouts: a.inRollouts, AtSites: a.sites.Copies, Rollouts: a.sites.Rollouts,
		Fallback: a.objects.FallbackWarning,
	}
}

// editor deletes, restores, tags and copies images as a client of the registry.
func (a *Appliance) editor() *edit.Editor {
	return edit.New(edit.Config{
		Meta: a.meta, Log: a.log, Registry: registry.Own(a.server.WatchPushes(a.registry)), Auth: a.access.Registry(),
		Audit: a.access.RecordRegistry, Confirm: a.cluster.Confirm, ReadOnly: a.objects.ReadOnly,
		Now: a.cluster.Clock.Now, ClockWrong: a.cluster.Clock.Wrong, Keep: a.keep, Open: a.storage.OpenStored,
		Grace: func() time.Duration { return a.live.Now().Grace }, LargeJobs: a.cfg.LargeJobs,
		SuspendUnconfirmed: a.objects.SuspendUnconfirmedPolicies, ListedInStandby: a.kubernetes.ListedInStandby,
		PreviewRules: a.objects.PreviewRules, Locked: a.kubernetes.Locked, WhoUnprotects: a.teams.WhoUnprotects,
		Retained: func(ctx context.Context, err error) { a.gc.Retained(ctx, err) },
		Warned:   func(warning string) { a.gc.RetentionWarned(warning) },
		Rules:    a.objects.RetentionRules, Stream: a.kubernetes.CreateStream, Cache: a.cache, Imports: a.gc,
		Names:       a.objects.Names(),
		Overwriters: &edit.Overwriters{Cache: a.cache, Streams: a.kubernetes, Site: a.sites.AsSite},
		Move: edit.MoveConfig{
			UpstreamOf: a.cache.CacheOf, InProject: a.kubernetes.InProject, MayTag: a.policy.MayTagFrom,
			Moved: a.webhooks.Moved,
		},
	})
}

// openTeams opens the part that lets the members of a namespace see and change its rules.
func (a *Appliance) openTeams() {
	a.teams = teams.New(teams.Config{
		Log: a.log, Meta: a.meta, Objects: a.objects, Authority: a.access.Authority,
		Admin:   sync.OnceValue(func() api.RulesOperator { return a.operator() }),
		NextRun: a.gc.NextRetention, WarnOfSet: a.syncer.WarnOfDeclaredRules,
		WarnAboutRule: func(ctx context.Context, rule meta.TagRule) {
			a.cache.WarnAboutRule(ctx, rule)
			a.sites.AsSite.WarnAboutRule(ctx, rule)
		},
	})
	a.access.RuleAuthors = a.teams.Authors
}
