package setting

import (
	"strings"
)

// A Setting describes one configuration option of a node.
type Setting struct {
	// Key is the name in the file, in kebab-case. The names of the flag and the variable are derived from it.
	Key string
	// Value points to the variable that holds the setting. The content of the variable before Resolve is the default.
	Value Value
	// Meaning is the help text, a phrase with the placeholder for the value in backquotes.
	Meaning string
	// Default describes the default in words, if the node determines it only at startup.
	Default string
	// IfEmpty is the effect of an empty list, if the setting is a limit. Such a list in the file gets a warning.
	IfEmpty string
	// Live is true if a reload applies a change. Otherwise a change needs a restart.
	Live bool
	// Rare hides the setting from the help text. The manual still lists it.
	Rare bool
	// Secret keeps the value out of all output and logs.
	Secret bool
}

// Variable returns the name of the setting's environment variable.
func (s Setting) Variable() string {
	return prefix + strings.ToUpper(strings.ReplaceAll(s.Key, "-", "_"))
}

// Flag returns the name of the setting's flag, with the leading dashes.
func (s Setting) Flag() string { return "--" + s.Key }

// Shown returns the value for display. It masks a secret, and returns Default if the value is empty or 0.
func (s Setting) Shown() string {
	text := strings.Join(s.Value.Texts(), ", ")
	switch {
	case s.Secret && text != "":
		return "(secret)"
	case text == "" || text == "0":
		return s.Default
	}
	return text
}

const prefix = "SKERRY_"

// A Table lists all settings, in the order of the documentation. Keys must be unique. The values point to variables of
// the table's owner. A Table is not safe for concurrent use while Resolve or Adopt runs.
type Table []Setting

// Find returns the setting with the given key, and whether it exists.
func (t Table) Find(key string) (Setting, bool) {
	for _, s := range t {
		if s.Key == key {
			return s, true
		}
	}
	return Setting{}, false
}

// A Change is a setting whose value differs between two tables.
type Change struct {
	Setting         // from the newer table
	From, To string // as [Setting.Shown] returns them
}

// Adopt compares t with the table of the running node, and returns all differences. Both tables must have the same
// settings in the same order. Adopt resets each setting of t that is not Live to its running value, so that t holds the
// values that are in force after the reload.
func (t Table) Adopt(running Table) []Change {
	var changes []Change
	for i, s := range t {
		old := running[i].Value.Texts()
		if strings.Join(old, "\x00") == strings.Join(s.Value.Texts(), "\x00") {
			continue
		}
		changes = append(changes, Change{Setting: s, From: running[i].Shown(), To: s.Shown()})
		if !s.Live {
			s.Value.restore(old)
		}
	}
	return changes
}
