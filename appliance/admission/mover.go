package admission

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api/outcome"
	"skerry.dev/skerry/meta"
)

// racesMax is how often a move is repeated because another client has changed a tag at the same moment.
const racesMax = 10

// ErrOvertaken means that a tag has a newer change than the move that has waited for its scan.
var ErrOvertaken = errors.New("another client has changed the tag while the image was scanned; " +
	"to replace that change, send the image again")

// A Mover sets tags for users. If the gate guards a tag, the Mover stores the image without the tag, waits for the
// verdict, and sets the tag only after a pass (ADR 208). It is safe for concurrent use.
type Mover struct {
	store   *meta.Store
	checker *Checker
	scanner Scanner
}

// NewMover returns a Mover. If scanner is nil, only the stored verdicts count.
func NewMover(store *meta.Store, checker *Checker, scanner Scanner) *Mover {
	if scanner == nil {
		scanner = func(context.Context, meta.RepoName, []digest.Digest) Progress {
			return Progress{Obstacle: "no node scans"}
		}
	}
	return &Mover{store, checker, scanner}
}

// A Move sets tags to an image.
type Move struct {
	Repo    meta.RepoName
	Tags    []meta.Tag
	Digest  digest.Digest
	Payload []byte // nil if it is not known yet
	Actor   string
	// Limit is when the caller needs a result, although the scan advances. 0 is for clients that do not try again. These
	// wait up to [WaitMax], and outlast a short interruption of the scan.
	Limit time.Duration

	// Confirm returns when this node has all committed changes.
	Confirm func(context.Context) error
	// Put stores the manifest with tags, which may be none. If was is not nil, and the tags have another digest, Put
	// should return [meta.ErrConflict].
	Put func(tags []meta.Tag, was *digest.Digest) error
}

// Move carries out q. Beside the errors of q.Put, it returns a [*RejectedError], [ErrOvertaken] or
// a [*MissingPlatformError]. If the tags now have a denied image, it adds a warning to ctx.
func (m *Mover) Move(ctx context.Context, q Move) error {
	if len(q.Tags) == 0 || !m.checker.MayDeny(q.Repo) {
		return q.Put(q.Tags, nil)
	}
	guards, err := m.checker.GuardsTags(q.Repo)
	if err != nil {
		return err
	}
	if guards {
		err = repeatIfRaced(func() error { return m.moveGuarded(ctx, q) })
	} else {
		err = q.Put(q.Tags, nil)
	}
	if err == nil {
		m.warnOfDenial(ctx, q)
	}
	return err
}

func repeatIfRaced(try func() error) error {
	for range racesMax {
		if err := try(); !errors.Is(err, meta.ErrConflict) {
			return err
		}
	}
	return ErrOvertaken
}

func (m *Mover) moveGuarded(ctx context.Context, q Move) error {
	if err := q.Confirm(ctx); err != nil {
		return err
	}
	before, err := m.checker.readTags(q.Repo, q.Tags)
	if err != nil {
		return err
	}
	moving := slices.DeleteFunc(slices.Clone(before), func(t meta.TagInfo) bool { return !q.replaces(t) })
	served, err := m.checker.servedBy(q.Repo, moving)
	if err != nil {
		return err
	}
	next, err := m.checker.partsOf(q.Repo, q.Digest, q.Payload)
	switch {
	case err != nil:
		return err
	case next.worst().Admitted() && len(next.missingOf(served)) == 0: // there is nothing to wait for
		return q.Put(q.Tags, nil)
	case len(served) == 0:
		return q.putIfUnchanged(before)
	}
	if err := m.checkMutable(q.Repo, moving); err != nil {
		return err
	}
	return m.moveAfterScan(ctx, q, before, served)
}

// replaces reports whether the move takes another image away from a tag.
func (q Move) replaces(t meta.TagInfo) bool { return t.Digest != "" && t.Digest != q.Digest }

// checkMutable saves the scan for a tag that cannot move anyway.
func (m *Mover) checkMutable(repo meta.RepoName, tags []meta.TagInfo) error {
	rules, err := m.store.TagRules()
	for _, rule := range rules {
		for _, t := range tags {
			if rule.Protects(repo, t.Tag) {
				return &meta.ImmutableError{Repo: repo, Tag: t.Tag, Rule: rule}
			}
		}
	}
	return err
}

// moveAfterScan leaves the tags as they are until the pass. After a crash, the pruner deletes the untagged manifest.
func (m *Mover) moveAfterScan(ctx context.Context, q Move, before []meta.TagInfo, served imageParts) error {
	deadline := time.Now().Add(min(cmp.Or(q.Limit, WaitMax), WaitMax))
	earlier, leave, err := m.enqueue(ctx, q)
	if err != nil {
		return err
	}
	defer leave()
	_, _, err = m.store.StatManifest(q.Repo, q.Digest)
	isNew := meta.Absent(err)
	if err := q.Put(nil, nil); err != nil {
		return err
	}
	next, err := m.awaitPass(ctx, q, deadline)
	if rejected, is := errors.AsType[*RejectedError](err); is && isNew && rejected.State != Waiting {
		m.discard(ctx, q)
	}
	if err != nil {
		return err
	}
	if err := m.checker.mayMove(q.Repo, before[slices.IndexFunc(before, q.replaces)], served, next); err != nil {
		return err
	}
	return repeatIfRaced(func() error {
		if err := q.Confirm(ctx); err != nil {
			return err
		}
		now, err := m.checker.readTags(q.Repo, q.Tags)
		if err != nil {
			return err
		}
		for n := range now {
			if err := m.checkOrder(q, before[n], now[n], earlier); err != nil {
				return err
			}
		}
		return q.putIfUnchanged(now)
	})
}

// putIfUnchanged sets the tags if they still have these digests. A command has only one condition, so tags with
// different digests need several commands. New tags come first, because a quota can reject them.
func (q Move) putIfUnchanged(tags []meta.TagInfo) error {
	byDigest := map[digest.Digest][]meta.Tag{}
	for _, t := range tags {
		byDigest[t.Digest] = append(byDigest[t.Digest], t.Tag)
	}
	for _, was := range slices.Sorted(maps.Keys(byDigest)) {
		if err := q.Put(byDigest[was], &was); err != nil {
			return err
		}
	}
	return nil
}

// discard deletes a rejected manifest (I17), unless another request has pushed, tagged, listed or signed it (I11).
// After an error, the manifest is left to the pruner.
func (m *Mover) discard(ctx context.Context, q Move) {
	stored, _, err := m.store.StatManifest(q.Repo, q.Digest)
	if err != nil {
		return
	}
	relatives, err := m.store.Relatives(q.Repo, q.Digest)
	attached := func(other meta.StoredManifest) bool {
		return other.Subject == q.Digest ||
			slices.ContainsFunc(other.Tags, func(t meta.Tag) bool { return t.AttachedTo() == q.Digest })
	}
	if err == nil && !slices.ContainsFunc(relatives, attached) {
		pushedOnce := meta.StoredManifest{Digest: q.Digest, Put: stored.Pushed}
		_, _ = m.store.DeleteLoose(ctx, q.Repo, []meta.StoredManifest{pushedOnce}, q.Actor)
	}
}

func (m *Mover) warnOfDenial(ctx context.Context, q Move) {
	if v, err := m.checker.Image(q.Repo, q.Digest); err == nil && (v.State == Failed || v.State == Blocked) {
		outcome.Warn(ctx, fmt.Sprintf("machines cannot pull %s:%s, because %s", q.Repo, q.Tags[0], v.Describe()))
	}
}
