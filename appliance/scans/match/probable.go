package match

import (
	"context"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/scans/inventory"
	"skerry.dev/skerry/appliance/scans/scan"
)

// A groupMatch says how well a group in the database fits a jar without pom.properties (ADR 141).
type groupMatch int

const (
	contradicted groupMatch = iota // the group is for another kind of jar, such as plug-ins of Jenkins
	unlikely                       // the jar declares another group, or has the classes of another project
	possible
	supported // the jar has the name of the group's project
)

// matchProbable matches a jar under the names in the database that fit it best.
func (m *Matcher) matchProbable(ctx context.Context, it packageKey) (r libraryResult, err error) {
	names, best := m.bestNames(it)
	if best < possible && it.Clues.Unsure {
		r.doubt = inventory.UnidentifiedJar
	}
	found, err := it.detectAs(ctx, names)
	if err != nil || len(found) == 0 {
		return r, err
	}
	var affected []string
	for i := range found {
		affected = append(affected, found[i].PkgName)
	}
	slices.Sort(affected)
	assumed := clip(strings.Join(slices.Compact(affected), scan.AssumedSeparator))
	if best == unlikely {
		return libraryResult{doubt: "has the name of " + assumed + ", but seems to be another project"}, nil
	}
	return libraryResult{findings: m.findingsOf(found), assumed: assumed}, nil
}

// bestNames returns the names in the database with the best fit, as group:artifact. An alias counts only if no earlier
// name of the jar is possible.
func (m *Matcher) bestNames(it packageKey) (names []string, best groupMatch) {
	for _, name := range append([]string{it.Name}, strings.Fields(it.Clues.Aliases)...) {
		for _, full := range m.spellings[spelling("maven", name)] {
			f := groupMatchOf(full, it.Clues)
			if scan.Fold(full) == scan.Fold(name) { // the name has the group
				f = supported
			}
			if f > best {
				names, best = nil, f
			}
			if f == best && f > contradicted && !slices.Contains(names, full) {
				names = append(names, full)
			}
		}
		if best >= possible {
			break
		}
	}
	return names, best
}

// groupMatchOf compares group:artifact with the clues of a jar. Many groups differ from their Java packages, such as
// org.xerial from org.sqlite, so a group needs no proof.
func groupMatchOf(name string, clues inventory.Clues) groupMatch {
	group, artifact, _ := strings.Cut(strings.ToLower(name), ":")
	declared := strings.ToLower(clues.Group)
	ours, theirs := words(clues.Origins+" "+declared), words(group)
	switch {
	case group == declared, ofJenkins(theirs) && ofJenkins(ours):
		return supported
	case ofJenkins(theirs): // many of its plug-ins have the name of a library
		return contradicted
	case related(projectWords(ours), projectWords(theirs)):
		return supported
	case len(ours) == 0:
		return possible
	case slices.Contains(theirs, "webjars") || slices.Contains(theirs, "plugins"):
		return contradicted
	case declared != "" && !strings.HasPrefix(group, declared+"."):
		return unlikely
	case related(owners(clues.Origins+" "+declared), append(theirs, words(artifact)...)):
		return possible
	}
	return unlikely
}

// words splits names, and omits the words that any project can have.
func words(names string) []string {
	all := strings.FieldsFunc(scan.Fold(names), func(r rune) bool { return r == '-' || r == ' ' })
	return slices.DeleteFunc(all, func(word string) bool {
		switch word {
		case "org", "com", "net", "edu", "dev", "info", "github", "gitlab", "bitbucket", "sourceforge", "googlecode", "java",
			"javax", "api", "core", "common", "client", "server", "util", "utils", "tools", "web", "main", "lib", "impl":
			return true
		}
		return len(word) <= 2 && !strings.ContainsAny(word, "0123456789") // a country, unlike h2
	})
}

// projectWords omits the organizations that have many projects.
func projectWords(all []string) []string {
	return slices.DeleteFunc(slices.Clone(all), func(word string) bool {
		return slices.Contains([]string{"apache", "eclipse", "google", "codehaus", "plugin", "plugins"}, word)
	})
}

// owners returns the first word of each Java package, such as sqlite for org.sqlite.jdbc.
func owners(origins string) (first []string) {
	for origin := range strings.FieldsSeq(origins) {
		if all := words(origin); len(all) > 0 {
			first = append(first, all[0])
		}
	}
	return first
}

func ofJenkins(all []string) bool { return related(all, []string{"jenkins", "hudson"}) }

// related reports whether two lists share a word. A word also stands for longer ones, as reactor for projectreactor.
func related(a, b []string) bool {
	within := func(short, long string) bool {
		return len(short) >= 4 && (strings.HasPrefix(long, short) || strings.HasSuffix(long, short))
	}
	return slices.ContainsFunc(a, func(x string) bool {
		return slices.ContainsFunc(b, func(y string) bool { return x == y || within(x, y) || within(y, x) })
	})
}
