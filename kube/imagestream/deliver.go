package imagestream

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"skerry.dev/skerry/kube/owner"
	"skerry.dev/skerry/meta"
)

// showFor is how long the watch usually takes to show our own change. A comparison before then would read the stream.
const showFor = 250 * time.Millisecond

// sendTag sends the messages of a tag in their order, and removes them from the outbox afterwards. After a crash in
// between, the next sender finds that they have arrived. Without probe, it leaves a tag alone that was set aside.
func (t *sender) sendTag(ctx context.Context, of tagKey, probe bool) error {
	defer t.lock(of.repo)()
	messages, err := t.Meta.MessagesOf(of.repo, of.tag)
	if err != nil || len(messages) == 0 || t.retryDelay(of) > 0 || !probe && messages[len(messages)-1].Problem != "" {
		return err
	}
	exists, obstacle := t.Owners.Verify(ctx, of.repo)
	if messages, err = t.Meta.MessagesOf(of.repo, of.tag); err != nil || len(messages) == 0 { // it may be retired now
		return err
	}
	done, problem := t.sendGroup(ctx, of, messages, func(ctx context.Context, m meta.Message) error {
		if !exists || obstacle != nil {
			return withheld(m, exists, obstacle)
		}
		if m.Generation != messages[0].Generation {
			if err := t.sameOwner(ctx, m); err != nil {
				return err
			}
		}
		return t.sendMessage(ctx, m)
	})
	return t.record(ctx, messages, done, problem)
}

// withheld returns why a message cannot be sent after these results of [owner.Owners.Verify]. It returns nil if the
// message can be dropped.
func withheld(m meta.Message, exists bool, obstacle error) error {
	switch {
	case obstacle != nil && !owner.IsLocked(obstacle):
		return obstacle
	case m.Change == meta.ChangeDelete, exists && m.Again: // an adoption starts a resync
		return nil
	case exists:
		return fmt.Errorf("%w: %w", errLocked, obstacle)
	}
	return fmt.Errorf("%w %s", errNoNamespace, m.Repo.Namespace())
}

// sameOwner returns an error if the project of a message was replaced after sendTag had verified it. Slow calls leave
// enough time for that. The next attempt starts anew.
func (t *sender) sameOwner(ctx context.Context, m meta.Message) error {
	if _, err := t.Owners.Verify(ctx, m.Repo); err != nil {
		return err
	}
	waiting, err := t.Meta.MessagesOf(m.Repo, m.Tag)
	same := func(w meta.Message) bool { return w.Generation == m.Generation && w.Digest == m.Digest }
	if err == nil && !slices.ContainsFunc(waiting, same) {
		return errors.New("the repository was retired")
	}
	return err
}

// record writes the result of sendGroup to the outbox. Then the tags are compared, because their streams may have moved
// while the messages kept them from following.
func (t *sender) record(ctx context.Context, messages []meta.Message, done int, problem string) (err error) {
	switch {
	case failing(problem): // the newer messages wait behind the first one, and none is dropped
		err = t.Meta.SetAside(ctx, messages[done:], problem)
	case problem != "":
		err = t.Meta.SetAside(ctx, messages[done:done+1], problem)
	}
	if err == nil && done > 0 {
		err = t.Meta.Sent(ctx, messages[:done])
	}
	for _, m := range messages {
		if m.Tag != "" {
			t.mark(tagKey{m.Repo, m.Tag}, min(showFor, t.again))
		}
	}
	return err
}

// sendGroup sends the messages of one tag, or a single message without a tag. done is how many messages can be removed
// from the outbox. If problem is not empty, the message after these must be set aside for that reason.
func (t *sender) sendGroup(
	ctx context.Context, of tagKey, messages []meta.Message, send func(context.Context, meta.Message) error,
) (done int, problem string) {
	last := messages[len(messages)-1]
	done = t.countDelivered(ctx, of, messages)
	if last.Problem != "" && t.superseded(last) {
		done = len(messages)
	}
	for ; done < len(messages); done++ {
		m := messages[done]
		err := send(ctx, m)
		switch {
		case err == nil:
			t.recordAccepted(m)
		case ctx.Err() != nil:
			return done, ""
		case m.Problem != "" && refused(err) && done < len(messages)-1: // a newer message follows, so drop this one
		case last.Problem != "":
			return done, t.failedAgain(ctx, m, err)
		default:
			return done, t.failed(ctx, of, m, err)
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.later, of)
	return done, ""
}

// superseded reports whether a tag has changed since a message about it was refused, because it has followed its
// stream.
func (t *sender) superseded(m meta.Message) bool {
	if m.Tag == "" {
		return false
	}
	now, err := t.Meta.ResolveTag(m.Repo, m.Tag)
	if m.Change == meta.ChangeDelete {
		return err == nil
	}
	return err == nil && now.Digest != m.Digest || errors.Is(err, meta.ErrNotFound)
}

// recordAccepted records that the cluster has accepted a message.
func (t *sender) recordAccepted(m meta.Message) {
	t.Metrics.told(m)
	t.unmarked.Store(true)
	if m.Problem == "" {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.probes[scopeOf(m.Repo, m.Problem)] = t.passes
}

// failed schedules the next attempt for a message, or returns the problem for which the message must be set aside.
func (t *sender) failed(ctx context.Context, of tagKey, m meta.Message, err error) (problem string) {
	if t.postpone(of, err) {
		return t.setAside(ctx, m, problemOf(err))
	}
	t.Metrics.failed.Inc()
	t.Cluster.ReportFailure(err)
	t.Log.DebugContext(ctx, "image stream not updated", "repo", m.Repo, "tag", m.Tag, "err", err)
	return ""
}

// failedAgain handles the failure of a message that is aside already, and stays there. It returns the new problem if
// the old one is over, such as an outage or a missing namespace, because warnings depend on it. A lock replaces only
// an outage, because the status reports locks already.
func (t *sender) failedAgain(ctx context.Context, m meta.Message, err error) (problem string) {
	problem = problemOf(err)
	changed := reasonOf(problem) != reasonOf(m.Problem) && !errors.Is(err, errLocked)
	if failing(problem) || !failing(m.Problem) && !changed {
		return ""
	}
	return t.setAside(ctx, m, problem)
}

// setAside logs that a message is set aside, and returns problem. The last attempt counts as a probe.
func (t *sender) setAside(ctx context.Context, m meta.Message, problem string) string {
	t.Log.WarnContext(ctx, "change rejected by the image stream", "repo", m.Repo, "tag", m.Tag, "err", problem)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.probes[scopeOf(m.Repo, problem)] = 0
	return problem
}

// postpone schedules the next attempt for a tag. It returns true if the attempts are used up.
func (t *sender) postpone(of tagKey, err error) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	r := t.later[of]
	rest := min(t.again<<min(r.attempts, 5), retryMax)
	if r.attempts++; r.attempts >= attemptsFor(err) {
		delete(t.later, of)
		return true
	}
	r.at = time.Now().Add(rest)
	t.later[of] = r
	t.sendable.Notify()
	return false
}

// retryDelay returns the time until the next attempt for a tag is due. It is not positive if the tag can be sent now.
func (t *sender) retryDelay(of tagKey) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	return time.Until(t.later[of].at)
}

// countDelivered returns how many of the messages need not be sent. Messages before a delete are obsolete. The last
// message that the previous sender sent is what the stream has now.
func (t *sender) countDelivered(ctx context.Context, of tagKey, messages []meta.Message) (n int) {
	for i, m := range messages {
		if m.Change == meta.ChangeDelete {
			n = i
		}
	}
	last := len(messages) - 1
	if of.tag == "" || messages[0].Time.After(t.began) || messages[last].Again {
		return n
	}
	live, err := readOrEmpty(ctx, t.Cluster, of.repo)
	if err != nil { // the history may get an item twice
		return n
	}
	for i := last; i >= n; i-- {
		if m := messages[i]; m.Change != meta.ChangeDelete && !m.Time.After(t.began) &&
			t.hasPush(ctx, live, m.Tag, m.Digest) {
			return i + 1
		}
	}
	return n
}
