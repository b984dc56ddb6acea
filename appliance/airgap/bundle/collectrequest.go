package bundle

import (
	"context"
	"fmt"
	"slices"

	"github.com/opencontainers/go-digest"
)

// A requestCollector reads the manifests for a request whose list can change. It reads each image once.
type requestCollector struct {
	from    Registries
	request Request
	known   map[referenceKey]*repoContent

	// The results for the current list.
	wanted []reference
	all    []*repoContent
	listed map[string]*repoContent // by the names in the list
	made   madeImages
}

// referenceKey identifies a [reference].
type referenceKey struct {
	text   string
	digest digest.Digest
	listed bool
}

func (r reference) key() referenceKey { return referenceKey{r.text, r.digest, r.listed} }

// collectRepositories returns the repositories of the bundle, and sets the parts of the state that come from the list.
func (s *state) collectRepositories(
	ctx context.Context, from Registries, named ImageList,
) (_ []*repoContent, err error) {
	v := requestCollector{from: from, request: s.Request, known: map[referenceKey]*repoContent{}}
	if err := v.expandPatterns(ctx, &named); err != nil {
		return nil, err
	}
	if err := v.read(ctx, named); err != nil {
		return nil, err
	}
	named.excuseOptional(v.listed)
	if s.Operators, err = named.withhold(ctx, v.listed); err != nil {
		return nil, err
	}
	for _, c := range named.Catalogs {
		c.Finish(&named)
	}
	if err := v.read(ctx, named); err != nil {
		return nil, err
	}

	required := slices.DeleteFunc(slices.Clone(v.all), func(c *repoContent) bool { return c.optional })
	dismissed, err := v.readGuesses(ctx, named.Guesses)
	if err != nil {
		return nil, err
	}
	s.Notes = slices.Concat(named.Notes, dismissed)
	if len(v.all) == 0 {
		return nil, fmt.Errorf("read the file: %w", NoImagesError(slices.Concat(s.Notes, named.Lacking)))
	}

	for image, record := range named.Records {
		if f := v.listed[image]; f != nil && f.root.Digest != "" {
			f.addRecord(record, v.made.content)
		}
	}
	s.Guessed = newGuessedBlobs(required, v.all)
	s.Optional = optionalManifests(v.all)
	s.Advice = named.Advice
	s.Lacking = named.Lacking
	s.made = v.made.content

	old := v.settlePins(ctx)
	merged, err := combine(v.all)
	markCurrentTags(merged, old)
	return merged, err
}

// read collects the images of the list and of the request.
func (c *requestCollector) read(ctx context.Context, named ImageList) error {
	wanted, made, err := named.references()
	if err != nil {
		return err
	}
	bundles := named.bundleImages()
	for i, r := range wanted {
		wanted[i].allPlatforms = bundles[r.text]
	}
	for _, image := range c.request.Images {
		r, err := parseReference(image)
		if err != nil {
			return err
		}
		wanted = append(wanted, r)
	}
	if err := c.readUnknown(ctx, wanted, named.optional); err != nil {
		return err
	}
	c.wanted = wanted
	c.all = nil
	c.listed = map[string]*repoContent{}
	c.made = made
	seen := map[*repoContent]bool{}
	for _, r := range wanted {
		f := c.known[r.key()]
		if !seen[f] {
			c.all = append(c.all, f)
		}
		seen[f] = true
		if r.listed {
			c.listed[r.text] = f
		}
	}
	return nil
}

// readUnknown adds images to c.known. Optional images come last, so that they use up no quota of required ones.
func (c *requestCollector) readUnknown(ctx context.Context, wanted []reference, isOptional map[string]bool) error {
	var required, optional []reference
	for _, r := range wanted {
		switch {
		case c.known[r.key()] != nil:
		case r.listed && isOptional[r.text]:
			optional = append(optional, r)
		default:
			required = append(required, r)
		}
	}

	results, err := collectEach(ctx, c.from, required, c.request.Platforms)
	if err != nil {
		return err
	}
	more, err := c.collectIsolated(ctx, optional)
	if err != nil {
		return err
	}

	results = append(results, more...)
	for i, r := range slices.Concat(required, optional) {
		c.known[r.key()] = results[i]
	}
	return nil
}
