package inventory_test

import (
	"fmt"
	"iter"
	"maps"
	mathrand "math/rand/v2"
	"path"
	"slices"
	"strings"
)

const (
	packageFile = "package.json"
	unreadable  = "unreadable"
)

// entries yields the entries of one layer of a stack. A value starts with the sign of its kind.
func entries(text string) iter.Seq2[string, string] {
	return func(yield func(name, value string) bool) {
		for entry := range strings.FieldsSeq(strings.ReplaceAll(text, "P", packageFile)) {
			if at := strings.IndexAny(entry, "=:>#"); !yield(entry[:at], entry[at:]) {
				return
			}
		}
	}
}

// A model is a file system as a flat map from paths to the values of entries. It leaves out directories.
type model map[string]string

// unpack applies each layer in two steps: first it removes what the layer hides, and then it adds the layer's files.
func unpack(stack string) model {
	m := model{}
	for text := range strings.SplitSeq(stack, "|") {
		added := model{}
		for name, value := range entries(text) {
			for dir := name; dir != "."; dir = path.Dir(dir) {
				delete(m, dir)
			}
			switch {
			case strings.Contains(name, ".wh."):
				name = strings.NewReplacer("/.wh..wh..opq", "", ".wh.", "").Replace(name)
			case value == ":":
				continue
			case value[0] == '#':
				added[name] = added[value[1:]]
			default:
				added[name] = value
			}
			maps.DeleteFunc(m, func(lower, _ string) bool { return within(name, lower) })
		}
		maps.Copy(m, added)
	}
	return m
}

func within(dir, name string) bool { return strings.HasPrefix(name+"/", dir+"/") }

// resolve replaces the symbolic links in a path. After a loop, the result still has a link.
func (m model) resolve(name string) string {
	for range 40 {
		for link, value := range m {
			if target, is := strings.CutPrefix(value, ">"); is && within(link, name) {
				if !path.IsAbs(target) {
					target = path.Join("/", path.Dir(link), target)
				}
				name = target[1:] + name[len(link):]
			}
		}
	}
	return name
}

func (m model) read(name string) string {
	if content, is := strings.CutPrefix(m[m.resolve(name)], "="); is {
		return content
	}
	return unreadable
}

// files returns the content of the files and links below dir.
func (m model) files(dir string) map[string]string {
	found := map[string]string{}
	for name := range m {
		if rest, is := strings.CutPrefix(name, m.resolve(dir)+"/"); is || dir == "" {
			found[path.Join(dir, rest)] = m.read(name)
		}
	}
	return found
}

// packages returns what a scan finds. A scan lists a package where it is stored, and not at symbolic links to it.
func (m model) packages() map[string]string {
	found := map[string]string{}
	for name, value := range m {
		if path.Base(name) == packageFile && value[0] == '=' {
			found[name] = value[1:]
		}
	}
	return found
}

func randomStack(random *mathrand.Rand) string {
	layers := make([]string, 2+random.IntN(3))
	for i := range layers {
		layers[i] = randomLayer(random)
	}
	return strings.Join(layers, " | ")
}

func randomPath(random *mathrand.Rand) string {
	paths := strings.Fields("a b P a/b a/P a/P b/P b/b ab/P a/b/P a/b/P b/b/P a/P/P a/P/c a/b/c")
	return paths[random.IntN(len(paths))]
}

// randomLayer returns a valid layer, in which no entry replaces another.
func randomLayer(random *mathrand.Rand) string {
	var all, leaves, dirs, targets []string
	for range 1 + random.IntN(7) {
		name := randomPath(random)
		if slices.ContainsFunc(leaves, func(leaf string) bool { return within(leaf, name) }) {
			continue
		}
		isDir := slices.ContainsFunc(dirs, func(dir string) bool { return within(name, dir) })
		dirs = append(dirs, name)
		switch kind := random.IntN(10); {
		case kind == 0:
			all = append(all, path.Join(path.Dir(name), ".wh."+path.Base(name))+"=")
			continue
		case kind == 1:
			all = append(all, name+"/.wh..wh..opq=")
			continue
		case kind == 2 || isDir:
			all = append(all, name+":")
			continue
		case kind < 5 && len(targets) > 0:
			all = append(all, name+"#"+targets[random.IntN(len(targets))])
		case kind > 7:
			all = append(all, name+">/"+randomPath(random))
			targets = append(targets, name)
		default:
			all = append(all, fmt.Sprint(name, "=", random.IntN(1000)))
			targets = append(targets, name)
		}
		leaves = append(leaves, name)
	}
	return strings.Join(all, " ")
}
