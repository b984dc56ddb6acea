package admission

import (
	"errors"
	"strings"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/scans/scan"
	"skerry.dev/skerry/meta"
)

// Clients rewrite the manifest of an image when they push it, but keep its configuration. So a block also denies the
// digest of the configuration, which runtimes show as the image ID (ADR 209).

// A configuration that identifies its layers has at least these bytes: for the field rootfs, and for each digest in it.
const rootfsBytes, diffIDBytes = 40, 74

// ImageID returns the image ID in a manifest. It returns "" for an index or an artifact, and for a configuration that
// is too short to list the layers, because unrelated manifests share such configurations.
func ImageID(payload []byte) digest.Digest {
	m := manifest.Stored(payload)
	if m.Config == nil || len(m.Layers) == 0 || m.Config.Size < int64(rootfsBytes+diffIDBytes*len(m.Layers)) {
		return ""
	}
	if !scan.ImageOf("", payload).Applicable() {
		return ""
	}
	return m.Config.Digest
}

// StoredImageID is [ImageID] for a manifest of any repository. It returns "" if the manifest is unknown or corrupt.
func StoredImageID(db *meta.DB, d digest.Digest) (digest.Digest, error) {
	payload, err := intactPayload(db, d)
	return ImageID(payload), err
}

// intactPayload returns nil for a manifest that this node cannot serve anyway.
func intactPayload(db *meta.DB, d digest.Digest) ([]byte, error) {
	payload, err := db.Payload(d)
	if meta.Absent(err) || errors.Is(err, meta.ErrManifestCorrupt) {
		return nil, nil
	}
	return payload, err
}

// blockedIDOf returns the image ID of a manifest if that ID is blocked, and otherwise "".
func (l *blockList) blockedIDOf(db *meta.DB, d digest.Digest) (digest.Digest, error) {
	if len(l.idReasons) == 0 || d == "" {
		return "", nil
	}
	if id, known := l.examined.Get(d); known {
		return id, nil
	}
	payload, err := intactPayload(db, d)
	if payload == nil {
		return "", err
	}
	return l.blockedIDIn(d, payload), nil
}

// blockedIDIn is blockedIDOf for a manifest that need not be stored.
func (l *blockList) blockedIDIn(d digest.Digest, payload []byte) (blocked digest.Digest) {
	if len(l.idReasons) == 0 {
		return ""
	}
	if l.mayNameID(payload) {
		if id := ImageID(payload); l.hasID(id) {
			blocked = id
		}
	}
	l.examined.Add(digest.Digest(strings.Clone(string(d))), blocked) // d may be a part of a long request
	return blocked
}

// mayNameID saves the parsing of most manifests. A string with a backslash may be another spelling of an ID.
func (l *blockList) mayNameID(payload []byte) bool {
	for text := range strings.SplitSeq(string(payload), `"`) {
		if l.hasID(digest.Digest(text)) || strings.Contains(text, `\`) {
			return true
		}
	}
	return false
}

func (l *blockList) hasID(id digest.Digest) bool {
	_, has := l.idReasons[id]
	return has
}
