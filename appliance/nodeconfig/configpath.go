package nodeconfig

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
)

// imagesPlugin is the plugin that has config_path from version 3 of the format on.
const imagesPlugin = "io.containerd.cri.v1.images"

// checkConfigPath returns an error unless the config.toml beside dir makes containerd read dir. It is for callers that
// cannot run containerd config dump. In containerd 1, an import replaces all settings of a plugin.
func (m Machine) checkConfigPath(dir, version string) error {
	files, err := m.containerdFiles(filepath.Dir(dir))
	if err != nil {
		return err
	}
	main := files[0]
	advice := configPathAdvice{want: dir}
	if len(main.keys) == 0 {
		main.Version, advice.version = 2, 2 // all supported releases read this format
	}
	old, merged := olderThan(version, 2, 0), pullSettings{}
	for i, f := range files {
		f.Version = cmp.Or(f.Version, main.Version)
		plugin := f.pluginName(imagesPlugin)
		settings, configured := f.Plugins[plugin].(map[string]any)
		registry, _ := settings["registry"].(map[string]any)
		path, _ := registry["config_path"].(string)
		replaces := old && configured
		if replaces {
			clear(merged)
		}
		if !old {
			merged.add(f.containerdConfig, imagesPlugin) // containerd 2 also reads it from a file in the older format
		}
		merged.add(f.containerdConfig, plugin)
		if i == 0 || path != "" || replaces {
			advice.have = path
			advice.file = f.name
			advice.plugin = plugin
			advice.legacy = f.legacyTables()
		}
	}
	if merged.reads(dir, version) {
		return nil
	}
	return errors.New(advice.String())
}

// A namedConfig is a configuration file of containerd, with its path on the machine.
type namedConfig struct {
	containerdConfig
	name string
}

// containerdFiles returns the config.toml in dir and all files that it imports, in containerd's order.
func (m Machine) containerdFiles(dir string) (files []namedConfig, err error) {
	names := []string{filepath.Join(dir, "config.toml")}
	for len(files) < len(names) {
		file := namedConfig{name: names[len(files)]}
		text, err := read(filepath.Join("/", m.Root, file.name))
		if err != nil {
			return nil, err
		}
		if file.containerdConfig, err = parseContainerdConfig(string(text)); err != nil {
			return nil, invalidTOML(file.name, err)
		}
		files = append(files, file)
		imports, err := m.imports(file, dir)
		if err != nil {
			return nil, err
		}
		for _, name := range imports {
			if !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	return files, nil
}

// imports returns the paths that a file imports. They must be below dir, because a pod has only dir mounted.
func (m Machine) imports(file namedConfig, dir string) (names []string, err error) {
	root := filepath.Join("/", m.Root)
	for _, pattern := range file.Imports {
		if !filepath.IsAbs(pattern) {
			pattern = filepath.Join(filepath.Dir(file.name), pattern)
		}
		if !strings.HasPrefix(pattern, dir+"/") {
			return nil, fmt.Errorf("cannot check config_path, because %s imports %s: move that into %s", file.name, pattern, dir)
		}
		for _, match := range glob(root, pattern) {
			names = append(names, filepath.Join("/", strings.TrimPrefix(match, root)))
		}
	}
	return names, nil
}
