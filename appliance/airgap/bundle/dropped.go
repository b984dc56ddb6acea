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

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/oci/olm"
	"skerry.dev/skerry/appliance/remote"
)

// Dropped lists what an operator catalog offers before a load, and does not offer after it.
type Dropped struct {
	Catalog  string     `json:"catalog"` // as repository:tag
	Packages []string   `json:"packages,omitempty"`
	Stranded []Stranded `json:"stranded,omitempty"`
	Unknown  string     `json:"unknown,omitempty"` // why the catalogs could not be compared
}

// Stranded lists the versions of an operator from which the new catalog has no update.
type Stranded struct {
	Package  string   `json:"package"`
	Channel  string   `json:"channel"`
	Versions []string `json:"versions"` // the lowest first
}

// compareCatalogs returns what the changes take from clusters, and notes about catalogs that get no more updates.
func (j *loadJob) compareCatalogs(ctx context.Context, changes []catalogChange) (all []Dropped, notes []string) {
	for _, change := range changes {
		old, err := j.packages(ctx, change.old)
		if errors.Is(err, fs.ErrNotExist) || err == nil && len(old) == 0 {
			continue // it is no catalog, or a cache has only a part of it, so no cluster has run it
		}
		var next map[string]olm.Package
		if err == nil {
			next, err = j.packages(ctx, change.next)
		}
		d := compareOffers(old, next)
		d.Catalog = change.next.tagged()
		switch {
		case err != nil:
			all = append(all, Dropped{Catalog: d.Catalog, Unknown: err.Error()})
		case change.renamed && len(d.Packages) < len(old):
			notes = append(notes, fmt.Sprintf("%s gets no updates from this bundle, because targetCatalog or targetTag "+
				"names %s: if subscriptions to these operators use the old catalog, change their spec.source",
				change.old.tagged(), d.Catalog))
			if change.first && len(d.Stranded) > 0 { // the old catalog still offers the other packages
				all = append(all, Dropped{Catalog: d.Catalog, Stranded: d.Stranded})
			}
		case !change.renamed && len(d.Packages)+len(d.Stranded) > 0:
			all = append(all, d)
		}
	}
	return all, notes
}

func compareOffers(old, next map[string]olm.Package) (d Dropped) {
	for _, name := range slices.Sorted(maps.Keys(old)) {
		if _, offered := next[name]; !offered {
			d.Packages = append(d.Packages, name)
			continue
		}
		for _, channel := range slices.Sorted(maps.Keys(old[name].Channels)) {
			if versions := old[name].Stranded(channel, next[name]); len(versions) > 0 {
				d.Stranded = append(d.Stranded, Stranded{Package: name, Channel: channel, Versions: versions})
			}
		}
	}
	return d
}

// packages returns the packages of a catalog, or none for another image.
func (j *loadJob) packages(ctx context.Context, image Named) (map[string]olm.Package, error) {
	open := Opener(func(kind string, d digest.Digest) (io.ReadCloser, error) {
		return j.openAnywhere(ctx, image.Repository, kind, d)
	})
	walk, err := open.Catalog(image.Digest)
	if walk == nil {
		return nil, err
	}
	return olm.Packages(walk)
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
	if j.inventory != nil { // a comparison has found the blobs that a load would mount
		if other := j.inventory.blobs[d]; other != "" && other != repository {
			return j.openAnywhere(ctx, other, kind, d)
		}
	}
	if answer.StatusCode == http.StatusNotFound {
		return nil, fmt.Errorf("read %s: %w", d, fs.ErrNotExist)
	}
	return nil, refusal("read "+d.String(), answer)
}
