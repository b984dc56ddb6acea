package nodeconfig

import (
	"fmt"
	"path/filepath"
	"slices"
)

// defaultHostDirs is the config_path of containerd 2.2 and newer.
const defaultHostDirs = ContainerdDir + ":" + dockerDir

// pullSettings has the keys of containerd's CRI plugin and of its table registry, as in version 3 of the format.
type pullSettings map[string]any

// add adds the settings of a plugin in one file. They replace those of earlier files.
func (s pullSettings) add(c containerdConfig, plugin string) {
	settings, _ := c.Plugins[plugin].(map[string]any)
	copyKeys := func(table any, keys ...string) {
		values, _ := table.(map[string]any)
		for _, key := range keys {
			if value, set := values[key]; set && value != "" {
				s[key] = value
			}
		}
	}
	copyKeys(settings["registry"], "config_path", "mirrors", "configs", "auths")
	copyKeys(settings, "max_concurrent_downloads", "image_pull_with_sync_fs")
	if plugin == imagesPlugin {
		copyKeys(settings, "use_local_image_pull", "discard_unpacked_layers", "disable_snapshot_annotations")
	} else if old, _ := settings["containerd"].(map[string]any); old["runtimes"] != nil {
		// containerd 2 converts these keys of the older format only if the file has runtimes.
		copyKeys(old, "discard_unpacked_layers", "disable_snapshot_annotations")
	}
}

// reads reports whether a version of containerd looks for hosts in dir. From 2.1 on, it pulls with its transfer
// service, which takes a list of directories for one name.
func (s pullSettings) reads(dir, version string) bool {
	path, _ := s["config_path"].(string)
	if path == "" && !s.hasEntries("mirrors") && !olderThan(version, 2, 2) {
		path = defaultHostDirs
	}
	dirs := []string{path}
	if olderThan(version, 2, 1) || s.pullsLocally() {
		dirs = filepath.SplitList(path)
	}
	return slices.ContainsFunc(dirs, func(d string) bool { return filepath.Clean(d) == dir })
}

// pullsLocally reports whether a setting turns the transfer service off. See containerd's CheckLocalImagePullConfigs.
func (s pullSettings) pullsLocally() bool {
	for key, usual := range map[string]any{
		"use_local_image_pull":         false,
		"discard_unpacked_layers":      false,
		"image_pull_with_sync_fs":      false,
		"disable_snapshot_annotations": true,
		"max_concurrent_downloads":     int64(3),
	} {
		if value, set := s[key]; set && value != usual {
			return true
		}
	}
	return slices.ContainsFunc([]string{"mirrors", "configs", "auths"}, s.hasEntries)
}

func (s pullSettings) hasEntries(key string) bool {
	table, _ := s[key].(map[string]any)
	return len(table) > 0
}

// olderThan reports whether a version, such as 2.1.4, is before major.minor. An unknown version counts as the newest.
func olderThan(version string, major, minor int) bool {
	have := make([]int, 2)
	_, err := fmt.Sscanf(version, "%d.%d", &have[0], &have[1])
	return err == nil && slices.Compare(have, []int{major, minor}) < 0
}
