package resource

import (
	"encoding/json"
	"fmt"
	"slices"

	"skerry.dev/skerry/appliance/oci/naming"
)

// A TagSelector is one pattern or one regular expression of a [TagFilter], with the repositories to which it applies.
type TagSelector struct {
	Path         string // of the field, such as spec.rules[0].tags[1]
	Repositories []string
	Pattern      naming.TagPattern // "" if Regex is set
	Regex        string
}

// Equal reports whether two selectors select the same tags. Their places in the object may differ.
func (s TagSelector) Equal(other TagSelector) bool {
	return s.Pattern == other.Pattern && s.Regex == other.Regex && slices.Equal(s.Repositories, other.Repositories)
}

// TagSelectors returns the selectors of a stored document. It returns none if the document is nil or unreadable.
func TagSelectors(kind string, doc []byte) (all []TagSelector) {
	switch kind {
	case RetentionKind:
		for i, r := range storedOrEmpty[RetentionObject](doc).Spec.Rules {
			all = append(all, r.selectors(fmt.Sprintf("spec.rules[%d]", i), r.Repositories...)...)
		}
	case RolloutKind:
		for i, entry := range storedOrEmpty[RolloutObject](doc).Spec.Images {
			all = append(all, entry.selectors(fmt.Sprintf("spec.images[%d]", i), entry.Repository)...)
		}
	case UpstreamKind:
		for i, m := range storedOrEmpty[UpstreamObject](doc).Spec.Mirror {
			all = append(all, m.selectors(fmt.Sprintf("spec.mirror[%d]", i), m.Repository)...)
		}
	}
	return all
}

func storedOrEmpty[T any](doc []byte) (object T) {
	if json.Unmarshal(doc, &object) != nil {
		return *new(T)
	}
	return object
}

func (f TagFilter) selectors(path string, repositories ...string) (all []TagSelector) {
	for i, pattern := range f.Tags {
		all = append(all, TagSelector{fmt.Sprintf("%s.tags[%d]", path, i), repositories, naming.TagPattern(pattern), ""})
	}
	if f.TagRegex != "" {
		all = append(all, TagSelector{path + ".tagRegex", repositories, "", f.TagRegex})
	}
	return all
}

// CheckNegation returns the first error of [naming.TagPattern.CheckNegation] for the patterns of the filter.
// [TagFilter.Compile] accepts such a pattern, because a stored object may have it.
func (f TagFilter) CheckNegation() error {
	for _, pattern := range f.Tags {
		if err := naming.TagPattern(pattern).CheckNegation(); err != nil {
			return err
		}
	}
	return nil
}
