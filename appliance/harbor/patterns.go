package harbor

import (
	"cmp"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/lazy"
)

// Harbor's patterns are those of the module doublestar: * and ? stop at a slash, ** crosses it, and there are classes
// and alternatives. Skerry's patterns have only * and ?, which both match a slash.

const (
	alternativesMax = 100
	globBytesMax    = 128
)

var (
	innerBraces = lazy.Regexp(`\{[^{}]*\}`)
	simpleClass = lazy.Regexp(`\[[^\]\[{},/\\]+\]`)
	stars       = lazy.Regexp(`\*+`)
)

// A globSet has Skerry's patterns for one of Harbor's. Together they match at least the same names.
type globSet struct {
	globs        []string
	wider        bool // they can match more names, even among those without a slash
	crossesSlash bool // they can match more names with a slash
}

func unknownPattern() globSet { return globSet{globs: []string{"*"}, wider: true} }

func convertPattern(pattern string) (s globSet) {
	pattern = strings.NewReplacer(`\.`, ".", `\-`, "-", `\_`, "_").Replace(cmp.Or(pattern, "**"))
	s.wider = simpleClass().MatchString(pattern)
	alternatives := expandBraces(simpleClass().ReplaceAllString(pattern, "?"))
	if alternatives == nil {
		return unknownPattern()
	}
	for _, a := range alternatives {
		if strings.ContainsAny(a, `\[]{}`) || strings.HasSuffix(a, "/") || len(a) > globBytesMax || !s.add(a) {
			return unknownPattern()
		}
	}
	slices.Sort(s.globs)
	s.globs = slices.Compact(s.globs)
	return s
}

// add converts a pattern without braces and classes. It returns false if there are too many results.
func (s *globSet) add(pattern string) bool {
	globs := []string{""}
	for _, element := range strings.SplitAfter(pattern, "/") {
		if element != "**" && element != "**/" && strings.ContainsAny(element, "*?") {
			s.crossesSlash = true
		}
		var longer []string
		for _, g := range globs {
			longer = append(longer, g+stars().ReplaceAllString(element, "*"))
		}
		if element == "**/" { // it also matches no element at all
			longer = append(longer, globs...)
		}
		globs = longer
		if len(s.globs)+len(globs) > alternativesMax {
			return false
		}
	}
	s.globs = append(s.globs, globs...)
	return true
}

// expandBraces returns the alternatives of a pattern, or nil if there are too many.
func expandBraces(pattern string) (all []string) {
	for todo := []string{pattern}; len(todo) > 0; todo = todo[1:] {
		if len(all)+len(todo) > alternativesMax {
			return nil
		}
		p := todo[0]
		at := innerBraces().FindStringIndex(p)
		if at == nil {
			all = append(all, p)
			continue
		}
		for choice := range strings.SplitSeq(p[at[0]+1:at[1]-1], ",") {
			todo = append(todo, p[:at[0]]+choice+p[at[1]:])
		}
	}
	return all
}
