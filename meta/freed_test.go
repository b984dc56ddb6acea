package meta_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/rounds"
)

// A blobIn is a blob, by its content, in a repository.
type blobIn struct {
	repo meta.RepoName
	blob string
}

// A randomImage is an image of a randomRegistry.
type randomImage struct {
	repo   meta.RepoName
	digest digest.Digest
	blobs  []string
	goes   bool
}

// A randomRegistry has pushed and imported images with common blobs, and blobs of no image. Some images are to go.
type randomRegistry struct {
	*world
	images []randomImage
	owned  map[blobIn]bool // the links that are more than a claim
}

func newRandomRegistry(t *testing.T, seed uint64, images int) *randomRegistry {
	t.Helper()
	random := rand.New(rand.NewPCG(seed, 0))
	r := &randomRegistry{world: newWorld(t), owned: map[blobIn]bool{}}
	r.must(r.Founded(t.Context()))
	anyRepo := func() meta.RepoName { return meta.RepoName(fmt.Sprint("repo", random.IntN(4))) }
	anyBlob := func() string { return fmt.Sprint("blob ", random.IntN(2*images)) }
	upload := func(repo meta.RepoName, blob string) {
		r.blob(repo, blob)
		r.owned[blobIn{repo, blob}] = true
	}

	for n := range images {
		upload(anyRepo(), anyBlob())
		i := randomImage{repo: anyRepo(), blobs: slices.Compact([]string{anyBlob(), anyBlob()}), goes: random.IntN(3) > 0}
		if random.IntN(3) == 0 {
			imported := foreign(i.repo, fmt.Sprint(n), "", i.blobs...)
			r.must(r.Import(t.Context(), imported))
			i.digest = imported.Digest
		} else {
			for _, blob := range i.blobs {
				upload(i.repo, blob)
			}
			pushed := image(i.repo, fmt.Sprint(n), nil, i.blobs...)
			r.must(r.PutManifest(t.Context(), pushed))
			i.digest = pushed.Digest
		}
		r.images = append(r.images, i)
	}
	return r
}

// freed is the model of FreedWith.
func (r *randomRegistry) freed(gone map[meta.RepoName][]digest.Digest, visible func(meta.RepoName) bool) (size int64) {
	free, needed := map[string]bool{}, map[string]bool{}
	for _, i := range r.images {
		digests, selected := gone[i.repo]
		for _, blob := range i.blobs {
			if slices.Contains(digests, i.digest) {
				free[blob] = free[blob] || r.owned[blobIn{i.repo, blob}]
			} else if selected || visible(i.repo) {
				needed[blob] = true
			}
		}
	}

	for blob, isFree := range free {
		if isFree && !needed[blob] {
			size += int64(len(blob))
		}
	}
	return size
}

func TestFreedBytesAgreeWithTheModel(t *testing.T) {
	for seed := range rounds.Of[uint64](6, 100) {
		r := newRandomRegistry(t, seed, []int{10, 150}[seed%2])
		random := rand.New(rand.NewPCG(seed, 1))
		for range 30 {
			left, hidden := fmt.Sprint("repo", random.IntN(5)), fmt.Sprint("repo", random.IntN(5))
			visible := func(repo meta.RepoName) bool { return string(repo) != hidden }
			gone := map[meta.RepoName][]digest.Digest{}
			for _, i := range r.images {
				if string(i.repo) != left && random.IntN(3) > 0 {
					gone[i.repo] = append(gone[i.repo], i.digest)
				}
			}

			got, err := r.FreedWith(gone, visible)
			r.must(err)
			if want := r.freed(gone, visible); got != want {
				t.Fatalf("seed %d: %d bytes become free, want %d", seed, got, want)
			}
		}
	}
}

// The registry is so large that each kind of garbage needs several commands.
func TestACollectionLeavesExactlyTheLinksOfTheRemainingImages(t *testing.T) {
	for seed := range rounds.Of[uint64](2, 20) {
		r := newRandomRegistry(t, seed, 400)
		links := maps.Clone(r.owned)
		needed := map[blobIn]bool{}
		var deleted int64
		for _, i := range r.images {
			for _, blob := range i.blobs {
				link := blobIn{i.repo, blob}
				links[link] = true
				needed[link] = needed[link] || !i.goes
			}
			if i.goes {
				r.must(r.DeleteManifest(t.Context(), i.repo, i.digest, "alice"))
				deleted++
			}
		}
		r.pass(2 * grace)

		if report := r.collect(); report.Manifests != deleted {
			t.Errorf("seed %d: the grace of %d manifests has ended, want %d", seed, report.Manifests, deleted)
		}
		for link := range links {
			if _, err := r.Blob(link.repo, digest.FromString(link.blob)); (err == nil) != needed[link] {
				t.Errorf("seed %d: %v is needed: %t, got %v", seed, link, needed[link], err)
			}
		}
		for _, i := range r.images {
			if _, err := r.Payload(i.digest); (err != nil) != i.goes {
				t.Errorf("seed %d: %s was deleted: %t, got %v", seed, i.digest, i.goes, err)
			}
		}
	}
}
