package cache

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"time"

	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/meta"
)

const (
	// usageEvery is how often the usage of links is saved. A crash loses at most the usage of this time.
	usageEvery = time.Minute
	// usageRetry is the pause before this node tries again to read what it saved before it was started.
	usageRetry = 5 * time.Second
	// usageLast is how long the last save may take when the node stops.
	usageLast = time.Second
	// usageKind is the kind of the records of link usage. Each node has one, which contains a linkRecord.
	usageKind = "LineUse"
)

// A linkRecord has the bytes that one node received in a month, by the names of links.
type linkRecord struct {
	Month remote.Month     `json:"month"`
	Bytes map[string]int64 `json:"bytes"`
}

// usageLoop saves the usage of links, and reads that of other nodes, until ctx ends.
func (l *Links) usageLoop(ctx context.Context) error {
	pause := time.Duration(0)
	for wait.For(ctx, pause) {
		if pause = usageEvery; !l.record(ctx) {
			pause = usageRetry
		}
	}
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), usageLast)
	defer cancel()
	l.record(last)
	return nil
}

// record reads the usage of all nodes, and saves that of this node. It returns false if it must be called again soon.
func (l *Links) record(ctx context.Context) bool {
	known := l.recall(ctx)
	if known {
		l.note(ctx)
	}
	return known
}

// recall reads the usage that all nodes saved for this month. It returns false if this node does not know yet what it
// saved before it was started.
func (l *Links) recall(ctx context.Context) bool {
	if !l.current {
		asked, cancel := context.WithTimeout(ctx, usageRetry)
		defer cancel()
		if err := l.cfg.ReadIndex(asked); err != nil {
			return false
		}
	}
	stored, err := l.cfg.Meta.Resources(usageKind)
	if err != nil {
		l.cfg.Log.WarnContext(ctx, "link usage not read", "err", err)
		return false
	}
	others := map[string]int64{}
	for _, r := range stored {
		var rec linkRecord
		if err := json.Unmarshal(r.Doc, &rec); err != nil || rec.Month != remote.ThisMonth() {
			continue // the record is of an earlier month
		}
		if r.Name == l.name() {
			l.recorded = rec
			continue
		}
		for name, n := range rec.Bytes {
			others[name] += n
		}
	}
	l.current = true
	l.apply(others)
	return true
}

// apply adds to each link the usage from before this node was started, and the usage of other nodes.
func (l *Links) apply(others map[string]int64) {
	for _, u := range l.cfg.Objects.Effective().Upstreams.All() {
		l.To(u.Registry) // creates the links that were not used yet
		l.savings(u.Name)
	}
	l.savings(centreLink)
	for name := range l.cfg.Objects.Effective().Zones.All() {
		l.Into(name)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for name, link := range l.all {
		before := int64(0)
		if !link.recalled && l.recorded.Month == remote.ThisMonth() {
			before = l.recorded.Bytes[name]
		}
		link.Recall(before, others[name])
		link.recalled = true
	}
}

// name returns the name of this node's record.
func (l *Links) name() string { return recordName(l.cfg.Nodes.Self()) }

// recordName returns the name of the records of a node.
func recordName(id meta.NodeID) string { return fmt.Sprintf("node-%d", id) }

// note saves the usage of this node if it has changed. It must be called after recall.
func (l *Links) note(ctx context.Context) {
	rec := linkRecord{Month: remote.ThisMonth(), Bytes: map[string]int64{}}
	if l.recorded.Month == rec.Month { // keeps upstreams whose objects were deleted, because they may come back
		maps.Copy(rec.Bytes, l.recorded.Bytes)
	}
	l.mu.Lock()
	for name, link := range l.all {
		if month, n := link.Here(); link.recalled && month == rec.Month && n > 0 {
			rec.Bytes[name] = n
		}
	}
	l.mu.Unlock()
	if len(rec.Bytes) == 0 || rec.Month == l.recorded.Month && maps.Equal(rec.Bytes, l.recorded.Bytes) {
		return
	}
	doc, err := json.Marshal(rec)
	if err == nil {
		_, err = l.cfg.Meta.PutResource(ctx, meta.Resource{Kind: usageKind, Name: l.name(), Doc: doc})
	}
	if err != nil {
		l.cfg.Log.WarnContext(ctx, "link usage not saved", "err", err)
		return
	}
	l.recorded = rec
}
