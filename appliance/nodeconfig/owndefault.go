package nodeconfig

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/BurntSushi/toml"
)

// withOwnDefault adds the administrator's _default/hosts.toml, if there is one, behind the endpoints of a hosts.toml.
// An optional file stands in for this package's default, so it gets the certificates in that directory.
func (m Machine) withOwnDefault(ours File, file string) ([]byte, error) {
	if ours.Optional {
		fields := m.certificateFields(path.Dir(file), "../_default")
		return slices.Concat([]byte(Mark+fields), ours.Content[len(Mark):]), nil
	}

	own, err := read(filepath.Join("/", m.Root, file))
	if err != nil || bytes.HasPrefix(own, []byte(Mark)) {
		return ours.Content, err
	}
	return withDefault(ours.Content, own)
}

// withDefault adds the settings of a default to a hosts.toml. With an error, it returns ours unchanged.
func withDefault(ours, own []byte) ([]byte, error) {
	var top map[string]any
	parsed, err := toml.Decode(string(own), &top)
	if err != nil {
		return ours, err
	}
	hosts, _ := top["host"].(map[string]any)
	server, _ := top["server"].(string)
	delete(top, "host")
	delete(top, "server")

	tables := string(ours[len(Mark):])
	add := func(host, fields string) {
		if !mentions([]byte(tables), host) {
			tables += fmt.Sprintf("\n[host.%q]\n%s", host, fields)
		}
	}
	for _, key := range parsed.Keys() { // in the order in which containerd tries them
		if len(key) < 2 || key[0] != "host" {
			continue
		}
		settings, _ := hosts[key[1]].(map[string]any)
		fields, err := copiedFields(settings)
		if err != nil {
			return ours, err
		}
		add(key[1], fields)
	}

	head, err := copiedFields(top)
	if err != nil {
		return ours, err
	}
	if server != "" { // as a host, so that the upstream remains the last source
		add(server, head)
		head = ""
	}
	return []byte(Mark + head + tables), nil
}

// copiedFields returns the lines for one host of the default, for a file in a directory beside it.
func copiedFields(settings map[string]any) (string, error) {
	var b strings.Builder
	for _, key := range slices.Sorted(maps.Keys(settings)) {
		value := settings[key]
		if _, isTable := value.(map[string]any); isTable {
			return "", fmt.Errorf("its table %s may have secrets, and is not copied", key)
		}
		if key == "ca" || key == "client" {
			value = inDefaultDir(value)
		}
		text, err := json.Marshal(value) // TOML has the same form for strings, lists and booleans
		if err != nil {
			return "", err
		}
		fmt.Fprintf(&b, "%s = %s\n", toml.Key{key}, text)
	}
	return b.String(), nil
}

// inDefaultDir makes a relative path, or those in a list, lead to the directory _default.
func inDefaultDir(value any) any {
	if list, is := value.([]any); is {
		moved := make([]any, len(list))
		for i, item := range list {
			moved[i] = inDefaultDir(item)
		}
		return moved
	}
	if file, is := value.(string); is && file != "" && !path.IsAbs(file) {
		return "../_default/" + file
	}
	return value
}
