package imageset

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"

	"skerry.dev/skerry/appliance/airgap/imageset/chart"
	"skerry.dev/skerry/appliance/plain"
)

// Limits of the files in a classic repository. The first is that of Helm.
const chartIndexBytesMax, provenanceBytesMax = 100 << 20, 1 << 20

// A chartIndex is the index.yaml of a classic repository.
type chartIndex struct {
	from Updates
	at   *url.URL // of the repository
	err  error    // of reading the index

	Entries map[string][]chartEntry `json:"entries"`
}

type chartEntry struct {
	Version string   `json:"version"`
	URLs    []string `json:"urls"`
	Digest  string   `json:"digest"` // SHA-256; may be empty
}

// chartIndex returns the index of a repository. It asks each repository once.
func (s *Set) chartIndex(ctx context.Context, u Updates, at *url.URL) (*chartIndex, error) {
	x := s.indexes[at.String()]
	if x == nil {
		x = &chartIndex{from: u, at: at}
		x.from.From.Waits = nil // it would show the response, which may repeat the credentials
		x.err = x.read(ctx)
		if s.indexes == nil {
			s.indexes = map[string]*chartIndex{}
		}
		s.indexes[at.String()] = x
	}
	return x, x.err
}

func (x *chartIndex) read(ctx context.Context) error {
	at := x.resolve(&url.URL{Path: "index.yaml"})
	text, err := x.get(ctx, request{at: at, limit: chartIndexBytesMax})
	if err != nil {
		return err
	}
	tally := plain.Tally{Max: plain.Limits{Entries: 2 * manifestEntriesMax}}
	if err = tally.YAML(text); errors.Is(err, plain.ErrLimit) {
		return fmt.Errorf("%s: %w; run helm pull, and name the file in mirror.helm.local", redactURL(at), err)
	}
	if err == nil && json.Unmarshal(text, x) != nil { // the parser for YAML rejects some escapes of JSON
		err = yaml.Unmarshal(text, x)
	}
	if err != nil || len(x.Entries) == 0 {
		return fmt.Errorf("%s is not an index of charts, or is empty: set url as for helm repo add", redactURL(at))
	}
	return nil
}

// resolve returns the address of a link in the index, as Helm does. Unlike Helm, it keeps the query of the repository
// from other origins, because the query may be a token.
func (x *chartIndex) resolve(link *url.URL) *url.URL {
	base := *x.at
	base.Path = strings.TrimSuffix(base.Path, "/") + "/"
	base.RawPath = strings.TrimSuffix(x.at.EscapedPath(), "/") + "/"
	at := base.ResolveReference(link)
	switch {
	case !sameOrigin(x.at, at):
	case link.IsAbs():
		at.RawQuery = cmp.Or(link.RawQuery, x.at.RawQuery)
	default:
		at.RawQuery = cmp.Or(x.at.RawQuery, link.RawQuery)
	}
	return at
}

// addAll adds the newest version of each chart. A chart that fails is left out.
func (x *chartIndex) addAll(ctx context.Context, s *Set) error {
	s.note("older versions of the charts in %s; to get them, list them under charts", redactURL(x.at))
	for _, name := range slices.Sorted(maps.Keys(x.Entries)) {
		if err := x.add(ctx, s, chartSpec{Name: name, unlisted: true}); err != nil {
			s.Lacking = append(s.Lacking, fmt.Sprintf("chart %.300s: %v", name, err))
		}
	}
	return ctx.Err()
}

// add downloads a chart, and adds it with its images.
func (x *chartIndex) add(ctx context.Context, s *Set, c chartSpec) error {
	entry, err := x.find(c)
	if err != nil {
		return err
	}
	link, err := url.Parse(entry.URLs[0])
	if err != nil {
		return errors.New("the index has an invalid URL for it: name its file in mirror.helm.local")
	}
	at := x.resolve(link)
	archive, provenance, err := x.download(ctx, s, at, entry)
	if err != nil {
		return err
	}
	p, err := c.addImages(ctx, s, chart.Request{Archive: archive})
	if err != nil {
		return err
	}
	if p.Name != c.Name || compareVersions(p.Version, entry.Version) != 0 {
		return fmt.Errorf("%s has %.100s %.100s instead: ask the owner to correct the repository's index",
			redactURL(at), p.Name, p.Version)
	}
	from := namedChart{chartSpec: c, url: x.at.String(), by: "repository " + redactURL(x.at).String()}
	return s.addChart(from, p, provenance)
}

var errNoChart = errors.New("not found")

func (x *chartIndex) find(c chartSpec) (chartEntry, error) {
	entries := map[string]chartEntry{}
	for _, e := range slices.Backward(x.Entries[c.Name]) { // the first of two equal versions counts
		if len(e.URLs) > 0 && e.Version != "" {
			entries[e.Version] = e
		}
	}
	if len(entries) == 0 {
		return chartEntry{}, fmt.Errorf("%w in %s: set name to one of %.500s",
			errNoChart, redactURL(x.at), strings.Join(slices.Sorted(maps.Keys(x.Entries)), ", "))
	}
	version, err := c.choose(slices.Sorted(maps.Keys(entries)))
	return entries[version], err
}
