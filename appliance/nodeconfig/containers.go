package nodeconfig

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Podman 6, and Buildah and Skopeo of its time, read the same files in these directories. Older versions read only the
// administrator's directory. containers-config(5) has the rules.
const (
	adminDir  = "/etc/containers"
	vendorDir = "/usr/share/containers"
)

// A view has the places in which podman looks for its configuration, for one user.
type view struct {
	root string
	home string // the user's own directory containers, with root; "" for none
	mode string // rootful or rootless
	uid  string // "" if no directory is named after it
}

// views returns the view of root, of ordinary users, and of each user with own settings.
func (m Machine) views() []view {
	root := filepath.Join("/", m.Root)
	all := []view{{root: root, mode: "rootful"}, {root: root, mode: "rootless"}}
	for _, dir := range []string{adminDir, vendorDir} {
		for _, uid := range glob(root, dir+"/*.rootless*.d/[0-9]*") {
			v := view{root: root, mode: "rootless", uid: filepath.Base(uid)}
			if strings.Trim(v.uid, "0123456789") == "" && !slices.Contains(all, v) {
				all = append(all, v)
			}
		}
	}
	for _, home := range glob(root, "root/.config/containers") {
		all = append(all, view{root: root, home: home, mode: "rootful"})
	}
	for _, home := range glob(root, "home/*/.config/containers") {
		all = append(all, view{root: root, home: home, mode: "rootless"})
	}
	return all
}

// glob returns the paths below root that match a pattern.
func glob(root, pattern string) []string {
	root = strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`).Replace(root)
	all, _ := filepath.Glob(filepath.Join(root, pattern)) // fails only for a bad pattern
	return all
}

// main returns the path of a file like policy.json. podman reads only the first one that exists. If none exists, main
// returns the administrator's.
func (v view) main(name string) string {
	admin := filepath.Join(v.root, adminDir)
	for _, dir := range []string{v.home, admin, filepath.Join(v.root, vendorDir)} {
		if dir != "" && exists(filepath.Join(dir, name)) {
			return filepath.Join(dir, name)
		}
	}
	return filepath.Join(admin, name)
}

// dirs returns all directories like registries.conf.d, which is name + ending. Earlier ones have precedence.
func (v view) dirs(name, ending string) (all []string) {
	if v.home != "" {
		all = append(all, filepath.Join(v.home, name+ending))
	}
	for _, dir := range []string{adminDir, vendorDir} {
		special := filepath.Join(v.root, dir, name+"."+v.mode+ending)
		if v.uid != "" {
			all = append(all, filepath.Join(special, v.uid))
		}
		all = append(all, special, filepath.Join(v.root, dir, name+ending))
	}
	return all
}

// dropIns returns the files with an extension in dirs, in the order of their names. Of several files with one name,
// only the first one counts.
func dropIns(dirs []string, extension string) (files []string) {
	byName := map[string]string{}
	for _, dir := range slices.Backward(dirs) {
		entries, _ := os.ReadDir(dir) // most of them do not exist
		for _, e := range entries {
			if !e.IsDir() && filepath.Ext(e.Name()) == extension {
				byName[e.Name()] = filepath.Join(dir, e.Name())
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		files = append(files, byName[name])
	}
	return files
}

// registries returns the files with the tables of registries, in the order in which podman reads them.
func (v view) registries() []string {
	return append([]string{v.main("registries.conf")}, dropIns(v.dirs("registries", ".conf.d"), ".conf")...)
}

// ours returns the path of the file that this package installs.
func (v view) ours() string { return filepath.Join(v.root, podmanFile) }

func exists(name string) bool {
	_, err := os.Stat(name)
	return err == nil
}
