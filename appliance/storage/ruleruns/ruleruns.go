// Package ruleruns records the runs of retention and of the pruner, so that a failed pull can name the rule that has
// deleted its image (ADR 184).
//
// A deleted tag or manifest has a time and an actor. A record has the period, the actor and the rules of one run, so
// its size does not depend on the number of deletions. No deletion depends on a record.
package ruleruns

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/record"
)

const (
	runKind record.Kind[Run] = "RuleRun"
	// saveTimeout limits how long the end of a run waits for the other nodes.
	saveTimeout = 5 * time.Second
	// announcedFor is how long the record of Announce counts. It outlasts a run that has crashed.
	announcedFor = 6 * time.Hour
)

// A Run is one run of retention or of the pruner.
type Run struct {
	// After is the last change before the run. Because of its JSON key, a step of the clock moves it (I13).
	After  time.Time     `json:"creationTimestamp"`
	Lasted time.Duration `json:"lasted"`
	Grace  time.Duration `json:"grace"`
	Actor  string        `json:"actor"`
	Rules  []rule        `json:"rules,omitempty"` // none for the pruner
}

// A rule is a retention rule as it was during the run.
type rule struct {
	Name         string   `json:"name"`
	Repositories []string `json:"repositories"`
	resource.TagFilter
}

// Begin must be called before the first deletion of a run.
func Begin(store *meta.Store, actor string) Run {
	return Run{After: store.Clock().Last.UTC(), Actor: actor}
}

// Save records a run after its last deletion, even if ctx has ended. Retention must pass the rules that have deleted
// tags, in their order.
func (r Run) Save(ctx context.Context, store *meta.Store, rules ...resource.RetentionRule) error {
	r.Lasted = store.Clock().Last.Sub(r.After)
	return r.put(ctx, store, rand.Text(), rules)
}

// Announce records a run of retention before its first deletion, for [ByRule]. The caller must call end after
// [Run.Save]. A scheduled run needs no such record, because its actor identifies it.
func (r Run) Announce(ctx context.Context, store *meta.Store, rules []resource.RetentionRule) (end func(), err error) {
	if r.Actor == auth.ActorPruner {
		return func() {}, nil
	}

	name := rand.Text()
	r.Lasted = announcedFor
	return func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), saveTimeout)
		defer cancel()
		_ = runKind.Delete(ctx, store, "", name) // otherwise Forget removes it
	}, r.put(ctx, store, name, rules)
}

func (r Run) put(ctx context.Context, store *meta.Store, name string, rules []resource.RetentionRule) error {
	r.Grace = store.GraceIn(ctx)
	for _, used := range rules {
		r.Rules = append(r.Rules, rule{used.Name, used.Repos, used.Filter})
	}

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), saveTimeout)
	defer cancel()
	return runKind.Put(ctx, store, "", name, r)
}

// ByRule returns a function that reports whether a rule has deleted a manifest that can still be restored.
func ByRule(store *meta.Store) func(meta.RepoName, digest.Digest) (bool, error) {
	return func(repo meta.RepoName, d digest.Digest) (bool, error) {
		_, err := Find(store, repo, "", d)
		if meta.Absent(err) {
			return false, nil
		}
		return err == nil, err
	}
}

// Forget removes the records of runs whose grace period has ended.
func Forget(ctx context.Context, store *meta.Store, now time.Time) error {
	return runKind.Sweep(ctx, store, func(_, name string) bool {
		r, err := runKind.Get(store.DB, "", name)
		return err == nil && r.After.Add(r.Lasted+r.Grace).After(now)
	})
}

// A Deletion is a tag or a manifest that a rule has deleted, and that can still be restored.
type Deletion struct {
	meta.Deleted
	Rule string // such as "the pruner"
}

// String returns the rule, the deadline and the remedy.
func (d Deletion) String() string {
	image := fmt.Sprintf("%s@%s", d.Repo, d.Digest)
	if d.Tag != "" {
		image = fmt.Sprintf("%s:%s", d.Repo, d.Tag)
	}
	return fmt.Sprintf("deleted by %s; until %s UTC, a user who can push can restore it with: skerry undelete %s",
		d.Rule, d.Until.UTC().Format("2006-01-02 15:04"), image)
}

// Find returns the deletion of a tag, or with an empty tag, that of manifest d. Its error satisfies [meta.Absent] if
// the image cannot be restored, or if no rule has deleted it.
func Find(store *meta.Store, repo meta.RepoName, tag meta.Tag, d digest.Digest) (Deletion, error) {
	deleted, err := store.Restorable(repo, tag, d)
	if err != nil {
		return Deletion{}, err
	}
	all, err := readRuns(store.DB)
	if err != nil {
		return Deletion{}, err
	}
	runs, tags := runsOf(all, deleted), ownTags(deleted)
	for _, r := range runs {
		if r.ofPruner() && len(tags) == 0 {
			return Deletion{deleted, "the pruner"}, nil
		}
		if at := slices.IndexFunc(r.Rules, func(one rule) bool { return one.matches(repo, tags) }); at >= 0 {
			return Deletion{deleted, "retention policy " + r.Rules[at].Name}, nil
		}
	}
	switch {
	case slices.ContainsFunc(runs, func(r Run) bool { return r.retainsIn(repo) }): // such as a platform of an image
		return Deletion{deleted, "a retention policy"}, nil
	case deleted.Actor == auth.ActorPruner: // the run has not ended, or an older release has made it
		return Deletion{deleted, "retention or the pruner"}, nil
	}
	return Deletion{}, meta.ErrNotFound
}

// Explain sets Why of each deletion. After an error, it has set none.
func Explain(db *meta.DB, deleted []meta.Deleted) error {
	all, err := readRuns(db)
	if err != nil {
		return err
	}
	for at, d := range deleted {
		deleted[at].Why = causeOf(d, runsOf(all, d))
	}
	return nil
}

func causeOf(d meta.Deleted, runs []Run) string {
	tagged, scheduled := len(ownTags(d)) > 0, d.Actor == auth.ActorPruner
	retains := func(r Run) bool { return r.retainsIn(d.Repo) }
	switch {
	case !tagged && slices.ContainsFunc(runs, Run.ofPruner):
		return "prune"
	case slices.ContainsFunc(runs, retains), scheduled && tagged:
		return "retention"
	case scheduled:
		return "prune"
	}
	return "delete"
}

// ownTags returns the tags of a deletion, except those of signatures. The scheduled jobs have one actor, and run at the
// same time. But only retention deletes an image's own tags.
func ownTags(d meta.Deleted) []meta.Tag {
	return slices.DeleteFunc(slices.Clone(d.Tags), func(t meta.Tag) bool { return t.About(d.Digest) != "" })
}

func readRuns(db *meta.DB) (all []Run, err error) {
	stored, err := runKind.List(db)
	for _, one := range stored {
		r, err := runKind.Decode(one)
		if err != nil {
			return nil, err
		}
		all = append(all, r)
	}
	return all, err
}

// runsOf returns the runs that may have made a deletion.
func runsOf(all []Run, d meta.Deleted) (runs []Run) {
	for _, r := range all {
		if since := d.Time.Sub(r.After); r.Actor == d.Actor && since > 0 && since <= r.Lasted {
			runs = append(runs, r)
		}
	}
	return runs
}

func (r Run) ofPruner() bool { return len(r.Rules) == 0 }

// retainsIn reports whether a retention rule of the run applies to a repository.
func (r Run) retainsIn(repo meta.RepoName) bool {
	return slices.ContainsFunc(r.Rules, func(one rule) bool { return one.appliesTo(repo) })
}

func (r rule) appliesTo(repo meta.RepoName) bool {
	return resource.RetentionRule{Repos: r.Repositories}.Repo(repo)
}

func (r rule) matches(repo meta.RepoName, tags []meta.Tag) bool {
	if !r.appliesTo(repo) {
		return false
	}
	fits, err := r.Compile()
	return err == nil && slices.ContainsFunc(tags, func(t meta.Tag) bool { return fits(string(t)) })
}
