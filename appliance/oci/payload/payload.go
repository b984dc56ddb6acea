package payload

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"

	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/plain"
)

const (
	// Label marks a release image. Its value is the version.
	Label = "io.openshift.release"
	// References is the file in a release image that names the components.
	References = "release-manifests/image-references"

	referencesMax = 4 << 20   // bytes of References; a release has about 200 components of 1 KiB each
	unpackedMax   = 128 << 20 // bytes of a layer that are searched for References
)

// ErrNoRelease is the error for an image that names no components.
var ErrNoRelease = errors.New("it has no /" + References + ": it is not an OpenShift release image")

// Components returns the images that the file [References] names. It returns [plain.ErrLimit] for a file that is too
// large.
func Components(r io.Reader) (images []string, err error) {
	text, err := plain.ReadAll(r, References, referencesMax)
	if err != nil {
		return nil, err
	}
	var stream struct {
		Spec struct {
			Tags []struct {
				From struct {
					Name string `json:"name"`
				} `json:"from"`
			} `json:"tags"`
		} `json:"spec"`
	}
	if err := manifest.Decode(text, &stream); err != nil {
		return nil, fmt.Errorf("read %s: %w", References, err)
	}
	for _, t := range stream.Spec.Tags {
		images = append(images, t.From.Name)
	}
	if len(images) == 0 {
		return nil, ErrNoRelease
	}
	return images, nil
}

// InLayer returns the [Components] from the last layer of a release image. The layer is a tar archive, plain or
// compressed.
func InLayer(layer []byte) (images []string, err error) {
	err = eachFile(layer, func(name string, _ int64, content io.Reader) (err error) {
		if name != References {
			return nil
		}
		images, err = Components(content)
		return cmp.Or(err, fs.SkipAll)
	})
	if errors.Is(err, fs.SkipAll) {
		return images, nil
	}
	return nil, cmp.Or(err, ErrNoRelease)
}
