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
func (j *loadJob) checkMarker(ctx context.Context, repository string) error {
	into := j.Into(repository)
	if j.To.foreign == nil || !strings.Contains(path.Base(into), "-") { // only a hyphen is ambiguous
		return nil
	}
	name := path.Join(j.Prefix, repository)
	text, err := j.To.Tagged(ctx, into, markerTag)
	marked := text != nil
	if j.To.unreadable(err) {
		marked, err = j.checkUnreadableMarker(ctx, into, name, err)
	}
	if err != nil {
		return err
	}
	if earlier := manifest.Stored(text).Annotations[markerAnnotation]; earlier != "" && earlier != name {
		return collision(name, fmt.Sprintf("%.300q", earlier), into)
	}
	if !marked && j.MaxDepth > 0 {
		j.unmarked = append(j.unmarked, repository)
	}
	return nil
}

// checkUnreadableMarker is checkMarker for a marker that cannot be read because of why. A marker depends only on its
// name, so the registry has the digest that belongs to name unless the marker is for another name.
func (j *loadJob) checkUnreadableMarker(ctx context.Context, into, name string, why error) (marked bool, err error) {
	marked, known := j.To.tagExists(ctx, into, markerTag, why)
	if marked {
		_, _, payload := markerOf(name)
		there, err := j.To.has(ctx, into, digest.FromBytes(payload))
		switch known = there || j.To.blocked(err); {
		case err == nil && !there:
			return true, collision(name, "another repository", into)
		case err != nil && !j.To.unreadable(err):
			return true, err
		}
	}
	if !known {
		j.report.Notes = append(j.report.Notes,
			fmt.Sprintf("%s was not checked for a collision with an earlier load: %v", into, why))
	}
	return marked, nil
}

func collision(name, earlier, into string) error {
	return fmt.Errorf("%s and %s of an earlier load would both become %s, so nothing was loaded: raise "+
		"--max-depth, or use another prefix; to merge them, delete %[3]s:%[4]s", name, earlier, into, markerTag)
}

// pushMarkers pushes the missing markers. They go before the images, so that an interrupted load is also protected.
// No blob may be loading.
func (j *loadJob) pushMarkers(ctx context.Context) error {
	j.slots.take()
	defer j.slots.free()
	for _, repository := range j.unmarked {
		into := j.Into(repository)
		layer, config, payload := markerOf(path.Join(j.Prefix, repository))
		for _, blob := range [][]byte{layer, config} {
			if err := j.To.pushBytes(ctx, into, blob); err != nil {
				return err
			}
		}
		m := Manifest{Digest: digest.FromBytes(payload), MediaType: ocispec.MediaTypeImageManifest}
		err := j.To.putEach(ctx, into, m, payload, []string{markerTag})
		if j.To.rejects(err) {
			j.report.Rejected = append(j.report.Rejected, Refusal{
				Name: into + ":" + markerTag, Why: "later loads cannot detect colliding names: " + err.Error(),
			})
		} else if err != nil {
			return err
		}
	}
	return nil
}

// markerOf returns the blobs and the manifest of the marker for a name. The marker is an ordinary image, because some
// registries reject unknown artifacts. Its bytes must never change, because later loads look for its digest.
func markerOf(name string) (layer, config, payload []byte) {
	layer = make([]byte, 1024) // an empty tar archive
	config = fmt.Appendf(nil, `{"architecture":"amd64","os":"linux","config":{},`+
		`"rootfs":{"type":"layers","diff_ids":[%q]}}`, digest.FromBytes(layer))
	payload, _ = json.Marshal(ocispec.Manifest{ // cannot fail for these types
		SchemaVersion: 2, MediaType: ocispec.MediaTypeImageManifest,
		Config:      describe(ocispec.MediaTypeImageConfig, config),
		Layers:      []ocispec.Descriptor{describe(ocispec.MediaTypeImageLayer, layer)},
		Annotations: map[string]string{markerAnnotation: name},
	})
	return layer, config, payload
}

func (t Target) pushBytes(ctx context.Context, repository string, blob []byte) error {
	return t.PushBlob(ctx, repository, describe("", blob), func(at int64) (io.ReadCloser, error) {
		return io.NopCloser(bytes.NewReader(blob[at:])), nil
	})
}

// withoutMarkers drops the markers that a source has copied from another registry, where the names differ.
func withoutMarkers(all []parsedManifest) []parsedManifest {
	return slices.DeleteFunc(all, func(m parsedManifest) bool { return slices.Equal(m.Tags, []string{markerTag}) })
}
