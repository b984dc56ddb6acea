package nodeconfig

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/BurntSushi/toml"
)

const containerdFile = "/etc/containerd/config.toml"

// criPlugin has config_path in version 2 of the format.
const criPlugin = "io.containerd.grpc.v1.cri"

// A containerdConfig is a configuration file of containerd, or the output of containerd config dump.
type containerdConfig struct {
	Version  int            `toml:"version"` // of the format; 0 if the file declares none
	Imports  []string       `toml:"imports"`
	Plugins  map[string]any `toml:"plugins"`
	Disabled []string       `toml:"disabled_plugins"`

	keys []toml.Key // in the order of the file
}

func parseContainerdConfig(text string) (containerdConfig, error) {
	var conf containerdConfig
	parsed, err := toml.Decode(text, &conf)
	conf.keys = parsed.Keys()
	return conf, err
}

// configPath returns the first plugin that has registry.config_path, and that value. plugin is "" if there is none.
func (c containerdConfig) configPath() (plugin, path string) {
	for _, name := range slices.Sorted(maps.Keys(c.Plugins)) {
		settings, _ := c.Plugins[name].(map[string]any)
		registry, _ := settings["registry"].(map[string]any)
		if path, ok := registry["config_path"].(string); ok {
			return name, path
		}
	}
	return "", ""
}

// legacyTables returns the tables that containerd refuses together with config_path. These are
// plugins.PLUGIN.registry.mirrors.HOST and plugins.PLUGIN.registry.configs.HOST.tls.
func (c containerdConfig) legacyTables() (tables []toml.Key) {
	for _, key := range c.keys {
		if len(key) < 5 || key[0] != "plugins" || key[2] != "registry" {
			continue
		}
		switch {
		case key[3] == "mirrors":
			key = key[:5]
		case key[3] == "configs" && len(key) > 5 && key[5] == "tls":
			key = key[:6]
		default:
			continue
		}
		if !slices.ContainsFunc(tables, func(table toml.Key) bool { return slices.Equal(table, key) }) {
			tables = append(tables, key)
		}
	}
	return tables
}

// configuresCRI reports whether there are settings for a CRI plugin.
func (c containerdConfig) configuresCRI() bool {
	for name := range c.Plugins {
		if slices.Contains(strings.Split(name, "."), "cri") {
			return true
		}
	}
	return false
}

// registryFile returns the file that determines the registry section. An imported file that configures the CRI plugin
// has precedence. In some releases of containerd, it replaces all settings of the plugin from other files.
func (c containerdConfig) registryFile(read func(file string) string) string {
	file := containerdFile
	for _, pattern := range c.Imports {
		if !filepath.IsAbs(pattern) {
			pattern = filepath.Join(filepath.Dir(containerdFile), pattern)
		}
		matches, _ := filepath.Glob(pattern)
		for _, match := range append(matches, pattern) {
			imported, _ := parseContainerdConfig(read(match)) // an invalid file determines nothing
			if match != containerdFile && imported.configuresCRI() {
				file = match
			}
		}
	}
	return file
}

// pluginName returns the name that the CRI plugin has in the format version of c. latest is its name in the dump.
func (c containerdConfig) pluginName(latest string) string {
	switch c.Version {
	case 0, 1:
		return "cri"
	case 2:
		return criPlugin
	}
	return latest
}

// ContainerdAdvice returns a note on how to make containerd read the hosts.toml files, or nil if no change is needed.
// It uses the program's dump, which merges all files and has the latest version of the format. read returns the content
// of a file, or "".
func ContainerdAdvice(program Program, read func(file string) string) []string {
	merged, err := parseContainerdConfig(program.Dump)
	if err != nil {
		return []string{fmt.Sprintf("cannot parse the output of containerd config dump: %v; check that config_path is %q",
			err, ContainerdDir)}
	}
	plugin, path := merged.configPath()
	if plugin == "" || slices.Contains(merged.Disabled, "cri") || slices.Contains(merged.Disabled, criPlugin) {
		return nil // as in the containerd of docker, because dockerd pulls the images
	}
	if merged.Version == 2 {
		program.Version = cmp.Or(program.Version, "1.7") // containerd 2 dumps a later format
	}
	settings := pullSettings{}
	settings.add(merged, plugin)
	if settings.reads(ContainerdDir, program.Version) {
		return nil
	}
	file := merged.registryFile(read)
	advice := configPathAdvice{have: path, want: ContainerdDir, file: file, plugin: plugin}
	if text := read(file); text == "" {
		advice.version = merged.Version
	} else {
		own, err := parseContainerdConfig(text)
		if err != nil {
			return []string{invalidTOML(file, err).Error()}
		}
		advice.plugin = own.pluginName(plugin)
	}
	advice.legacy = slices.DeleteFunc(merged.legacyTables(), func(table toml.Key) bool { return table[1] != plugin })
	return []string{advice.String()}
}

// A configPathAdvice explains how to change config_path.
type configPathAdvice struct {
	have, want   string
	file, plugin string
	version      int // of the format, if the file is new; otherwise 0
	legacy       []toml.Key
}

func (a configPathAdvice) String() string {
	note := fmt.Sprintf("containerd looks for hosts in %q", a.have)
	if a.have == "" {
		note = "config_path is not set"
	} else if slices.Contains(filepath.SplitList(a.have), a.want) {
		note += ", and from version 2.1 on takes this list for one name"
	}
	note += fmt.Sprintf(". In %s, set\n", a.file)
	if a.version != 0 {
		note += fmt.Sprintf("  version = %d\n", a.version)
	}
	section := toml.Key{"plugins", a.plugin, "registry"}
	note += fmt.Sprintf("  [%s]\n    config_path = %q\n", section, a.want)
	if len(a.legacy) > 0 {
		note += "and remove these tables, because containerd's CRI plugin does not start with both:\n"
		for _, table := range a.legacy {
			note += fmt.Sprintf("  [%s.%s]\n", section, table[len(section):])
		}
		note += "Move their settings to " + a.want + "/REGISTRY/hosts.toml, if they are still needed;\n"
	}
	return note + "and restart containerd once; containers keep running"
}
