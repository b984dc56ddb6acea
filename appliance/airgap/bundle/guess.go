package bundle

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/remote"
)

// A Guess is a value in a file that has the form of an image, but may be something else (ADR 240).
type Guess struct {
	Image     string
	By        string     // the object that has the value
	Platforms []Platform // empty means all
}

// Note returns the message for a guess that is left out.
func (g Guess) Note(why string) string {
	return fmt.Sprintf("%s: %s has the form of an image; if it is one, add it (%s)", g.By, g.Image, why)
}

// readGuesses adds the guesses that are images, and returns notes about the others. If a registry is failing, its
// guesses count as lacking images (I15). It must run after read, so that guesses use up no quota of required images.
func (c *requestCollector) readGuesses(ctx context.Context, guesses []Guess) (notes []string, err error) {
	if len(guesses) == 0 {
		return nil, nil
	}

	wanted := make([]reference, len(guesses))
	for i, g := range guesses {
		if wanted[i], err = parseReference(g.Image); err != nil {
			return nil, err
		}
		wanted[i].listed = true
		wanted[i].platforms = g.Platforms
	}

	results, err := c.collectIsolated(ctx, wanted)
	if err != nil {
		return nil, err
	}

	for i, content := range results {
		switch {
		case len(content.Manifests) > 0:
			c.known[wanted[i].key()] = content
			c.wanted = append(c.wanted, wanted[i])
			c.all = append(c.all, content)
		case remote.Failing(content.failed):
			content.failed = nil // a guess never fails the command, even if nothing else was read
			c.all = append(c.all, content)
		default:
			why := strings.TrimPrefix(strings.Join(content.lacking, "; "), guesses[i].Image+": ")
			notes = append(notes, guesses[i].Note(why))
		}
	}
	return notes, nil
}

// collectIsolated is collectEach for images that the bundle can do without. The layers of required images are still to
// come, so a failure here must not pause their hosts.
func (c *requestCollector) collectIsolated(ctx context.Context, wanted []reference) ([]*repoContent, error) {
	if len(wanted) == 0 {
		return nil, nil
	}

	from := c.from
	from.Client = from.Client.Isolated()
	return collectEach(remote.Job{Waits: from.Waits}.Begin(ctx), from, wanted, c.request.Platforms)
}

// guessedBlobs has the blobs that only guesses and optional images need. They are fetched after all others, and no
// failure of their registries ends a bundle.
type guessedBlobs map[digest.Digest]bool

func newGuessedBlobs(required, all []*repoContent) guessedBlobs {
	g := guessedBlobs{}
	for _, content := range all {
		for _, b := range content.blobs {
			g[b.Digest] = true
		}
	}
	for _, content := range required {
		for _, b := range content.blobs {
			delete(g, b.Digest)
		}
	}
	return g
}

// movedToEnd returns all blobs, with the guessed ones last.
func (g guessedBlobs) movedToEnd(all []Blob) []Blob {
	var required, guessed []Blob
	for _, b := range all {
		if g[b.Digest] {
			guessed = append(guessed, b)
		} else {
			required = append(required, b)
		}
	}
	return append(required, guessed...)
}

// toFetch returns those blobs of a manifest that may come from its repository. A guess supplies no required blob.
func (g guessedBlobs) toFetch(blobs []ocispec.Descriptor) []ocispec.Descriptor {
	guessed := slices.DeleteFunc(slices.Clone(blobs), func(b ocispec.Descriptor) bool { return !g[b.Digest] })
	if len(guessed) > 0 {
		return guessed
	}
	return blobs
}
