package naming

import (
	"strings"

	"skerry.dev/skerry/appliance/lazy"
)

// fullVersion matches a tag that is a version with three numbers, and perhaps a pre-release and build metadata.
var fullVersion = lazy.Regexp(`^v?\d+\.\d+\.\d+(-[0-9A-Za-z.-]+)?(_[0-9A-Za-z.-]+)?$`)

// Version returns the version that a tag stands for, and whether the tag is a version with three numbers. A tag cannot
// have a plus, so Helm stores 1.2.3+build.5 as 1.2.3_build.5. As in Helm, other tags stay as they are: 20260131_1200 is
// no version.
func Version(tag string) (version string, full bool) {
	if !fullVersion().MatchString(tag) {
		return tag, false
	}
	return strings.Replace(tag, "_", "+", 1), true
}

// Tag returns the tag under which Helm stores a version. It is the reverse of [Version], and leaves other text as it
// is.
func Tag(version string) string {
	if tag := strings.Replace(version, "+", "_", 1); fullVersion().MatchString(tag) {
		return tag
	}
	return version
}
