package meta

import (
	"bytes"
	"fmt"
	"math"
	"strconv"
	"time"
)

// A timeMap says what becomes of each kind of stored time.
type timeMap struct {
	past  func(t int64) int64                // the time of a change
	grace func(t int64) int64                // the end of a grace or of a lease
	lock  func(t int64) int64                // the end of a lock
	token func(expires, created int64) int64 // the end of a token

	// adoptable means that [adoptableSecret] is a time. Only the level of Fleets makes it one, so a log of earlier
	// commands has the same result in every version (I10).
	adoptable bool
}

// A timedBucket is a bucket whose records have times. mapped returns a record with other times.
type timedBucket struct {
	name   bucketName
	mapped func(k, v []byte) ([]byte, error)
}

// buckets returns every place in which a time is stored. A new one must be added here; a test finds those that are not.
func (m timeMap) buckets() []timedBucket {
	return []timedBucket{
		{bucketRepos, inCBOR(func(r *repoRecord) { r.Created = m.past(r.Created) })},
		{bucketBlobs, m.blob},
		{bucketManifests, m.manifest},
		{bucketTags, m.tag},
		{bucketHistory, inCBOR(func(r *eventRecord) { r.Time = m.past(r.Time) })},
		{bucketDropped, m.dropped},
		{bucketGraves, m.tombstone},
		{bucketAccounts, inCBOR(func(r *accountRecord) { r.Created = m.past(r.Created) })},
		{bucketSecrets, m.secret},
		{bucketLocks, inCBOR(func(r *lockRecord) { r.Until = m.lock(r.Until) })},
		{bucketResources, inCBOR(func(r *resourceRecord) { r.Doc = m.created(r.Doc) })},
		{bucketTokens, inCBOR(func(r *tokenRecord) {
			r.Expires, r.Created = m.token(r.Expires, r.Created), m.past(r.Created)
		})},
		{bucketBindings, inCBOR(func(r *bindingRecord) { r.Created = m.past(r.Created) })},
		{bucketNodes, inCBOR(func(r *nodeRecord) { r.Joined = m.past(r.Joined) })},
		{bucketOutbox, inCBOR(func(r *messageRecord) { r.Time = m.past(r.Time) })},
		{bucketPulls, m.pulls},
	}
}

func inCBOR[T any](change func(*T)) func(k, v []byte) ([]byte, error) {
	return func(_, v []byte) ([]byte, error) {
		var r T
		if err := decode(v, &r); err != nil {
			return nil, err
		}
		change(&r)
		return encode(r), nil
	}
}

func (m timeMap) blob(_, v []byte) ([]byte, error) {
	r, err := unpackBlob(v)
	r.created, r.lease = m.past(r.created), m.grace(r.lease)
	return r.pack(), err
}

func (m timeMap) manifest(_, v []byte) ([]byte, error) {
	r, err := unpackManifest(v)
	r.pushed, r.put = m.past(r.pushed), m.past(r.put)
	return r.pack(), err
}

func (m timeMap) tag(_, v []byte) ([]byte, error) {
	r, err := unpackTag(v)
	r.time = m.past(r.time)
	return r.pack(), err
}

func (m timeMap) dropped(_, v []byte) ([]byte, error) {
	u, p := unpacker{b: v}, packer{}
	p.time(m.grace(u.time()))
	if !u.ok() {
		return nil, fmt.Errorf("end of a grace %x: %w", v, ErrCorrupt)
	}
	return p.b, nil
}

func (m timeMap) tombstone(k, v []byte) (_ []byte, err error) {
	var g tombstone
	if err = decode(v, &g); err == nil {
		g.Manifest, err = m.manifest(k, g.Manifest)
	}
	g.Time, g.Until = m.past(g.Time), m.grace(g.Until)
	return encode(g), err
}

func (m timeMap) pulls(_, v []byte) ([]byte, error) {
	r, err := unpackPulls(v)
	r.last = m.past(r.last)
	return r.pack(), err
}

func (m timeMap) secret(k, v []byte) ([]byte, error) {
	isTime := string(k) == upgradedSecret || m.adoptable && string(k) == adoptableSecret
	if t, err := strconv.ParseInt(string(v), 10, 64); err == nil && isTime {
		v = strconv.AppendInt(nil, m.past(t), 10)
	}
	return v, nil
}

// created maps the time at which a configuration object was created.
func (m timeMap) created(doc []byte) []byte {
	const key = `"creationTimestamp":"`
	before, rest, _ := bytes.Cut(doc, []byte(key))
	text, after, _ := bytes.Cut(rest, []byte(`"`))
	t, err := time.Parse(time.RFC3339, string(text))
	if err != nil {
		return doc
	}
	end := t.UnixMilli() + 999 // of the second, so that an object of the first second after a step counts as after it
	if to := m.past(end); to != end {
		return fmt.Appendf(nil, `%s%s%s"%s`, before, key, time.UnixMilli(to-999).UTC().Format(time.RFC3339), after)
	}
	return doc
}

// moveTimes corrects all stored times for a step. before has the earlier steps.
func (c *commandTx) moveTimes(step stepRecord, before clockRecord, grace int64) error {
	var last stepRecord
	if n := len(before.Steps); n > 0 {
		last = before.Steps[n-1]
	}
	cluster, err := getCluster(c.tx)
	if err != nil {
		return err
	}
	m := step.timeMap(last, grace)
	m.adoptable = cluster.level >= fleetsLevel
	for _, b := range m.buckets() {
		var changed [][2][]byte
		for k, v := range under(bucket(c.tx, b.name), nil) {
			// A damaged record stays as it is, so that it does not stop the log. Check reports it.
			if now, err := b.mapped(k, v); err == nil && !bytes.Equal(now, v) {
				changed = append(changed, [2][]byte{bytes.Clone(k), now})
			}
		}
		for _, kv := range changed {
			if err := bucket(c.tx, b.name).Put(kv[0], kv[1]); err != nil {
				return err
			}
		}
	}
	return nil
}

// timeMap returns the corrections of a step that follows the step last.
func (r stepRecord) timeMap(last stepRecord, grace int64) timeMap {
	m := timeMap{past: r.past}
	m.lock = func(t int64) int64 {
		if t < r.Since {
			return t
		}
		return max(t+r.by(), r.Floor)
	}
	m.grace = m.lock
	if r.by() < 0 && r.Cause != CauseReturn { // the grace may have begun before the clock was wrong
		m.grace = func(t int64) int64 { return max(m.lock(t), min(t, r.To+grace)) }
	}
	m.token = func(expires, created int64) int64 {
		// A client with a right clock may have chosen the end. Then the end is right already: it is before the creation
		// if the time was ahead, and after it by more than the step if the time was behind.
		chosen := expires <= created || r.by() > 0 && expires-created >= r.by()
		undone := r.Cause == CauseReturn && last.by() < 0 && created <= last.To
		if created < r.Since || chosen && !undone || expires == 0 {
			return expires
		}
		return expires + r.past(created) - created
	}
	return m
}

// ChangesAround returns the times of the last stored change that is not after t, and of the first one after it. A time
// is zero if there is no such change. It reads all records.
func (db *DB) ChangesAround(t time.Time) (before, after time.Time, err error) {
	at := t.UnixMilli()
	lo := int64(0)
	hi := int64(math.MaxInt64)
	same := func(t int64) int64 { return t }
	m := timeMap{grace: same, lock: same, token: func(t, _ int64) int64 { return t }, past: func(t int64) int64 {
		if t <= at {
			lo = max(lo, t)
		} else {
			hi = min(hi, t)
		}
		return t
	}}
	err = db.view(func(tx *txn) error {
		for _, b := range m.buckets() {
			for k, v := range under(bucket(tx, b.name), nil) {
				if _, err := b.mapped(k, v); err != nil {
					return err
				}
			}
		}
		state, err := getState(tx)
		m.past(state.Clock)
		return err
	})
	if lo > 0 {
		before = time.UnixMilli(lo)
	}
	if hi < math.MaxInt64 {
		after = time.UnixMilli(hi)
	}
	return before, after, err
}
