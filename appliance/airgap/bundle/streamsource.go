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
	p.current = &streamSource{Volume: p.Volume, Stream: s}
	p.roots, p.visited, p.offered = map[digest.Digest]bool{}, map[digest.Digest]bool{}, map[digest.Digest]bool{}
	all := slices.Concat(s.Pushed, s.Imported) // pushed images come first, because the first visit decides
	for _, d := range all {
		p.roots[d] = true
	}
	for i, d := range all {
		p.add(ctx, ocispec.Descriptor{Digest: d}, i < len(s.Pushed), 0)
	}
	return p.current, ctx.Err()
}

// add selects a manifest after its children, and reports whether the manifest is selected. An imported image needs all
// its blobs, and an imported index needs one such image.
func (p *streamPlan) add(ctx context.Context, m ocispec.Descriptor, pushed bool, depth int) bool {
	s := p.current
	if selected, is := p.visited[m.Digest]; is || depth > depthMax || ctx.Err() != nil {
		return selected
	}
	p.listed[m.Digest] = true
	refs, err := p.read(m.Digest)
	some := len(refs.manifests) == 0
	for _, child := range refs.manifests {
		some = p.add(ctx, child, pushed, depth+1) || some
	}
	selected := false
	switch {
	case s.Locked:
	case err != nil:
		selected = pushed && !p.to.serves(ctx, s.Repository, m.Digest)
	default:
		blobs := p.find(refs.blobs)
		if selected = pushed || some && len(blobs) == len(refs.blobs); selected {
			p.offer(append(blobs, p.find(refs.optional)...))
		}
	}
	if selected {
		s.manifests = append(s.manifests,
			Manifest{Digest: m.Digest, MediaType: refs.typeOf(m.MediaType), Child: !p.roots[m.Digest]})
	}
	p.visited[m.Digest] = selected
	return selected
}

// read parses a manifest, and records whether it has schema 1.
func (p *streamPlan) read(d digest.Digest) (references, error) {
	payload, err := p.Document(d)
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
	rest := slices.DeleteFunc(p.revisions(), func(d digest.Digest) bool { return p.listed[d] })
	slices.Sort(rest)
	return len(slices.Compact(rest))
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
