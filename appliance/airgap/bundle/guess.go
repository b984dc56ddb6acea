package bundle

import (
	"context"
	"fmt"
	"strings"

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
	wanted := make([]reference, len(guesses))
	for i, g := range guesses {
		if wanted[i], err = parseReference(g.Image); err != nil {
			return nil, err
		}
		wanted[i].listed = true
		wanted[i].platforms = g.Platforms
	}

	results, err := collectEach(ctx, c.from, wanted, c.request.Platforms)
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
