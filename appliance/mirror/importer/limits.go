package importer

import (
	"fmt"
	"sync"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
)

// requestLimits applies Only and KeepTags of a request to all its transfers. The zero value limits nothing. It is safe
// for concurrent use.
type requestLimits struct {
	keepTags bool
	only     map[api.ImportedImage]digest.Digest // from an image without Was to the image that it may replace
	seen     *sync.Map                           // the keys of only that the source has
}

func limitsOf(q api.ImportRequest) requestLimits {
	l := requestLimits{keepTags: q.KeepTags, only: map[api.ImportedImage]digest.Digest{}, seen: new(sync.Map)}
	for _, image := range q.Only {
		l.only[withoutWas(image)] = image.Was
	}
	return l
}

func withoutWas(image api.ImportedImage) api.ImportedImage {
	image.Was = ""
	return image
}

// selects reports whether an image of the source is to be imported, and notes that the source has it.
func (l requestLimits) selects(image api.ImportedImage) bool {
	_, listed := l.only[withoutWas(image)]
	if listed {
		l.seen.Store(withoutWas(image), true)
	}
	return listed || len(l.only) == 0
}

// mayTag reports whether an image may get its tag, which now has the image Was.
func (l requestLimits) mayTag(image api.ImportedImage) bool {
	return !l.keepTags || image.Was == "" || image.Was == l.only[withoutWas(image)]
}

// unseen returns a message for each of the images that selects has not seen.
func (l requestLimits) unseen(images []api.ImportedImage) (messages []string) {
	for _, image := range images {
		if _, seen := l.seen.Load(withoutWas(image)); !seen {
			messages = append(messages, fmt.Sprintf("%s:%s: the source has not delivered the expected image %s; "+
				"if its tag has moved, start a new import", image.Repository, image.Tag, image.Digest))
		}
	}
	return messages
}
