package chart

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"time"

	helm "helm.sh/helm/v4/pkg/chart/v2"
	"helm.sh/helm/v4/pkg/chart/v2/loader"

	"skerry.dev/skerry/appliance/lazy"
	"skerry.dev/skerry/appliance/plain"
)

// ArchiveBytesMax limits a packed chart.
const ArchiveBytesMax = 32 << 20

// A Package is a chart in the form that registries store.
type Package struct {
	Name, Version string
	Metadata      []byte // Chart.yaml as JSON
	Archive       []byte
	// HasCredentials is true if the URL of a dependency's repository contains credentials.
	HasCredentials bool
}

// load reads the chart. An archive keeps its bytes, so that its provenance file remains valid.
func (q Request) load() (c *helm.Chart, p Package, err error) {
	if q.Path == "" {
		p.Archive = q.Archive
		c, err = loader.LoadArchive(bytes.NewReader(q.Archive))
	} else if c, err = loader.Load(q.Path); err == nil {
		p.Archive, err = archiveOf(c, q.Path)
	}
	if err != nil {
		return nil, p, err
	}
	p.Name, p.Version = c.Name(), c.Metadata.Version
	p.HasCredentials = hasCredentials(c)
	p.Metadata, err = json.Marshal(c.Metadata)
	return c, p, err
}

// archiveOf returns the archive of a chart that was read from a file or a directory. Unlike helm package, it always
// gives the same bytes for the same files.
func archiveOf(c *helm.Chart, from string) ([]byte, error) {
	if info, err := os.Stat(from); err != nil || !info.IsDir() {
		return plain.ReadBytes(from, ArchiveBytesMax)
	}
	var archive bytes.Buffer
	zipped := gzip.NewWriter(&archive)
	w := tar.NewWriter(zipped)
	for _, f := range c.Raw {
		header := tar.Header{Name: path.Join(c.Name(), f.Name), Mode: 0o644, Size: int64(len(f.Data))}
		header.ModTime = time.Unix(0, 0)
		if err := w.WriteHeader(&header); err != nil {
			return nil, err
		}
		if _, err := w.Write(f.Data); err != nil {
			return nil, err
		}
	}
	if err := errors.Join(w.Close(), zipped.Close()); err != nil {
		return nil, err
	}
	if archive.Len() > ArchiveBytesMax {
		return nil, fmt.Errorf("its files are over the limit of %s: list those that it does not need in .helmignore",
			plain.Bytes(ArchiveBytesMax))
	}
	return archive.Bytes(), nil
}

var urlWithCredentials = lazy.Regexp(`(?i)^(https?|oci)://([^/]+@|.*[?&][\w-]*(token|sig|key|password)\w*=)`)

func hasCredentials(c *helm.Chart) bool {
	listed := c.Metadata.Dependencies
	if c.Lock != nil {
		listed = slices.Concat(listed, c.Lock.Dependencies)
	}
	inURL := func(d *helm.Dependency) bool { return d != nil && urlWithCredentials().MatchString(d.Repository) }
	return slices.ContainsFunc(listed, inURL) || slices.ContainsFunc(c.Dependencies(), hasCredentials)
}
