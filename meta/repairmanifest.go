package meta

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/oci/manifest"
)

// The steps of the recordRepairer for manifests.

// manifests keeps the manifests that have their payload and all blobs.
func (rr *recordRepairer) manifests() {
	lost := map[manifestKey][]byte{}
	rr.rewrite(bucketManifests, func(k, v []byte) []byte {
		r, i, ok := parseRepoID(k)
		rec, err := unpackManifest(v)
		if !ok || err != nil {
			return nil
		}
		mended := rr.manifest(r, i, rec)
		if mended == nil {
			lost[manifestKey{r, i}] = rec.packed
		}
		return mended
	})
	if rr.suspect[bucketManifests] {
		rr.restoreManifests()
	}
	for key, packed := range lost {
		if _, _, restored := findManifest(rr.tx, key.repo, packed); !restored && getManifest(rr.tx, key.repo, key.id) == nil {
			rr.note("image %s@%s", rr.repoName(key.repo), unpackDigest(packed))
		}
	}
}

// manifest returns the repaired record of a manifest, or nil if the manifest is lost.
func (rr *recordRepairer) manifest(r repoID, i id, rec manifestRecord) []byte {
	repo, err := getRepo(rr.tx, r)
	if err != nil || rr.digests[i] == nil || !bytes.Equal(rr.digests[i], rec.packed) {
		return nil
	}
	if rr.suspect[bucketManifests] && !rr.readPayload(r, i, &rec) {
		return nil
	}
	for _, ref := range rec.refs {
		if linked(rr.tx, ref, r) {
			continue
		}
		if !rr.suspect[bucketLinks] || rr.get(bucketBlobs, keyID(ref)) == nil {
			return nil
		}
		var from source
		if len(repo.Origins) > 0 { // the manifest of an upstream is no permission (I7)
			from.state = sourceClaimed
		}
		rr.put(bucketLinks, keyLink(ref, r), from.pack())
	}
	return rec.pack()
}

// readPayload replaces the fields of rec that follow from its payload. It reports whether all blobs are known.
func (rr *recordRepairer) readPayload(r repoID, i id, rec *manifestRecord) bool {
	payload := rr.get(bucketContents, keyID(i))
	parsed := manifest.Stored(payload).References()
	rec.mediaType = cmp.Or(parsed.MediaType, rec.mediaType)
	if _, err := manifest.Parse(rec.mediaType, payload); err != nil || rec.mediaType == "" {
		guessed, _ := manifest.Parse("", payload) // without a result, the recorded type stays
		rec.mediaType = cmp.Or(guessed.MediaType, rec.mediaType)
	}
	rec.size, rec.artifactType, rec.subject = int64(len(payload)), parsed.ArtifactType, mustPack(parsed.Subject)
	rec.refs, rec.children = nil, nil
	addBlob := func(d digest.Digest, required bool) bool {
		ref, found := findID(rr.tx, kindBlob, mustPack(d))
		found = found && (required || linked(rr.tx, ref, r))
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
func (rr *recordRepairer) restoreManifests() {
	restore := func(r repoID, i id) {
		if getManifest(rr.tx, r, i) != nil {
			return
		}
		rec := manifestRecord{packed: rr.digests[i], pushed: rr.state.Clock, put: rr.state.Clock}
		if mended := rr.manifest(r, i, rec); mended != nil {
			rr.put(bucketManifests, keyRepoID(r, i), mended)
		}
	}
	for k := range rr.all(bucketTagged) {
		r, i, _ := parseRepoID(k[:min(len(k), maxIDKey)])
		restore(r, i)
	}
	for k, v := range rr.all(bucketChildren) {
		r, child, rest := splitSubject(k)
		index, _ := parseID(rest)
		restore(r, index)
		if i, found := findID(rr.tx, kindManifest, child); found && bytes.Equal(v, []byte{childPresent}) {
			restore(r, i)
		}
	}
	for k := range rr.all(bucketReferrers) {
		r, _, referrer := splitSubject(k)
		i, _ := findID(rr.tx, kindManifest, referrer)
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
func (rr *recordRepairer) indexes() {
	rr.filter(bucketChildren, func(k, v []byte) bool {
		r, child, rest := splitSubject(k)
		index, _ := parseID(rest)
		_, _, here := findManifest(rr.tx, r, child)
		if !here && !rr.suspect[bucketChildren] && v[0] == childPresent && getManifest(rr.tx, r, index) != nil {
			rr.note("part %s of the index %s@%s", unpackDigest(child), rr.repoName(r), unpackDigest(rr.digests[index]))
		}
		return rr.valid(rr.check.checkChild, k, v)
	})
	rr.dropInvalid(bucketReferrers, rr.check.checkReferrer)
	c := &commandTx{tx: rr.tx}
	for k, v := range rr.all(bucketManifests) {
		r, i, _ := parseRepoID(k)
		rec, err := unpackManifest(v)
		rr.fail(err)
		referrer := rr.get(bucketReferrers, keyReferrer(r, rec.subject, rec.packed))
		if referrer == nil || rr.suspect[bucketReferrers] {
			referrer = rr.referrer(i, rec)
		}
		rr.fail(c.index(r, i, rec, referrer))
	}
}

// referrer returns the entry of a manifest among the referrers of its subject, or nil if it has no subject.
func (rr *recordRepairer) referrer(i id, rec manifestRecord) []byte {
	if len(rec.subject) == 0 {
		return nil
	}
	return encode(referrerRecord{
		MediaType: rec.mediaType, Size: rec.size, ArtifactType: rec.artifactType,
		Annotations: manifest.Stored(rr.get(bucketContents, keyID(i))).Annotations,
	})
}

// tombstone returns the repaired record of a deleted manifest, or nil if it cannot be undeleted any more.
func (rr *recordRepairer) tombstone(k, v []byte) []byte {
	var g tombstone
	r, i, _ := parseRepoID(k)
	if decode(v, &g) != nil || rr.get(bucketManifests, k) != nil {
		return nil
	}
	rec, err := unpackManifest(g.Manifest)
	if err != nil {
		return nil
	}
	if !rr.valid(rr.check.checkTombstone, k, v) || rr.suspect[bucketGraves] && !rr.readPayload(r, i, &rec) {
		rr.note("deleted image %s@%s", rr.repoName(r), unpackDigest(rec.packed))
		return nil
	}
	if rr.suspect[bucketGraves] {
		g.Manifest, g.Referrer = rec.pack(), rr.referrer(i, rec)
		g.Tags = slices.DeleteFunc(g.Tags, func(t string) bool { return !validTag(t) })
	}
	return encode(g)
}
