package bundle

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/oci/olm"
)

// addCatalogs adds the offers of the operator catalogs among the tags of one repository.
func (h *Have) addCatalogs(ctx context.Context, t Target, repository string, tags []Named) {
	// A catalog with a record can have any name. All records have this blob, so one request rules them out.
	recordBlob, err := t.blobIfShown(ctx, repository, ocispec.DescriptorEmptyJSON.Digest)
	mayHaveRecords := err != nil || recordBlob != absent
	open := Opener(func(kind string, d digest.Digest) (io.ReadCloser, error) { return t.open(ctx, repository, kind, d) })

	for _, n := range tags {
		candidate := mayHaveRecords || olm.HasUsualName(repository, n.Tag)
		if !candidate || isAttached(n.Tag) {
			continue
		}

		catalog, err := open.Packages(n.Digest)
		switch {
		case errors.Is(err, fs.ErrNotExist): // a cache has only a part of the image, so no cluster has run it
		case err != nil:
			h.Skipped = append(h.Skipped, Refusal{Name: "operators in " + n.tagged(), Why: err.Error()})
		case len(catalog) > 0:
			h.Catalogs[n.tagged()] = catalog.Offers()
		}
	}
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
