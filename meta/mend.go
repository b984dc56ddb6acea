package meta

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"
)

// A mender makes the records of a damaged database satisfy the invariants again.
//
// Most facts about images are stored twice: a tag in t and tm, a blob in b and dg, a repository in r and rn, and a
// manifest in m and its payload. The mender restores a suspect bucket from the other one. It drops and names the
// records that nothing confirms. The checker decides which records are valid.
type mender struct {
	tx      *txn
	suspect [bucketCount]bool
	cfg     SalvageConfig

	check    *checker
	rejected bool          // the checker has found a problem
	state    stateRecord   // stored at the end
	digests  map[id][]byte // of the intact payloads
	dropped  []string
	err      error // of the first failed write
}

// idJumpMax is how far a counter in a suspect record may exceed the ids in use.
const idJumpMax = 1 << 24

func (m *mender) run(ctx context.Context) error {
	m.check = &checker{
		ctx: ctx, tx: m.tx, links: map[repoID]uint64{}, servers: map[string]NodeID{},
		yield: func(Problem, error) bool {
			m.rejected = true
			return true
		},
	}
	for _, step := range []func(){
		m.system, m.nodes, m.repositories, m.payloads, m.blobs, m.manifests, m.indexes, m.tags, m.histories,
		m.garbage, m.catalog, m.settings, m.counts,
	} {
		step()
		m.fail(ctx.Err())
		if m.err != nil {
			return m.err
		}
	}
	slices.Sort(m.dropped)
	m.dropped = slices.Compact(m.dropped)
	return nil
}

// system mends the records about the database itself.
func (m *mender) system() {
	if m.suspect[bucketSystem] {
		m.dropInvalid(bucketSystem, m.check.checkSystem)
		m.put(bucketSystem, []byte(formatKey), []byte{formatVersion})
		m.put(bucketSystem, []byte(clusterKey), clusterRecord{level: Level}.pack())
	}
	m.fail(createBuckets(m.tx.Tx)) // rejects a newer format
	m.state, _ = getState(m.tx)    // the later steps count everything again
	if m.suspect[bucketSystem] {
		m.state.Clock = m.lastTagChange()
	}
	if m.suspect[bucketSystem] || m.suspect[bucketOutbox] { // its reader opens and fills it again
		m.empty(bucketOutbox)
		m.delete(bucketSystem, []byte(outboxKey))
	}
	if slices.Contains(m.suspect[:], true) { // a running collection must not continue
		m.state.Epoch, m.state.Ceiling = 0, 0
		m.empty(bucketBarrier)
	}
}

// lastTagChange returns the latest plausible time in the histories, or else the present.
func (m *mender) lastTagChange() (last int64) {
	now := time.Now().UnixMilli()
	for _, v := range m.all(bucketHistory) {
		var e eventRecord
		if decode(v, &e) == nil && e.Time <= now {
			last = max(last, e.Time)
		}
	}
	return cmp.Or(last, now)
}

// nodes counts the nodes again. Only the rest of the log needs them.
func (m *mender) nodes() {
	if m.suspect[bucketNodes] {
		m.empty(bucketNodes)
	}
	stored, err := getCluster(m.tx)
	m.fail(err)
	nodes, err := readNodes(m.tx)
	m.fail(err)
	counted := clusterRecord{level: stored.level}
	for _, n := range nodes {
		counted.last = n.ID
		if n.Gone() {
			counted.gone++
		}
	}
	if counted != stored {
		m.put(bucketSystem, []byte(clusterKey), counted.pack())
	}
}

// settings drops the invalid records that have no second copy.
func (m *mender) settings() {
	for _, part := range m.check.parts() {
		kind := settingKind(part.bucket)
		if kind == "" {
			continue
		}
		m.filter(part.bucket, func(k, v []byte) bool {
			keep := m.valid(part.check, k, v) && (part.bucket != bucketResources || !brokenJSON(v))
			if !keep {
				m.note("%s %.200q", kind, bytes.Join(bytes.Fields(bytes.ReplaceAll(k, []byte{0}, []byte(" "))), []byte("/")))
			}
			return keep
		})
	}
	m.dropInvalid(bucketPulls, m.check.checkPulls)
}

// brokenJSON reports whether a resource begins like a JSON object, but is none.
func brokenJSON(record []byte) bool {
	var r resourceRecord
	return decode(record, &r) == nil && bytes.HasPrefix(r.Doc, []byte(`{"`)) && !json.Valid(r.Doc)
}

// settingKind returns the operator's word for the records of a bucket, or "" if they are not settings.
func settingKind(name bucketName) string {
	return [bucketCount]string{
		bucketRules: "tag rule", bucketAccounts: "user", bucketSecrets: "secret", bucketLocks: "lock",
		bucketResources: "object", bucketTokens: "token", bucketBindings: "role binding", bucketQuotas: "quota",
	}[name]
}

// damagedKinds returns the operator's words for the suspect buckets.
func (m *mender) damagedKinds() (kinds []string) {
	for name := range bucketCount {
		switch {
		case !m.suspect[name]:
		case settingKind(name) != "":
			kinds = append(kinds, settingKind(name)+"s")
		case name >= bucketNames && name <= bucketGraves:
			kinds = append(kinds, "images")
		default:
			kinds = append(kinds, "internal records")
		}
	}
	slices.Sort(kinds)
	return slices.Compact(kinds)
}

// counts stores the state, with the counts of the records that are left.
func (m *mender) counts() {
	m.put(bucketSystem, []byte(stateKey), encode(m.state))
	m.check.counts = counts{}
	m.fail(m.check.run())
	n := m.check.counts
	m.state.Repositories, m.state.Manifests, m.state.Tags = n.repositories, n.manifests, n.tags
	m.state.Blobs, m.state.BlobBytes, m.state.Messages = n.blobs, n.blobBytes, n.messages
	m.put(bucketSystem, []byte(stateKey), encode(m.state))
}

// counter returns the last id that was given out.
func (m *mender) counter(stored, highest uint64) uint64 {
	if m.suspect[bucketSystem] {
		stored = min(stored, highest+idJumpMax)
	}
	return max(stored, highest)
}

func (m *mender) note(format string, args ...any) {
	m.dropped = append(m.dropped, strings.ToValidUTF8(fmt.Sprintf(format, args...), "?"))
}

func (m *mender) fail(err error) {
	if m.err == nil {
		m.err = err
	}
}

func (m *mender) all(name bucketName) func(yield func(k, v []byte) bool) {
	return under(bucket(m.tx, name), nil)
}

func (m *mender) get(name bucketName, key []byte) []byte { return bucket(m.tx, name).Get(key) }

func (m *mender) put(name bucketName, key, value []byte) {
	m.fail(putNew(bucket(m.tx, name), key, value))
}

func (m *mender) delete(name bucketName, key []byte) { m.fail(bucket(m.tx, name).Delete(key)) }

func (m *mender) empty(name bucketName) {
	_, err := emptied(m.tx, name)
	m.fail(err)
}

// rewrite replaces each value of a bucket by the result of change, or deletes it if that is nil. change may write to
// other buckets.
func (m *mender) rewrite(name bucketName, change func(k, v []byte) []byte) {
	var changed []keyValue
	for k, v := range m.all(name) {
		if next := change(k, v); next == nil || !bytes.Equal(next, v) {
			changed = append(changed, keyValue{k, next})
		}
	}
	for _, r := range changed {
		if r.value == nil {
			m.delete(name, r.key)
		} else {
			m.put(name, r.key, r.value)
		}
	}
}

func (m *mender) filter(name bucketName, keep func(k, v []byte) bool) {
	m.rewrite(name, func(k, v []byte) []byte {
		if keep(k, v) {
			return v
		}
		return nil
	})
}

// valid reports whether a method of the checker accepts a record.
func (m *mender) valid(check func(k, v []byte), k, v []byte) bool {
	m.rejected = false
	check(k, v)
	return !m.rejected
}

func (m *mender) dropInvalid(name bucketName, check func(k, v []byte)) {
	m.filter(name, func(k, v []byte) bool { return m.valid(check, k, v) })
}

// mirror makes index, which maps keys with a prefix to ids, agree with the records in a bucket. keyOf returns the key
// of a record in index, or nil if the record is invalid. An intact index decides which records exist.
func (m *mender) mirror(name, index bucketName, prefix []byte, keyOf func(k, v []byte) []byte) {
	trusted := m.suspect[name] && !m.suspect[index]
	m.filter(index, func(k, v []byte) bool {
		return !bytes.HasPrefix(k, prefix) || bytes.Equal(k, keyOf(v, m.get(name, v)))
	})
	m.filter(name, func(k, v []byte) bool {
		key := keyOf(k, v)
		if key != nil && !trusted && m.get(index, key) == nil {
			m.put(index, key, k)
		}
		return key != nil && bytes.Equal(m.get(index, key), k)
	})
}
