package cache

import (
	"context"
	"fmt"
	"maps"
	"time"

	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/record"
)

const (
	// usageEvery is how often the usage of links is saved. A crash loses at most the usage of this time.
	usageEvery = time.Minute
	// usageRetry is the pause before this node tries again to read what it saved before it was started.
	usageRetry = 5 * time.Second
	// usageLast is how long the last save may take when the node stops.
	usageLast = time.Second
	// usageKind is the kind of the records of link usage. Each node has one, which contains a linkRecord.
	usageKind record.Kind[linkRecord] = "LineUse"
)

// A linkRecord has the bytes that one node received in a month, by the names of links.
type linkRecord struct {
	Month remote.Month     `json:"month"`
	Bytes map[string]int64 `json:"bytes"`
	// Earlier has the months before Month. Old records have only Month and Bytes.
	Earlier usageByLink `json:"earlier,omitempty"`
}

// usageByLink has the usage of links by their names.
type usageByLink map[string]remote.Usage

func (u usageByLink) add(name string, more remote.Usage) {
	for month, n := range more {
		if u[name] == nil {
			u[name] = remote.Usage{}
		}
		u[name][month] += n
	}
}

func (u usageByLink) addRecord(rec linkRecord) {
	for name, n := range rec.Bytes {
		u.add(name, remote.Usage{rec.Month: n})
	}
	for name, earlier := range rec.Earlier {
		u.add(name, earlier)
	}
}

// record returns u in the form that is saved.
func (u usageByLink) record(current remote.Month) linkRecord {
	rec := linkRecord{Month: current, Bytes: map[string]int64{}, Earlier: usageByLink{}}
	for name, usage := range u {
		for month, n := range usage {
			if month == current {
				rec.Bytes[name] = n
			} else {
				rec.Earlier.add(name, remote.Usage{month: n})
			}
		}
	}
	return rec
}

// usageLoop saves the usage of links, and reads that of other nodes, until ctx ends.
func (l *Links) usageLoop(ctx context.Context) error {
	pause := time.Duration(0)
	for wait.For(ctx, pause) {
		pause = wait.UntilTick(usageEvery)
		if !l.record(ctx) {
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
	if !l.current {
		asked, cancel := context.WithTimeout(ctx, usageRetry)
		defer cancel()
		l.current = l.cfg.ReadIndex(asked) == nil
	}
	if err := l.recall(); err != nil {
		l.cfg.Log.WarnContext(ctx, "link usage not read", "err", err)
		return false
	}
	if l.current {
		l.note(ctx)
	}
	return l.current
}

// recall reads the usage that all nodes saved. It needs no quorum. While this node's record may be stale, it counts
// like that of another node, so that the next call can replace it.
func (l *Links) recall() error {
	stored, err := usageKind.List(l.cfg.Meta.DB)
	if err != nil {
		return err
	}
	own, others := usageByLink{}, usageByLink{}
	for _, r := range stored {
		rec, err := usageKind.Decode(r)
		if err != nil {
			continue // its node overwrites it
		}
		if l.current && r.Name == l.name() {
			own.addRecord(rec)
		} else {
			others.addRecord(rec)
		}
	}
	l.recorded = own
	l.apply(others)
	return nil
}

// apply adds to each link the usage from before this node was started, and the usage of other nodes.
func (l *Links) apply(others usageByLink) {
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
		var before remote.Usage
		if !link.recalled {
			before = l.recorded[name]
		}
		link.Recall(before, others[name])
		link.recalled = l.current
	}
}

// name returns the name of this node's record.
func (l *Links) name() string { return recordName(l.cfg.Nodes.Self()) }

// recordName returns the name of the records of a node.
func recordName(id meta.NodeID) string { return fmt.Sprintf("node-%d", id) }

// note saves the usage of this node if it has changed. It must be called after recall.
func (l *Links) note(ctx context.Context) {
	all := maps.Clone(l.recorded) // keeps upstreams whose objects were deleted, because they may come back
	l.mu.Lock()
	for name, link := range l.all {
		if link.recalled {
			all[name] = link.Here()
		}
	}
	l.mu.Unlock()
	month := remote.MonthOf(l.cfg.Now())
	own := usageByLink{}
	for name, usage := range all {
		own.add(name, usage.AsOf(month))
	}
	if maps.EqualFunc(own, l.recorded, maps.Equal) {
		return
	}
	if err := usageKind.Put(ctx, l.cfg.Meta, "", l.name(), own.record(month)); err != nil {
		l.cfg.Log.WarnContext(ctx, "link usage not saved", "err", err)
		return
	}
	l.recorded = own
}
