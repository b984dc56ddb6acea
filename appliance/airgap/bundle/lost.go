package bundle

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/graph"
	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/remote"
)

// A lostBlobError is returned for a blob that its registry no longer has, or delivers with wrong bytes. Old registries
// often have images with such blobs, because their garbage collection removed layers that were in use. If a bundle has
// several images, a blob is also lost if the registry keeps failing for this blob alone. So is the blob of an
// attachment that a policy blocks, and a guessed blob after any failure of its registry.
type lostBlobError struct {
	blob digest.Digest
	err  error
}

// Error implements error.
func (e *lostBlobError) Error() string { return e.err.Error() }

// Unwrap returns the cause.
func (e *lostBlobError) Unwrap() error { return e.err }

// hasSeveralImages reports whether a failing blob is left out. A bundle of one image stays unfinished instead, so that
// the bytes which have come are kept.
func (w *writer) hasSeveralImages() bool {
	if w.imageCount == 0 {
		w.imageCount = len(w.images())
	}
	return w.imageCount > 1
}

// images returns the images of the bundle, without their entries and attachments.
func (w *writer) images() (all []digest.Digest) {
	written := newBundle(w.dir, w.state.Index)
	for _, r := range w.state.Index.Repositories {
		for _, m := range r.Manifests {
			payload, _ := written.Document(m.Digest) // an unreadable manifest counts as an image
			referrer := len(m.Tags) == 0 && r.has(referencesOf(manifest.Stored(payload)).subject)
			if m.isImage() && !referrer {
				all = append(all, m.Digest)
			}
		}
	}
	return all
}

// pullNeeds reports whether a blob belongs to an image, and not only to attachments. In doubt, it returns true.
func (w *writer) pullNeeds(blob digest.Digest) bool {
	todo := w.images()
	written := newBundle(w.dir, w.state.Index)
	for i := 0; i < len(todo); i++ {
		payload, err := written.Document(todo[i])
		if err != nil {
			return true
		}
		refs := referencesOf(manifest.Stored(payload))
		isBlob := func(b ocispec.Descriptor) bool { return b.Digest == blob }
		if slices.ContainsFunc(slices.Concat(refs.blobs, refs.optional), isBlob) {
			return true
		}
		for _, m := range refs.manifests {
			if !graph.IsAttestation(m) && w.state.Index.hasManifest(m.Digest) && !slices.Contains(todo, m.Digest) {
				todo = append(todo, m.Digest)
			}
		}
	}
	return false
}

// isImage reports whether a manifest counts as an image of its own. A referrer does.
func (m Manifest) isImage() bool { return !m.Child && !slices.ContainsFunc(m.Tags, isAttached) }

// writeRemainder writes the rest of the archive. It leaves out lost blobs, and records them in the state.
func (w *writer) writeRemainder(ctx context.Context) error {
	defer func() {
		if w.ahead != nil {
			w.ahead.stop()
			w.ahead = nil
		}
	}()
	for {
		err := w.write(ctx, len(w.entries))
		var lost *lostBlobError
		if !errors.As(err, &lost) || ctx.Err() != nil {
			return err
		}
		if err := w.leaveOut(lost); err != nil {
			return err
		}
	}
}

// leaveOut removes a lost blob from the index, and truncates the archive to the offset where the blob began. If the
// blob is a manifest, leaveOut returns lost.
func (w *writer) leaveOut(lost *lostBlobError) (err error) {
	at := slices.IndexFunc(w.entries, func(e entry) bool { return e.digest == lost.blob })
	if at < 0 || w.state.Index.hasManifest(lost.blob) {
		return lost
	}
	begin := w.entries[at].at
	if w.state.Lost == nil {
		w.state.Lost = map[digest.Digest]string{}
	}
	w.state.Lost[lost.blob] = lost.Error()
	if errors.As(lost, new(*remote.Error)) && !remote.Rejected(lost) {
		w.state.Unavailable = append(w.state.Unavailable, lost.blob)
		w.state.Postponed = append(w.state.Postponed, Blob{Digest: lost.blob, Size: w.entries[at].size})
	}
	x := &w.state.Index
	x.Blobs = slices.DeleteFunc(x.Blobs, func(b Blob) bool { return b.Digest == lost.blob })
	if w.entries, err = archive(x); err != nil {
		return err
	}
	return w.truncate(begin)
}

// withoutLost removes the images that need a lost blob from the index, and adds them to Lacking. An index of several
// images keeps the others. The index.json in the archive still names the images, because it was written first.
func (s *state) withoutLost(dir string) error {
	if len(s.Lost) == 0 {
		return nil
	}
	written := newBundle(dir, s.Index)
	damaged := map[digest.Digest]string{}
	for i, r := range s.Index.Repositories {
		all, err := readReferences(written, r)
		if err != nil {
			return err
		}
		r.Manifests = s.withoutFailedImages(r, all, damaged)
		why := map[digest.Digest]string{} // the reason for each manifest that is removed
		for _, m := range r.Manifests {
			lost, whole := s.lostOf(all[m.Digest], why)
			if whole {
				why[m.Digest] = lost[0].Why
			}
			for _, name := range m.names(r.Name) {
				for _, l := range lost {
					damaged[m.Digest] = name
					s.reportLoss(m.Digest, l.Name+name+": "+l.Why)
				}
			}
		}
		s.Index.Repositories[i].Manifests = slices.DeleteFunc(slices.Clone(r.Manifests), func(m Manifest) bool {
			return why[m.Digest] != ""
		})
	}
	s.dropIncompleteOperators(damaged)
	s.Index.Repositories = slices.DeleteFunc(s.Index.Repositories, func(r Repository) bool {
		return len(r.Manifests) == 0
	})
	return nil
}

// readReferences returns the references of each manifest of a repository.
func readReferences(from Source, r Repository) (map[digest.Digest]references, error) {
	all := map[digest.Digest]references{}
	for _, m := range r.Manifests {
		payload, err := from.Document(m.Digest)
		if err != nil {
			return nil, err
		}
		refs, err := parseManifest(payload)
		if err != nil {
			return nil, err
		}
		refs.require(m.carries)
		all[m.Digest] = refs
	}
	return all, nil
}

// lostOf returns the losses of a manifest. removed has the reasons for the manifests that are already removed. If whole
// is true, this manifest must be removed too, and lost has one reason. Otherwise lost names each removed child.
func (s *state) lostOf(refs references, removed map[digest.Digest]string) (lost []Refusal, whole bool) {
	for _, b := range refs.blobs {
		if why := s.Lost[b.Digest]; why != "" {
			return []Refusal{{Why: why}}, true
		}
	}
	for _, m := range refs.manifests {
		if why := removed[m.Digest]; why != "" {
			lost = append(lost, Refusal{Name: part(m) + " of ", Why: why})
		}
	}
	if len(lost) > 0 && len(lost) == len(refs.manifests) {
		return []Refusal{{Why: lost[0].Why}}, true
	}
	return lost, false
}

// abandon removes the files of a bundle that would have no image.
func (s *state) abandon(dir string) error {
	s.Index.Parts = nil
	return errors.Join(s.removeParts(dir), removeFiles(dir, stateName, incompleteName, madeName))
}

// removeParts removes the part files that the index does not list. An attempt for other images may have left them, and
// they would count as parts of the archive.
func (s *state) removeParts(dir string) error {
	for i := len(s.Index.Parts); ; i++ {
		err := os.Remove(filepath.Join(dir, partName(i)))
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil {
			return err
		}
	}
}
