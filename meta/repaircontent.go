package meta

import (
	"bytes"
	"maps"
	"math"

	"github.com/fxamacker/cbor/v2"
	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/oci/manifest"
)

// The steps of the recordRepairer for repositories, payloads and blobs.

func (rr *recordRepairer) repositories() {
	for name, key := range rr.all(bucketNames) {
		r, ok := parseRepo(key)
		if !ok || !rr.suspect[bucketRepos] {
			continue
		}
		rec, err := getRepo(rr.tx, r)
		if err != nil {
			rec = repoRecord{Created: rr.state.Clock}
		}
		if err != nil || !rr.suspect[bucketNames] {
			rec.Name = string(name)
			rr.put(bucketRepos, key, encode(rec))
		}
	}
	rr.repairIndex(bucketRepos, bucketNames, nil, func(k, v []byte) []byte {
		var rec repoRecord
		if _, ok := parseRepo(k); !ok || decode(v, &rec) != nil || !validRepoName(rec.Name) {
			return nil
		}
		return []byte(rec.Name)
	})
	var last repoID
	for k := range rr.all(bucketRepos) {
		last, _ = parseRepo(k)
	}
	rr.state.LastRepo = uint32(rr.lastID(uint64(rr.state.LastRepo), uint64(last)))
}

// repoName returns the name of a repository for a message.
func (rr *recordRepairer) repoName(r repoID) string {
	if rec, err := getRepo(rr.tx, r); err == nil {
		return rec.Name
	}
	return "(unknown repository)"
}

// payloads keeps the payloads that match a recorded digest.
func (rr *recordRepairer) payloads() {
	if rr.suspect[bucketContents] {
		rr.restorePayloads()
	}
	rr.digests = map[id][]byte{}
	rr.filter(bucketDigests, func(k, v []byte) bool {
		i, ok := plausibleID(v)
		return ok && validPacked(k[1:]) && (k[0] == kindBlob || k[0] == kindManifest && rr.confirmPayload(i, k[1:]))
	})
	restore := func(i id, packed []byte) {
		if _, taken := findID(rr.tx, kindManifest, packed); !taken && rr.confirmPayload(i, packed) {
			rr.put(bucketDigests, keyDigest(kindManifest, packed), keyID(i))
		}
	}
	for k, v := range rr.all(bucketManifests) {
		_, i, _ := parseRepoID(k)
		if rec, err := unpackManifest(v); err == nil {
			restore(i, rec.packed)
		}
	}
	rr.filter(bucketContents, func(k, payload []byte) bool {
		i, _ := parseID(k)
		if rr.digests[i] == nil && rr.suspect[bucketDigests] && !rr.suspect[bucketContents] {
			restore(i, mustPack(digest.FromBytes(payload)))
		}
		return rr.digests[i] != nil
	})
}

// restorePayloads searches the log and the donors for the payloads that do not match their digests.
func (rr *recordRepairer) restorePayloads() {
	wanted := map[digest.Digest]id{}
	want := func(i id, packed []byte) {
		if validPacked(packed) && !isDigestOf(packed, rr.get(bucketContents, keyID(i))) {
			wanted[unpackDigest(packed)] = i
		}
	}
	for packed, v := range under(bucket(rr.tx, bucketDigests), []byte{kindManifest}) {
		if i, ok := plausibleID(v); ok && !rr.suspect[bucketDigests] {
			want(i, packed)
		}
	}
	for k, v := range rr.all(bucketManifests) {
		_, i, _ := parseRepoID(k)
		if rec, err := unpackManifest(v); err == nil && rr.suspect[bucketDigests] && !rr.suspect[bucketManifests] {
			want(i, rec.packed)
		}
	}
	offer := func(payload []byte) {
		if i, found := wanted[digest.FromBytes(payload)]; found {
			rr.put(bucketContents, keyID(i), payload)
		}
	}
	for _, command := range rr.cfg.Log {
		var push putManifest // each command with a payload has its fields
		if _, body, err := splitCommand(command); err == nil && cbor.Unmarshal(body, &push) == nil {
			offer(push.Payload)
		}
	}
	for _, path := range rr.cfg.Donors {
		visitAllValues(path, offer)
	}
}

// confirmPayload records the digest of a payload that has none yet, if it matches.
func (rr *recordRepairer) confirmPayload(i id, packed []byte) bool {
	if rr.digests[i] != nil || !isDigestOf(packed, rr.get(bucketContents, keyID(i))) {
		return false
	}
	rr.digests[i] = packed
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

func (rr *recordRepairer) blobs() {
	if rr.suspect[bucketBlobs] {
		rr.restoreBlobs()
	}
	rr.repairIndex(bucketBlobs, bucketDigests, []byte{kindBlob}, func(k, v []byte) []byte {
		rec, err := unpackBlob(v)
		if _, ok := plausibleID(k); !ok || err != nil {
			return nil
		}
		return keyDigest(kindBlob, rec.packed)
	})
	rr.dropInvalid(bucketLinks, rr.check.checkLink)
}

// restoreBlobs takes the digests of blobs from their index, and the sizes from the disk or else from the manifests.
func (rr *recordRepairer) restoreBlobs() {
	listed := map[digest.Digest]int64{}
	for _, payload := range rr.all(bucketContents) {
		maps.Copy(listed, manifest.Stored(payload).Sizes())
	}
	for packed, key := range under(bucket(rr.tx, bucketDigests), []byte{kindBlob}) {
		i, _ := parseID(key)
		size, onDisk := rr.cfg.BlobSize(unpackDigest(packed))
		rec, err := getBlob(rr.tx, i)
		if err != nil || !rr.suspect[bucketDigests] && !bytes.Equal(rec.packed, packed) {
			listedSize, known := listed[unpackDigest(packed)]
			if !known && !onDisk {
				continue
			}
			rec = blobRecord{size: listedSize, created: rr.state.Clock, lease: rr.state.Clock, packed: packed}
			if onDisk || !hasOrigin(rr.tx, i) {
				rec.holders = []NodeID{FirstNode}
			}
		}
		if onDisk && bytes.Equal(rec.packed, packed) {
			rec.size = size
		}
		rr.put(bucketBlobs, key, rec.pack())
	}
}

// garbage repairs the records of deleted content. Files that lose their record in the trash are orphans for the scrub.
func (rr *recordRepairer) garbage() {
	var last id
	rr.filter(bucketTrash, func(k, _ []byte) bool { return !rr.suspect[bucketTrash] && rr.get(bucketBlobs, k) == nil })
	for _, name := range []bucketName{bucketBlobs, bucketContents, bucketTrash} {
		for k := range rr.all(name) {
			i, _ := parseID(k)
			last = max(last, i)
		}
	}
	rr.state.LastID = rr.lastID(rr.state.LastID, uint64(last))
	rr.rewrite(bucketGraves, rr.tombstone)
	rr.dropInvalid(bucketOrphans, rr.check.checkOrphan)
	unused := maps.Clone(rr.digests)
	for _, name := range []bucketName{bucketManifests, bucketGraves, bucketOrphans} {
		for k := range rr.all(name) {
			i, _ := parseID(k[len(k)-8:])
			delete(unused, i)
		}
	}
	for i, packed := range unused {
		rr.put(bucketOrphans, keyID(i), packed)
		if rr.suspect[bucketManifests] {
			rr.note("manifest %s", unpackDigest(packed))
		}
	}
}

// catalog counts the links of the repositories, lists those with a manifest, and drops the empty ones.
func (rr *recordRepairer) catalog() {
	links := map[repoID]uint64{}
	for k := range rr.all(bucketLinks) {
		_, r, _ := parseLink(k)
		links[r]++
	}
	rr.dropInvalid(bucketListed, rr.check.checkListed)
	rr.rewrite(bucketRepos, func(k, _ []byte) []byte {
		r, _ := parseRepo(k)
		rec, err := getRepo(rr.tx, r)
		rr.fail(err)
		rec.Links = links[r]
		has := func(name bucketName) bool { return hasPrefix(bucket(rr.tx, name), k) }
		if has(bucketManifests) {
			rr.put(bucketListed, []byte(rec.Name), k)
		} else if rec.Links == 0 && !has(bucketGraves) && !has(bucketDropped) {
			rr.delete(bucketNames, []byte(rec.Name))
			return nil
		}
		return encode(rec)
	})
}
