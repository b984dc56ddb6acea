package olm

import "skerry.dev/skerry/appliance/lazy"

var (
	usualRepository = lazy.Regexp(`(index|catalog|operators)[^/]*$`)
	usualTag        = lazy.Regexp(`^v[45]\.\d\d?$`)
)

// HasUsualName reports whether an image is named like a catalog. Without a [Record], only such images are examined,
// because reading all images would take minutes.
func HasUsualName(repository, tag string) bool {
	return usualRepository().MatchString(repository) || usualTag().MatchString(tag)
}
