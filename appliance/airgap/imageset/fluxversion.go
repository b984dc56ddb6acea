package imageset

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/Masterminds/semver/v3"
)

// In an index.yaml, Helm finds v1.2.3 and 1.2.3+up4 also as 1.2.3, and in a range. In a registry it does not: a full
// version must be the tag itself, and a range skips the tags with a v. Flux uses Helm's library for a HelmRepository.

// A tagChoice is the tag that a client takes from a chart's repository in a registry.
type tagChoice struct {
	tag     string
	advice  string // not empty if the client overlooks the tag that an index.yaml would give
	unfound bool   // it then finds no tag at all; tag is the overlooked one
}

// chooseTag returns the tag for the wanted version. isOCI means that the file names a registry. The errors are those of
// [chartSpec.choose].
func (c chartSpec) chooseTag(tags []string, isOCI bool) (tagChoice, error) {
	best, err := c.choose(tags)
	namesTag := isOCI && !c.bySemver && isFullVersion(strings.TrimPrefix(c.Version, "v"))
	if err != nil || !c.byFlux && !namesTag {
		return tagChoice{tag: best}, err
	}

	taken, err := c.choose(c.visibleTags(tags))
	if taken == best || taken == strings.TrimPrefix(best, "v") {
		return tagChoice{tag: taken}, nil
	}

	remedy := "set the version to " + versionOf(best)
	if !isFullVersion(strings.TrimPrefix(versionOf(best), "v")) {
		remedy = "use an OCIRepository with that tag"
	}
	if err != nil {
		advice := fmt.Sprintf("in a registry, %s does not find the chart %s:%s by the version %q: %s",
			c.client(), c.Name, best, cmp.Or(c.Version, "*"), remedy)
		return tagChoice{tag: best, advice: advice, unfound: true}, nil
	}

	advice := fmt.Sprintf("in a registry, Flux takes the chart %s:%s for the version %q, and overlooks %s: %s",
		c.Name, taken, cmp.Or(c.Version, "*"), best, remedy)
	return tagChoice{tag: taken, advice: advice}, nil
}

func (c chartSpec) client() string {
	if c.byFlux {
		return "Flux"
	}
	return "a client"
}

// visibleTags returns the tags among which Helm's library looks for the wanted version.
func (c chartSpec) visibleTags(tags []string) []string {
	return slices.DeleteFunc(slices.Clone(tags), func(tag string) bool {
		if isFullVersion(strings.TrimPrefix(c.Version, "v")) {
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
