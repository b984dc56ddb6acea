package bundle

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"slices"
	"sync"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/oci/olm"
)

// addCatalogs adds the offers of the operator catalogs among the tags.
func (h *Have) addCatalogs(ctx context.Context, t Target, tags []Named) error {
	// A catalog with a record can have any name. All records have this blob, so one request rules them out.
	var mu sync.Mutex // guards mayHaveRecords, and then h
	mayHaveRecords := map[string]bool{}
	firsts := slices.CompactFunc(slices.Clone(tags), func(a, b Named) bool { return a.Repository == b.Repository })
	err := sideBySide(ctx, len(firsts), func(ctx context.Context, i int) error {
		recordBlob, err := t.blobIfShown(ctx, firsts[i].Repository, ocispec.DescriptorEmptyJSON.Digest)
		lockedSet(&mu, mayHaveRecords, firsts[i].Repository, err != nil || recordBlob != absent)
		return nil
	})
	if err != nil {
		return err
	}

	return sideBySide(ctx, len(tags), func(ctx context.Context, i int) error {
		n := tags[i]
		candidate := mayHaveRecords[n.Repository] || olm.HasUsualName(n.Repository, n.Tag)
		if !candidate || isAttached(n.Tag) {
			return nil
		}

		open := func(kind string, d digest.Digest) (io.ReadCloser, error) { return t.open(ctx, n.Repository, kind, d) }
		catalog, err := Opener(open).Packages(n.Digest)
		mu.Lock()
		defer mu.Unlock()
		switch {
		case errors.Is(err, fs.ErrNotExist): // a cache has only a part of the image, so no cluster has run it
		case err != nil:
			h.Skipped = append(h.Skipped, Refusal{Name: "operators in " + n.tagged(), Why: err.Error()})
		case len(catalog) > 0:
			h.Catalogs[n.tagged()] = catalog.Offers()
		}
		return nil
	})
}

// Record merges the records that are attached to an image.
func (t Target) Record(ctx context.Context, repository string, image digest.Digest) (r olm.Record, err error) {
	query := url.Values{"artifactType": {olm.RecordType}}
	text, _, err := t.read(ctx, repository, "referrers/"+image.String()+"?"+query.Encode())
	if err != nil {
		return r, fmt.Errorf("read the catalog's record: %w", err)
	}

	for _, artifact := range manifest.Stored(text).Manifests {
		r.Add(artifact.Annotations)
	}
	return r, nil
}
