package olm

import (
	"fmt"

	"github.com/Masterminds/semver/v3"

	"skerry.dev/skerry/appliance/lazy"
)

var (
	usualRepository = lazy.Regexp(`(index|catalog|operators)[^/]*$`)
	usualTag        = lazy.Regexp(`^v[45]\.\d\d?$`)
	versionedImage  = lazy.Regexp(`^(.*:[^\d/:]*)(\d+\.\d+)([^/:]*)$`)
	versionedBundle = lazy.Regexp(`[.-]v?(\d+\.\d+\.\d+([-+].+)?)$`)
)

// HasUsualName reports whether an image is named like a catalog. Without a [Record], only such images are examined,
// because reading all images would take minutes.
func HasUsualName(repository, tag string) bool {
	return usualRepository().MatchString(repository) || usualTag().MatchString(tag)
}

// Previous returns the catalog for the closest earlier version of OpenShift, such as index:v4.20 for index:v4.21. It
// returns "" if others has none.
func Previous(image string, others []string) (previous string) {
	before, version, after := cutVersion(image)
	if version == nil {
		return ""
	}

	highest := semver.New(0, 0, 0, "", "")
	for _, other := range others {
		b, v, a := cutVersion(other)
		if v != nil && b == before && a == after && v.LessThan(version) && v.GreaterThan(highest) {
			previous, highest = other, v
		}
	}
	return previous
}

// ForRelease returns the name of a catalog for a later version of OpenShift. Otherwise it returns image.
func ForRelease(image, release string) string {
	before, version, after := cutVersion(image)
	next, _ := semver.NewVersion(release) // nil for an error
	if version == nil || next == nil || next.LessThan(version) {
		return image
	}
	return fmt.Sprintf("%s%d.%d%s", before, next.Major(), next.Minor(), after)
}

// IsForLaterRelease reports whether the tag of a catalog names a later version of OpenShift than release.
func IsForLaterRelease(image, release string) bool {
	_, version, _ := cutVersion(image)
	running, _ := semver.NewVersion(release)                                     // nil for an error
	if version == nil || running == nil || version.Major() > running.Major()+1 { // such a tag may be a date
		return false
	}
	return version.GreaterThan(semver.New(running.Major(), running.Minor(), 0, "", ""))
}

// cutVersion splits REPOSITORY:TAG around the MAJOR.MINOR in its tag. version is nil if the tag has none.
func cutVersion(image string) (before string, version *semver.Version, after string) {
	parts := versionedImage().FindStringSubmatch(image)
	if parts == nil {
		return "", nil, ""
	}
	version, _ = semver.NewVersion(parts[2]) // nil for an error
	return parts[1], version, parts[3]
}

// VersionInName returns the version in a bundle's usual name, such as 1.2.3 for queue.v1.2.3. Otherwise it returns "".
func VersionInName(bundle string) string {
	if parts := versionedBundle().FindStringSubmatch(bundle); parts != nil {
		return parts[1]
	}
	return ""
}
