package bundle

import (
	"fmt"
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
)

// A Sparse is a [Source] that may have only some platforms of an index, without being damaged. Caches and container
// runtimes fetch the whole index, but only the images that were asked for.
type Sparse interface {
	// Lost reports whether the source is known to be damaged if it lacks the blob d.
	Lost(d digest.Digest) bool
}

// A Partial is an index of which the source has only some platforms.
type Partial struct {
	Name    string   `json:"name"`    // as repository:tag, or repository@digest
	Has     []string `json:"has"`     // such as linux/amd64
	Without []string `json:"without"` // the platforms that the source lacks
}

// String describes the platforms for people.
func (p Partial) String() string {
	return fmt.Sprintf("the source has only %s, not %s", firstNames(p.Has), firstNames(p.Without))
}

// firstNames lists at most partsNamed names.
func firstNames(all []string) string {
	if len(all) > partsNamed {
		all = append(slices.Clip(all[:partsNamed]), "and more")
	}
	return strings.Join(all, ", ")
}

// findPartial reports the indexes of a [Sparse] source that lack platforms. missing has the blobs that neither the
// source nor the registry has.
func (j *loadJob) findPartial(missing []digest.Digest) {
	from, is := j.from.(Sparse)
	if !is {
		return
	}
	g := gapClassifier{from: from, missing: map[digest.Digest]bool{}, offered: map[digest.Digest]bool{}}
	for _, d := range missing {
		g.missing[d] = true
	}
	for _, b := range j.from.Blobs() {
		g.offered[b.Digest] = true
	}
	for _, s := range j.repos {
		all := map[digest.Digest]*pendingManifest{}
		for _, w := range s.queue {
			all[w.Digest] = w
		}
		for _, w := range s.queue {
			p := g.platforms(w, all)
			for _, name := range w.names(s.name) {
				p.Name = name
				if len(p.Has) > 0 && len(p.Without) > 0 {
					j.report.Partial = append(j.report.Partial, p)
				}
			}
		}
	}
}

// partialIndexes returns the partial indexes that are not reported as damaged.
func (j *loadJob) partialIndexes() []Partial {
	damaged := map[string]bool{}
	for _, r := range j.report.Damaged {
		damaged[r.Name] = true
	}
	return slices.DeleteFunc(j.report.Partial, func(p Partial) bool { return damaged[p.Name] })
}

// gapClassifier tells images that a source has never fetched from images that it has lost.
type gapClassifier struct {
	from             Sparse
	missing, offered map[digest.Digest]bool // blobs; the source itself has the offered ones
}

// platforms sorts the children of an index by whether the source has them, and sets index.unfetched. all has the
// manifests of the repository.
func (g gapClassifier) platforms(index *pendingManifest, all map[digest.Digest]*pendingManifest) (p Partial) {
	if len(index.lists) == 0 {
		return p
	}
	whole := func(w *pendingManifest) bool {
		return w != nil && !slices.ContainsFunc(w.blobs, func(b ocispec.Descriptor) bool { return g.missing[b.Digest] })
	}
	shared := map[digest.Digest]bool{}
	for _, child := range index.lists {
		if w := all[child.Digest]; whole(w) {
			for _, b := range w.blobs {
				shared[b.Digest] = true
			}
		}
	}
	index.unfetched = map[digest.Digest]bool{}
	for _, child := range index.lists {
		w, to := all[child.Digest], &p.Has
		if !whole(w) {
			index.unfetched[child.Digest] = w != nil && g.unfetched(w, shared)
			to = &p.Without
		}
		if child.Platform == nil || child.Platform.OS != "unknown" { // attestations have the OS "unknown"
			*to = append(*to, fmt.Sprintf("%.200s", part(child)))
		}
	}
	return p
}

// unfetched reports whether the source has no layer of an image, except the shared layers of other platforms. The first
// blob does not count, because containerd fetches the configurations of all platforms.
func (g gapClassifier) unfetched(w *pendingManifest, shared map[digest.Digest]bool) bool {
	some := false
	for i, b := range w.blobs {
		missing := g.missing[b.Digest]
		if missing && g.from.Lost(b.Digest) || i > 0 && g.offered[b.Digest] && !shared[b.Digest] {
			return false
		}
		some = some || i > 0 && missing
	}
	return some
}
