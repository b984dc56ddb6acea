package bundle

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"
	"github.com/opencontainers/image-spec/specs-go"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/manifest"
)

// A marker is an empty image that records the name which a repository would have without [Loader.MaxDepth]. It lets a
// later load detect a collision (ADR 113).
const (
	markerTag        = "skerry-full-name"
	markerAnnotation = "dev.skerry.full-name"
)

// checkMarker returns an error if an earlier load has used the place of a repository for another one.
func (o *loading) checkMarker(ctx context.Context, repository string) error {
	into := o.Into(repository)
	if o.To.foreign == nil || !strings.Contains(path.Base(into), "-") { // only a hyphen is ambiguous
		return nil
	}
	text, err := o.To.Tagged(ctx, into, markerTag)
	if err != nil {
		return err
	}
	name := path.Join(o.Prefix, repository)
	earlier := manifest.Stored(text).Annotations[markerAnnotation]
	if earlier != "" && earlier != name {
		return fmt.Errorf("%s and %.300q of an earlier load would both become %s, so nothing was loaded: raise "+
			"--max-depth, or use another prefix; to merge them, delete %[3]s:%[4]s", name, earlier, into, markerTag)
	}
	if text == nil && o.MaxDepth > 0 {
		o.unmarked = append(o.unmarked, repository)
	}
	return nil
}

// pushMarkers pushes the missing markers. They go before the images, so that an interrupted load is also protected.
// No other goroutine may run.
func (o *loading) pushMarkers(ctx context.Context) error {
	for _, repository := range o.unmarked {
		into := o.Into(repository)
		payload, err := o.To.prepareMarker(ctx, into, path.Join(o.Prefix, repository))
		if err != nil {
			return err
		}
		m := Manifest{Digest: digest.FromBytes(payload), MediaType: ocispec.MediaTypeImageManifest}
		err = o.To.putEach(ctx, into, m, payload, []string{markerTag})
		if o.To.rejects(err) {
			o.report.Rejected = append(o.report.Rejected, Refusal{
				Name: into + ":" + markerTag, Why: "later loads cannot detect colliding names: " + err.Error(),
			})
		} else if err != nil {
			return err
		}
	}
	return nil
}

// prepareMarker pushes the blobs of a marker, and returns its manifest. The marker is an ordinary image, because some
// registries reject unknown artifacts.
func (t Target) prepareMarker(ctx context.Context, repository, name string) ([]byte, error) {
	emptyTar := make([]byte, 1024)
	layer, err := t.pushBytes(ctx, repository, ocispec.MediaTypeImageLayer, emptyTar)
	if err != nil {
		return nil, err
	}
	config, err := t.pushBytes(ctx, repository, ocispec.MediaTypeImageConfig, fmt.Appendf(nil,
		`{"architecture":"amd64","os":"linux","config":{},"rootfs":{"type":"layers","diff_ids":[%q]}}`, layer.Digest))
	if err != nil {
		return nil, err
	}
	return json.Marshal(ocispec.Manifest{
		Versioned: specs.Versioned{SchemaVersion: 2}, MediaType: ocispec.MediaTypeImageManifest,
		Config: config, Layers: []ocispec.Descriptor{layer}, Annotations: map[string]string{markerAnnotation: name},
	})
}

func (t Target) pushBytes(ctx context.Context, repository, mediaType string, blob []byte) (ocispec.Descriptor, error) {
	d := ocispec.Descriptor{MediaType: mediaType, Digest: digest.FromBytes(blob), Size: int64(len(blob))}
	return d, t.PushBlob(ctx, repository, d, func(at int64) (io.ReadCloser, error) {
		return io.NopCloser(bytes.NewReader(blob[at:])), nil
	})
}

// withoutMarkers drops the markers that a source has copied from another registry, where the names differ.
func withoutMarkers(all []arriving) []arriving {
	return slices.DeleteFunc(all, func(m arriving) bool { return slices.Equal(m.Tags, []string{markerTag}) })
}
