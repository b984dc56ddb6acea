package meta

import (
	"bytes"
	"maps"
	"math"

	"github.com/fxamacker/cbor/v2"
	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/oci/manifest"
)

// The steps of the mender for repositories, payloads and blobs.

func (m *mender) repositories() {
	for name, key := range m.all(bucketNames) {
		r, ok := parseRepo(key)
		if !ok || !m.suspect[bucketRepos] {
			continue
		}
		rec, err := getRepo(m.tx, r)
		if err != nil {
			rec = repoRecord{Created: m.state.Clock}
		}
		if err != nil || !m.suspect[bucketNames] {
			rec.Name = string(name)
			m.put(bucketRepos, key, encode(rec))
		}
	}
	m.mirror(bucketRepos, bucketNames, nil, func(k, v []byte) []byte {
		var rec repoRecord
		if _, ok := parseRepo(k); !ok || decode(v, &rec) != nil || !validRepoName(rec.Name) {
			return nil
		}
		return []byte(rec.Name)
	})
	var last repoID
	for k := range m.all(bucketRepos) {
		last, _ = parseRepo(k)
	}
	m.state.LastRepo = uint32(m.counter(uint64(m.state.LastRepo), uint64(last)))
}

// repoName returns the name of a repository for a message.
func (m *mender) repoName(r repoID) string {
	if rec, err := getRepo(m.tx, r); err == nil {
		return rec.Name
	}
	return "(unknown repository)"
}

// payloads keeps the payloads that match a recorded digest.
func (m *mender) payloads() {
	if m.suspect[bucketContents] {
		m.restorePayloads()
	}
	m.digests = map[id][]byte{}
	m.filter(bucketDigests, func(k, v []byte) bool {
		i, ok := plausibleID(v)
		return ok && validPacked(k[1:]) && (k[0] == kindBlob || k[0] == kindManifest && m.confirmPayload(i, k[1:]))
	})
	restore := func(i id, packed []byte) {
		if _, taken := findID(m.tx, kindManifest, packed); !taken && m.confirmPayload(i, packed) {
			m.put(bucketDigests, keyDigest(kindManifest, packed), keyID(i))
		}
	}
	for k, v := range m.all(bucketManifests) {
		_, i, _ := parseRepoID(k)
		if rec, err := unpackManifest(v); err == nil {
			restore(i, rec.packed)
		}
	}
	m.filter(bucketContents, func(k, payload []byte) bool {
		i, _ := parseID(k)
		if m.digests[i] == nil && m.suspect[bucketDigests] && !m.suspect[bucketContents] {
			restore(i, mustPack(digest.FromBytes(payload)))
		}
		return m.digests[i] != nil
	})
}

// restorePayloads searches the log and the donors for the payloads that do not match their digests.
func (m *mender) restorePayloads() {
	wanted := map[digest.Digest]id{}
	want := func(i id, packed []byte) {
		if validPacked(packed) && !isDigestOf(packed, m.get(bucketContents, keyID(i))) {
			wanted[unpackDigest(packed)] = i
		}
	}
	for packed, v := range under(bucket(m.tx, bucketDigests), []byte{kindManifest}) {
		if i, ok := plausibleID(v); ok && !m.suspect[bucketDigests] {
			want(i, packed)
		}
	}
	for k, v := range m.all(bucketManifests) {
		_, i, _ := parseRepoID(k)
		if rec, err := unpackManifest(v); err == nil && m.suspect[bucketDigests] && !m.suspect[bucketManifests] {
			want(i, rec.packed)
		}
	}
	offer := func(payload []byte) {
		if i, found := wanted[digest.FromBytes(payload)]; found {
			m.put(bucketContents, keyID(i), payload)
		}
	}
	for _, command := range m.cfg.Log {
		var push putManifest // each command with a payload has its fields
		if _, body, err := splitCommand(command); err == nil && cbor.Unmarshal(body, &push) == nil {
			offer(push.Payload)
		}
	}
	for _, path := range m.cfg.Donors {
		visitAllValues(path, offer)
	}
}

// confirmPayload records the digest of a payload that has none yet, if it matches.
func (m *mender) confirmPayload(i id, packed []byte) bool {
	if m.digests[i] != nil || !isDigestOf(packed, m.get(bucketContents, keyID(i))) {
		return false
	}
	m.digests[i] = packed
	return true
}

// plausibleID is parseID with a limit, because the collector needs a bit for each lower id.
func plausibleID(b []byte) (id, bool) {
	i, ok := parseID(b)
	return i, ok && i <= math.MaxUint32
}

// mustPack packs a valid digest. It returns nil for an empty one.
func mustPack(d digest.Digest) []byte {
	packed, _ := appendDigest(nil, d)
	return packed
}

func (m *mender) blobs() {
	if m.suspect[bucketBlobs] {
		m.restoreBlobs()
	}
	m.mirror(bucketBlobs, bucketDigests, []byte{kindBlob}, func(k, v []byte) []byte {
		rec, err := unpackBlob(v)
		if _, ok := plausibleID(k); !ok || err != nil {
			return nil
		}
		return keyDigest(kindBlob, rec.packed)
	})
	m.dropInvalid(bucketLinks, m.check.checkLink)
}

// restoreBlobs takes the digests of blobs from their index, and the sizes from the disk or else from the manifests.
func (m *mender) restoreBlobs() {
	listed := map[digest.Digest]int64{}
	for _, payload := range m.all(bucketContents) {
		maps.Copy(listed, manifest.Stored(payload).Sizes())
	}
	for packed, key := range under(bucket(m.tx, bucketDigests), []byte{kindBlob}) {
		i, _ := parseID(key)
		size, onDisk := m.cfg.BlobSize(unpackDigest(packed))
		rec, err := getBlob(m.tx, i)
		if err != nil || !m.suspect[bucketDigests] && !bytes.Equal(rec.packed, packed) {
			listedSize, known := listed[unpackDigest(packed)]
			if !known && !onDisk {
				continue
			}
			rec = blobRecord{size: listedSize, created: m.state.Clock, lease: m.state.Clock, packed: packed}
			if onDisk || !hasOrigin(m.tx, i) {
				rec.holders = []NodeID{FirstNode}
			}
		}
		if onDisk && bytes.Equal(rec.packed, packed) {
			rec.size = size
		}
		m.put(bucketBlobs, key, rec.pack())
	}
}

// garbage mends the records of deleted content. Files that lose their record in the trash are orphans for the scrub.
func (m *mender) garbage() {
	var last id
	m.filter(bucketTrash, func(k, _ []byte) bool { return !m.suspect[bucketTrash] && m.get(bucketBlobs, k) == nil })
	for _, name := range []bucketName{bucketBlobs, bucketContents, bucketTrash} {
		for k := range m.all(name) {
			i, _ := parseID(k)
			last = max(last, i)
		}
	}
	m.state.LastID = m.counter(m.state.LastID, uint64(last))
	m.rewrite(bucketGraves, m.tombstone)
	m.dropInvalid(bucketOrphans, m.check.checkOrphan)
	unused := maps.Clone(m.digests)
	for _, name := range []bucketName{bucketManifests, bucketGraves, bucketOrphans} {
		for k := range m.all(name) {
			i, _ := parseID(k[len(k)-8:])
			delete(unused, i)
		}
	}
	for i, packed := range unused {
		m.put(bucketOrphans, keyID(i), packed)
		if m.suspect[bucketManifests] {
			m.note("manifest %s", unpackDigest(packed))
		}
	}
}

// catalog counts the links of the repositories, lists those with a manifest, and drops the empty ones.
func (m *mender) catalog() {
	links := map[repoID]uint64{}
	for k := range m.all(bucketLinks) {
		_, r, _ := parseLink(k)
		links[r]++
	}
	m.dropInvalid(bucketListed, m.check.checkListed)
	m.rewrite(bucketRepos, func(k, _ []byte) []byte {
		r, _ := parseRepo(k)
		rec, err := getRepo(m.tx, r)
		m.fail(err)
		rec.Links = links[r]
		has := func(name bucketName) bool { return hasPrefix(bucket(m.tx, name), k) }
		if has(bucketManifests) {
			m.put(bucketListed, []byte(rec.Name), k)
		} else if rec.Links == 0 && !has(bucketGraves) && !has(bucketDropped) {
			m.delete(bucketNames, []byte(rec.Name))
			return nil
		}
		return encode(rec)
	})
}
