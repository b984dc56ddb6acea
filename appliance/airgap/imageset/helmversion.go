package imageset

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/Masterminds/semver/v3"
)

// In an index.yaml, Helm finds v1.2.3 and 1.2.3+up4 also as 1.2.3, and in a range. In a registry it does not: a full
// version must be the tag itself, and a range skips the tags with a v.

// A chartClient is the program that resolves the version of a chart. It is empty if it is unknown, or if it resolves
// ranges itself and accepts a v, as Argo CD, Flux's OCIRepository and Fleet's HelmOp do.
type chartClient string

const (
	byHelm chartClient = "Helm" // for K3s, RKE2, helmfile, Fleet, kustomize, Zarf and hauler
	byFlux chartClient = "Flux" // with a HelmRepository; it uses a part of Helm's library
)

// A tagChoice is the tag that a client takes from a chart's repository in a registry.
type tagChoice struct {
	tag     string
	newest  string // the tag that an index.yaml would give
	advice  string // not empty if the client overlooks that version
	unfound bool   // it then finds no tag at all; tag is the overlooked one
}

// chooseTag returns the tag for the wanted version. isOCI means that the file names a registry. The errors are those of
// [chartSpec.choose].
func (c chartSpec) chooseTag(tags []string, isOCI bool) (tagChoice, error) {
	best, err := c.choose(tags)
	namesTag := isOCI && !c.bySemver && c.isExact()
	if err != nil || c.client == "" && !namesTag {
		return tagChoice{tag: best, newest: best}, err
	}

	taken, err := c.choose(c.visibleTags(tags))
	if taken == best || taken == strings.TrimPrefix(best, "v") {
		return tagChoice{tag: taken, newest: best}, nil
	}

	remedy := "set the version to " + versionOf(best)
	if c.client == byFlux && !isFullVersion(strings.TrimPrefix(versionOf(best), "v")) {
		remedy = "use an OCIRepository with that tag"
	}
	if err != nil {
		advice := fmt.Sprintf("in a registry, %s does not find the chart %s:%s by the version %q: %s",
			cmp.Or(c.client, "a client"), c.Name, best, cmp.Or(c.Version, "*"), remedy)
		return tagChoice{tag: best, newest: best, advice: advice, unfound: true}, nil
	}

	advice := fmt.Sprintf("in a registry, %s takes the chart %s:%s for the version %q, and overlooks %s: %s",
		c.client, c.Name, taken, cmp.Or(c.Version, "*"), best, remedy)
	return tagChoice{tag: taken, newest: best, advice: advice}, nil
}

// isExact reports whether the client takes the wanted version for a tag. Helm also does so with 1.16.
func (c chartSpec) isExact() bool {
	if c.client == byHelm {
		_, err := semver.NewVersion(c.Version)
		return err == nil
	}
	return isFullVersion(strings.TrimPrefix(c.Version, "v"))
}

// visibleTags returns the tags among which Helm's library looks for the wanted version.
func (c chartSpec) visibleTags(tags []string) []string {
	return slices.DeleteFunc(slices.Clone(tags), func(tag string) bool {
		if c.isExact() {
			return tag != chartTag(c.Version)
		}
		return !isFullVersion(versionOf(tag)) || strings.Contains(c.Version, "_") // only a tag has _ for +
	})
}

// versionOf is the inverse of [chartTag].
func versionOf(tag string) string { return strings.ReplaceAll(tag, "_", "+") }

func isFullVersion(text string) bool {
	_, err := semver.StrictNewVersion(text)
	return err == nil
}
