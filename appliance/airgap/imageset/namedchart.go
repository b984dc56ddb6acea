package imageset

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"path"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"

	"skerry.dev/skerry/appliance/airgap/imageset/chart"
	"skerry.dev/skerry/appliance/lazy"
	"skerry.dev/skerry/appliance/plain"
)

// A namedChart is a chart that a file names outside of mirror.helm. It is taken like an entry of mirror.helm, unless
// it has an obstacle (ADR 139).
type namedChart struct {
	chartSpec
	by       string   // for messages: the object or the file that names the chart
	url      string   // of the repository; may have credentials
	obstacle string   // why the chart cannot be taken
	unread   []string // the fields with values that are not used for rendering
	artifact bool     // it is an OCI artifact with unknown content, and Name is its repository

	source  string // KIND/NAME of its source in Flux; "" for other tools
	release int    // the charts of one Flux release in several sources share this number; 0 for other tools
	spare   bool   // the source is probably that of another cluster, so its chart does not excuse other sources
}

// Obstacles that several formats share.
const (
	notInRepository = "it is not in a chart repository"
	inChart         = "another chart names it"
	hasVariable     = "its name, version or repository has a variable"
)

// variable matches the variables of templates, Flux, k3s and Zarf.
var variable = lazy.Regexp(`\{\{|[$%][{(]|###`)

// chartAt returns a chart of a repository. name may be a complete oci:// address, and then url is ignored. If name is
// empty, url must be such an address. version is a value of YAML.
func chartAt(url, name string, version any) namedChart {
	if strings.HasPrefix(name, "oci://") {
		url, name = name, ""
	}
	c := namedChart{url: url, Name: name}
	if version != nil {
		c.Version = fmt.Sprint(version)
	}
	if name == "" && strings.HasPrefix(url, "oci://") {
		c.splitAddress()
	}
	scheme, _, _ := strings.Cut(c.url, "://")
	number, _ := version.(float64)
	switch {
	case variable().MatchString(url + name + c.Version):
		c.obstacle = hasVariable
	case !slices.Contains([]string{"https", "http", "oci"}, scheme), c.Name == "", strings.ContainsAny(c.Name, ":?@"):
		c.obstacle = notInRepository
	case number != math.Trunc(number):
		c.obstacle = "its version needs quotes, because YAML reads 1.10 as 1.1"
	}
	return c
}

// splitAddress moves the end of oci://HOST/PATH/NAME:TAG@DIGEST into the name and the version.
func (c *namedChart) splitAddress() {
	c.url, c.Name = path.Split(strings.TrimSuffix(c.url, "/"))
	name, pin, pinned := strings.Cut(c.Name, "@")
	name, tag, _ := strings.Cut(name, ":")
	c.Name, c.Version = name, cmp.Or(tag, c.Version)
	if pinned {
		c.Version += "@" + pin
	}
}

// leftChart returns a chart that cannot be taken.
func leftChart(name, obstacle string) namedChart {
	return namedChart{Name: name, obstacle: obstacle}
}

// addValues adds the values in a field of a mapping, as a mapping or as YAML. They override the earlier values.
func (c *namedChart) addValues(mapping any, key string) {
	if value := dig(mapping, key); value != nil && !c.merge(value) {
		c.unread = append(c.unread, key)
	}
}

// merge adds a copy of some values, and reports whether they are a mapping.
func (c *namedChart) merge(value any) bool {
	text, isText := value.(string)
	if !isText {
		encoded, _ := json.Marshal(value) // it was decoded from JSON
		text = string(encoded)
	}
	var more map[string]any
	if plain.CheckYAML([]byte(text)) != nil || yaml.Unmarshal([]byte(text), &more) != nil {
		return false
	}
	c.Values = chart.Merge(c.Values, more)
	return true
}

// addSettings adds the values in a field that stands for helm --set: a mapping, or a list of names with values.
func (c *namedChart) addSettings(mapping any, key string) {
	settings := items(mapping, key)
	pairs, _ := dig(mapping, key).(map[string]any)
	for _, name := range slices.Sorted(maps.Keys(pairs)) {
		settings = append(settings, map[string]any{"name": name, "value": pairs[name]})
	}
	for _, s := range settings {
		if c.Values == nil {
			c.Values = map[string]any{}
		}
		value := dig(s, "value")
		if value == nil || chart.Set(c.Values, field(s, "name"), fmt.Sprint(value), dig(s, "forceString") == true) != nil {
			c.unread = append(c.unread, key)
		}
	}
}

// String returns the chart and its place. A name may be a URL, so only its last element is shown.
func (c namedChart) String() string {
	name, _, _ := strings.Cut(c.Name, "?")
	name = path.Base(cmp.Or(name[strings.LastIndexByte(name, '@')+1:], "without a name"))
	return fmt.Sprintf("%s: the chart %.200s", c.by, name)
}

// entry returns the chart as an entry of mirror.helm.repositories.
func (c namedChart) entry() chartRepository {
	return chartRepository{Name: c.Name, URL: c.url, Charts: []chartSpec{c.chartSpec}}
}

// leftCharts returns a message for each chart that was named, but has an obstacle.
func (s *Set) leftCharts() (all []string) {
	for _, c := range s.left {
		if c.obstacle == inChart && slices.Contains(s.rendered, c.Name) {
			continue
		}
		if c.artifact {
			all = append(all, fmt.Sprintf("%s: the artifact %.300s and the images in its manifests; name the artifact in "+
				"a list of images, and give its manifests instead of this object", c.by, c.Name))
			continue
		}
		all = append(all, fmt.Sprintf("%s and its images, because %s; name the chart in mirror.helm of an "+
			"ImageSetConfiguration", c, c.obstacle))
	}
	return slices.Compact(all)
}

// dig returns the value at a path of keys, or nil.
func dig(value any, keys ...string) any {
	for _, key := range keys {
		mapping, _ := value.(map[string]any)
		value = mapping[key]
	}
	return value
}

// items returns the list at a path of keys, or nil.
func items(value any, keys ...string) []any {
	list, _ := dig(value, keys...).([]any)
	return list
}
