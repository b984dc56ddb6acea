package imageset

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"
	"sigs.k8s.io/yaml"

	"skerry.dev/skerry/appliance/airgap/imageset/chart"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/remote"
)

// Limits of the files in a classic repository.
const chartIndexBytesMax, provenanceBytesMax = 64 << 20, 1 << 20

// A chartIndex is the index.yaml of a classic repository.
type chartIndex struct {
	from *supplier
	at   *url.URL // of the repository

	Entries map[string][]chartEntry `json:"entries"`
}

type chartEntry struct {
	Version string   `json:"version"`
	URLs    []string `json:"urls"`
	Digest  string   `json:"digest"` // SHA-256; may be empty
}

func (x *chartIndex) read(ctx context.Context) error {
	at := x.at.JoinPath("index.yaml")
	text, err := x.get(ctx, at, chartIndexBytesMax)
	if err != nil {
		return err
	}
	tally := plain.Tally{Max: plain.Limits{Entries: 2 * manifestEntriesMax}}
	if err = tally.YAML(text); errors.Is(err, plain.ErrLimit) {
		return fmt.Errorf("%s: %w; run helm pull, and name the file in mirror.helm.local", redactURL(at), err)
	}
	if err != nil || yaml.Unmarshal(text, x) != nil || len(x.Entries) == 0 {
		return fmt.Errorf("%s is not an index of charts, or is empty: set url as for helm repo add", redactURL(at))
	}
	return nil
}

// get downloads a file. Its errors do not have the response, which may repeat the credentials.
func (x *chartIndex) get(ctx context.Context, at *url.URL, limit int) ([]byte, error) {
	from := *x.from
	from.From.Waits = nil // it would show the response
	text, _, err := from.get(ctx, at, "*/*", limit)
	if answer := new(statusError); errors.As(err, &answer) {
		return nil, &downloadError{redactURL(at), answer.status}
	}
	if err != nil {
		return nil, cmp.Or(ctx.Err(), fmt.Errorf("download %s: %s", redactURL(at), remote.Hide(err.Error(), at.RawQuery)))
	}
	return text, nil
}

// A downloadError is a response of a chart repository with another status than 200.
type downloadError struct {
	at     *url.URL
	status int
}

// Error implements error.
func (e *downloadError) Error() string {
	remedy := "check url, or try again later"
	if e.status == http.StatusUnauthorized || e.status == http.StatusForbidden {
		remedy = "give credentials in url, as https://USER:PASSWORD@HOST/PATH"
	}
	return fmt.Sprintf("%s returned %d %s: %s", e.at, e.status, http.StatusText(e.status), remedy)
}

// addAll adds the newest version of each chart. A chart that fails is left out.
func (x *chartIndex) addAll(ctx context.Context, s *Set) error {
	s.note("older versions of the charts in %s; to get them, list them under charts", redactURL(x.at))
	for _, name := range slices.Sorted(maps.Keys(x.Entries)) {
		if err := x.add(ctx, s, chartWanted{Name: name}); err != nil {
			s.Lacking = append(s.Lacking, fmt.Sprintf("chart %.300s: %v", name, err))
		}
	}
	return ctx.Err()
}

// add downloads a chart, and adds it with its images.
func (x *chartIndex) add(ctx context.Context, s *Set, c chartWanted) error {
	entry, err := x.find(c)
	if err != nil {
		return err
	}
	at, err := x.locate(entry)
	if err != nil {
		return err
	}
	archive, provenance, err := x.download(ctx, at, entry)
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
	return s.addChart(p, provenance)
}

func (x *chartIndex) find(c chartWanted) (chartEntry, error) {
	entries := map[string]chartEntry{}
	for _, e := range slices.Backward(x.Entries[c.Name]) { // the first of two equal versions counts
		if len(e.URLs) > 0 && e.Version != "" {
			entries[e.Version] = e
		}
	}
	if len(entries) == 0 {
		return chartEntry{}, fmt.Errorf("not found in %s: set name to one of %.500s",
			redactURL(x.at), strings.Join(slices.Sorted(maps.Keys(x.Entries)), ", "))
	}
	version, err := c.choose(slices.Sorted(maps.Keys(entries)))
	return entries[version], err
}

// locate returns the URL of an archive. Only the repository's own server gets the credentials.
func (x *chartIndex) locate(e chartEntry) (*url.URL, error) {
	at, err := x.at.JoinPath("index.yaml").Parse(e.URLs[0])
	if err != nil {
		return nil, errors.New("the index has an invalid URL for it: name its file in mirror.helm.local")
	}
	if x.at.Scheme == "https" && at.Scheme == "http" && e.Digest == "" {
		return nil, fmt.Errorf("%s uses plain HTTP, and the index has no digest for it: check the file, and name it in "+
			"mirror.helm.local", redactURL(at))
	}
	if at.Scheme == x.at.Scheme && at.Host == x.at.Host {
		at.User = cmp.Or(at.User, x.at.User)
		at.RawQuery = cmp.Or(at.RawQuery, x.at.RawQuery)
	}
	return at, nil
}

// download returns the archive of a chart, and its provenance file or nil.
func (x *chartIndex) download(ctx context.Context, at *url.URL, e chartEntry) (archive, provenance []byte, err error) {
	if at.Scheme == "oci" { // as in Bitnami's index
		_, archive, err = pullChart(ctx, x.from.Updates, at.Host+at.Path)
		return archive, nil, err
	}
	if archive, err = x.get(ctx, at, chart.ArchiveBytesMax); err != nil {
		return nil, nil, err
	}
	if sum := strings.TrimPrefix(e.Digest, "sha256:"); sum != "" && sum != digest.FromBytes(archive).Encoded() {
		return nil, nil, fmt.Errorf("%s does not match its digest in index.yaml: try again, or check the file and name "+
			"it in mirror.helm.local", redactURL(at))
	}
	beside := *at
	beside.Path, beside.RawPath = at.Path+".prov", at.EscapedPath()+".prov"
	provenance, err = x.get(ctx, &beside, provenanceBytesMax)
	if failed := new(downloadError); errors.As(err, &failed) && remote.Rejected(&remote.Error{Status: failed.status}) {
		return archive, nil, nil // object stores return 403 for a missing file
	}
	if !bytes.HasPrefix(provenance, []byte("-----BEGIN PGP")) { // some servers have a page for each path
		provenance = nil
	}
	return archive, provenance, err
}
