package owner

import (
	"context"
	"maps"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"skerry.dev/skerry/kube"
	"skerry.dev/skerry/meta"
)

// A build can still push while its project is deleted, because permissions are cached. Such a push never reaches a
// stream. The time of the deletion tells it from a later push by an administrator, which no user may take away.

// A namespaceState is the part of a namespace that the watch keeps.
type namespaceState struct {
	uid         string
	terminating bool
}

func stateOf(o *unstructured.Unstructured) namespaceState {
	return namespaceState{uid: string(o.GetUID()), terminating: o.GetDeletionTimestamp() != nil}
}

// A deletion is the observation that a project is terminating, or has just disappeared.
type deletion struct {
	namespace, uid string
	at             int64 // in Unix milliseconds
}

// changed is called for each change of a namespace. A terminating project counts already, because the leader may change
// before the project disappears.
func (w *namespaceWatcher) changed(c kube.Change[namespaceState]) {
	name, now := c.Name.Name, w.Now().UnixMilli()
	if c.Before != nil && (c.Now == nil || c.Now.uid != c.Before.uid) {
		w.deletions.Add(deletion{name, c.Before.uid, now})
	}
	if c.Now != nil && c.Now.terminating {
		w.deletions.Add(deletion{name, c.Now.uid, now})
	}
	w.due.Add(name)
}

// recordDeletion stores the time of a deletion. If the next project was faster, its locks are then checked again.
func (w *namespaceWatcher) recordDeletion(ctx context.Context, e deletion) error {
	d, err := readRecord(w.Meta.DB, e.namespace)
	if err != nil || !d.names(e.uid) || d.Deleted[e.uid] >= e.at {
		return err
	}
	if d.Deleted == nil {
		d.Deleted = map[string]int64{}
	}
	d.Deleted[e.uid] = e.at
	defer w.due.Add(e.namespace)
	return recordKind.Replace(ctx, w.Meta, meta.Resource{Name: e.namespace, Version: d.version}, d)
}

// names reports whether a project is the owner, or has locked repositories.
func (r ownerRecord) names(uid string) bool {
	return r.Owner.UID == uid || slices.ContainsFunc(r.Locks, func(l lock) bool { return l.Owner.UID == uid })
}

// keepDeletions copies the times of the projects that r still names.
func (r *ownerRecord) keepDeletions(old ownerRecord) {
	r.Deleted = maps.Clone(old.Deleted)
	maps.DeleteFunc(r.Deleted, func(uid string, _ int64) bool { return !r.names(uid) })
}

// pushedUntil returns when the last cached permission of a deleted project expired. It returns zero if the deletion was
// not seen, or if its time is from a clock that was ahead (I13).
func (r ownerRecord) pushedUntil(uid string, now time.Time) time.Time {
	at, seen := r.Deleted[uid]
	if !seen || time.UnixMilli(at).Sub(now) > kube.AllowedFor {
		return time.Time{}
	}
	return time.UnixMilli(at).Add(kube.AllowedFor)
}
