package webhook

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"

	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/record"
)

const (
	// pageKind is the kind of the records with waiting events. The namespace of a record is the UID of the webhook. The
	// names are numbers that grow.
	pageKind record.Kind[page] = "WebhookQueue"
	// stateKind is the kind of the records with the state of the deliveries. The name of a record is the UID.
	stateKind record.Kind[deliveryState] = "WebhookState"

	pageMax  = 200    // events in one record
	queueMax = 10_000 // events in one queue; further ones wait in the histories of their tags
	seenMax  = 1000   // ids in one record; if more changes have the same time, a new leader may send some again
	deadMax  = 500    // dead letters that are kept
)

// A page is a stored part of a queue.
type page struct {
	name   string
	dirty  bool     // differs from the stored record
	At     position `json:"at"` // the last page has that of the queue
	Events []event  `json:"events,omitempty"`
}

// A position is a point in the order of all changes. All earlier changes were read, and the changes with exactly this
// time whose ids are in Seen.
type position struct {
	Time  int64    `json:"time"` // in Unix milliseconds
	Seen  []string `json:"seen,omitempty"`
	Steps uint64   `json:"steps,omitempty"` // of the registry's time, before Time was read
}

// A queue has the events that a webhook did not accept yet. It is owned by one goroutine.
type queue struct {
	meta  *meta.Store
	uid   string
	pages []*page         // oldest first; at least one
	gone  []meta.Resource // records whose events are in later pages, or sent; save deletes them
	time  int64           // of the position in the changes
	steps uint64          // of the position
	seen  map[string]bool // ids of the changes at that time
	size  int
	state deliveryState

	index      uint64    // of the log, up to which all changes were collected; 0 before the first reading
	stateDirty bool      // state has changes that are not stored yet
	saved      time.Time // of the last save
}

// loadQueue reads a queue from the metadata. A new queue begins at the time created.
func loadQueue(m *meta.Store, uid string, created time.Time) (*queue, error) {
	stored, err := m.ResourcesIn(string(pageKind), uid)
	if err != nil {
		return nil, err
	}
	q := &queue{meta: m, uid: uid, time: created.UnixMilli(), steps: m.Clock().Count, seen: map[string]bool{}}
	for _, r := range stored {
		p, err := pageKind.Decode(r)
		if err != nil {
			return nil, err
		}
		p.name = r.Name
		q.pages = append(q.pages, &p)
		q.size += len(p.Events)
		q.time = p.At.Time
		q.steps = p.At.Steps
	}
	if len(q.pages) == 0 {
		q.pages = []*page{{name: pageName(1)}}
	}
	for _, id := range q.pages[len(q.pages)-1].At.Seen {
		q.seen[id] = true
	}
	q.state, err = loadState(m.DB, uid)
	return q, err
}

// loadState reads the state of the deliveries. It is zero if nothing failed yet.
func loadState(db *meta.DB, uid string) (s deliveryState, err error) {
	err = stateKind.Load(db, "", uid, &s)
	return s, err
}

func pageName(n int64) string { return fmt.Sprintf("%016x", n) }

// add appends an event. A full page keeps the position as it was before.
func (q *queue) add(e event) {
	last := q.pages[len(q.pages)-1]
	if len(last.Events) >= pageMax {
		last.At, last.dirty = q.position(), true
		var n int64
		_, _ = fmt.Sscanf(last.name, "%x", &n) // pageName has made it
		last = &page{name: pageName(n + 1)}
		q.pages = append(q.pages, last)
	}
	last.Events = append(last.Events, e)
	last.dirty = true
	q.size++
}

// position returns the position of the queue for a record.
func (q *queue) position() position {
	seen := slices.Sorted(maps.Keys(q.seen))
	return position{q.time, seen[:min(len(seen), seenMax)], q.steps}
}

// A logMark says that no change up to a log index has a later time.
type logMark struct {
	index uint64
	time  time.Time
}

// skipTo spares a loaded queue the histories of all tags, if its position is after a mark.
func (q *queue) skipTo(mark logMark) {
	if mark.time.UnixMilli() < q.time {
		q.index = mark.index
	}
}

// A change is a change of a tag with the results of idOf and aliasOf.
type change struct {
	meta.TagChange
	id, alias string
}

// A changeList is the result of one reading. Queues with the same position share it, but only within one round.
type changeList struct {
	query   changeQuery
	changes []change
	index   uint64 // 0 before the first reading
}

type changeQuery struct {
	time         int64
	index, steps uint64
}

// read fills the list, unless it has the result of this query.
func (l *changeList) read(m *meta.Store, query changeQuery) error {
	if l.index != 0 && l.query == query {
		return nil
	}
	all, index, err := m.TagChanges(time.UnixMilli(query.time), query.index)
	if err != nil {
		return err
	}
	*l = changeList{query: query, index: index}
	for _, c := range all {
		l.changes = append(l.changes, change{c, idOf(c), aliasOf(m, c)})
	}
	return nil
}

// readChanges collects the changes from the position on. If a step has moved their times, it moves the position with
// them. It reads nothing while the queue has no room for a page, because many changes may be waiting.
func (q *queue) readChanges(hook resource.Webhook, last *changeList) error {
	clock := q.meta.Clock()
	if q.size > queueMax-pageMax && clock.Count == q.steps {
		return nil
	}
	was := time.UnixMilli(q.time)
	from := was
	if clock.Count != q.steps {
		from = clock.Convert(was, q.steps)
		q.index = 0
	}
	err := last.read(q.meta, changeQuery{from.UnixMilli(), q.index, clock.Count})
	if err != nil || q.meta.Clock().Count != clock.Count { // the step has woken the worker for another round
		return err
	}
	for _, c := range last.changes {
		if from.Equal(was) || c.Time.After(from) {
			break
		}
		c.Time = was
		q.seen[c.id] = q.seen[idOf(c.TagChange)]
	}
	maps.DeleteFunc(q.seen, func(_ string, seen bool) bool { return !seen })
	if !from.Equal(was) {
		q.pages[len(q.pages)-1].dirty = true
	}
	q.time, q.steps = from.UnixMilli(), clock.Count
	q.collect(hook, last.changes)
	if q.size < queueMax { // otherwise some changes may be left
		q.index = last.index
	}
	return nil
}

// collect appends the events of changes that the webhook wants and that are not read yet. changes must be in order.
func (q *queue) collect(hook resource.Webhook, changes []change) {
	for _, c := range changes {
		at := c.Time.UnixMilli()
		if q.size >= queueMax {
			return
		}
		seen := q.seen[c.id] || q.seen[c.alias]
		if readAtPosition := at == q.time && seen; at < q.time || readAtPosition {
			continue
		}
		if e := eventOf(c); hook.Wants(e.Kind, e.Repo) {
			q.add(e.withManifestInfo(q.meta))
		}
		if at > q.time {
			q.time = at
			clear(q.seen)
		}
		q.seen[c.id], q.seen[c.alias] = true, true
	}
}

// aliasOf returns an id of a change that outlasts a rename of its repository. Otherwise the change would be read again
// under the new name. Aliases sort behind the ids, so that seenMax drops them first.
func aliasOf(m *meta.Store, c meta.TagChange) string {
	number, err := m.RepositoryNumber(c.Repo)
	if err != nil {
		return idOf(c)
	}
	return fmt.Sprintf("~%d:%s %d", number, c.Tag, c.Generation)
}

// first returns the oldest event. It returns false if the queue is empty.
func (q *queue) first() (event, bool) {
	if q.size == 0 {
		return event{}, false
	}
	return q.pages[0].Events[0], true
}

// drop removes the oldest event.
func (q *queue) drop() {
	first := q.pages[0]
	first.Events, first.dirty = first.Events[1:], true
	q.size--
	if len(first.Events) == 0 && len(q.pages) > 1 {
		q.pages = q.pages[1:]
		q.gone = append(q.gone, meta.Resource{Kind: string(pageKind), Name: first.name})
	}
}

// save stores the queue. It stores new dead letters first, and then the pages in their order, so that a crash in
// between loses no event.
func (q *queue) save(ctx context.Context) error {
	if q.stateDirty {
		if err := q.putState(ctx, q.state); err != nil {
			return err
		}
	}
	for i, p := range q.pages {
		if !p.dirty {
			continue
		}
		if i == len(q.pages)-1 {
			p.At = q.position()
		}
		if err := pageKind.Put(ctx, q.meta, q.uid, p.name, *p); err != nil {
			return err
		}
		p.dirty = false
	}
	for len(q.gone) > 0 {
		err := q.meta.DeleteResource(ctx, q.gone[0].Kind, q.uid, q.gone[0].Name)
		if err != nil && !errors.Is(err, meta.ErrNotFound) {
			return err
		}
		q.gone = q.gone[1:]
	}
	q.saved = time.Now()
	return nil
}

// saveIfDue is save for a series of events, because each save rewrites entire records. The caller must call save when
// the series ends.
func (q *queue) saveIfDue(ctx context.Context) error {
	if q.size > 0 && time.Since(q.saved) < saveEvery {
		return nil
	}
	return q.save(ctx)
}

// setState stores the state if it has changed.
func (q *queue) setState(ctx context.Context, s deliveryState) error {
	if reflect.DeepEqual(s, q.state) {
		return nil
	}
	return q.putState(ctx, s)
}

func (q *queue) putState(ctx context.Context, s deliveryState) error {
	if err := stateKind.Put(ctx, q.meta, "", q.uid, s); err != nil {
		return err
	}
	q.state, q.stateDirty = s, false
	return nil
}

// needsCheck reports whether the endpoint was not reached since the webhook has changed.
func (q *queue) needsCheck(hook resource.Webhook) bool {
	return q.state.Check != checkResult{Settings: settingsDigest(hook)}
}

// markReached records an accepted event, which proves more than a check.
func (q *queue) markReached(hook resource.Webhook) {
	if q.state.Problem != "" || q.state.GivenUp.Problem != "" {
		q.state, q.stateDirty = q.state.withoutFailure(), true
		q.state.GivenUp = checkResult{}
	}
	if q.needsCheck(hook) {
		q.state.Check, q.stateDirty = checkResult{Settings: settingsDigest(hook)}, true
	}
}

// forgetOldCheck drops the result for former settings. These can return, for example after a suspension.
func (q *queue) forgetOldCheck(hook resource.Webhook) {
	if checked := q.state.Check.Settings; checked != "" && checked != settingsDigest(hook) {
		q.state.Check, q.stateDirty = checkResult{}, true
	}
}

// deadLetterOldest makes the oldest event a dead letter. If there are too many, the oldest dead letter is deleted.
func (q *queue) deadLetterOldest(problem string) {
	e, _ := q.first()
	q.state.Dead = append(q.state.Dead[max(0, len(q.state.Dead)+1-deadMax):], deadLetter{e, problem})
	q.stateDirty = true
	q.drop()
}

// requeueDeadLetters appends all dead letters to the queue again.
func (q *queue) requeueDeadLetters(ctx context.Context, sendAgain string) error {
	for _, d := range q.state.Dead {
		q.add(d.event)
	}
	if err := q.save(ctx); err != nil {
		return err
	}
	s := q.state
	s.Dead = nil
	s.SendAgain = sendAgain
	s.Hold = deliveryHold{}
	return q.setState(ctx, s)
}

// forget deletes the records of webhooks that do not exist any more. It reads the records before the objects, because a
// webhook is always older than its records.
func forget(ctx context.Context, m *meta.Store) error {
	var all []meta.Resource
	for _, kind := range []string{string(pageKind), string(pullsKind), string(stateKind)} {
		stored, err := m.Resources(kind)
		if err != nil {
			return err
		}
		all = append(all, stored...)
	}
	if len(all) == 0 {
		return nil
	}
	hooks, err := m.Resources(resource.WebhookKind)
	if err != nil {
		return err
	}
	there := map[string]bool{}
	for _, r := range hooks {
		hook, err := resource.ReadWebhook(r.Doc)
		if err != nil {
			return err
		}
		there[hook.UID] = true
	}
	for _, r := range all {
		if there[r.Namespace] || there[r.Name] {
			continue
		}
		if err := m.DeleteResource(ctx, r.Kind, r.Namespace, r.Name); err != nil && !errors.Is(err, meta.ErrNotFound) {
			return err
		}
	}
	return nil
}
