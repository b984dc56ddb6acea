//go:build cluster

package cluster

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
)

// A blob is content that can be regenerated from its seed, because an hour of pushes does not fit into memory.
type blob struct {
	digest digest.Digest
	seed   uint64
	size   int
}

// newBlob returns a random blob. Most blobs are small.
func newBlob(r *rand.Rand) blob {
	b := blob{seed: r.Uint64(), size: 1 + r.IntN(24<<10)}
	if r.IntN(20) == 0 {
		b.size += 1 << 20
	}
	b.digest = digest.FromBytes(b.bytes())
	return b
}

func (b blob) bytes() []byte {
	p := make([]byte, b.size)
	seed := [32]byte{}
	for i := range 8 {
		seed[i] = byte(b.seed >> (8 * i))
	}
	_, _ = rand.NewChaCha8(seed).Read(p)
	return p
}

func (b blob) descriptor(kind string) ocispec.Descriptor {
	return ocispec.Descriptor{MediaType: kind, Digest: b.digest, Size: int64(b.size)}
}

// An artifact is a manifest in a repository, with its blobs.
type artifact struct {
	repo     string
	digest   digest.Digest
	manifest []byte
	blobs    []blob
}

func newArtifact(repo string, blobs []blob) *artifact {
	m := ocispec.Manifest{
		SchemaVersion: 2, MediaType: ocispec.MediaTypeImageManifest,
		Config: blobs[0].descriptor(ocispec.MediaTypeImageConfig),
	}
	for _, b := range blobs[1:] {
		m.Layers = append(m.Layers, b.descriptor(ocispec.MediaTypeImageLayer))
	}
	a := &artifact{repo: repo, blobs: blobs}
	a.manifest, _ = json.Marshal(m) // strings and numbers cannot fail to encode
	a.digest = digest.FromBytes(a.manifest)
	return a
}

// A writeRecord has the writes that the registry has acknowledged, and the answers that broke its guarantees.
type writeRecord struct {
	mu         sync.Mutex // guards the fields below
	kept       []*artifact
	gone       []*artifact            // deleted by digest, and never pushed again
	loose      map[string][]blob      // acknowledged blobs by repository, referenced or not
	corrupt    map[digest.Digest]bool // blobs that were damaged on some disk
	violations []string

	images int           // how many manifests were acknowledged
	last   time.Time     // when the last manifest was acknowledged
	pauses time.Duration // the longest time without an acknowledgement
	paused time.Time     // when that pause began
}

// addManifest records an acknowledged manifest.
func (w *writeRecord) addManifest(a *artifact) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !slices.Contains(w.kept, a) { // a tag may move to a manifest that is already kept
		w.kept = append(w.kept, a)
	}
	w.images++
	w.updatePauseLocked()
	w.last = time.Now()
}

// longestPause returns the longest time in which no manifest was acknowledged, and when that time began.
func (w *writeRecord) longestPause() (time.Duration, time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.updatePauseLocked()
	return w.pauses, w.paused
}

func (w *writeRecord) updatePauseLocked() {
	if d := time.Since(w.last); !w.last.IsZero() && d > w.pauses {
		w.pauses, w.paused = d, w.last
	}
}

// forget records that a manifest is about to be deleted, so that no check relies on it.
func (w *writeRecord) forget(a *artifact) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.kept = slices.DeleteFunc(w.kept, func(k *artifact) bool { return k == a })
}

// deleted records that the deletion of a manifest was acknowledged.
func (w *writeRecord) deleted(a *artifact) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.gone = append(w.gone, a)
}

// addBlob records an acknowledged blob.
func (w *writeRecord) addBlob(repo string, one blob) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.loose == nil {
		w.loose = map[string][]blob{}
	}
	w.loose[repo] = append(w.loose[repo], one)
}

// dropLooseBlobs forgets the blobs that may be unreferenced. It is for a lost disk, because only referenced blobs are
// sure to have copies.
func (w *writeRecord) dropLooseBlobs() {
	w.mu.Lock()
	defer w.mu.Unlock()
	clear(w.loose)
}

// markCorrupt records that a blob is about to be damaged on some disk.
func (w *writeRecord) markCorrupt(d digest.Digest) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.corrupt == nil {
		w.corrupt = map[digest.Digest]bool{}
	}
	w.corrupt[d] = true
}

// mayBeCorrupt reports whether a node may serve wrong bytes for a blob. A node notices the damage only when it scrubs.
func (w *writeRecord) mayBeCorrupt(d digest.Digest) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.corrupt[d]
}

// count returns the number of kept artifacts.
func (w *writeRecord) count() int64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return int64(len(w.kept))
}

// randomArtifact returns a random kept artifact that matches, or nil.
func (w *writeRecord) randomArtifact(r *rand.Rand, match func(*artifact) bool) *artifact {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.kept) == 0 {
		return nil
	}
	from := r.IntN(len(w.kept))
	for i := range w.kept {
		if a := w.kept[(from+i)%len(w.kept)]; match(a) {
			return a
		}
	}
	return nil
}

// needsBlob reports whether a kept artifact needs the blob. If loose is true, every acknowledged blob counts too.
func (w *writeRecord) needsBlob(d digest.Digest, loose bool) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	is := func(one blob) bool { return one.digest == d }
	if slices.ContainsFunc(w.kept, func(a *artifact) bool { return slices.ContainsFunc(a.blobs, is) }) {
		return true
	}
	for _, blobs := range w.loose {
		if loose && slices.ContainsFunc(blobs, is) {
			return true
		}
	}
	return false
}

// has reports whether a is still kept. An artifact that is being deleted may already be gone.
func (w *writeRecord) has(a *artifact) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Contains(w.kept, a)
}

// addViolation records a violation. It keeps only the first 20, because later ones add nothing.
func (w *writeRecord) addViolation(format string, args ...any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.violations) < 20 {
		w.violations = append(w.violations, fmt.Sprintf(format, args...))
	}
}
