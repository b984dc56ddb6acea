package bundle

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/opencontainers/go-digest"
)

// A pin is an entry that names a digest, with or without a tag. Its user pulls the digest, so the pruner must keep the
// image, and the tag matters less than for any other entry (ADR 183).

// A tagClaim has the entries of a list that would set one tag.
type tagClaim struct {
	alone bool           // an entry names the tag without a digest
	pins  []*repoContent // in the order of the list
	entry reference      // of the last pin
}

type tagName struct{ repository, tag string }

// settlePins marks the pinned images, and leaves each tag to one image. It must run before the results are merged.
func (c *requestCollector) settlePins(ctx context.Context) {
	for name, claim := range c.tagClaims() {
		var owner digest.Digest
		if !claim.alone {
			owner = c.choosePin(ctx, claim)
		}
		for _, f := range claim.pins {
			if m := f.rootManifest(); m.Digest != owner {
				m.Tags = slices.DeleteFunc(m.Tags, func(t string) bool { return t == name.tag })
			}
		}
	}
	for _, r := range c.wanted {
		if m := c.known[r.key()].rootManifest(); m != nil && r.isPin() {
			m.Pinned = true
		}
	}
}

func (r reference) isPin() bool {
	return r.digest != "" && r.base == nil && r.made.content[r.digest] == nil
}

// rootManifest returns the image of a reference to one image, or nil if it is left out.
func (c *repoContent) rootManifest() *Manifest {
	at := slices.IndexFunc(c.Manifests, func(m Manifest) bool { return m.Digest == c.root.Digest })
	if at < 0 {
		return nil
	}
	return &c.Manifests[at]
}

func (c *requestCollector) tagClaims() map[tagName]tagClaim {
	claims := map[tagName]tagClaim{}
	for _, r := range c.wanted {
		f := c.known[r.key()]
		tags := []string{r.tag} // even if its image cannot be read, because an old build must not stand in for it
		if isPattern(r.tag) {
			for _, m := range f.Manifests {
				tags = append(tags, m.Tags...)
			}
		}
		for _, tag := range tags {
			claim := claims[tagName{f.Name, tag}]
			switch {
			case !r.isPin():
				claim.alone = true
			case tag == "" || f.rootManifest() == nil:
				continue
			default:
				claim.pins, claim.entry = append(claim.pins, f), r
			}
			claims[tagName{f.Name, tag}] = claim
		}
	}
	return claims
}

// choosePin returns the image that gets a tag which only pins name. That is the tag's image at the source if it is
// among them, and otherwise the last one.
func (c *requestCollector) choosePin(ctx context.Context, claim tagClaim) digest.Digest {
	last, tag := claim.pins[len(claim.pins)-1], claim.entry.tag
	if !slices.ContainsFunc(claim.pins, func(f *repoContent) bool { return f.root.Digest != last.root.Digest }) {
		return last.root.Digest
	}
	at, err := c.from.locate(ctx, reference{text: claim.entry.text, from: last.From, name: last.Name, tag: tag})
	var current digest.Digest
	if err == nil {
		current, err = c.from.Client.Current(ctx, at, tag)
	}
	if err == nil && slices.ContainsFunc(claim.pins, func(f *repoContent) bool { return f.root.Digest == current }) {
		return current
	}
	last.notes = append(last.notes, fmt.Sprintf("%s:%s is pinned to several images, and gets the last one, %s; "+
		"for its current image, also list the tag without a digest", last.Name, tag, last.root.Digest))
	return last.root.Digest
}

// notePinnedMoves reports the tags that have moved to a pinned image, because a new bundle can pin an old build.
func (p *loadStep) notePinnedMoves(repository string, m Manifest, t tagUpdate) {
	for _, tag := range t.tags {
		if !m.Pinned || t.previous[tag] == "" {
			continue
		}
		name := repository + ":" + tag
		advice := "to move it back, run: skerry tag revert " + name
		if p.To.foreign != nil {
			advice = "its previous image was " + t.previous[tag].String()
		}
		p.result.Notes = append(p.result.Notes, name+" has moved to a pinned image, which may be older; "+advice)
	}
}

// holdPins keeps the pinned images from the pruner, including those that the registry already had.
func (j *loadJob) holdPins(ctx context.Context) error {
	if j.Hold == nil {
		return nil
	}
	for _, r := range j.from.Repositories() {
		var pinned []digest.Digest
		tagged := false
		for _, m := range r.Manifests {
			if m.Pinned {
				pinned, tagged = append(pinned, m.Digest), tagged || len(m.Tags) > 0
			}
		}
		switch err := j.Hold(ctx, j.Into(r.Name), pinned); {
		case err == nil:
		case !errors.Is(err, errors.ErrUnsupported):
			return fmt.Errorf("keep the pinned images of %s from the pruner: %w", j.Into(r.Name), err)
		case tagged: // the pruner keeps the images that never had a tag
			j.report.Notes = append(j.report.Notes, "the registry's pruner can delete a pinned image after its tag has "+
				"moved; to prevent that, load the bundle again as a user who may push")
			return nil
		}
	}
	return nil
}
