package bundle

import (
	"encoding/json"
	"errors"
	"strings"

	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/appliance/oci/olm"
	"skerry.dev/skerry/appliance/trust"
)

// ImageList holds the images that a file lists.
type ImageList struct {
	Advice

	Images []string
	// Platforms has the wanted platforms of each image. An image without platforms is wanted for all platforms.
	Platforms map[string][]Platform
	// Also, if not nil, returns the platforms that an image needs in addition to those of the request.
	Also func(image string) []Platform
	// Hub makes Docker Hub the fallback for an image name without a host, if this registry does not have the image.
	Hub bool
	// Blocked reports whether to leave out an image that matches a tag pattern. If nil, no image is left out.
	Blocked func(image string) bool
	// Lacking has a message for each thing that the file asks for, but that no image provides.
	Lacking []string
	// Guesses are taken if their registries have them. They must not be in Images.
	Guesses []Guess
	// Notes has messages about the parts of the file that a bundle will not cover.
	Notes []string
	// Made has the images and artifacts that no registry has. They must not be in Images.
	Made []Made
	// Policies has the signature policies that machines apply to an image. If a policy rejects the image, the bundle
	// has the image, and lacks its signature.
	Policies map[string][]*trust.Policy
	// Catalogs has the operators among the images.
	Catalogs []Catalog
	// Records has the record to attach to an image, by its name in Images or Made.
	Records map[string]olm.Record
	// Remarks has the [Made.Remark] of an image, by its name in Images. The name must have a digest.
	Remarks map[string]string
	// Files are written beside the bundle, by their names.
	Files map[string][]byte
	// Summary is for [Creator.Planned].
	Summary json.RawMessage

	optional map[string]bool // see [ImageList.AddOptional]
	wide     map[string]bool // the images that only a pattern for repositories has selected
}

// Advice has messages about operator updates. They do not make a bundle incomplete.
type Advice struct {
	Added    []string `json:"added,omitempty"`    // versions that the file does not select
	Warnings []string `json:"warnings,omitempty"` // subscriptions that cannot continue, and missing added images
	Exceeded []string `json:"exceeded,omitempty"` // versions above a maxVersion; the command must not exit with 0
}

// NoImagesError returns the error for a file without images. leftOut has the messages about its other content.
func NoImagesError(leftOut []string) error {
	return errors.New(strings.Join(append([]string{"it names no images"}, leftOut...), "\n  left out: "))
}

// Add adds an image for the given platforms, or for all platforms if the list is empty.
func (w *ImageList) Add(image string, platforms []Platform) {
	before, known := w.Platforms[image]
	if w.Platforms == nil {
		w.Platforms = map[string][]Platform{}
	}
	if known && (len(before) == 0 || len(platforms) == 0) { // one of the calls wants all platforms
		platforms = nil
	} else {
		platforms = append(before, platforms...)
	}
	w.Platforms[image] = platforms
	w.Images = append(w.Images, image)
	delete(w.optional, image)
}

// Record sets the record of an image.
func (w *ImageList) Record(image string, r olm.Record) {
	if w.Records == nil {
		w.Records = map[string]olm.Record{}
	}
	w.Records[image] = r
}

// Remark sets the remark of an image.
func (w *ImageList) Remark(image, text string) {
	if w.Remarks == nil {
		w.Remarks = map[string]string{}
	}
	w.Remarks[image] = text
}

// reference parses the name of a listed image, and adds the options of the list.
func (w ImageList) reference(image string) (r reference, err error) {
	if r, err = parseReference(image); err != nil {
		return r, err
	}
	r.platforms = w.Platforms[image]
	if w.Also != nil {
		r.also = w.Also(image)
	}
	r.wide = w.wide[image]
	r.blocked = w.Blocked
	r.remark = w.Remarks[image]
	r.policies = w.Policies[image]
	if w.Hub && r.from == "" && !strings.HasPrefix(image, "/") {
		there, err := parseReference(naming.Hub + "/" + image)
		if err != nil {
			return r, err
		}
		there.platforms = r.platforms
		r.or = &there
	}
	return r, nil
}
