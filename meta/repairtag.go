package meta

import (
	"bytes"
	"strings"
)

// The steps of the recordRepairer for tags. A tag is in t, in tm and in its history. It stays if an intact bucket has
// it, or if two of them agree.

func (rr *recordRepairer) tags() {
	rr.filter(bucketTags, func(k, v []byte) bool {
		r, name := splitRepo(k)
		rec, err := unpackTag(v)
		if err != nil || !validTag(string(name)) {
			return false
		}
		if !rr.suspect[bucketTags] || rr.get(bucketTagged, keyTagged(r, rec.id, Tag(name))) != nil {
			return true
		}
		_, confirmed := rr.tagByHistory(r, Tag(name), rec.id)
		if !confirmed && rr.suspect[bucketTagged] {
			rr.note("tag %s:%s", rr.repoName(r), name)
		}
		return confirmed
	})
	if rr.suspect[bucketTags] {
		rr.restoreTags()
	}
	rr.filter(bucketTags, func(k, v []byte) bool {
		r, name := splitRepo(k)
		if getManifest(rr.tx, r, unpackTagID(v)) == nil {
			rr.note("tag %s:%s", rr.repoName(r), name)
			return false
		}
		rr.put(bucketTagged, keyTagged(r, unpackTagID(v), Tag(name)), nothing())
		rr.delete(bucketDropped, k)
		return true
	})
	rr.dropInvalid(bucketTagged, rr.check.checkTagged)
}

// restoreTags recreates the missing tags from tm.
func (rr *recordRepairer) restoreTags() {
	for k := range rr.all(bucketTagged) {
		if len(k) <= maxIDKey || !validTag(string(k[maxIDKey:])) {
			continue
		}
		r, i, _ := parseRepoID(k[:maxIDKey])
		t := Tag(k[maxIDKey:])
		if getTag(rr.tx, r, t) != nil {
			continue
		}
		if rec, confirmed := rr.tagByHistory(r, t, i); confirmed || !rr.suspect[bucketTagged] {
			rr.put(bucketTags, keyTag(r, t), rec.pack())
		} else {
			rr.note("tag %s:%s", rr.repoName(r), t)
		}
	}
}

// tagByHistory returns a record for a tag of the manifest i, and reports whether the history ends with that manifest.
func (rr *recordRepairer) tagByHistory(r repoID, t Tag, i id) (rec tagRecord, confirmed bool) {
	e, generation, ok := rr.check.newest(r, t)
	if !ok || e.Change == changeDelete || !bytes.Equal(e.Digest, rr.digests[i]) || e.Time < 0 || e.Time > timeMax {
		return tagRecord{id: i, generation: 1, time: rr.state.Clock}, false
	}
	return tagRecord{id: i, generation: generation, time: e.Time, actor: e.Actor}, true
}

// histories drops the invalid events. If a history then contradicts its tag, it begins again with that tag.
func (rr *recordRepairer) histories() {
	rr.filter(bucketHistory, func(k, v []byte) bool {
		if rr.suspect[bucketTags] && rr.suspect[bucketTagged] {
			rr.noteLostTag(k)
		}
		return rr.valid(rr.check.checkEvent, k, v)
	})
	rr.rewrite(bucketTags, func(k, v []byte) []byte {
		if rr.valid(rr.check.checkTag, k, v) {
			return v
		}
		r, name := splitRepo(k)
		rec, confirmed := rr.tagByHistory(r, Tag(name), unpackTagID(v))
		if confirmed {
			return rec.pack()
		}
		rec, _ = unpackTag(v) // tags has checked it
		rr.dropHistory(r, Tag(name))
		rec.generation = max(rec.generation, 1)
		rec.actor = strings.ToValidUTF8(rec.actor, "?") // otherwise the event could not be decoded
		event := eventRecord{Change: changePush, Digest: rr.digests[rec.id], Time: rec.time, Actor: rec.actor}
		rr.put(bucketHistory, keyEvent(r, Tag(name), rec.generation), encode(event))
		return rec.pack()
	})
	rr.filter(bucketDropped, func(k, v []byte) bool {
		r, _ := splitRepo(k)
		return rr.get(bucketRepos, keyRepo(r)) != nil && rr.valid(rr.check.checkDropped, k, v)
	})
	rr.dropInvalid(bucketHistory, rr.check.checkEvent) // those of the deleted tags that were just dropped
}

// noteLostTag names the tag of an event, if only its history is left.
func (rr *recordRepairer) noteLostTag(event []byte) {
	r, rest := splitRepo(event)
	name, _, _ := bytes.Cut(rest, []byte{0})
	last, _, ok := rr.check.newest(r, Tag(name))
	if ok && last.Change != changeDelete && validTag(string(name)) && getTag(rr.tx, r, Tag(name)) == nil {
		rr.note("tag %s:%s", rr.repoName(r), name)
	}
}

func (rr *recordRepairer) dropHistory(r repoID, t Tag) {
	var keys [][]byte
	for rest := range under(bucket(rr.tx, bucketHistory), keyHistory(r, t)) {
		keys = append(keys, append(keyHistory(r, t), rest...))
	}
	for _, k := range keys {
		rr.delete(bucketHistory, k)
	}
}
