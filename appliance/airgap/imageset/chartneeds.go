package imageset

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/airgap/imageset/chart"
	"skerry.dev/skerry/appliance/api"
)

// A ChartStore reads the registry behind an air gap, as [bundle.Target] does. Each method returns nil for content that
// is not there.
type ChartStore interface {
	Tags(ctx context.Context, repository string) ([]string, error)
	Tagged(ctx context.Context, repository, tag string) ([]byte, error)
	Blob(ctx context.Context, repository string, blob ocispec.Descriptor) ([]byte, error)
}

// needCharts adds the charts of the file and their images to s. It reads the charts of repositories from f.Charts.
func (f *File) needCharts(ctx context.Context, s *Set, n *Needs) error {
	f.chartEntries = map[string]helm{}
	if f.chart != nil {
		_, err := f.chart.needLocal(ctx, s)
		return err
	}
	if f.openshift == nil {
		return nil
	}
	for _, c := range f.openshift.Mirror.Helm.Local {
		image, err := c.needLocal(ctx, s)
		if err != nil {
			return fmt.Errorf("mirror.helm: chart %s: %w", c.Name, err)
		}
		f.chartEntries[image] = f.chartEntries[image].with(helm{Local: []chartWanted{c}})
	}
	for _, r := range f.openshift.Mirror.Helm.Repositories {
		if err := f.needRepository(ctx, s, n, r); err != nil {
			return fmt.Errorf("mirror.helm: repository %s: %w", r.Name, err)
		}
	}
	return nil
}

func (h helm) with(more helm) helm {
	return helm{Repositories: slices.Concat(h.Repositories, more.Repositories), Local: slices.Concat(h.Local, more.Local)}
}

// needLocal adds a chart in a file and its images, and returns the chart's name in the registry.
func (c chartWanted) needLocal(ctx context.Context, s *Set) (image string, err error) {
	p, err := c.addLocalImages(ctx, s)
	if err != nil {
		return "", err
	}
	if image, err = chartImage(p); err != nil {
		s.note("chart %s: the chart itself: %v", c.Name, err)
		return "", nil
	}
	s.Add(image, nil)
	return image, nil
}

func (f *File) needRepository(ctx context.Context, s *Set, n *Needs, r chartRepository) error {
	at, err := r.address()
	if err != nil {
		return err
	}
	if len(r.Charts) == 0 {
		return errors.New("only the repository knows all its charts: list those to check under charts")
	}
	for _, c := range r.Charts {
		name, err := c.needStored(ctx, s, f.Charts, at)
		if errors.Is(err, ErrNotHere) {
			n.Missing = append(n.Missing, api.Missing{Kind: api.MissingImage, Name: name, Reason: api.ReasonAbsent})
		} else if err != nil {
			return fmt.Errorf("chart %s: %w", c.Name, err)
		}
		entry := r.withoutCredentials()
		entry.Charts = []chartWanted{c}
		f.chartEntries[name] = f.chartEntries[name].with(helm{Repositories: []chartRepository{entry}})
	}
	return nil
}

// needStored adds a chart of the repository at, and its images. It returns the chart's name in the registry, even
// with [ErrNotHere].
func (c chartWanted) needStored(ctx context.Context, s *Set, store ChartStore, at *url.URL) (name string, err error) {
	repository := chartPlace(c.Name)
	if at.Scheme == "oci" {
		if repository, err = bundle.RepositoryOf(c.inRegistry(at)); err != nil {
			return "", err
		}
	}
	tags, err := store.Tags(ctx, repository)
	if err != nil {
		return "", err
	}
	tag, err := c.choose(tags)
	if errors.Is(err, errNoVersion) {
		return "/" + repository + ":" + cmp.Or(c.Version, "*"), ErrNotHere
	} else if err != nil {
		return "", err
	}
	name = "/" + repository + ":" + tag
	payload, err := store.Tagged(ctx, repository, tag)
	if payload == nil || err != nil {
		return name, cmp.Or(err, ErrNotHere)
	}
	layer, err := chartLayer(payload)
	if err != nil {
		return name, err
	}
	archive, err := store.Blob(ctx, repository, layer)
	if archive == nil || err != nil {
		return name, cmp.Or(err, ErrNotHere)
	}
	s.Add(name, nil)
	_, err = c.addImages(ctx, s, chart.Request{Archive: archive})
	return name, err
}

// chartsFor returns the entries of mirror.helm that bring a chart which [File.Needs] has named.
func (f *File) chartsFor(name string) (entries helm, is bool) {
	if f != nil && name != "" {
		entries, is = f.chartEntries["/"+strings.TrimPrefix(name, "/")]
	}
	return entries, is
}
