package trigger

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"skerry.dev/skerry/appliance/lazy"
)

// annotationKey is the annotation of a workload that names the tags which its containers follow.
const annotationKey = "image.openshift.io/triggers"

// A tag is a tag of this registry.
type tag struct{ repo, name string }

// An item is an entry in the list of the annotation.
type item struct {
	From struct {
		Kind      string `json:"kind"`
		Name      string `json:"name"`
		Namespace string `json:"namespace"`
	} `json:"from"`
	FieldPath string `json:"fieldPath"`
	Paused    flag   `json:"paused"`
}

// A flag is a bool that may also be written as a string, as consoles and users do.
type flag bool

// UnmarshalJSON implements [json.Unmarshaler].
func (f *flag) UnmarshalJSON(b []byte) error {
	text := strings.Trim(string(b), `"`)
	if text == "null" || text == "" {
		return nil
	}
	is, err := strconv.ParseBool(text)
	if err != nil {
		return fmt.Errorf("paused is %s: use true or false", b)
	}
	*f = flag(is)
	return nil
}

// parse parses an annotation. Unlike OpenShift's controller, it reports what is wrong.
func parse(text string) (items []item, err error) {
	if err := json.Unmarshal([]byte(text), &items); err != nil {
		return nil, fmt.Errorf("not a list of triggers: %w", err)
	}
	return items, nil
}

// follows returns the tag that an item names. namespace is that of the workload, which is the default.
func (i item) follows(namespace string) (tag, error) {
	if i.From.Kind != "ImageStreamTag" {
		return tag{}, fmt.Errorf("from.kind is %q: use ImageStreamTag", i.From.Kind)
	}
	name, version, ok := strings.Cut(i.From.Name, ":")
	if !ok || name == "" || version == "" {
		return tag{}, fmt.Errorf("from.name is %q: use NAME:TAG", i.From.Name)
	}
	if i.From.Namespace != "" {
		namespace = i.From.Namespace
	}
	return tag{namespace + "/" + name, version}, nil
}

// A containerRef identifies a container in the spec of a workload's pods, by its name or else by its index.
type containerRef struct {
	list  string // containers or initContainers
	name  string
	index int
}

// slotPattern matches the end of a field path, after the spec of the pods.
var slotPattern = lazy.Regexp(
	`^(containers|initContainers)\[(?:(\d{1,4})|\?\(\s*@\.name\s*==\s*["']([^"']+)["']\s*\))\]\.image$`)

// slot returns the container that an item names. pod is the path of the pods' spec in the workload.
func (i item) slot(pod string) (containerRef, error) {
	rest, ok := strings.CutPrefix(strings.TrimSpace(i.FieldPath), pod+".")
	m := slotPattern().FindStringSubmatch(rest)
	if !ok || m == nil {
		return containerRef{}, fmt.Errorf(`fieldPath is %q: use %s.containers[?(@.name=="NAME")].image`, i.FieldPath, pod)
	}
	index, _ := strconv.Atoi(m[2]) // m[2] has digits or is empty
	return containerRef{list: m[1], name: m[3], index: index}, nil
}
