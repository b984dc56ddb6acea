package setting

import (
	"fmt"
	"slices"
	"strings"
)

// Sources holds the inputs of [Table.Resolve]. All fields are optional.
type Sources struct {
	Name    string // the name of the file, for messages
	Content []byte // the content of the file; nil if there is no file
	Environ []string
	// Others lists the variables that begin with SKERRY_ and are valid, but are not settings.
	Others []string
	// Flags returns the words of the flag for a key, and whether the flag was given.
	Flags func(key string) (words []string, given bool)
}

// Resolved holds the results of [Table.Resolve] other than the values.
type Resolved struct {
	Origins map[string]Origin // has an entry for every key
	// Warnings names the unknown variables that begin with SKERRY_. They are probably typos, but they are not errors,
	// because they may be meant for another program. It also names the limits that are empty in the file.
	Warnings []string
	// Doubts has the values that were set letter by letter, although their author probably meant something else. The
	// caller must refuse them or warn about them.
	Doubts Mistakes
}

// resolver holds the state of one call of Resolve.
type resolver struct {
	origins  map[string]Origin
	doubts   map[string]*Mistake // about the value that is set; nil if there is none
	empty    map[string]string   // the warning for each limit that is empty in the file
	mistakes Mistakes
}

func (r *resolver) addMistake(at Origin, key, text string) {
	r.mistakes = append(r.mistakes, Mistake{Origin: at, Key: key, Text: text})
}

// Resolve sets each setting from the first of these sources that has a value: flag, variable, file, default. The error
// is of type [Mistakes], and also lists the mistakes in overridden sources. Valid values are set even if Resolve
// returns an error.
func (t Table) Resolve(src Sources) (Resolved, error) {
	r := &resolver{origins: map[string]Origin{}, doubts: map[string]*Mistake{}, empty: map[string]string{}}
	for _, s := range t {
		r.origins[s.Key] = Origin{Where: "default"}
	}
	if src.Content != nil {
		fileParser{table: t, name: src.Name, seen: map[string]int{}, resolver: r}.read(src.Content)
	}
	given := variables(src.Environ)
	for _, s := range t {
		if text := given[s.Variable()]; text != "" {
			r.set(s, Origin{Variable, s.Variable()}, s.split(text))
		}
		if src.Flags == nil {
			continue
		}
		if words, ok := src.Flags(s.Key); ok {
			r.set(s, Origin{Flag, s.Flag()}, words)
		}
	}
	resolved := Resolved{Origins: r.origins, Warnings: t.unknownVariables(given, src.Others)}
	for _, s := range t {
		if doubt := r.doubts[s.Key]; doubt != nil {
			resolved.Doubts = append(resolved.Doubts, *doubt)
		}
		if warning := r.empty[s.Key]; warning != "" && r.origins[s.Key].Source == File {
			resolved.Warnings = append(resolved.Warnings, warning)
		}
	}
	if len(r.mistakes) > 0 {
		return resolved, r.mistakes
	}
	return resolved, nil
}

func (r *resolver) set(s Setting, at Origin, words []string) {
	var doubt *Mistake
	for _, word := range words {
		if t := s.suspectCharacter(word); t != nil && doubt == nil {
			doubt = &Mistake{Origin: at, Key: s.Key, Text: t.Error()}
		}
	}
	switch err := s.Value.Set(words); {
	case err == nil:
		r.origins[s.Key], r.doubts[s.Key] = at, doubt
	case doubt != nil:
		r.mistakes = append(r.mistakes, *doubt)
	default:
		r.addMistake(at, s.Key, err.Error())
	}
}

// split splits the text of a variable into words. Only lists are split, at commas.
func (s Setting) split(text string) []string {
	if s.Value.Shape() != Many {
		return []string{text}
	}
	words := strings.Split(text, ",")
	for i, w := range words {
		words[i] = strings.TrimSpace(w)
	}
	return words
}

// variables returns the variables that begin with SKERRY_. An empty variable counts as not set, because container tools
// pass unset variables as empty ones.
func variables(environ []string) map[string]string {
	given := map[string]string{}
	for _, e := range environ {
		if name, text, _ := strings.Cut(e, "="); strings.HasPrefix(name, prefix) && text != "" {
			given[name] = text
		}
	}
	return given
}

// unknownVariables returns a warning for each unknown variable. It ignores the variables that Kubernetes sets for a
// Service named skerry.
func (t Table) unknownVariables(given map[string]string, others []string) []string {
	names := slices.Clone(others)
	for _, s := range t {
		names = append(names, s.Variable())
	}
	var warnings []string
	for name := range given {
		service := strings.HasPrefix(name, prefix+"SERVICE_") || name == prefix+"PORT" ||
			strings.HasPrefix(name, prefix+"PORT_")
		if !service && !slices.Contains(names, name) {
			warnings = append(warnings, unknown("variable", name, names))
		}
	}
	slices.Sort(warnings)
	return warnings
}

// Conflict returns the mistake for settings whose values contradict each other. Its origin is the position of the first
// key that was set explicitly. Its text names the other keys with their positions.
func (r Resolved) Conflict(keys []string, text string) Mistake {
	first := keys[0]
	for _, k := range keys {
		if r.Origins[first].Source == Default && r.Origins[k].Source != Default {
			first = k
		}
	}
	var others []string
	for _, k := range keys {
		if k != first {
			others = append(others, fmt.Sprintf("%s: %s", k, r.Origins[k].Where))
		}
	}
	if len(others) > 0 {
		text += " (" + strings.Join(others, ", ") + ")"
	}
	if at := r.Origins[first]; at.Source == File {
		text = first + ": " + text
	}
	return Mistake{Origin: r.Origins[first], Key: first, Text: text}
}

func (t Table) keys() []string {
	keys := make([]string, len(t))
	for i, s := range t {
		keys[i] = s.Key
	}
	return keys
}
