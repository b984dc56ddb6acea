package catalog

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"io"
	"strings"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/meta"
)

// Limits for reading a Helm chart, in bytes.
const (
	chartPackedMax   = 8 << 20
	chartUnpackedMax = 32 << 20
	chartTextMax     = 256 << 10
)

// A Chart has the texts that describe a Helm chart. They are untrusted.
type Chart struct {
	Description string `json:"description"`
	Version     string `json:"version"`
	AppVersion  string `json:"appVersion"`

	README ChartFile `json:"-"`
	Values ChartFile `json:"-"`
}

// A ChartFile is the start of a file in a chart. It is empty if the chart has no such file.
type ChartFile struct {
	Text string
	Cut  bool
}

// Chart reads the Helm chart with the manifest d. With an error, it returns the parts that it could read.
func (c *Catalog) Chart(ctx context.Context, v api.Viewer, repo meta.RepoName, d digest.Digest) (Chart, error) {
	var chart Chart
	if err := checkVisible(ctx, v, repo); err != nil {
		return chart, err
	}
	m, err := c.Meta.Manifest(repo, d)
	if err != nil {
		return chart, err
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	in := manifest.Stored(m.Payload)
	if in.Config == nil {
		return chart, errors.New("the chart has no configuration")
	}
	config, err := c.Blob(ctx, repo, in.Config.Digest, chartTextMax)
	if err != nil {
		return chart, err
	}
	if err := manifest.Decode(config, &chart); err != nil {
		return chart, err
	}
	for _, layer := range in.Layers {
		if strings.HasSuffix(layer.MediaType, "tar+gzip") {
			packed, err := c.Blob(ctx, repo, layer.Digest, chartPackedMax)
			if err == nil {
				err = chart.readFiles(packed)
			}
			return chart, err
		}
	}
	return chart, errors.New("the chart has no archive")
}

// readFiles reads the README and the values from the archive of a chart, but not those of its subcharts.
func (c *Chart) readFiles(packed []byte) error {
	unpacked, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return err
	}
	wanted := map[string]*ChartFile{
		"readme.md": &c.README, "readme.txt": &c.README, "readme": &c.README, "values.yaml": &c.Values,
	}
	limited := &io.LimitedReader{R: unpacked, N: chartUnpackedMax}
	archive := tar.NewReader(limited)
	for c.README.Text == "" || c.Values.Text == "" {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) && limited.N > 0 {
			return nil
		}
		if err != nil {
			return err
		}
		_, name, _ := strings.Cut(strings.ToLower(header.Name), "/")
		if file := wanted[name]; file != nil && file.Text == "" {
			var text strings.Builder
			if _, err := io.CopyN(&text, archive, min(header.Size, chartTextMax)); err != nil {
				return err
			}
			*file = ChartFile{text.String(), header.Size > chartTextMax}
		}
	}
	return nil
}
