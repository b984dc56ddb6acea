package webhook

import (
	"context"
	"crypto/rand"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/record"
)

const (
	// pullsKind is the kind of the records with events for pulls and moves that no queue has yet. The namespace of a
	// record is the UID of the webhook.
	pullsKind record.Kind[[]event] = "WebhookPulls"

	pullsEvery    = 2 * time.Second
	pullsLast     = 2 * time.Second // for the last events when the node stops
	pullsMax      = 10_000          // events that a node notes for one webhook
	pullPagesMax  = 50              // records for one webhook
	pullsQueueMax = queueMax / 2    // the queue takes no pulls from then on, so that it has room for changes
	clientTextMax = 255             // bytes of a text that comes from the client
)

// A pullBuffer has the events for pulls that are not stored yet, by the UID of the webhook.
type pullBuffer struct {
	mu     sync.Mutex // guards events; never held across I/O
	events map[string][]event
}

// add notes an event. It returns false if there are too many.
func (b *pullBuffer) add(uid string, e event) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.events[uid]) >= pullsMax {
		return false
	}
	if b.events == nil {
		b.events = map[string][]event{}
	}
	b.events[uid] = append(b.events[uid], e)
	return true
}

// first returns the oldest events.
func (b *pullBuffer) first(uid string) []event {
	b.mu.Lock()
	defer b.mu.Unlock()
	all := b.events[uid]
	return all[:min(len(all), pageMax)]
}

// drop removes the oldest events.
func (b *pullBuffer) drop(uid string, count int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.events[uid] = b.events[uid][count:]; len(b.events[uid]) == 0 {
		delete(b.events, uid)
	}
}

// keep drops the events for all other webhooks.
func (b *pullBuffer) keep(uids map[string]bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	maps.DeleteFunc(b.events, func(uid string, _ []event) bool { return !uids[uid] })
}

// store writes the noted events into records, from which the leader takes them. While a webhook has too many records,
// its events stay noted.
func (b *pullBuffer) store(ctx context.Context, m *meta.Store, uid string) error {
	stored, err := m.ResourcesIn(string(pullsKind), uid)
	if err != nil {
		return err
	}
	for pages := len(stored); pages < pullPagesMax; pages++ {
		events := slices.Clone(b.first(uid))
		if len(events) == 0 {
			return nil
		}
		for i, e := range events {
			events[i] = e.withManifestInfo(m)
		}
		if err := storeEvents(ctx, m, uid, events); err != nil {
			return err
		}
		b.drop(uid, len(events))
	}
	return nil
}

// storeEvents writes one record, from which the leader takes the events.
func storeEvents(ctx context.Context, m *meta.Store, uid string, events []event) error {
	name := pageName(time.Now().UnixNano()) + "-" + events[0].ID // other nodes may write at the same time
	return pullsKind.Put(ctx, m, uid, name, events)
}

// Pulled notes that a client pulls an image, by a tag or, if tag is empty, by its digest. It uses memory only, and does
// nothing if no webhook wants to know.
func (s *Sender) Pulled(r *http.Request, actor string, repo meta.RepoName, tag meta.Tag, d digest.Digest) {
	for name, hook := range s.Objects.Effective().Webhooks.All() {
		if !hook.Wants(resource.PullEvent, repo) {
			continue
		}
		e := event{
			ID: rand.Text(), Kind: resource.PullEvent, Repo: repo, Tag: tag, Digest: d,
			Time: s.Cluster.Clock.Now().UTC(), Actor: clientText(actor),
			Request: &requestInfo{Address: r.RemoteAddr, UserAgent: clientText(r.UserAgent()), Instance: s.instance},
		}
		if !s.pulls.add(hook.UID, e) {
			s.metrics.dropped.WithLabelValues(name).Inc()
		}
	}
}

// clientText limits a text that comes from the client, because records have a maximum size.
func clientText(s string) string { return strings.ToValidUTF8(s[:min(len(s), clientTextMax)], "") }

// storePulls stores the noted events every few seconds, and when ctx ends.
func (s *Sender) storePulls(ctx context.Context) {
	pacer := wait.NewPacer(pullsEvery, s.Meta.Changed)
	for pacer.Next(ctx, s.Objects.Effective().Webhooks.Len() == 0) {
		s.storeNotes(ctx)
	}
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), pullsLast)
	defer cancel()
	s.storeNotes(last)
}

func (s *Sender) storeNotes(ctx context.Context) {
	there := map[string]bool{}
	for name, hook := range s.Objects.Effective().Webhooks.All() {
		there[hook.UID] = true
		if len(s.pulls.first(hook.UID)) == 0 {
			continue
		}
		if err := s.pulls.store(ctx, s.Meta, hook.UID); err != nil { // tried again
			s.Log.DebugContext(ctx, "events for pulls are not stored yet", "webhook", name, "err", err)
		}
	}
	s.pulls.keep(there)
}

// addPulls appends the events for pulls that the nodes have stored. Then save deletes their records.
func (q *queue) addPulls() error {
	stored, err := q.meta.ResourcesIn(string(pullsKind), q.uid)
	if err != nil {
		return err
	}
	for _, r := range stored {
		added := slices.ContainsFunc(q.gone, func(g meta.Resource) bool { return g.Kind == r.Kind && g.Name == r.Name })
		if added || q.size >= pullsQueueMax {
			continue
		}
		events, err := pullsKind.Decode(r)
		if err != nil {
			return err
		}
		for _, e := range events {
			q.add(e)
		}
		q.gone = append(q.gone, meta.Resource{Kind: r.Kind, Name: r.Name})
	}
	return nil
}
