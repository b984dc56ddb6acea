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

// PodmanVersions says which programs on a machine read podman's files. The zero value means that this is unknown.
type PodmanVersions struct {
	Older bool // one of them has the rules of podman 5
	Newer bool // one of them has the rules of podman 6
}

func (v PodmanVersions) onlyOlder() bool { return v.Older && !v.Newer }

// A podmanPaths has the places in which podman looks for its configuration, for one user.
type podmanPaths struct {
	root string
	home string // the user's own directory containers, with root; "" for none
	mode string // rootful or rootless
	uid  string // "" if no directory is named after it

	versions PodmanVersions
}

// views returns the paths of root, of ordinary users, and of each user with own settings.
func (m Machine) views() []podmanPaths {
	root := filepath.Join("/", m.Root)
	all := []podmanPaths{{root: root, mode: "rootful"}, {root: root, mode: "rootless"}}
	for _, dir := range []string{adminDir, vendorDir} {
		for _, uid := range glob(root, dir+"/*.rootless*.d/[0-9]*") {
			v := podmanPaths{root: root, mode: "rootless", uid: filepath.Base(uid)}
			if strings.Trim(v.uid, "0123456789") == "" && !slices.Contains(all, v) {
				all = append(all, v)
			}
		}
	}
	for _, home := range glob(root, "root/.config/containers") {
		all = append(all, podmanPaths{root: root, home: home, mode: "rootful"})
	}
	for _, home := range userDirs(root) {
		all = append(all, podmanPaths{root: root, home: home, mode: "rootless"})
	}

	for i := range all {
		all[i].versions = m.podman
	}
	return all
}

// userDirs returns the directories with the settings of users other than root. A service's home is often not in /home.
func userDirs(root string) []string {
	const homeField = 5
	dirs := glob(root, "home/*/.config/containers")
	accounts, _ := read(filepath.Join(root, "etc/passwd")) // an image may lack the file
	for account := range strings.Lines(string(accounts)) {
		fields := strings.Split(account, ":")
		if len(fields) <= homeField || fields[homeField] == "/root" {
			continue
		}
		if dir := filepath.Join(root, fields[homeField], ".config/containers"); exists(dir) && !slices.Contains(dirs, dir) {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

// glob returns the paths below root that match a pattern.
func glob(root, pattern string) []string {
	root = strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`).Replace(root)
	all, _ := filepath.Glob(filepath.Join(root, pattern)) // fails only for a bad pattern
	return all
}

// mainFile returns the path of a file like policy.json. podman reads only the first one that exists. If none exists, it
// returns the administrator's.
func (pp podmanPaths) mainFile(name string) string {
	admin := filepath.Join(pp.root, adminDir)
	for _, dir := range []string{pp.home, admin, filepath.Join(pp.root, vendorDir)} {
		if dir != "" && exists(filepath.Join(dir, name)) {
			return filepath.Join(dir, name)
		}
	}
	return filepath.Join(admin, name)
}

// dirs returns all directories like registries.conf.d, which is name + ending. Earlier ones have precedence.
func (pp podmanPaths) dirs(name, ending string) (all []string) {
	if pp.home != "" {
		all = append(all, filepath.Join(pp.home, name+ending))
	}
	if pp.versions.onlyOlder() {
		return append(all, filepath.Join(pp.root, adminDir, name+ending))
	}
	for _, dir := range []string{adminDir, vendorDir} {
		special := filepath.Join(pp.root, dir, name+"."+pp.mode+ending)
		if pp.uid != "" {
			all = append(all, filepath.Join(special, pp.uid))
		}
		all = append(all, special, filepath.Join(pp.root, dir, name+ending))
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

// registryFiles returns the files with the tables of registries, in the order in which podman reads them.
func (pp podmanPaths) registryFiles() []string {
	dirs := pp.dirs("registries", ".conf.d")
	if !pp.versions.onlyOlder() {
		return append([]string{pp.mainFile("registries.conf")}, dropIns(dirs, ".conf")...)
	}

	// Older versions read one directory after the other, and the user's last.
	files := []string{filepath.Join(pp.root, adminDir, "registries.conf")}
	if pp.hasUserFile() {
		files[0], dirs = filepath.Join(pp.home, "registries.conf"), dirs[:1]
	}
	for _, dir := range slices.Backward(dirs) {
		files = append(files, dropIns([]string{dir}, ".conf")...)
	}
	return files
}

func (pp podmanPaths) hasUserFile() bool {
	return pp.home != "" && exists(filepath.Join(pp.home, "registries.conf"))
}

// ownFile returns the path of the file that this package installs.
func (pp podmanPaths) ownFile() string { return filepath.Join(pp.root, podmanFile) }

func exists(name string) bool {
	_, err := os.Stat(name)
	return err == nil
}
