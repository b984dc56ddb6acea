package bundle

import (
	"context"
	"errors"
	"slices"

	"github.com/opencontainers/go-digest"
)

// A survey reads the manifests for a request whose list can change. It reads each image once.
type survey struct {
	from    Registries
	request Request
	known   map[surveyed]*found

	// The results for the current list.
	all    []*found
	listed map[string]*found // by the names in the list
	made   made
}

// surveyed identifies a [reference].
type surveyed struct {
	text   string
	digest digest.Digest
	listed bool
}

func (r reference) key() surveyed { return surveyed{r.text, r.digest, r.listed} }

// survey returns the repositories of the bundle, and sets the parts of the state that come from the list.
func (s *state) survey(ctx context.Context, from Registries, named Wanted) (_ []*found, err error) {
	v := survey{from: from, request: s.Request, known: map[surveyed]*found{}}
	if err := v.read(ctx, named); err != nil {
		return nil, err
	}
	if len(v.all) == 0 {
		return nil, errors.New("no image is named: the file is empty")
	}
	if s.Operators, err = named.withhold(ctx, v.listed); err != nil {
		return nil, err
	}
	if err := v.read(ctx, named); err != nil {
		return nil, err
	}
	for image, record := range named.Records {
		if f := v.listed[image]; f != nil && f.root.Digest != "" {
			f.addRecord(record, v.made.content)
		}
	}
	s.Lacking = named.Lacking
	s.made = v.made.content
	return combine(v.all)
}

// read collects the images of the list and of the request.
func (v *survey) read(ctx context.Context, named Wanted) error {
	wanted, made, err := named.references()
	if err != nil {
		return err
	}
	bundles := named.bundleImages()
	for i, r := range wanted {
		wanted[i].allPlatforms = bundles[r.text]
	}
	for _, image := range v.request.Images {
		r, err := parseReference(image)
		if err != nil {
			return err
		}
		wanted = append(wanted, r)
	}
	fresh := slices.DeleteFunc(slices.Clone(wanted), func(r reference) bool { return v.known[r.key()] != nil })
	results, err := collectEach(ctx, v.from, fresh, v.request.Platforms)
	if err != nil {
		return err
	}
	for i, r := range fresh {
		v.known[r.key()] = results[i]
	}
	v.all = nil
	v.listed = map[string]*found{}
	v.made = made
	seen := map[*found]bool{}
	for _, r := range wanted {
		f := v.known[r.key()]
		if !seen[f] {
			v.all = append(v.all, f)
		}
		seen[f] = true
		if r.listed {
			v.listed[r.text] = f
		}
	}
	return nil
}
