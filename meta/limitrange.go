package meta

import (
	"cmp"
	"fmt"

	"github.com/dustin/go-humanize"
)

// tooLarge is [QuotaError.Error] for an image that is too large.
func (e *QuotaError) tooLarge(amount func(int64) string) string {
	has, allowed := amount(e.Asked), amount(e.Allowed)
	if has == allowed { // rounded
		has = humanize.Comma(e.Asked) + " B"
		allowed = humanize.Comma(e.Allowed) + " B"
	}
	return fmt.Sprintf("exceeded limit range %s: the image has %s, and %s are allowed; push a smaller image, or ask %s "+
		"for a higher limit", e.Quota, has, allowed, cmp.Or(e.Contact, "an administrator"))
}

// newImage returns the size of an image: of manifest i with the blobs refs. It is 0 if the repository own has the image
// already.
func (s *usageSums) newImage(own *usageSum, i id, refs []id) (bytes int64) {
	if s.refers(own, i) {
		return 0
	}
	for _, ref := range refs {
		bytes += s.size(ref)
	}
	return bytes
}

// fitsImages returns a [*QuotaError] if a tag on manifest i would give repository r too many images. As in an image
// stream of OpenShift, the images are those in the history of the tags. Deleted images do not count, unless they
// are among planned, which may be nil.
func fitsImages(tx *txn, q quotaRecord, r repoID, i id, packed []byte, planned idSet) error {
	if q.RepositoryImages == 0 || i != 0 && hasPrefix(bucket(tx, bucketTagged), keyRepoID(r, i)) {
		return nil
	}

	images := map[string]bool{string(packed): true}
	for _, v := range under(bucket(tx, bucketHistory), keyRepo(r)) {
		var event eventRecord
		if err := decode(v, &event); err != nil {
			return err
		}
		if images[string(event.Digest)] {
			continue
		}
		if other, _, found := findManifest(tx, r, event.Digest); found || planned.has(other) {
			images[string(event.Digest)] = true
		}
		if int64(len(images)) > q.RepositoryImages { // the rest of the history changes nothing
			return &QuotaError{q.Name, "repository images", q.RepositoryImages, 1, q.RepositoryImages, q.Contact}
		}
	}
	return nil
}
