package registry

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/oci/fileset"
	"skerry.dev/skerry/meta"
)

// A searchScope says which files a search returns for its name.
type searchScope int

const (
	oneFile      searchScope = iota // the file with that name
	oneDirectory                    // the files in that directory, and one file of each subdirectory
	wholeTree                       // all files below that directory
)

// A fileSearch looks for files in the manifests of a repository. It belongs to one request.
type fileSearch struct {
	*frontHandler
	repo  meta.RepoName
	name  string
	scope searchScope
	// need returns an error unless the repository has a manifest.
	need func(d digest.Digest) error
	// seen has the results of the manifests that were read, because the revisions of a tag share most parts.
	seen map[digest.Digest]fileset.Set
}

// search returns a search that asks the other nodes and the upstream for missing manifests.
func (h *frontHandler) search(
	w http.ResponseWriter, r *http.Request, q *fileRequest, name string, s searchScope,
) fileSearch {
	repo := q.repo
	need := func(d digest.Digest) error {
		_, _, err := h.lookUpFor(w, r, q.caller, target{kind: kindManifest, repo: repo, ref: d.String(), digest: d}, true)
		if err == nil {
			h.notifyPulled(repo, d)
		}
		return err
	}
	return fileSearch{h, repo, name, s, need, map[digest.Digest]fileset.Set{}}
}

// A searchStep is a manifest that a search has to read.
type searchStep struct {
	digest   digest.Digest
	optional bool // a registry may have only some platforms of an image
	part     bool // of a split directory; it has only files
}

// searchManifest searches the manifest top, and the manifests below it if it is an index.
func (s fileSearch) searchManifest(top digest.Digest) (fileset.Set, error) {
	return s.searchFrom(searchStep{digest: top})
}

func (s fileSearch) searchFrom(first searchStep) (fileset.Set, error) {
	var found []fileset.Set
	queue := []searchStep{first}
	for i := 0; i < len(queue); i++ {
		if i > fileset.PartsMax {
			return nil, &httpError{status: http.StatusNotImplemented, message: fileset.ErrTooManyParts.Error()}
		}
		in, err := s.open(queue[i])
		if err != nil {
			return nil, err
		}
		files, err := s.read(queue[i].digest, in.files)
		if err != nil || s.scope == oneFile && len(files) > 0 {
			return files, err
		}
		found = append(found, files)
		if !queue[i].part {
			queue = append(queue, s.childSteps(in)...)
		}
	}
	return fileset.Join(found...), nil
}

// each calls visit for the results of [fileSearch.searchManifest]. Of a split directory, only one part is in memory at
// a time.
func (s fileSearch) each(top digest.Digest, visit func(fileset.File) error) error {
	steps := []searchStep{{digest: top}}
	in, err := s.open(steps[0])
	if err != nil {
		return err
	}
	if in.parts != nil {
		steps = s.childSteps(in)
	}
	for _, step := range steps {
		if len(steps) > 1 {
			clear(s.seen)
		}
		files, err := s.searchFrom(step)
		for i := 0; i < len(files) && err == nil; i++ {
			err = visit(files[i])
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// open returns the content of a manifest. The content of a missing platform is empty.
func (s fileSearch) open(step searchStep) (*fileIndex, error) {
	err := s.need(step.digest)
	switch {
	case err == nil:
		return s.fileIndexes.get(s.meta, s.repo, step.digest)
	case translate(target{kind: kindManifest}, err).status != http.StatusNotFound:
		return nil, err
	case step.optional:
		return &fileIndex{}, nil
	}
	return nil, &httpError{ // I15
		status: http.StatusServiceUnavailable, code: codeUnavailable, message: fileset.MissingPart(step.digest).Error(),
	}
}

// childSteps returns the entries of an index that can have results.
func (s fileSearch) childSteps(in *fileIndex) (steps []searchStep) {
	entries := in.entries
	switch {
	case in.parts == nil:
	case s.scope == oneFile:
		at := in.parts.Holding(s.name)
		entries = entries[at : at+1]
	default:
		from, to := in.parts.Below(s.name)
		entries = entries[from:to]
	}
	for _, d := range entries {
		steps = append(steps, searchStep{digest: d, optional: in.parts == nil, part: in.parts != nil})
	}
	return steps
}

// read returns the results in the manifest d, whose table is t.
func (s fileSearch) read(d digest.Digest, t fileset.Table) (fileset.Set, error) {
	files, known := s.seen[d]
	if known || t.Bytes() == 0 {
		return files, nil
	}
	err := s.meta.PeekManifest(s.repo, d, func(payload []byte) (err error) {
		if s.scope == oneFile {
			files, err = t.Find(payload, s.name)
		} else {
			files, err = t.Below(payload, s.name, s.scope == wholeTree)
		}
		return err
	})
	if errors.Is(err, fileset.ErrChanged) {
		_, corrupt := s.meta.Manifest(s.repo, d) // which also reports the corruption in the status
		err = cmp.Or(corrupt, err)
	}
	if err != nil {
		return nil, fmt.Errorf("read the files of %s: %w", d, err)
	}
	s.seen[d] = files
	return files, nil
}
