package bundle

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/appliance/remote"
)

// Mirrors decides from where the images of other registries are fetched. The images keep their names.
type Mirrors struct {
	// Configured, if not nil, returns the mirrors that the machine has for a repository, and the repository itself
	// unless it must not be contacted. reference is a tag or a digest, or "" for the list of tags.
	Configured func(repository, reference string) ([]Place, error)

	added []Mirror // they come before the configured ones
}

// A Mirror has the images of a source.
type Mirror struct {
	// Source is the HOST[/PATH] that Location replaces in names. If it is "", Location has the images of all registries
	// under the names that a bundle gives them. Digests are then also searched without their hosts.
	Source      string
	Location    string // HOST[/PATH]
	DigestsOnly bool
	Exclusive   bool // neither the source nor its configured mirrors are contacted
}

// A Place is a repository from which an image may be fetched.
type Place struct {
	Name     string `json:"name"` // HOST/PATH
	Insecure bool   `json:"insecure,omitempty"`
}

// Add adds a mirror after those that were added before. It must not be called while images are read.
func (m *Mirrors) Add(mirror Mirror) {
	if !slices.Contains(m.added, mirror) {
		m.added = append(m.added, mirror)
	}
}

// names returns the repositories in which the mirror may have an image.
func (m Mirror) names(ref reference) []string {
	host, path, _ := strings.Cut(ref.from, "/")
	own, _, _ := strings.Cut(m.Location, "/")
	rest, matches := strings.CutPrefix(naming.Name(ref.from)+"/", naming.Scope(m.Source)+"/")
	switch {
	case ref.digest == "" && m.DigestsOnly, m.Source != "" && !matches:
		return nil
	case isPattern(ref.tag) && !m.Exclusive: // the mirror may have only some of the tags
		return nil
	case m.Source != "":
		return []string{strings.TrimSuffix(m.Location+"/"+rest, "/")}
	case naming.SameHost(host, own):
		return []string{ref.from}
	case ref.digest == "": // without the host, the tag may be that of another image
		return []string{m.Location + "/" + ref.name}
	}
	return []string{m.Location + "/" + ref.name, m.Location + "/" + path}
}

// places returns where to look for an image, in order. m may be nil.
func (m *Mirrors) places(ref reference) (all []Place, err error) {
	if m == nil || ref.from == "" {
		return []Place{{Name: ref.from}}, nil
	}
	exclusive := false
	for _, mirror := range m.added {
		for _, name := range mirror.names(ref) {
			if !slices.Contains(all, Place{Name: name}) {
				all = append(all, Place{Name: name})
			}
			exclusive = exclusive || mirror.Exclusive
		}
	}
	switch {
	case exclusive:
		return all, nil
	case m.Configured == nil:
		return append(all, Place{Name: ref.from}), nil
	}
	configured, err := m.Configured(ref.from, ref.single())
	if all = append(all, configured...); len(all) == 0 && err == nil {
		err = fmt.Errorf("registries.conf blocks %s, and has no mirror for this request: name one with --from", ref.from)
	}
	return all, err
}

// at returns the client's description of a place that has the repository name.
func (r Registries) at(p Place, name string) remote.Repository {
	at := r.repository(p.Name, name)
	at.Insecure = at.Insecure || p.Insecure
	return at
}

// locate returns the first repository that has an image. Its blobs and signatures must be read from there too.
func (r Registries) locate(ctx context.Context, ref reference) (remote.Repository, error) {
	return r.firstPlace(ctx, ref, r.imageProbe(ctx, ref))
}

// locateAndWarn is locate, and also returns a warning if an earlier place has failed. Otherwise warning is "".
func (r Registries) locateAndWarn(ctx context.Context, ref reference) (_ remote.Repository, warning string, _ error) {
	var failed error
	var failedAt string
	at, err := r.firstPlace(ctx, ref, func(at remote.Repository) error {
		err := r.imageProbe(ctx, ref)(at)
		down := remote.Temporary(err) || remote.Unreachable(err)
		if down && failed == nil {
			failed, failedAt = err, at.Name
		}
		return err
	})

	if err == nil && failed != nil && failedAt != at.Name {
		warning = fmt.Sprintf("signatures of %s may be missing: %v: %v; if that mirror has its own signatures, "+
			"create the bundle again when it works", ref.text, remote.ErrUnsure, failed)
	}
	return at, warning, err
}

// imageProbe returns a function that fails unless a repository has the image.
func (r Registries) imageProbe(ctx context.Context, ref reference) func(remote.Repository) error {
	return func(at remote.Repository) (err error) {
		if ref.single() == "" {
			_, _, err = r.Client.TagPage(ctx, at)
		} else {
			_, err = r.Client.Resolve(ctx, at, ref.single())
		}
		return err
	}
}

// locateBlob returns the first repository that has a blob of an image.
func (r Registries) locateBlob(ctx context.Context, ref reference, blob ocispec.Descriptor) (remote.Repository, error) {
	has := func(at remote.Repository) error {
		_, err := r.Client.Has(ctx, at, blob.Digest, blob.Size) // the download checks the size
		return err
	}
	ref.digest = cmp.Or(ref.digest, blob.Digest)
	return r.firstPlace(ctx, ref, has)
}

// firstPlace returns the first place for which probe succeeds. It does not probe a single place. It waits for a
// registry with a temporary failure only if no other place has the image.
func (r Registries) firstPlace(
	ctx context.Context, ref reference, probe func(remote.Repository) error,
) (remote.Repository, error) {
	places, err := r.Mirrors.places(ref)
	if err != nil {
		return remote.Repository{}, err
	}
	var failed error
	var later []remote.Repository
	for _, p := range places {
		at := r.at(p, ref.name)
		if len(places) == 1 {
			return at, nil
		}
		switch err := probe(at); {
		case err == nil:
			return at, nil
		case remote.Temporary(err):
			later = append(later, at)
		default:
			failed = bothFailures(failed, err)
		}
	}
	for _, at := range later {
		_, err := withRetries(ctx, r, func() (struct{}, error) { return struct{}{}, probe(at) })
		if err == nil {
			return at, nil
		}
		failed = bothFailures(failed, err)
	}
	return remote.Repository{}, cmp.Or(ctx.Err(), failed)
}

// bothFailures joins the errors of two places. The result is [remote.Missing] only if both are, and
// [remote.Failing] if one is (I15). first may be nil.
func bothFailures(first, second error) error {
	switch {
	case first == nil:
		return second
	case remote.Missing(first), remote.Failing(second) && !remote.Failing(first):
		return fmt.Errorf("%s; %w", first.Error(), second)
	}
	return fmt.Errorf("%w; %s", first, second.Error())
}
