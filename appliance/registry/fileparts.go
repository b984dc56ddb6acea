package registry

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/oci/fileset"
	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/meta"
)

// This file keeps one part of a split directory from passing for the directory (ADR 138).

// checkWhole returns an error if q has found a part. A part cannot list a directory, or tell that a file is absent.
func (h *frontHandler) checkWhole(q *fileRequest) error {
	in, err := h.fileIndexes.get(h.meta, q.repo, q.found)
	if err != nil || !in.isPart {
		return err
	}
	return &httpError{ // I15
		status: http.StatusServiceUnavailable, code: codeUnavailable,
		message: q.at.Image() + ": " + fileset.ErrOnlyPart.Error(),
	}
}

// checkPartTags returns an error if a push would tag a part, even one without a mark.
func (h *frontHandler) checkPartTags(r *http.Request, p manifestPush) error {
	if !fileset.HasName(p.digest, p.tags...) || !json.Valid(p.payload) {
		return nil
	}
	m := manifest.Skim(p.payload)
	if fileset.IsPart(m) {
		return &DeniedError{Reason: fileset.ErrOnlyPart.Error()}
	}
	directory, err := h.findDirectory(r, m, p.digest)
	if err != nil || directory == "" {
		return err
	}
	return &DeniedError{Reason: fmt.Sprintf("%v; the directory is %s", fileset.ErrOnlyPart, directory)}
}

// findDirectory returns a split directory that has the manifest m as a part, or "". This finds old
// parts, which have no mark. Only repositories that the caller may pull count.
func (h *frontHandler) findDirectory(r *http.Request, m manifest.Skimmed, d digest.Digest) (string, error) {
	file := firstFile(m)
	if file == "" {
		return "", nil
	}
	sources, err := h.meta.BlobSources(file, mountSourcesMax)
	if err != nil {
		return "", fmt.Errorf("find blob %s: %w", file, err)
	}
	for _, repo := range sources {
		index, err := h.directoryIn(repo, d)
		if err != nil && !meta.Absent(err) {
			return "", fmt.Errorf("find the indexes of %s: %w", d, err)
		}
		if index != "" && h.couldPull(r, repo) {
			return string(repo) + "@" + index.String(), nil
		}
	}
	return "", nil
}

// couldPull reports whether the caller may pull a repository, with this token or with another. The token of a push
// covers only the target.
func (h *frontHandler) couldPull(r *http.Request, repo meta.RepoName) bool {
	_, err := h.allow(discardWriter{}, r, Access{repo, Pull})
	challenge, is := errors.AsType[*ChallengeError](err)
	return err == nil || is && challenge.OnlyScope
}

// firstFile returns the blob of the first file in a manifest, or "".
func firstFile(m manifest.Skimmed) digest.Digest {
	for _, l := range m.Layers() {
		if fileset.RawName(l) == "" {
			continue
		}
		if d, valid := l.Decode(); valid {
			return d.Digest
		}
	}
	return ""
}

// directoryIn returns a split directory of a repository that has d as one of several parts, or "".
func (h *frontHandler) directoryIn(repo meta.RepoName, d digest.Digest) (digest.Digest, error) {
	indexes, err := h.meta.Containing(repo, d)
	if err != nil {
		return "", err
	}
	for _, index := range indexes {
		in, err := h.fileIndexes.get(h.meta, repo, index)
		if err != nil {
			return "", err
		}
		if len(in.parts) > 1 && slices.Contains(in.entries, d) {
			return index, nil
		}
	}
	return "", nil
}
