package imageset

import "skerry.dev/skerry/kube/resource"

// The effects of empty limits in several formats.
const (
	allPlatforms = "all platforms are taken"
	noneBlocked  = "no image is blocked"
)

// configurationLimits returns the fields of an ImageSetConfiguration that limit a bundle.
func configurationLimits() resource.LimitEffects {
	const (
		channel  = "mirror.platform.channels[]."
		operator = "mirror.operators[].packages[]."
		chart    = "mirror.helm.repositories[].charts"
		noLower  = "it sets no lowest version"
		noUpper  = "it sets no highest version"
	)
	return resource.LimitEffects{
		"archiveSize":                         "the files have the size of --split",
		"mirror.blockedImages":                noneBlocked,
		"mirror.additionalImages[].platforms": allPlatforms,
		"mirror.platform.architectures":       "it selects no architecture, and the default applies",
		"mirror.platform.platforms":           "it excludes no platform",
		"mirror.operators[].platforms":        allPlatforms,
		"mirror.operators[].packages":         "all packages of the catalog are taken",
		"mirror.helm.local[].platforms":       allPlatforms,

		channel + "minVersion":             noLower,
		channel + "maxVersion":             noUpper,
		operator + "minVersion":            noLower,
		operator + "maxVersion":            noUpper,
		operator + "bundles":               "it excludes no bundle",
		operator + "channels":              "it excludes no channel",
		operator + "channels[].minVersion": noLower,
		operator + "channels[].maxVersion": noUpper,
		chart:                              "all charts of the repository are taken",
		chart + "[].version":               "the newest version is taken",
		chart + "[].platforms":             allPlatforms,
	}
}
