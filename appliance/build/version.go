package build

import (
	"regexp"
	"runtime/debug"
	"strings"
)

// number is the version of these sources. packaging/build reads it from here.
const number = "1.12.0"

// stamp is set by the linker: -X skerry.dev/skerry/appliance/build.stamp=1.2.3. If it begins with "+", it is
// appended to number. "make build" sets it to the commit in this way.
var stamp string //nolint:gochecknoglobals // the linker can set nothing else

// Version returns the version of this program, as semantic versioning writes it. Build metadata names the commit if the
// build knows it: 1.12.0+g0123456789ab, with ".dirty" if the sources had other changes.
func Version() string {
	if stamp != "" && stamp[0] != '+' {
		return stamp
	}
	if stamp != "" {
		return number + stamp
	}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return number
	}
	return number + commitOf(info)
}

// pseudo matches the version that the go command gives to a commit without a tag.
var pseudo = regexp.MustCompile(`[-.][0-9]{14}-([0-9a-f]{12})(\+|$)`)

// commitOf returns the commit as build metadata, or "" if info does not have it. "go build" in a clone records the
// revision, "go install" of a commit records a pseudo-version.
func commitOf(info *debug.BuildInfo) string {
	settings := map[string]string{}
	for _, s := range info.Settings {
		settings[s.Key] = s.Value
	}
	module := &info.Main
	if module.Replace != nil {
		module = module.Replace
	}
	commit := settings["vcs.revision"]
	if m := pseudo.FindStringSubmatch(module.Version); commit == "" && m != nil {
		commit = m[1]
	}
	if commit == "" {
		return ""
	}
	commit = "+g" + commit[:min(12, len(commit))]
	if settings["vcs.modified"] == "true" || strings.HasSuffix(module.Version, "+dirty") {
		commit += ".dirty"
	}
	return commit
}
