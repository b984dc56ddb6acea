package gc

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/registry/deletion"
	"skerry.dev/skerry/appliance/storage/keep"
	"skerry.dev/skerry/meta"
)

// pruneAttachments deletes the manifests under the attached tags of pruned images, and adds them to the report (I17).
//
// It deletes an attachment only while its image can be restored in the same repository. Any other attached tag may
// belong to an image elsewhere. Images of earlier runs count, so that an interrupted run leaves nothing behind.
func (g *Collector) pruneAttachments(ctx context.Context, rules meta.Prune, held bool, report *meta.PruneReport) error {
	repos, err := g.Meta.RepositoriesWithDeleted()
	if err == nil && !held {
		rules.Held, err = g.Keep.Held(keep.Query{Job: keep.StrictestPruning})
	}
	if err != nil {
		return err
	}

	previewed := map[meta.RepoName]digestSet{}
	for _, repo := range repos {
		previewed[repo] = digestSet{}
	}
	for _, m := range report.Manifests {
		if previewed[m.Repo] == nil {
			previewed[m.Repo] = digestSet{}
		}
		previewed[m.Repo][m.Digest] = rules.DryRun
	}
	// The pruner's own guard would keep each tag that an image stream only repeats.
	q := keep.Query{Job: keep.Retention, Young: rules.KeepYoungerThan}
	guard := sync.OnceValue(func() keep.Guard { return g.Keep.Guard(q) })
	rules.InUse = func(ctx context.Context) (meta.InUse, error) { return guard()(ctx) }

	before := len(report.Manifests)
	for _, repo := range slices.Sorted(maps.Keys(previewed)) {
		if err := g.pruneAttachmentsIn(ctx, rules, repo, previewed[repo], report); err != nil && !meta.Absent(err) {
			return err
		}
	}
	if rules.DryRun && len(report.Manifests) > before {
		report.FreedBytes, err = g.Meta.FreedByPruning(report.Manifests)
	}
	return err
}

// pruneAttachmentsIn does so in one repository. previewed has the manifests that a dry run has only reported.
func (g *Collector) pruneAttachmentsIn(
	ctx context.Context, rules meta.Prune, repo meta.RepoName, previewed digestSet, report *meta.PruneReport,
) error {
	p, err := g.planAttachments(ctx, rules, repo, previewed)
	if err != nil || len(p.Gone()) == 0 {
		return err
	}
	if approved := rules.DryRun || len(report.Manifests) > 0; !approved {
		if err := g.Meta.ApproveDeletion(ctx); err != nil {
			return err
		}
		if p, err = g.planAttachments(ctx, rules, repo, previewed); err != nil { // the approval can take minutes
			return err
		}
	}
	sizes := map[digest.Digest]int64{}
	for _, d := range p.Gone() {
		_, sizes[d], _ = g.Meta.StatManifest(repo, d) // 0 if it is deleted meanwhile
	}
	deleted := digestSet{}
	run := deletion.Run{Meta: g.Meta, Actor: rules.Actor, DryRun: rules.DryRun}
	run.Done = func(did deletion.Result) { deleted[did.Digest] = did.Gone } // the next run repeats a failure
	err = run.Do(ctx, p)
	for _, i := range p.Items {
		if deleted[i.Digest] {
			report.Manifests = append(report.Manifests, meta.PrunedItem{
				Repo: repo, Digest: i.Digest, Size: sizes[i.Digest], Part: true, Why: "attached to a pruned image",
			})
		}
	}
	return err
}

func (g *Collector) planAttachments(
	ctx context.Context, rules meta.Prune, repo meta.RepoName, previewed digestSet,
) (*deletion.Plan, error) {
	all, err := g.Meta.StoredManifests(repo, true)
	if err != nil {
		return nil, err
	}
	all = slices.DeleteFunc(all, func(m meta.StoredManifest) bool { return m.Deleted && !m.Loose })
	attachments, kept := attachmentsAmong(all), digestSet{}
	for at, m := range all {
		all[at].Deleted = m.Deleted || previewed[m.Digest]
		held := rules.Held != nil && rules.Held(meta.Loose{Repo: repo, Digest: m.Digest})
		kept[m.Digest] = held || !attachments[m.Digest] // the pruner has decided about all other manifests
	}
	p := deletion.NewPlan(repo, all, nil, kept)
	p.Decide(deletion.Choice{})
	if len(p.Gone()) == 0 { // so most repositories need not ask what is in use
		return p, nil
	}
	protected, protectedErr := g.Meta.TagRules()
	used, usedErr := rules.InUse(ctx)
	if err := errors.Join(protectedErr, usedErr); err != nil {
		return nil, err
	}
	p = deletion.NewPlan(repo, all, protected, keep.Union(used, kept))
	p.Decide(deletion.Choice{})
	return p, nil
}

// attachmentsAmong returns the manifests with an attached tag, and the referrers that such manifests list.
func attachmentsAmong(all []meta.StoredManifest) digestSet {
	attachments, listed := digestSet{}, digestSet{}
	for _, m := range all {
		if slices.ContainsFunc(m.Tags, func(t meta.Tag) bool { return t.About(m.Digest) != "" }) {
			attachments[m.Digest] = true
			for _, child := range m.Children {
				listed[child] = true
			}
		}
	}
	for _, m := range all {
		if listed[m.Digest] && m.Subject != "" {
			attachments[m.Digest] = true
		}
	}
	return attachments
}

// A digestSet has manifests of one repository.
type digestSet map[digest.Digest]bool

// Manifest implements [meta.InUse].
func (s digestSet) Manifest(_ meta.RepoName, d digest.Digest) bool { return s[d] }

// Tag implements [meta.InUse].
func (digestSet) Tag(meta.RepoName, meta.Tag) bool { return false }
