package console

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	yamlv3 "go.yaml.in/yaml/v3"

	"skerry.dev/skerry/kube/resource"
)

func siteKind() objectKind {
	return objectKind{
		kind: resource.SiteKind, key: sitesKey, title: "Sites", one: "a site", forms: sitesRoot + "-/",
		help: "The site gets a change at its next contact. If it loses images by the change, you are asked first.",
		more: "time windows and the time zone",
		gone: "The site keeps its images. Its credentials and its join token stop working.",
		fields: []objectField{
			objectName("For example ship-7"),
			{name: "labels", label: "Labels", path: "metadata labels", is: labelsValue, hint: labelsHint},
			{name: "platforms", label: "Platforms", path: "spec platforms", is: listValue, hint: platformsHint},
			{name: "every", label: "Poll every", path: "spec every", hint: "For example 1h. If empty, 5m."},
			{name: "monthly", label: "Monthly budget", path: "spec link monthlyBytes", hint: "For example 50Gi"},
			{name: "rate", label: "Bytes per second", path: "spec link bytesPerSecond", hint: "For example 2M"},
			{
				name: "managed", path: "spec managed", is: flagValue,
				label: "Managed: adopt preloaded tags, and remove the images of former rollouts",
			},
		},
	}
}

const (
	labelsHint    = "Rollouts select sites by label, for example kind=ship, canary=true"
	platformsHint = "For example linux/arm64. Leave it empty for all platforms."
)

func rolloutKind() objectKind {
	const entry = "spec images [0] "
	return objectKind{
		kind: resource.RolloutKind, key: sitesKey, title: "Sites", one: "a rollout", forms: rolloutsRoot + "-/",
		item: "Repository",
		help: "The selected sites get these images, and delete those that the rollout no longer selects. " +
			"A pinned rollout keeps its images until you unpin it. To remove a repository, empty its fields.",
		more: "time windows, and how many sites download at once",
		gone: "Its sites get no more images from it.",
		fields: []objectField{
			objectName("For example base"),
			{
				name: "sites", label: "Sites", path: "spec sites", is: selectorValue,
				hint: "Labels, for example kind=ship, !canary. If empty, all sites.",
			},
			{name: "repository", label: "Repository", path: entry + "repository", hint: "For example team/app, or team/*"},
			{name: "tags", label: "Tags", path: entry + "tags", is: listValue, hint: "For example v1.*. If empty, all tags."},
			{name: "regex", label: "Regular expression", path: entry + "tagRegex", hint: `For tags, for example build-\d+`},
			{name: "semver", label: "Versions", path: entry + "semver", hint: "For example >=2.0.0"},
			{name: "newest", label: "Only the newest", path: entry + "newest", is: numberValue, hint: "For example 2"},
			{name: "order", label: "The newest are", path: entry + "order", choices: []selectOption{
				{Name: "the highest, if all tags are versions"},
				{Value: resource.OrderVersion, Name: "the highest versions"},
				{Value: resource.OrderPushed, Name: "the last pushed"},
			}},
		},
	}
}

// labelText returns labels in the form of a selector.
func labelText(labels map[string]string) string {
	var all []string
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		all = append(all, key+"="+labels[key])
	}
	return strings.Join(all, ", ")
}

func parseLabels(text string) (map[string]string, error) {
	labels := map[string]string{}
	for _, label := range words(text) {
		key, value, ok := strings.Cut(label, "=")
		if !ok {
			return nil, fmt.Errorf("label %q: expected KEY=VALUE, for example kind=ship", label)
		}
		labels[key] = value
	}
	return labels, nil
}

// parseSelector returns the value of spec.sites for a selector.
func parseSelector(text string) (value any, err error) {
	selector, _, err := resource.ParseSelector(text)
	if err != nil {
		return nil, err
	}
	doc, err := json.Marshal(selector) // only JSON knows the names of its fields
	err = errors.Join(err, json.Unmarshal(doc, &value))
	return value, err
}

// labelsOrSelector returns the text of a field. It is "" for a value with another structure, which no stored object
// has.
func labelsOrSelector(n *yamlv3.Node, is valueType) string {
	if is == labelsValue {
		var labels map[string]string
		_ = n.Decode(&labels)
		return labelText(labels)
	}
	var value any
	_ = n.Decode(&value)
	doc, _ := json.Marshal(value)
	return resource.SelectorText(doc)
}
