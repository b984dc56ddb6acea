package bundle

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/opencontainers/go-digest"
	"golang.org/x/sync/errgroup"

	"skerry.dev/skerry/appliance/remote"
)

// A pin is an entry that names a digest, with or without a tag. Its user pulls the digest, so the pruner must keep the
// image, and the tag matters less than for any other entry (ADR 183).

// pinsAtOnce is how many tags of pins are requested at the same time.
const pinsAtOnce = 8

// A tagClaim has the entries of a list that would set one tag.
type tagClaim struct {
	alone bool           // an entry names the tag without a digest
	pins  []*repoContent // in the order of the list
	entry reference      // of the last pin
}

type tagName struct{ repository, tag string }

// settlePins marks the pinned images, and leaves each tag to one image. It must run before the results are merged. It
// returns the tags that the source is not known to have for their pinned images.
func (c *requestCollector) settlePins(ctx context.Context) (old map[tagName]bool) {
	claims := c.tagClaims()
	current := c.askForPinnedTags(ctx, claims)

	old = map[tagName]bool{}
	for name, claim := range claims {
		var owner digest.Digest
		if !claim.alone && len(claim.pins) > 0 {
			owner = claim.choosePin(current[name].digest, current[name].err)
			old[name] = owner != current[name].digest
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
	return old
}

// markCurrentTags sets [Manifest.Current] in the merged results.
func markCurrentTags(all []*repoContent, old map[tagName]bool) {
	for _, f := range all {
		for i, m := range f.Manifests {
			if m.Pinned {
				isOld := func(tag string) bool { return old[tagName{f.Name, tag}] }
				f.Manifests[i].Current = slices.DeleteFunc(slices.Clone(m.Tags), isOld)
			}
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

// A sourceTag is the response of a source for a tag.
type sourceTag struct {
	digest digest.Digest // "" after an error
	err    error
}

// askForPinnedTags returns the present image of each tag that only pins name.
func (c *requestCollector) askForPinnedTags(ctx context.Context, claims map[tagName]tagClaim) map[tagName]*sourceTag {
	all := map[tagName]*sourceTag{}
	var asking errgroup.Group
	asking.SetLimit(pinsAtOnce)
	for name, claim := range claims {
		if claim.alone || len(claim.pins) == 0 {
			continue
		}

		t, last := new(sourceTag), claim.pins[len(claim.pins)-1]
		all[name] = t
		asking.Go(func() error {
			t.digest, t.err = c.from.currentImage(ctx,
				reference{text: claim.entry.text, from: last.From, name: last.Name, tag: name.tag})
			return nil
		})
	}
	_ = asking.Wait() // each result has its error
	return all
}

// currentImage returns the image of a tag. A stale response counts as an error.
func (r Registries) currentImage(ctx context.Context, tag reference) (digest.Digest, error) {
	at, err := r.locate(ctx, tag)
	if err != nil {
		return "", err
	}

	d, err := withRetries(ctx, r, func() (digest.Digest, error) { return r.Client.Current(ctx, at, tag.tag) })
	if err != nil {
		return "", err
	}
	return d, nil
}

// choosePin returns the image that gets a tag which only pins name. That is the tag's image at the source if it is
// among them, and otherwise the last one. unknown is the error of the request for the tag.
func (claim tagClaim) choosePin(current digest.Digest, unknown error) digest.Digest {
	if slices.ContainsFunc(claim.pins, func(f *repoContent) bool { return f.root.Digest == current }) {
		return current
	}

	last := claim.pins[len(claim.pins)-1]
	name := last.Name + ":" + claim.entry.tag
	if slices.ContainsFunc(claim.pins, func(f *repoContent) bool { return f.root.Digest != last.root.Digest }) {
		last.notes = append(last.notes, fmt.Sprintf("%s is pinned to several images, and gets the last one, %s; "+
			"for its current image, also list the tag without a digest", name, last.root.Digest))
	} else if unknown != nil && !remote.Missing(unknown) {
		last.notes = append(last.notes, fmt.Sprintf("a load will not move %s to the pinned image, because the "+
			"source has not confirmed the tag: %v", name, unknown))
	}
	return last.root.Digest
}

// protectPins keeps the pinned images from the pruner, including those that the registry already had.
func (j *loadJob) protectPins(ctx context.Context) error {
	if j.Pin == nil {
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
		switch err := j.Pin(ctx, j.Into(r.Name), pinned); {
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
