package meta

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/oci/manifest"
)

// The steps of the mender for manifests.

// manifests keeps the manifests that have their payload and all blobs.
func (m *mender) manifests() {
	lost := map[manifestKey][]byte{}
	m.rewrite(bucketManifests, func(k, v []byte) []byte {
		r, i, ok := parseRepoID(k)
		rec, err := unpackManifest(v)
		if !ok || err != nil {
			return nil
		}
		mended := m.manifest(r, i, rec)
		if mended == nil {
			lost[manifestKey{r, i}] = rec.packed
		}
		return mended
	})
	if m.suspect[bucketManifests] {
		m.restoreManifests()
	}
	for key, packed := range lost {
		if _, _, restored := findManifest(m.tx, key.repo, packed); !restored && getManifest(m.tx, key.repo, key.id) == nil {
			m.note("image %s@%s", m.repoName(key.repo), unpackDigest(packed))
		}
	}
}

// manifest returns the mended record of a manifest, or nil if the manifest is lost.
func (m *mender) manifest(r repoID, i id, rec manifestRecord) []byte {
	repo, err := getRepo(m.tx, r)
	if err != nil || m.digests[i] == nil || !bytes.Equal(m.digests[i], rec.packed) {
		return nil
	}
	if m.suspect[bucketManifests] && !m.readPayload(r, i, &rec) {
		return nil
	}
	for _, ref := range rec.refs {
		if linked(m.tx, ref, r) {
			continue
		}
		if !m.suspect[bucketLinks] || m.get(bucketBlobs, keyID(ref)) == nil {
			return nil
		}
		var from source
		if len(repo.Origins) > 0 { // the manifest of an upstream is no permission (I7)
			from.state = sourceClaimed
		}
		m.put(bucketLinks, keyLink(ref, r), from.pack())
	}
	return rec.pack()
}

// readPayload replaces the fields of rec that follow from its payload. It reports whether all blobs are known.
func (m *mender) readPayload(r repoID, i id, rec *manifestRecord) bool {
	payload := m.get(bucketContents, keyID(i))
	parsed := manifest.Stored(payload).References()
	rec.mediaType = cmp.Or(parsed.MediaType, rec.mediaType)
	if _, err := manifest.Parse(rec.mediaType, payload); err != nil || rec.mediaType == "" {
		guessed, _ := manifest.Parse("", payload) // without a result, the recorded type stays
		rec.mediaType = cmp.Or(guessed.MediaType, rec.mediaType)
	}
	rec.size, rec.artifactType, rec.subject = int64(len(payload)), parsed.ArtifactType, mustPack(parsed.Subject)
	rec.refs, rec.children = nil, nil
	addBlob := func(d digest.Digest, required bool) bool {
		ref, found := findID(m.tx, kindBlob, mustPack(d))
		found = found && (required || linked(m.tx, ref, r))
		if found {
			rec.refs = append(rec.refs, ref)
		}
		return found
	}
	for _, d := range parsed.Blobs {
		if !addBlob(d, true) {
			return false
		}
	}
	for _, d := range parsed.Foreign {
		addBlob(d, false)
	}
	for _, d := range parsed.Manifests {
		rec.children = append(rec.children, mustPack(d))
	}
	for _, e := range parsed.Either {
		if !addBlob(e.Digest, false) {
			rec.children = append(rec.children, mustPack(e.Digest))
		}
	}
	slices.Sort(rec.refs)
	rec.refs = slices.Compact(rec.refs)
	return true
}

// restoreManifests recreates the manifests that a tag, an index or a list of referrers names.
func (m *mender) restoreManifests() {
	restore := func(r repoID, i id) {
		if getManifest(m.tx, r, i) != nil {
			return
		}
		rec := manifestRecord{packed: m.digests[i], pushed: m.state.Clock, put: m.state.Clock}
		if mended := m.manifest(r, i, rec); mended != nil {
			m.put(bucketManifests, keyRepoID(r, i), mended)
		}
	}
	for k := range m.all(bucketTagged) {
		r, i, _ := parseRepoID(k[:min(len(k), maxIDKey)])
		restore(r, i)
	}
	for k, v := range m.all(bucketChildren) {
		r, child, rest := splitSubject(k)
		index, _ := parseID(rest)
		restore(r, index)
		if i, found := findID(m.tx, kindManifest, child); found && bytes.Equal(v, []byte{childPresent}) {
			restore(r, i)
		}
	}
	for k := range m.all(bucketReferrers) {
		r, _, referrer := splitSubject(k)
		i, _ := findID(m.tx, kindManifest, referrer)
		restore(r, i)
	}
}

// splitSubject splits a key that begins with a result of keySubject. It accepts any bytes.
func splitSubject(key []byte) (r repoID, packed, rest []byte) {
	r, rest = splitRepo(key)
	n := packedLen(rest)
	return r, rest[:n], rest[n:]
}

// splitRepo splits a key that begins with a repository id. It accepts any bytes.
func splitRepo(key []byte) (r repoID, rest []byte) {
	n := min(len(key), 4)
	r, _ = parseRepo(key[:n])
	return r, key[n:]
}

// indexes derives the lists of children and of referrers from the manifests.
func (m *mender) indexes() {
	m.filter(bucketChildren, func(k, v []byte) bool {
		r, child, rest := splitSubject(k)
		index, _ := parseID(rest)
		_, _, here := findManifest(m.tx, r, child)
		if !here && !m.suspect[bucketChildren] && v[0] == childPresent && getManifest(m.tx, r, index) != nil {
			m.note("part %s of the index %s@%s", unpackDigest(child), m.repoName(r), unpackDigest(m.digests[index]))
		}
		return m.valid(m.check.checkChild, k, v)
	})
	m.dropInvalid(bucketReferrers, m.check.checkReferrer)
	c := &change{tx: m.tx}
	for k, v := range m.all(bucketManifests) {
		r, i, _ := parseRepoID(k)
		rec, err := unpackManifest(v)
		m.fail(err)
		referrer := m.get(bucketReferrers, keyReferrer(r, rec.subject, rec.packed))
		if referrer == nil || m.suspect[bucketReferrers] {
			referrer = m.referrer(i, rec)
		}
		m.fail(c.index(r, i, rec, referrer))
	}
}

// referrer returns the entry of a manifest among the referrers of its subject, or nil if it has no subject.
func (m *mender) referrer(i id, rec manifestRecord) []byte {
	if len(rec.subject) == 0 {
		return nil
	}
	return encode(referrerRecord{
		MediaType: rec.mediaType, Size: rec.size, ArtifactType: rec.artifactType,
		Annotations: manifest.Stored(m.get(bucketContents, keyID(i))).Annotations,
	})
}

// tombstone returns the mended record of a deleted manifest, or nil if it cannot be undeleted any more.
func (m *mender) tombstone(k, v []byte) []byte {
	var g tombstone
	r, i, _ := parseRepoID(k)
	if decode(v, &g) != nil || m.get(bucketManifests, k) != nil {
		return nil
	}
	rec, err := unpackManifest(g.Manifest)
	if err != nil {
		return nil
	}
	if !m.valid(m.check.checkGrave, k, v) || m.suspect[bucketGraves] && !m.readPayload(r, i, &rec) {
		m.note("deleted image %s@%s", m.repoName(r), unpackDigest(rec.packed))
		return nil
	}
	if m.suspect[bucketGraves] {
		g.Manifest, g.Referrer = rec.pack(), m.referrer(i, rec)
		g.Tags = slices.DeleteFunc(g.Tags, func(t string) bool { return !validTag(t) })
	}
	return encode(g)
}
