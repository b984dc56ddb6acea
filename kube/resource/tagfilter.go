package resource

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/Masterminds/semver/v3"

	"skerry.dev/skerry/appliance/lazy"
	"skerry.dev/skerry/appliance/oci/naming"
)

// A TagFilter selects the tags that match all of its fields that are set. An empty filter selects all tags.
type TagFilter struct {
	Tags     []string `json:"tags,omitempty"`     // patterns such as v1.*; one of them must match
	TagRegex string   `json:"tagRegex,omitempty"` // a regular expression (RE2) for the entire tag
	Semver   string   `json:"semver,omitempty"`   // a range of semantic versions, such as >=1.2 <2
}

// SwaggerDoc explains the fields.
func (TagFilter) SwaggerDoc() map[string]string {
	return map[string]string{
		"tags":     "patterns of tags, such as v1.*; one of them must match",
		"tagRegex": "regular expression (RE2) for entire tags, such as v[0-9]+",
		"semver":   "range of semantic versions, as '>=1.2 <2'; other tags are skipped; 1.2.3_b is 1.2.3+b",
	}
}

// Limits of a filter, because each tag is compared with all of it.
const (
	patternsMax    = 10_000
	semverBytesMax = 512
)

// Compile returns a function that reports whether the filter selects a tag. It returns an error with the name of the
// field if a part of the filter is invalid, is too large, or can match no tag.
func (f TagFilter) Compile() (func(tag string) bool, error) {
	if wrong := f.mistakes(new(naming.Budget)); len(wrong) > 0 {
		return nil, errors.Join(wrong...)
	}
	return f.compile(new(naming.Budget))
}

// mistakes returns an error for each part of the filter that is invalid, is too large, or can match no tag. b is the
// budget of the object.
func (f TagFilter) mistakes(b *naming.Budget) []error {
	var p problems
	if len(f.Tags) > patternsMax {
		p.add("tags", "%d patterns: expected at most %d", len(f.Tags), patternsMax)
	} else {
		checkEach(&p, "tags", f.Tags, func(pattern string) error { return naming.TagPattern(pattern).CheckMatchable() })
	}
	if f.TagRegex != "" {
		if err := b.CheckTags(f.TagRegex); err != nil {
			p.add("tagRegex", "%v", err)
		}
	}
	if versions, err := f.versions(); err != nil {
		p.add("semver", "%v", err)
	} else if versions != nil && !hasVersion(versions) {
		p.add("semver", "%q can match no version; for either of two ranges, write '<1 || >=2'", f.Semver)
	}
	return p.found
}

// validate reports the mistakes of the filter at path.
func (f TagFilter) validate(p *problems, path string, b *naming.Budget) {
	for _, err := range f.mistakes(b) {
		p.add(path, "%v", err)
	}
}

// compile is like Compile, but accepts parts that can match no tag. b is the budget of the object.
func (f TagFilter) compile(b *naming.Budget) (_ func(tag string) bool, err error) {
	var expression *regexp.Regexp
	if f.TagRegex != "" {
		if expression, err = b.Tags(f.TagRegex); err != nil {
			return nil, fmt.Errorf("tagRegex: %w", err)
		}
	}
	versions, err := f.versions()
	if err != nil {
		return nil, fmt.Errorf("semver: %w", err)
	}
	return func(tag string) bool {
		matches := func(pattern string) bool { return naming.TagPattern(pattern).Matches(tag) }
		fits := len(f.Tags) == 0 || slices.ContainsFunc(f.Tags, matches)
		if !fits || f.TagRegex != "" && !expression.MatchString(tag) {
			return false
		}
		if versions == nil {
			return true
		}
		version, _ := naming.Version(tag)
		v, err := semver.NewVersion(version)
		return err == nil && versions.Check(v)
	}, nil
}

// versions returns the range of versions, or nil if the filter has none.
func (f TagFilter) versions() (versions *semver.Constraints, err error) {
	if len(f.Semver) > semverBytesMax {
		return nil, fmt.Errorf("%d bytes: expected at most %d", len(f.Semver), semverBytesMax)
	}
	if f.Semver != "" {
		if versions, err = semver.NewConstraint(f.Semver); err != nil {
			return nil, fmt.Errorf("%q: expected a range such as '>=1.2 <2'", f.Semver)
		}
	}
	return versions, nil
}

// bound matches a version in a range.
var bound = lazy.Regexp(`\d+(\.\d+){0,2}(-[0-9A-Za-z.-]+)?`)

// hasVersion reports whether any version is in a range. It tries only 0, the bounds and the versions next to the
// bounds, because the lowest version of a range is one of these.
func hasVersion(versions *semver.Constraints) bool {
	for _, text := range append(bound().FindAllString(versions.String(), -1), "0") {
		v, err := semver.NewVersion(text)
		if err != nil {
			return true // the bound has a form that is valid only in a range
		}
		for _, near := range []semver.Version{*v, v.IncPatch(), v.IncMinor(), v.IncMajor()} {
			early, _ := near.SetPrerelease(strings.TrimPrefix(near.Prerelease()+".0", "."))
			if versions.Check(&near) || versions.Check(&early) {
				return true
			}
		}
	}
	return false
}

// ByVersion returns those of the tags that are versions, the highest first.
func ByVersion(tags []string) (sorted []string) {
	versions := make(map[string]*semver.Version, len(tags))
	for _, tag := range tags {
		text, _ := naming.Version(tag)
		if v, err := semver.NewVersion(text); err == nil && !isDate(tag) {
			versions[tag], sorted = v, append(sorted, tag)
		}
	}
	slices.SortFunc(sorted, func(a, b string) int { return cmp.Or(versions[b].Compare(versions[a]), cmp.Compare(b, a)) })
	return sorted
}

func validateNewest(p *problems, path string, newest int) {
	if newest < 0 {
		p.add(path, "%d: expected a number of tags; without the field, all tags are taken", newest)
	}
}
