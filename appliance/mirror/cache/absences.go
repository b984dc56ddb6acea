package cache

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/oci/graph"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/storage/keep"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/record"
)

// An absenceKind is a kind of records about attachments that a cached manifest lacks in the upstream. Pulls depend on
// them in an outage (I8): CRI-O requests the signature tag of each image, and fails on any error but 404. The namespace
// of a record is the repository. Records have no content, so concurrent writers lose nothing.
type absenceKind = record.Kind[struct{}]

const (
	// absentTagKind has the attachment tags for which the upstream has returned 404.
	absentTagKind absenceKind = "AbsentTag"
	// emptyListKind has the digests for which the upstream has listed no referrers.
	emptyListKind absenceKind = "EmptyReferrers"
	// completeKind has the digests of which an import has copied all attachments. One write stands for five.
	completeKind absenceKind = "AttachmentsComplete"

	// absencesEvery is how often the records of deleted manifests are removed. The first pause is absencesFirst,
	// because some nodes never run that long.
	absencesEvery = 6 * time.Hour
	absencesFirst = time.Minute
	// overdueFor is how long clients do not wait for a lookup after errSlow. Each request for a missing tag calls
	// [Cache.Refresh] twice, and must wait only once.
	overdueFor = time.Second
)

// A tagPresence is the last definite response of an upstream about a tag.
type tagPresence int

const (
	tagUnknown tagPresence = iota
	tagAbsent
	tagPresent
)

// presenceOf returns what a lookup that has ended with err shows about its tag.
func presenceOf(err error) tagPresence {
	if err == nil || errors.As(err, new(unstoredError)) {
		return tagPresent
	}
	if remote.Missing(err) {
		return tagAbsent
	}
	return tagUnknown
}

// An unstoredError is the reason why a manifest that the upstream has delivered was not stored.
type unstoredError struct{ error }

// Unwrap returns the reason.
func (e unstoredError) Unwrap() error { return e.error }

// An unconfirmedError explains why an earlier 404 is repeated.
type unconfirmedError struct{ failure error }

// Error implements error.
func (e unconfirmedError) Error() string {
	return "this response is cached, because the latest request failed: " + e.failure.Error()
}

// Unwrap returns [remote.ErrStale], so that copies do not take the image for unsigned (I15).
func (unconfirmedError) Unwrap() error { return remote.ErrStale }

// refreshAttachment is [Cache.Refresh] for an attachment tag that is not here, of a manifest that is cached. If the
// upstream fails, and has lacked the tag before, it returns a stale 404.
func (c *Cache) refreshAttachment(ctx context.Context, of cachedRepo, tag meta.Tag) (time.Duration, error) {
	repo := of.At.Via
	key := tagKey(repo, tag)
	now, _ := c.lookups.last.Get(key)
	absent := now.presence == tagAbsent || now.presence != tagPresent && c.knownAbsent(repo, tag)
	if at, is := c.lookups.overdue.Get(key); is && absent && time.Since(at) < overdueFor {
		now.err = &remote.Error{From: of.At.Name, Err: errSlow}
	} else if now = c.lookUpTag(ctx, of, tag, absent); errors.Is(now.err, errSlow) {
		c.lookups.overdue.Add(key, time.Now())
	}
	said, failed := errors.AsType[*remote.Error](now.err)
	switch {
	case !failed || now.presence == tagPresent || said.Unasked():
	case remote.Missing(said): // the lookup may be older than the manifest, and then has recorded nothing
		c.recordPresence(ctx, repo, tag, now)
	case absent:
		return 0, &remote.Error{From: of.At.Name, Status: http.StatusNotFound, Err: unconfirmedError{said}}
	}
	return now.age(), now.err
}

// knownAbsent reports whether the metadata shows that the upstream has lacked an attachment tag that is not here.
func (c *Cache) knownAbsent(repo meta.RepoName, tag meta.Tag) bool {
	subject := tag.AttachedTo()
	switch {
	case c.recorded(absentTagKind, repo, string(tag)):
		return true
	case tag == graph.FallbackTag(subject): // imports copy the entries of this index, but not its tag
		return c.hasList(repo, subject) && c.countReferrers(repo, subject, 1) == 0
	}
	return c.recorded(completeKind, repo, subject.String()) || c.cameComplete(repo, subject)
}

// recordPresence updates the records after the lookup of a tag. It ignores all but attachment tags.
func (c *Cache) recordPresence(ctx context.Context, repo meta.RepoName, tag meta.Tag, l lookupResult) {
	subject := tag.AttachedTo()
	if subject == "" || !c.holds(repo, subject) {
		return
	}
	_, missing := c.Meta.ResolveTag(repo, tag)
	if l.presence == tagPresent || l.presence == tagAbsent && missing != nil {
		c.setRecord(ctx, absentTagKind, repo, string(tag), l.presence == tagAbsent)
	}
	if errors.As(l.err, new(unstoredError)) && tag != graph.FallbackTag(subject) {
		c.setRecord(ctx, completeKind, repo, subject.String(), false)
	}
}

// NoteAttachments records which manifests of an imported image have all their attachments here. So the first pull of
// the image may come in an outage. It does nothing unless repo is a cache.
func (c *Cache) NoteAttachments(ctx context.Context, repo meta.RepoName, g graph.Graph) {
	if _, is := c.cached(repo); !is {
		return
	}
	incomplete := map[digest.Digest]bool{}
	for _, gap := range g.Gaps {
		if gap.Entry {
			continue
		}
		incomplete[gap.Parent] = true
		if gap.Digest != "" { // the attachment exists; a stale list, in contrast, refutes no earlier one
			c.setRecord(ctx, completeKind, repo, gap.Parent.String(), false)
			c.setRecord(ctx, absentTagKind, repo, gap.Tag, false)
		}
	}
	for _, n := range g.Nodes {
		if !n.Attached && !incomplete[n.Digest] {
			c.setRecord(ctx, completeKind, repo, n.Digest.String(), true)
		}
		for _, tag := range n.Tags {
			c.setRecord(ctx, absentTagKind, repo, tag, false)
		}
	}
}

// holds reports whether repo has manifest d, or a cached index that lists d. Only such manifests have records, so
// clients cannot fill the metadata with invented digests.
func (c *Cache) holds(repo meta.RepoName, d digest.Digest) bool { return c.findSubject(repo, d) == nil }

// findSubject returns the reason why [Cache.holds] is false, or nil.
func (c *Cache) findSubject(repo meta.RepoName, d digest.Digest) error {
	_, _, err := c.Meta.StatManifest(repo, d)
	if meta.Absent(err) {
		_, err = c.Meta.ChildOrigin(repo, d)
	}
	return err
}

func (c *Cache) recorded(kind absenceKind, repo meta.RepoName, name string) bool {
	_, err := kind.Stored(c.Meta.DB, string(repo), name)
	return err == nil
}

// setRecord creates or deletes a record, if that is a change. Concurrent callers share one write. A failure is only
// logged, because pulls must work without a quorum and on a full disk; the next lookup tries again.
func (c *Cache) setRecord(ctx context.Context, kind absenceKind, repo meta.RepoName, name string, exists bool) {
	_, err, _ := c.lookups.writing.Do(string(kind)+" "+string(repo)+" "+name, func() (none any, err error) {
		if c.recorded(kind, repo, name) == exists || !c.Leadership.HasLeader() {
			return none, nil
		}
		ctx, cancel := context.WithTimeout(ctx, staleAfter)
		defer cancel()
		if exists {
			return none, kind.Put(ctx, c.Meta, string(repo), name, struct{}{})
		}
		return none, kind.Delete(ctx, c.Meta, string(repo), name)
	})
	if err != nil {
		c.Log.DebugContext(ctx, "cannot update record", "kind", string(kind), "repo", repo, "err", err)
	}
}

// absencesLoop lets the leader remove the records of deleted manifests and mirrors, until ctx ends.
func (c *Cache) absencesLoop(ctx context.Context) error {
	for pause := absencesFirst; wait.For(ctx, pause); {
		if !c.Leadership.Leading() {
			pause = wait.UntilTick(absencesFirst)
			continue
		}
		pause = absencesEvery
		if err := c.pruneAbsences(ctx); err != nil && ctx.Err() == nil {
			c.Log.WarnContext(ctx, "cannot prune records of absent attachments", "err", err)
		}
		if err := c.mirrorRecords().SweepRuns(ctx); err != nil && ctx.Err() == nil {
			c.Log.WarnContext(ctx, "cannot prune records of mirror runs", "err", err)
		}
	}
	return nil
}

func (c *Cache) pruneAbsences(ctx context.Context) error {
	exists := func(repo, subject string) bool {
		return !meta.Absent(c.findSubject(meta.RepoName(repo), digest.Digest(subject)))
	}
	keepTag := func(repo, tag string) bool { return exists(repo, meta.Tag(tag).AttachedTo().String()) }
	return errors.Join(
		absentTagKind.Sweep(ctx, c.Meta, keepTag),
		emptyListKind.Sweep(ctx, c.Meta, exists),
		completeKind.Sweep(ctx, c.Meta, exists),
		keep.PulledKind.Sweep(ctx, c.Meta, exists),
	)
}
