package inventory

import (
	"cmp"
	"strings"

	"skerry.dev/skerry/appliance/lazy"
)

// goLibrary is the name of Go's standard library in the database.
const goLibrary = "stdlib"

var goRelease = lazy.Regexp(`^v?(?:go)?(\d+\.\d+)(\.\d+)?(?:-?(beta|rc)\.?(\d+))?((?s).*)$`)

// standardLibrary returns the library of a Go toolchain. Vendors and experiments add any text to its version:
//
//	go1.24.4 (Red Hat 1.24.4-1.el9_6)   v1.24.4
//	go1.24.4-microsoft                  v1.24.4, which is not a prerelease
//	go1.18b7                            v1.18, with BoringCrypto
//	go1.25rc1                           v1.25.0-rc.1, as the database has it
//	go1.25-devel_1a2b3c                 unassessed, because it may lack any fix of 1.25
func standardLibrary(toolchain string) Package {
	unreadable := Package{Name: goLibrary, Version: strings.TrimPrefix(toolchain, "v"), Unassessed: UnreadableVersion}
	parts := goRelease().FindStringSubmatch(toolchain)
	if parts == nil {
		return unreadable
	}
	minor, patch, stage, number, suffix := parts[1], parts[2], parts[3], parts[4], parts[5]
	if stage != "" {
		return Package{Name: goLibrary, Version: "v" + minor + cmp.Or(patch, ".0") + "-" + stage + "." + number}
	}
	betweenReleases := strings.HasPrefix(suffix, "-") || strings.HasPrefix(suffix, ".")
	if patch == "" && betweenReleases {
		return unreadable
	}
	return Package{Name: goLibrary, Version: "v" + minor + patch}
}
