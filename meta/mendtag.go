package meta

import "bytes"

// The steps of the mender for tags. A tag is in t, in tm and in its history. It stays if an intact bucket has it, or if
// two of them agree.

func (m *mender) tags() {
	m.filter(bucketTags, func(k, v []byte) bool {
		r, name := splitRepo(k)
		rec, err := unpackTag(v)
		if err != nil || !validTag(string(name)) {
			return false
		}
		if !m.suspect[bucketTags] || m.get(bucketTagged, keyTagged(r, rec.id, Tag(name))) != nil {
			return true
		}
		_, confirmed := m.tagByHistory(r, Tag(name), rec.id)
		if !confirmed && m.suspect[bucketTagged] {
			m.note("tag %s:%s", m.repoName(r), name)
		}
		return confirmed
	})
	if m.suspect[bucketTags] {
		m.restoreTags()
	}
	m.filter(bucketTags, func(k, v []byte) bool {
		r, name := splitRepo(k)
		if getManifest(m.tx, r, unpackTagID(v)) == nil {
			m.note("tag %s:%s", m.repoName(r), name)
			return false
		}
		m.put(bucketTagged, keyTagged(r, unpackTagID(v), Tag(name)), nothing())
		m.delete(bucketDropped, k)
		return true
	})
	m.dropInvalid(bucketTagged, m.check.checkTagged)
}

// restoreTags recreates the missing tags from tm.
func (m *mender) restoreTags() {
	for k := range m.all(bucketTagged) {
		if len(k) <= maxIDKey || !validTag(string(k[maxIDKey:])) {
			continue
		}
		r, i, _ := parseRepoID(k[:maxIDKey])
		t := Tag(k[maxIDKey:])
		if getTag(m.tx, r, t) != nil {
			continue
		}
		if rec, confirmed := m.tagByHistory(r, t, i); confirmed || !m.suspect[bucketTagged] {
			m.put(bucketTags, keyTag(r, t), rec.pack())
		} else {
			m.note("tag %s:%s", m.repoName(r), t)
		}
	}
}

// tagByHistory returns a record for a tag of the manifest i, and reports whether the history ends with that manifest.
func (m *mender) tagByHistory(r repoID, t Tag, i id) (rec tagRecord, confirmed bool) {
	e, generation, ok := m.check.newest(r, t)
	if !ok || e.Change == changeDelete || !bytes.Equal(e.Digest, m.digests[i]) || e.Time < 0 || e.Time > timeMax {
		return tagRecord{id: i, generation: 1, time: m.state.Clock}, false
	}
	return tagRecord{id: i, generation: generation, time: e.Time, actor: e.Actor}, true
}

// histories drops the invalid events. If a history then contradicts its tag, it begins again with that tag.
func (m *mender) histories() {
	m.filter(bucketHistory, func(k, v []byte) bool {
		if m.suspect[bucketTags] && m.suspect[bucketTagged] {
			m.noteLostTag(k)
		}
		return m.valid(m.check.checkEvent, k, v)
	})
	m.rewrite(bucketTags, func(k, v []byte) []byte {
		if m.valid(m.check.checkTag, k, v) {
			return v
		}
		r, name := splitRepo(k)
		rec, confirmed := m.tagByHistory(r, Tag(name), unpackTagID(v))
		if confirmed {
			return rec.pack()
		}
		rec, _ = unpackTag(v) // tags has checked it
		m.dropHistory(r, Tag(name))
		rec.generation = max(rec.generation, 1)
		event := eventRecord{Change: changePush, Digest: m.digests[rec.id], Time: rec.time, Actor: rec.actor}
		m.put(bucketHistory, keyEvent(r, Tag(name), rec.generation), encode(event))
		return rec.pack()
	})
	m.filter(bucketDropped, func(k, v []byte) bool {
		r, _ := splitRepo(k)
		return m.get(bucketRepos, keyRepo(r)) != nil && m.valid(m.check.checkDropped, k, v)
	})
	m.dropInvalid(bucketHistory, m.check.checkEvent) // those of the deleted tags that were just dropped
}

// noteLostTag names the tag of an event, if only its history is left.
func (m *mender) noteLostTag(event []byte) {
	r, rest := splitRepo(event)
	name, _, _ := bytes.Cut(rest, []byte{0})
	last, _, ok := m.check.newest(r, Tag(name))
	if ok && last.Change != changeDelete && validTag(string(name)) && getTag(m.tx, r, Tag(name)) == nil {
		m.note("tag %s:%s", m.repoName(r), name)
	}
}

func (m *mender) dropHistory(r repoID, t Tag) {
	var keys [][]byte
	for rest := range under(bucket(m.tx, bucketHistory), keyHistory(r, t)) {
		keys = append(keys, append(keyHistory(r, t), rest...))
	}
	for _, k := range keys {
		m.delete(bucketHistory, k)
	}
}
