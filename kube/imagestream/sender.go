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
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/kube"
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
	began   time.Time // the previous sender may have sent messages that are not newer than this
	made    lru.Cache[digest.Digest, time.Time]
	express *kube.Queue[meta.RepoName] // repositories with fresh tags

	mu      sync.Mutex // guards the rest
	later   map[tagKey]retryState
	fresh   map[meta.RepoName]map[meta.Tag]time.Time // until when each is sent at once
	sending map[meta.RepoName]chan struct{}          // closed by the last caller of lock
	passes  int                                      // the number of passes through the outbox
	// probes has the scopes in which a refused message was tried again since probed; see scopeOf. The value is the pass
	// in which the cluster accepted one, or 0.
	probes map[string]int
	probed time.Time

	slow wait.Mutex // held while a message is sent on a busy machine, so that it is the only one

	// Only run uses these fields.
	raised time.Time     // when the marker was last due
	passed time.Time     // when the last pass began
	read   time.Duration // how long the last pass took to read the outbox
}

// retryState is when to try a tag again, and how often that was done.
type retryState struct {
	at       time.Time
	attempts int
}

func newSender(s *Syncer) *sender {
	t := &sender{
		Syncer: s, made: lru.New[digest.Digest, time.Time](imagesMax), later: map[tagKey]retryState{},
		fresh: map[meta.RepoName]map[meta.Tag]time.Time{}, sending: map[meta.RepoName]chan struct{}{},
		probes: map[string]int{}, probed: time.Now(),
	}
	t.express = kube.NewQueue(s.Cluster, t.sendFresh)
	box, _ := s.Meta.Outbox() // an error only causes needless work
	t.began = box.Clock
	return t
}

// run passes through the outbox whenever it changes, until ctx ends.
func (t *sender) run(ctx context.Context) error {
	defer t.Metrics.refusedAre(nil) // the next sender counts them
	revived := time.Now()
	for ctx.Err() == nil {
		changed, sendable := t.Meta.Changed(), t.sendable.Next()
		revive := time.Since(revived) > asideFor
		if revive {
			revived = time.Now()
		}
		if err := errors.Join(t.checkMarker(ctx), t.pass(ctx, revive)); err != nil && ctx.Err() == nil {
			t.Log.WarnContext(ctx, "image streams not updated", "err", err)
			wait.For(ctx, t.again)
			t.sendable.Notify()
		}
		wait.For(ctx, gatherTime(t.read))
		select {
		case <-ctx.Done():
		case <-changed:
		case <-sendable:
		case <-time.After(min(t.next(), t.untilRaise())):
		}
		t.Cluster.Await(ctx) // nothing can be sent while the cluster is unavailable
	}
	return nil
}

// gatherTime returns the pause after a round that took so long, and that each change of the metadata would repeat.
func gatherTime(round time.Duration) time.Duration { return min(max(gatherFor, 10*round), gatherMax) }

// next returns the time until a failed or refused message is due again.
func (t *sender) next() time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	rest := retryMax
	if len(t.probes) > 0 {
		if rest = min(rest, time.Until(t.probed.Add(t.probe))); rest <= 0 {
			clear(t.probes) // the next pass starts new probes, if there are refused messages
		}
	}
	for of, r := range t.later {
		if t.passed.Sub(r.at) < retryMax { // the time of a slow pass does not count, or attempts would be forgotten
			rest = min(rest, time.Until(r.at))
		} else { // the outbox has no messages for this tag any more
			delete(t.later, of)
		}
	}
	return max(rest, 0)
}

// pass goes through the outbox once. With revive, it also sends all messages that were set aside.
func (t *sender) pass(ctx context.Context, revive bool) (err error) {
	t.passed, t.read = time.Now(), 0
	if err := t.resyncIfDue(ctx); err != nil {
		return err
	}
	t.mu.Lock()
	t.passes++
	t.mu.Unlock()
	aside := map[string]int{} // by reason
	repeats := false          // whether a repeated message may still change a tag
	for last, more := (meta.Message{}), true; more; {
		var page []meta.Message
		began := time.Now()
		if page, more, err = t.Meta.Messages(last, pageMax); err != nil {
			return err
		}
		for _, last = range page {
			if last.Problem != "" {
				aside[reasonOf(last.Problem)]++
			}
			repeats = repeats || last.Again && reasonOf(last.Problem) == reasonOther
		}
		t.read += time.Since(began)
		if err := t.sendPage(ctx, page, revive); err != nil {
			return err
		}
	}
	t.Metrics.refusedAre(aside)
	if t.resyncing.Load().active() && !repeats {
		return t.storeResync(ctx, resyncState{})
	}
	return nil
}

// sendPage sends a page of messages.
func (t *sender) sendPage(ctx context.Context, page []meta.Message, revive bool) error {
	var needless, needed []meta.Message
	for _, m := range page {
		if t.needless(m) {
			needless = append(needless, m)
		} else {
			needed = append(needed, m)
		}
	}
	if err := t.record(ctx, needless, len(needless), ""); err != nil {
		return err
	}
	var calls errgroup.Group
	calls.SetLimit(callsMax)
	for _, messages := range inTurn(needed) {
		of := tagKey{messages[0].Repo, messages[0].Tag}
		if t.Cluster.Unavailable() {
			t.sendable.Notify() // the next pass begins as soon as the cluster is back
			break
		}
		if !t.due(of, messages, revive) {
			continue
		}
		calls.Go(func() error {
			t.yieldToClients(ctx, messages[0])
			if of.tag != "" {
				return t.sendTag(ctx, of, messages[len(messages)-1].Problem != "")
			}
			done, problem := t.sendGroup(ctx, of, messages, t.sendMessage)
			return t.record(ctx, messages, done, problem)
		})
	}
	return calls.Wait()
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
func (t *sender) due(of tagKey, messages []meta.Message, revive bool) bool {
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

// yieldToClients lets clients go first. While they keep the machine busy, a pass sends one tag after the other, with a
// pause before each. The pause is shorter for old messages.
func (t *sender) yieldToClients(ctx context.Context, m meta.Message) {
	if t.Busy == nil || !t.Busy() {
		return
	}
	t.slow.Lock()
	defer t.slow.Unlock()
	switch {
	case !t.Busy():
	case time.Since(m.Time) > lateAfter:
		wait.For(ctx, latePause)
	default:
		wait.For(ctx, busyPause)
	}
}
