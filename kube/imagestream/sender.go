package imagestream

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/opencontainers/go-digest"
	"golang.org/x/sync/errgroup"

	"skerry.dev/skerry/appliance/lru"
	"skerry.dev/skerry/meta"
)

// These are limits and pauses for sending messages to the cluster.
const (
	pageMax    = 1000 // messages that are read, and removed from the outbox, at once
	callsMax   = 16   // concurrent calls
	callMax    = 10 * time.Second
	gatherFor  = 50 * time.Millisecond // between two passes through the outbox; longer if reading it takes long
	gatherMax  = 5 * time.Second
	retryFirst = time.Second
	retryMax   = 30 * time.Second
	busyPause  = 250 * time.Millisecond // between messages while clients keep this machine busy
	lateAfter  = time.Minute
	latePause  = 50 * time.Millisecond // replaces busyPause for messages that are older than lateAfter
	probeEvery = time.Minute           // how often one refused message per scope is tried again
	asideFor   = time.Hour             // how often all refused messages are tried again
	imagesMax  = 8192                  // images that are remembered as known to the cluster
	madeFor    = 10 * time.Minute      // how long, because a pruner may delete images that no stream names
)

// A sender sends the messages in the outbox to the cluster.
type sender struct {
	*Syncer
	began time.Time // the previous sender may have sent messages that are not newer than this
	made  lru.Cache[digest.Digest, time.Time]

	mu    sync.Mutex // guards the rest
	later map[target]retry
	// probes has the scopes in which a refused message was tried again since probed; see scopeOf. The value is the pass
	// in which the cluster accepted one, or 0.
	probes map[string]int
	probed time.Time

	slow sync.Mutex // held while a message is sent on a busy machine, so that it is the only one

	// Only send writes these fields, and never while messages are sent.
	passes int           // the number of passes through the outbox
	passed time.Time     // when the last pass began
	read   time.Duration // how long the last pass took to read the outbox
}

// retry is when to try a tag again, and how often that was done.
type retry struct {
	at       time.Time
	attempts int
}

// send sends changes to the cluster as they come, until ctx ends.
func (s *Syncer) send(ctx context.Context) error {
	made := lru.New[digest.Digest, time.Time](imagesMax)
	t := &sender{Syncer: s, made: made, later: map[target]retry{}, probes: map[string]int{}, probed: time.Now()}
	defer s.Metrics.refusedAre(nil) // the next sender counts them
	revived := time.Now()
	for ctx.Err() == nil {
		changed := s.Meta.Changed()
		revive := time.Since(revived) > asideFor
		if revive {
			revived = time.Now()
		}
		if err := t.pass(ctx, revive); err != nil && ctx.Err() == nil {
			s.Log.WarnContext(ctx, "image streams not updated", "err", err)
			pause(ctx, retryFirst)
		}
		t.waitForMessages(ctx, changed, min(max(gatherFor, 10*t.read), gatherMax))
	}
	return nil
}

// waitForMessages waits until there may be messages to send.
func (t *sender) waitForMessages(ctx context.Context, changed <-chan struct{}, gather time.Duration) {
	if !pause(ctx, gather) {
		return
	}
	timer := time.NewTimer(t.next())
	defer timer.Stop()
	select {
	case <-ctx.Done():
	case <-changed:
	case <-timer.C:
	}
	t.Cluster.Await(ctx) // nothing can be sent while the cluster is unavailable
}

// next returns the time until a failed or refused message is due again.
func (t *sender) next() time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	wait := retryMax
	if len(t.probes) > 0 {
		if wait = min(wait, time.Until(t.probed.Add(t.probe))); wait <= 0 {
			clear(t.probes) // the next pass starts new probes, if there are refused messages
		}
	}
	for of, r := range t.later {
		if t.passed.Sub(r.at) < retryMax { // the time of a slow pass does not count, or attempts would be forgotten
			wait = min(wait, time.Until(r.at))
		} else { // the outbox has no messages for this tag any more
			delete(t.later, of)
		}
	}
	return max(wait, 0)
}

// pass goes through the outbox once. With revive, it also sends all messages that were set aside.
func (t *sender) pass(ctx context.Context, revive bool) error {
	t.passed = time.Now()
	if t.missed.Swap(false) {
		if err := t.open(ctx); err != nil {
			t.missed.Store(true)
			return err
		}
	}
	box, err := t.Meta.Outbox()
	if err != nil {
		return err
	}
	if t.began.IsZero() || box.Clock.Before(t.began) { // the time of the registry may be set back
		t.began = box.Clock
	}
	if !box.Filled {
		if err := t.fill(ctx); err != nil {
			return err
		}
	}
	t.read, t.passes = 0, t.passes+1
	aside := map[string]int{} // by reason
	for last, more := (meta.Message{}), box.Size > 0 || !box.Filled; more; {
		var page []meta.Message
		began := time.Now()
		if page, more, err = t.Meta.Messages(last, pageMax); err != nil {
			return err
		}
		for _, last = range page {
			if last.Problem != "" {
				aside[reasonOf(last.Problem)]++
			}
		}
		t.read += time.Since(began)
		if err := t.sendPage(ctx, page, revive); err != nil {
			return err
		}
	}
	t.Metrics.refusedAre(aside)
	return nil
}

// sendPage sends a page of messages. It sends the messages of one tag in their order, and removes them from the outbox
// afterwards. After a crash in between, the next sender finds that they have arrived.
func (t *sender) sendPage(ctx context.Context, page []meta.Message, revive bool) error {
	var (
		mu    sync.Mutex // guards what follows
		told  []meta.Message
		aside = map[string][]meta.Message{} // by problem
		calls errgroup.Group
	)
	calls.SetLimit(callsMax)
	for _, messages := range inTurn(page) {
		of := target{messages[0].Repo, messages[0].Tag}
		if !CanBe(of.repo) { // there can be no such stream, so there is nothing to send
			mu.Lock()
			told = append(told, messages...)
			mu.Unlock()
			continue
		}
		if t.Cluster.Unavailable() || !t.due(of, messages, revive) {
			continue
		}
		calls.Go(func() error {
			done, problem := t.sendGroup(ctx, of, messages)
			mu.Lock()
			defer mu.Unlock()
			told = append(told, messages[:done]...)
			switch {
			case failing(problem): // the newer messages wait behind the first one, and none is dropped
				aside[problem] = append(aside[problem], messages[done:]...)
			case problem != "":
				aside[problem] = append(aside[problem], messages[done])
			}
			return nil
		})
	}
	_ = calls.Wait() // the functions return no errors; failures are in later and aside
	for problem, messages := range aside {
		if err := t.Meta.SetAside(ctx, messages, problem); err != nil {
			return err
		}
	}
	if len(told) == 0 {
		return nil
	}
	return t.Meta.Sent(ctx, told)
}

// inTurn groups a page by tag, and alternates between streams, because concurrent changes of one stream would conflict.
func inTurn(page []meta.Message) [][]meta.Message {
	var turns [][][]meta.Message // the first tags of all streams, the second ones, and so on
	for turn := 0; len(page) > 0; turn++ {
		first, n := page[0], 1
		for n < len(page) && first.Tag != "" && page[n].Repo == first.Repo && page[n].Tag == first.Tag {
			n++
		}
		if turn == len(turns) {
			turns = append(turns, nil)
		}
		turns[turn] = append(turns[turn], page[:n])
		if page = page[n:]; len(page) > 0 && page[0].Repo != first.Repo {
			turn = -1
		}
	}
	return slices.Concat(turns...)
}

// due reports whether the messages of a tag must be sent now. If the last message was refused, it is only a probe: one
// such message per scope is tried every probeEvery. If the cluster accepts it, the next pass sends the others.
func (t *sender) due(of target, messages []meta.Message, revive bool) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if r, waits := t.later[of]; waits && time.Now().Before(r.at) {
		return false
	}
	problem := messages[len(messages)-1].Problem
	if revive || problem == "" {
		return true
	}
	if time.Since(t.probed) > t.probe {
		t.probes, t.probed = map[string]int{}, time.Now()
	}
	scope := scopeOf(of.repo, problem)
	taken, tried := t.probes[scope]
	if !tried {
		t.probes[scope] = 0
	}
	return !tried || taken > 0 && taken >= t.passes-1
}

// sendGroup sends the messages of one tag, or a single message without a tag. done is how many messages can be removed
// from the outbox. If problem is not empty, the message after these must be set aside for that reason.
func (t *sender) sendGroup(ctx context.Context, of target, messages []meta.Message) (done int, problem string) {
	last := messages[len(messages)-1]
	done = t.arrived(of, messages)
	if last.Problem != "" && t.overtaken(last) {
		done = len(messages)
	}
	for ; done < len(messages); done++ {
		m := messages[done]
		t.giveWay(ctx, m)
		err := t.message(ctx, m)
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

// overtaken reports whether a tag has changed since a message about it was refused, because it has followed its stream.
func (t *sender) overtaken(m meta.Message) bool {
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
	if m.Problem == "" {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.probes[scopeOf(m.Repo, m.Problem)] = t.passes
}

// failed schedules the next attempt for a message, or returns the problem for which the message must be set aside.
func (t *sender) failed(ctx context.Context, of target, m meta.Message, err error) (problem string) {
	if t.postpone(of, err) {
		return t.setAside(ctx, m, problemOf(err))
	}
	t.Metrics.failed.Inc()
	t.Cluster.ReportFailure(err)
	t.Log.DebugContext(ctx, "image stream not updated", "repo", m.Repo, "tag", m.Tag, "err", err)
	return ""
}

// failedAgain handles the failure of a message that is aside already, and stays there. It returns the new problem if
// the old one was only a lasting failure, so that the status does not name an outage that is over.
func (t *sender) failedAgain(ctx context.Context, m meta.Message, err error) (problem string) {
	if problem = problemOf(err); !failing(m.Problem) || failing(problem) {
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

// giveWay lets clients go first. While they keep the machine busy, messages are sent one after the other, with a pause
// before each. The pause is shorter for old messages.
func (t *sender) giveWay(ctx context.Context, m meta.Message) {
	if t.Busy == nil || !t.Busy() {
		return
	}
	t.slow.Lock()
	defer t.slow.Unlock()
	switch {
	case !t.Busy():
	case time.Since(m.Time) > lateAfter:
		pause(ctx, latePause)
	default:
		pause(ctx, busyPause)
	}
}

// postpone schedules the next attempt for a tag. It returns true if the attempts are used up.
func (t *sender) postpone(of target, err error) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	r := t.later[of]
	wait := min(t.again<<min(r.attempts, 5), retryMax)
	if r.attempts++; r.attempts >= attemptsFor(err) {
		delete(t.later, of)
		return true
	}
	r.at = time.Now().Add(wait)
	t.later[of] = r
	return false
}

// arrived returns how many of the messages need not be sent. Messages before a delete are obsolete. The last message
// that the previous sender sent is what the stream has now. A repeated message is obsolete if the stream has the tag.
func (t *sender) arrived(of target, messages []meta.Message) (n int) {
	for i, m := range messages {
		if m.Change == meta.ChangeDelete {
			n = i
		}
	}
	if of.tag == "" || messages[0].Time.After(t.began) || t.tried(of) {
		return n
	}
	stream, _ := t.streams.Get(nameOf(of.repo))
	if _, has := stream.tags[of.tag]; has && messages[n].Again {
		n++
	}
	for i := len(messages) - 1; i >= n; i-- {
		if messages[i].Change != meta.ChangeDelete && stream.tags[of.tag] == messages[i].Digest {
			return i + 1
		}
	}
	return n
}

// tried reports whether a message of the tag has failed here. Then the stream may have our own change.
func (t *sender) tried(of target) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	_, tried := t.later[of]
	return tried
}
