package foreign

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"

	"skerry.dev/skerry/appliance/plain"
)

// A Report compares the configuration of another registry with the settings of this one. It has no secret values.
type Report struct {
	Program string
	Same    []Row // keys for which a setting, an object or a command does the same
	Without []Row // keys that have no match, or need none
}

// A Row is the advice for a key, including all keys below it.
type Row struct{ Key, Advice string }

// A rule has the advice for some keys.
type rule struct {
	keys   string // paths in lower case, separated by spaces; * stands for an object store
	advice string // VALUE stands for the value; a leading "-" means that nothing matches
}

// ifOff separates the advice for a key from that for the value false, where false is not the behaviour of Skerry.
const ifOff = "\n"

// Read returns the report for a configuration of Distribution or zot. It returns nil for any other text.
func Read(text []byte) *Report {
	var tree map[string]any
	if plain.CheckYAML(text) != nil || yaml.Unmarshal(text, &tree) != nil {
		return nil
	}
	has := func(path ...string) bool { return find(tree, path...) != nil }
	nested := false
	for _, key := range []string{"storage", "http"} {
		_, is := find(tree, key).(map[string]any)
		nested = nested || is
	}
	r := new(Report)
	switch {
	case !nested: // skerry.yaml is flat
		return nil
	case has("distSpecVersion"), has("storage", "rootDirectory"), has("http", "port"):
		r.Program = "zot"
		r.add("", joinAddress(tree), append(zot(), drivers("storage.storagedriver")...))
	case has("version"), has("http", "addr"), has("storage", "filesystem"):
		r.Program = "Distribution"
		r.add("", tree, append(distribution(), drivers("storage.*")...))
	default:
		return nil
	}
	return r
}

// find returns the value at a path, or nil. It ignores the letter case, as zot does.
func find(value any, path ...string) any {
	for _, name := range path {
		fields, _ := value.(map[string]any)
		value = nil
		for key, inner := range fields {
			if strings.EqualFold(key, name) {
				value = inner
			}
		}
	}
	return value
}

// joinAddress puts the address of zot before its port, because one setting has both here.
func joinAddress(tree map[string]any) map[string]any {
	if http, is := find(tree, "http").(map[string]any); is && http["port"] != nil {
		host, _ := http["address"].(string)
		http["port"] = net.JoinHostPort(strings.Trim(host, "[]"), fmt.Sprint(http["port"]))
		delete(http, "address")
	}
	return tree
}

// add adds a row for each key in fields. A key that has rules for the keys below it gets a row for each of those.
func (r *Report) add(prefix string, fields map[string]any, rules []rule) {
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		path := prefix + name
		advice, below := match(rules, path)
		inner, nested := fields[name].(map[string]any)
		if advice != "" || !below || !nested {
			r.row(path, cmp.Or(advice, "-no match"), fields[name])
		}
		if below {
			r.add(path+".", inner, rules)
		}
	}
}

func (r *Report) row(path, advice string, value any) {
	advice, otherwise, differs := strings.Cut(advice, ifOff)
	off := value == false || find(value, "enabled") == false || find(value, "enable") == false ||
		find(value, "disabled") == true
	switch {
	case off && differs:
		advice = otherwise
	case off && !strings.Contains(advice, "VALUE"):
		advice = "-it is turned off in the file"
	}
	word, _ := yaml.Marshal(value) // it came from YAML
	if _, nested := value.(map[string]any); nested {
		word = []byte("…")
	}
	if list, is := value.([]any); is && len(list) > 0 {
		word, _ = yaml.Marshal(list[0])
	}
	advice = strings.ReplaceAll(advice, "VALUE", plain.Line(strings.TrimSpace(string(word))))
	if reason, without := strings.CutPrefix(advice, "-"); without {
		r.Without = append(r.Without, Row{plain.Line(path), reason})
	} else {
		r.Same = append(r.Same, Row{plain.Line(path), advice})
	}
}

// match returns the advice of the first rule for path, and reports whether there are rules for keys below path.
func match(rules []rule, path string) (advice string, below bool) {
	names := strings.Split(strings.ToLower(path), ".")
	same := func(pattern, name string) bool {
		return pattern == name || pattern == "*" && slices.Contains([]string{"s3", "gcs", "azure"}, name)
	}
	for _, r := range rules {
		for key := range strings.FieldsSeq(r.keys) {
			pattern := strings.Split(key, ".")
			switch {
			case len(pattern) < len(names) || !slices.EqualFunc(pattern[:len(names)], names, same):
			case len(pattern) > len(names):
				below = true
			case advice == "":
				advice = r.advice
			}
		}
	}
	return advice, below
}

// String returns the report as lines for a terminal.
func (r *Report) String() string {
	width := 0
	for _, row := range slices.Concat(r.Same, r.Without) {
		width = max(width, min(len(row.Key), 40))
	}
	var b strings.Builder
	fmt.Fprintf(&b, "this is a configuration of %s, which Skerry does not read; write a skerry.yaml", r.Program)
	section := func(title string, rows []Row) {
		if len(rows) > 0 {
			b.WriteString("\n\n" + title)
		}
		for _, row := range rows {
			fmt.Fprintf(&b, "\n  %-*s  %s", width, row.Key, row.Advice)
		}
	}
	section("These settings and commands do the same here:", r.Same)
	section("These keys have no match here, or need none:", r.Without)
	return b.String()
}
