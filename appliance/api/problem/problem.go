package problem

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// A Level is the seriousness of a problem, or of the state as a whole.
type Level string

// These are the levels, the most serious first.
const (
	Critical Level = "critical" // pulls or pushes fail, or data is in danger
	Warning  Level = "warning"  // an administrator must act, but clients are served
	Note     Level = "note"     // worth knowing; the state can still be OK
	OK       Level = "ok"       // only of the state as a whole
)

func (l Level) rank() int { return slices.Index([]Level{Critical, Warning, Note, OK}, l) }

// A Reason names a kind of problem. Programs read it, so a released one never changes.
type Reason string

// A Problem is one thing that is wrong.
type Problem struct {
	Level  Level  `json:"level"`            // critical, warning or note
	Reason Reason `json:"reason"`           // one word for programs; it stays the same in later releases
	Title  string `json:"title"`            // the problem, in one sentence
	Text   string `json:"text"`             // the cause or the remedy
	Object string `json:"object,omitempty"` // the affected object, such as upstream/NAME
	Node   string `json:"node,omitempty"`   // the node with the problem, if it is not the responding one
	Manual string `json:"manual,omitempty"` // the page and the section with the remedy

	// Cause tells apart problems with the same reason.
	Cause Cause `json:"-"`
	// Line is its line in the condition Degraded, or "" if it does not degrade the registry.
	Line string `json:"-"`
	// Affected names all things that the problem lists or counts, so that a chat learns of further ones. A name must not
	// change while the problem lasts.
	Affected []string `json:"-"`
}

// New returns a problem with the properties of its row. text is the cause or the remedy.
func (r Reason) New(text string) Problem {
	row := r.Row()
	p := Problem{Level: row.Level, Reason: r, Title: row.Title, Text: text, Manual: row.Manual()}
	if row.Has(Degrades) {
		p.Line = text
	}
	return p
}

// If returns a list with the problem, or nil if text is "".
func (r Reason) If(text string) []Problem {
	if text == "" {
		return nil
	}
	return []Problem{r.New(text)}
}

// Section returns the most exact section of the manual with the remedy. For a reason that only a newer version knows,
// that is p.Manual.
func (p Problem) Section() string {
	if row := p.Reason.Row(); row.Remedy != "" {
		return row.Section()
	}
	return p.Manual
}

// Lines returns the text as it must be shown. Only a problem with [Steps] has several lines.
func (p Problem) Lines() []string {
	if p.Reason.Row().Has(Steps) {
		return strings.Split(p.Text, "\n")
	}
	return []string{p.Text}
}

// Titled returns the problem with a more exact title than that of its row.
func (p Problem) Titled(title string) Problem {
	p.Title = title
	return p
}

// About returns the problem with the object that it is about.
func (p Problem) About(object string) Problem {
	p.Object = object
	return p
}

// Affecting returns the problem with further names in Affected.
func (p Problem) Affecting(names ...string) Problem {
	p.Affected = slices.Concat(p.Affected, names)
	return p
}

// AffectingNodes is [Problem.Affecting] for nodes. They get the names that they have as an Object.
func (p Problem) AffectingNodes(nodes ...string) Problem {
	for _, node := range nodes {
		p = p.Affecting("node/" + node)
	}
	return p
}

// NamesBefore returns the names with which some lines begin. A name ends at the separator.
func NamesBefore(separator string, lines []string) (names []string) {
	for _, line := range lines {
		name, _, _ := strings.Cut(line, separator)
		names = append(names, name)
	}
	return names
}

// WithLine returns the problem with another line for the condition Degraded. With "", it does not degrade.
func (p Problem) WithLine(line string) Problem {
	p.Line = line
	return p
}

// On returns the problem of another node as this node lists it. It is at most a warning, because this node still works.
func (p Problem) On(node string) Problem {
	p.Node, p.Title, p.Text = node, "Node "+node+": "+p.Title, "node "+node+": "+p.Text
	if p.Level == Critical {
		p.Level = Warning
	}
	return p
}

// Same reports whether two problems have the same reason and object. Their texts and nodes may differ.
func (p Problem) Same(other Problem) bool {
	return p.Reason == other.Reason && p.Object == other.Object
}

// Hides reports whether p makes it unknown if the problems of a topic exist.
func (p Problem) Hides(topic Topic) bool {
	row := p.Reason.Row()
	return row.Has(Unknown) && (row.Topic == topic || row.Topic == General)
}

// Sort puts the most serious problems first, and otherwise keeps their order.
func Sort(all []Problem) {
	slices.SortStableFunc(all, func(a, b Problem) int { return a.Level.rank() - b.Level.rank() })
}

// Limited returns the first problems of each reason, and one that counts the rest and ends with the advice.
func Limited(all []Problem, limit int, advice string) (listed []Problem) {
	counts, omitted := map[Reason]int{}, map[Reason][]string{}
	for _, p := range all {
		counts[p.Reason]++
		if counts[p.Reason] <= limit {
			listed = append(listed, p)
		} else {
			omitted[p.Reason] = append(omitted[p.Reason], p.Object)
		}
	}

	for _, reason := range slices.Sorted(maps.Keys(omitted)) {
		text := fmt.Sprintf("This applies to %d more. %s", len(omitted[reason]), advice)
		listed = append(listed, reason.New(text).Affecting(omitted[reason]...))
	}
	return listed
}

// Serious returns the problems that need an administrator, which are all but the notes.
func Serious(all []Problem) []Problem {
	return slices.DeleteFunc(slices.Clone(all), func(p Problem) bool { return p.Level == Note })
}
