package olm

import (
	"fmt"

	"github.com/distribution/reference"

	"skerry.dev/skerry/appliance/plain"
)

// namesBytesMax limits the memory for the names in a catalog.
const namesBytesMax = 128 << 20

// Read is like [Split], but parses the documents. It limits their total size, so the caller may keep them all.
func Read(walk Walk, each func(Document)) (unread string, err error) {
	size := 0
	return Split(walk, func(t Text) error {
		d, err := t.Parse()
		if err != nil {
			return err
		}
		if size += d.size(); size > namesBytesMax {
			return plain.Limitf("the names in the catalog are over the limit of %s", plain.Bytes(namesBytesMax))
		}
		each(d)
		return nil
	})
}

// A Listing maps each package of a catalog to its images, as [ImageName] returns them. An image may be repeated.
type Listing map[string][]string

// List reads the packages and images of a catalog. It omits invalid image names, because nothing can pull them.
func List(walk Walk) (Listing, error) {
	all := Listing{}
	_, err := Read(walk, func(d Document) {
		if !d.Defines() {
			return
		}
		images := all[d.Owner()]
		for _, text := range d.Images() {
			if image, err := ImageName(text); err == nil {
				images = append(images, image)
			}
		}
		all[d.Owner()] = images
	})
	if err != nil {
		return nil, err
	}
	return all, nil
}

// ImageName returns the image that a cluster pulls for a name in a catalog, as HOST/PATH:TAG or HOST/PATH@DIGEST. The
// default host is Docker Hub, a tag is never a pattern, and a tag beside a digest is ignored.
func ImageName(text string) (string, error) {
	name, err := reference.ParseDockerRef(text)
	if err != nil {
		return "", fmt.Errorf("%.300q is not a valid image name", text)
	}
	return name.String(), nil
}
