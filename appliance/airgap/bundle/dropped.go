package bundle

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/oci/olm"
	"skerry.dev/skerry/appliance/remote"
)

// Dropped lists the packages that an operator catalog offers now, and would not offer after a load.
type Dropped struct {
	Catalog  string   `json:"catalog"` // as repository:tag
	Packages []string `json:"packages,omitempty"`
	Unknown  string   `json:"unknown,omitempty"` // why the catalogs could not be compared
}

// compareCatalogs compares the catalogs whose tags would move.
func (j *loadJob) compareCatalogs(ctx context.Context, changes []Difference) (all []Dropped) {
	for _, change := range changes {
		if change.Was == "" {
			continue
		}
		repository, _, _ := strings.Cut(change.Name, ":")
		packages, err := droppedPackages(change, func(kind string, d digest.Digest) (io.ReadCloser, error) {
			return j.openAnywhere(ctx, repository, kind, d)
		})
		if err != nil {
			all = append(all, Dropped{Catalog: change.Name, Unknown: err.Error()})
		} else if len(packages) > 0 {
			all = append(all, Dropped{Catalog: change.Name, Packages: packages})
		}
	}
	return all
}

func droppedPackages(change Difference, open Opener) ([]string, error) {
	old, err := open.Catalog(change.Was)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil // a cache has only a part of the image, so no cluster has run it
	}
	if old == nil {
		return nil, err
	}
	packages, err := olm.List(old)
	if err != nil {
		return nil, err
	}
	next, err := open.Catalog(change.Will)
	if next != nil {
		_, err = olm.Read(next, func(d olm.Document) {
			if d.Defines() {
				delete(packages, d.Owner())
			}
		})
	}
	return slices.Sorted(maps.Keys(packages)), err
}

// openAnywhere reads from the registry, or else from the source. An incremental source has only a part of an image.
func (j *loadJob) openAnywhere(ctx context.Context, repository, kind string, d digest.Digest) (io.ReadCloser, error) {
	if f := j.To.foreign; f != nil && kind == "blobs" { // do would read the layer into memory
		if body, _, err := f.Client.Blob(ctx, f.at(repository), d, 0, -1); !remote.Missing(err) {
			return body, err
		}
	}
	answer, err := j.To.do(ctx, http.MethodGet, repository, kind+"/"+d.String(), nil, 0, nil)
	if err != nil {
		return nil, err
	}
	if answer.StatusCode == http.StatusOK {
		return answer.Body, nil
	}
	defer answer.Body.Close()
	for _, b := range j.from.Blobs() {
		if b.Digest == d {
			return j.from.Open(b)
		}
	}
	if answer.StatusCode == http.StatusNotFound {
		return nil, fmt.Errorf("read %s: %w", d, fs.ErrNotExist)
	}
	return nil, refusal("read "+d.String(), answer)
}
