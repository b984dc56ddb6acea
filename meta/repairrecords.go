package meta

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"
)

// A recordRepairer makes the records of a damaged database satisfy the invariants again.
//
// Most facts about images are stored twice: a tag in t and tm, a blob in b and dg, a repository in r and rn, and a
// manifest in m and its payload. The recordRepairer restores a suspect bucket from the other one. It drops and names
// the records that nothing confirms. The checker decides which records are valid.
type recordRepairer struct {
	tx      *txn
	suspect [bucketCount]bool
	cfg     SalvageConfig

	check    *checker
	rejected bool          // the checker has found a problem
	state    stateRecord   // stored at the end
	digests  map[id][]byte // of the intact payloads
	dropped  []string
	err      error // of the first failed write

	tagsBefore  int64 // how many tags the source had, or math.MaxInt64 if that is unknown
	lostTagsMax int64 // see [Salvaged]
}

// idJumpMax is how far a counter in a suspect record may exceed the ids in use.
const idJumpMax = 1 << 24

func (rr *recordRepairer) run(ctx context.Context) error {
	rr.check = &checker{
		ctx: ctx, tx: rr.tx, links: map[repoID]uint64{}, servers: map[string]NodeID{},
		yield: func(Problem, error) bool {
			rr.rejected = true
			return true
		},
	}
	for _, step := range []func(){
		rr.system, rr.countTags, rr.nodes, rr.repositories, rr.payloads, rr.blobs, rr.manifests, rr.indexes, rr.tags,
		rr.histories, rr.garbage, rr.catalog, rr.settings, rr.counts,
	} {
		step()
		rr.fail(ctx.Err())
		if rr.err != nil {
			return rr.err
		}
	}
	slices.Sort(rr.dropped)
	rr.dropped = slices.Compact(rr.dropped)
	return nil
}

// system repairs the records about the database itself.
func (rr *recordRepairer) system() {
	if rr.suspect[bucketSystem] {
		rr.dropInvalid(bucketSystem, rr.check.checkSystem)
		rr.put(bucketSystem, []byte(formatKey), []byte{formatVersion})
		rr.put(bucketSystem, []byte(clusterKey), clusterRecord{level: Level}.pack())
	}
	rr.fail(createBuckets(rr.tx.Tx)) // rejects a newer format
	rr.state, _ = getState(rr.tx)    // the later steps count everything again
	if rr.suspect[bucketSystem] {
		rr.state.Clock = rr.lastTagChange()
	}
	if rr.suspect[bucketSystem] || rr.suspect[bucketOutbox] { // its reader opens and fills it again
		rr.empty(bucketOutbox)
		rr.delete(bucketSystem, []byte(outboxKey))
	}
	if slices.Contains(rr.suspect[:], true) { // a running collection must not continue
		rr.state.Epoch, rr.state.Ceiling = 0, 0
		rr.empty(bucketBarrier)
	}
}

// countTags takes the number of tags from an intact bucket if there is one, before any tag is dropped.
func (rr *recordRepairer) countTags() {
	switch {
	case !rr.suspect[bucketSystem]:
		rr.tagsBefore = rr.state.Tags
	case !rr.suspect[bucketTags]:
		for range rr.all(bucketTags) {
			rr.tagsBefore++
		}
	case rr.state.Tags > 0: // the damage is probably in another record
		rr.tagsBefore = rr.state.Tags
	default:
		rr.tagsBefore = math.MaxInt64
	}
}

// lastTagChange returns the latest plausible time in the histories, or else the present.
func (rr *recordRepairer) lastTagChange() (last int64) {
	now := time.Now().UnixMilli()
	for _, v := range rr.all(bucketHistory) {
		var e eventRecord
		if decode(v, &e) == nil && e.Time <= now {
			last = max(last, e.Time)
		}
	}
	return cmp.Or(last, now)
}

// nodes counts the nodes again. Only the rest of the log needs them.
func (rr *recordRepairer) nodes() {
	if rr.suspect[bucketNodes] {
		rr.empty(bucketNodes)
	}
	stored, err := getCluster(rr.tx)
	rr.fail(err)
	nodes, err := readNodes(rr.tx)
	rr.fail(err)
	counted := clusterRecord{level: stored.level}
	for _, n := range nodes {
		counted.last = n.ID
		if n.Gone() {
			counted.gone++
		}
	}
	if counted != stored {
		rr.put(bucketSystem, []byte(clusterKey), counted.pack())
	}
}

// settings drops the invalid records that have no second copy.
func (rr *recordRepairer) settings() {
	for _, part := range rr.check.parts() {
		kind := settingKind(part.bucket)
		if kind == "" {
			continue
		}
		rr.filter(part.bucket, func(k, v []byte) bool {
			keep := rr.valid(part.check, k, v) && (part.bucket != bucketResources || !brokenJSON(v))
			if !keep {
				rr.note("%s %.200q", kind, bytes.Join(bytes.Fields(bytes.ReplaceAll(k, []byte{0}, []byte(" "))), []byte("/")))
			}
			return keep
		})
	}
	rr.dropInvalid(bucketPulls, rr.check.checkPulls)
	rr.dropInvalid(bucketVerdicts, rr.check.checkVerdict)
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
func (rr *recordRepairer) damagedKinds() (kinds []string) {
	for name := range bucketCount {
		switch {
		case !rr.suspect[name]:
		case settingKind(name) != "":
			kinds = append(kinds, settingKind(name)+"s")
		case name == bucketVerdicts:
			kinds = append(kinds, "verdicts of the gate")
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
func (rr *recordRepairer) counts() {
	rr.put(bucketSystem, []byte(stateKey), encode(rr.state))
	rr.check.counts = recordCounts{}
	rr.fail(rr.check.run())
	n := rr.check.counts

	rr.lostTagsMax = math.MaxInt64
	if rr.tagsBefore != math.MaxInt64 {
		rr.lostTagsMax = rr.tagsBefore - n.tags
	}

	rr.state.Repositories, rr.state.Manifests, rr.state.Tags = n.repositories, n.manifests, n.tags
	rr.state.Blobs, rr.state.BlobBytes, rr.state.Messages = n.blobs, n.blobBytes, n.messages
	rr.put(bucketSystem, []byte(stateKey), encode(rr.state))
}

// lastID returns the last id that was given out.
func (rr *recordRepairer) lastID(stored, highest uint64) uint64 {
	if rr.suspect[bucketSystem] {
		stored = min(stored, highest+idJumpMax)
	}
	return max(stored, highest)
}

func (rr *recordRepairer) note(format string, args ...any) {
	rr.dropped = append(rr.dropped, strings.ToValidUTF8(fmt.Sprintf(format, args...), "?"))
}

func (rr *recordRepairer) fail(err error) {
	if rr.err == nil {
		rr.err = err
	}
}

func (rr *recordRepairer) all(name bucketName) func(yield func(k, v []byte) bool) {
	return under(bucket(rr.tx, name), nil)
}

func (rr *recordRepairer) get(name bucketName, key []byte) []byte {
	return bucket(rr.tx, name).Get(key)
}

func (rr *recordRepairer) put(name bucketName, key, value []byte) {
	rr.fail(putNew(bucket(rr.tx, name), key, value))
}

func (rr *recordRepairer) delete(name bucketName, key []byte) {
	rr.fail(bucket(rr.tx, name).Delete(key))
}

func (rr *recordRepairer) empty(name bucketName) {
	_, err := emptied(rr.tx, name)
	rr.fail(err)
}

// rewrite replaces each value of a bucket by the result of change, or deletes it if that is nil. change may write to
// other buckets.
func (rr *recordRepairer) rewrite(name bucketName, change func(k, v []byte) []byte) {
	var changed []keyValue
	for k, v := range rr.all(name) {
		if next := change(k, v); next == nil || !bytes.Equal(next, v) {
			changed = append(changed, keyValue{k, next})
		}
	}
	for _, r := range changed {
		if r.value == nil {
			rr.delete(name, r.key)
		} else {
			rr.put(name, r.key, r.value)
		}
	}
}

func (rr *recordRepairer) filter(name bucketName, keep func(k, v []byte) bool) {
	rr.rewrite(name, func(k, v []byte) []byte {
		if keep(k, v) {
			return v
		}
		return nil
	})
}

// valid reports whether a method of the checker accepts a record.
func (rr *recordRepairer) valid(check func(k, v []byte), k, v []byte) bool {
	rr.rejected = false
	check(k, v)
	return !rr.rejected
}

func (rr *recordRepairer) dropInvalid(name bucketName, check func(k, v []byte)) {
	rr.filter(name, func(k, v []byte) bool { return rr.valid(check, k, v) })
}

// repairIndex makes index, which maps keys with a prefix to ids, agree with the records in a bucket. keyOf returns the
// key of a record in index, or nil if the record is invalid. An intact index decides which records exist.
func (rr *recordRepairer) repairIndex(name, index bucketName, prefix []byte, keyOf func(k, v []byte) []byte) {
	trusted := rr.suspect[name] && !rr.suspect[index]
	rr.filter(index, func(k, v []byte) bool {
		return !bytes.HasPrefix(k, prefix) || bytes.Equal(k, keyOf(v, rr.get(name, v)))
	})
	rr.filter(name, func(k, v []byte) bool {
		key := keyOf(k, v)
		if key != nil && !trusted && rr.get(index, key) == nil {
			rr.put(index, key, k)
		}
		return key != nil && bytes.Equal(rr.get(index, key), k)
	})
}
