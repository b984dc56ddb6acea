package bundle

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"net/http"
	"os"
	"slices"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/remote"
)

// A streamSource is the [Source] with the part of a volume that one stream lists.
type streamSource struct {
	Volume
	Stream
	manifests []Manifest // includes unreadable manifests of pushed images, so that the load reports them
	blobs     []Blob
	newBytes  int64 // the size of the blobs that no earlier stream has
	schema1   []digest.Digest
	stored    map[digest.Digest]bool   // the set of Stored
	served    map[digest.Digest][]byte // the manifests that the registry has, and the volume lacks
	suspect   map[digest.Digest]bool   // see [Loader]
}

// Document implements [Source].
func (s *streamSource) Document(d digest.Digest) ([]byte, error) {
	if payload := s.served[d]; payload != nil {
		return payload, nil
	}
	return s.Volume.Document(d)
}

// Repositories implements [Source].
func (s *streamSource) Repositories() []Repository {
	return []Repository{{Name: s.Repository, Manifests: s.manifests}}
}

// Blobs implements [Source].
func (s *streamSource) Blobs() []Blob { return s.blobs }

// Made implements [Source].
func (*streamSource) Made() time.Time { return time.Time{} }

// Streams implements [Source].
func (*streamSource) Streams() int { return 4 }

// Close implements [Source].
func (*streamSource) Close() error { return nil }

// A streamPlan selects the manifests and blobs of each stream.
type streamPlan struct {
	Volume
	to      Target
	listed  map[digest.Digest]bool // the manifests of all streams so far, including platforms
	counted map[digest.Digest]Blob // the blobs of all sources so far

	// The state of the current stream.
	current *streamSource
	roots   map[digest.Digest]bool // the manifests that the stream lists directly
	visited map[digest.Digest]bool // the results of add
	offered map[digest.Digest]bool // the blobs of current
}

// source returns the source for a stream. The source of a locked stream is empty.
func (p *streamPlan) source(ctx context.Context, s Stream) (*streamSource, error) {
	p.current = &streamSource{
		Volume: p.Volume, Stream: s, stored: map[digest.Digest]bool{}, served: map[digest.Digest][]byte{},
		suspect: map[digest.Digest]bool{},
	}
	p.roots, p.visited, p.offered = map[digest.Digest]bool{}, map[digest.Digest]bool{}, map[digest.Digest]bool{}
	for _, d := range s.Stored {
		p.current.stored[d], p.listed[d], p.visited[d] = true, true, true
	}
	all := slices.Concat(s.Pushed, s.Imported) // pushed images come first, because the first visit decides
	for _, d := range all {
		p.roots[d] = true
	}
	for i, d := range all {
		p.add(ctx, ocispec.Descriptor{Digest: d}, i < len(s.Pushed), 0)
	}
	return p.current, ctx.Err()
}

// add selects a manifest after its children, and reports whether the manifest is selected or stored. An imported image
// needs all its blobs, and an imported index needs one such image.
func (p *streamPlan) add(ctx context.Context, m ocispec.Descriptor, pushed bool, depth int) bool {
	s := p.current
	if selected, is := p.visited[m.Digest]; is || depth > depthMax || ctx.Err() != nil {
		return selected
	}
	p.listed[m.Digest] = true
	refs, err := p.read(m.Digest)
	if err != nil && pushed && !s.Locked { // with the registry's manifest, the load can still check and repair the blobs
		s.served[m.Digest] = p.to.served(ctx, s.Repository, m.Digest)
		refs, err = p.read(m.Digest)
	}
	some := len(refs.manifests) == 0
	for _, child := range refs.manifests {
		some = p.add(ctx, child, pushed, depth+1) || some
	}
	selected := false
	switch {
	case s.Locked:
	case err != nil:
		selected = pushed
	default:
		blobs := p.find(refs.blobs)
		if selected = pushed || some && len(blobs) == len(refs.blobs); selected {
			p.offer(append(blobs, p.find(refs.optional)...))
		}
	}
	if selected {
		s.suspect[m.Digest] = pushed && s.Examined
		s.manifests = append(s.manifests,
			Manifest{Digest: m.Digest, MediaType: refs.typeOf(m.MediaType), Child: !p.roots[m.Digest]})
	}
	p.visited[m.Digest] = selected
	return selected
}

// read parses a manifest, and records whether it has schema 1.
func (p *streamPlan) read(d digest.Digest) (references, error) {
	payload, err := p.current.Document(d)
	if err != nil {
		return references{}, err
	}
	refs, err := parseManifest(payload)
	var head struct{ SchemaVersion int }
	if err != nil && json.Unmarshal(payload, &head) == nil && head.SchemaVersion == 1 {
		p.current.schema1 = append(p.current.schema1, d)
	}
	return refs, err
}

// find returns the blobs that the volume has. It includes unreadable files, so that the load reports the cause.
func (p *streamPlan) find(all []ocispec.Descriptor) (found []Blob) {
	for _, d := range all {
		if b, is := p.counted[d.Digest]; is {
			found = append(found, b)
		} else if info, err := os.Stat(p.path(d.Digest)); err == nil {
			found = append(found, Blob{Digest: d.Digest, Size: info.Size()})
		} else if !errors.Is(err, fs.ErrNotExist) {
			found = append(found, Blob{Digest: d.Digest, Size: d.Size})
		}
	}
	return found
}

// offer adds blobs to the current source.
func (p *streamPlan) offer(all []Blob) {
	for _, b := range all {
		if !p.offered[b.Digest] {
			p.offered[b.Digest] = true
			p.current.blobs = append(p.current.blobs, b)
		}
		if _, is := p.counted[b.Digest]; !is {
			p.counted[b.Digest] = b
			p.current.newBytes += b.Size
		}
	}
}

// unlisted counts the volume's manifests that no stream lists.
func (p *streamPlan) unlisted() int {
	rest := p.revisionsExcept(p.listed)
	slices.Sort(rest)
	return len(slices.Compact(rest))
}

// served returns the verified manifest that a pull gets, or nil.
func (t Target) served(ctx context.Context, repository string, d digest.Digest) []byte {
	if !t.serves(ctx, repository, d) {
		return nil
	}
	t.blocks, t.noWait = ignoreBlocks, true // the load asks for blocks later
	payload, err := t.Tagged(ctx, repository, d.String())
	if err != nil || d.Algorithm().FromBytes(payload) != d {
		return nil
	}
	return payload
}

// serves reports whether a pull of a manifest succeeds. Unlike [Target.has], it lets the registry link an image that
// was promoted from another repository.
func (t Target) serves(ctx context.Context, repository string, d digest.Digest) bool {
	r, err := http.NewRequestWithContext(ctx, http.MethodHead, t.Base+"/v2/"+repository+"/manifests/"+d.String(), nil)
	if err != nil || d.Validate() != nil {
		return false
	}
	r.Header.Set(remote.HeadPoll, "true")
	answer, err := t.ask(r)
	if err != nil {
		return false
	}
	_ = answer.Body.Close() // it is empty
	return answer.StatusCode == http.StatusOK
}
