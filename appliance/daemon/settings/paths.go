package settings

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/appliance/config/service"
	"skerry.dev/skerry/appliance/declare"
	"skerry.dev/skerry/appliance/plain"
)

// actAsRegistry gives a process of root the rights with which the registry will use this configuration, permanently.
// It returns the unit whose sandbox will apply.
func (conf *Configuration) actAsRegistry(ctx context.Context) (service.Unit, error) {
	owner, _ := errors.AsType[*datadir.OwnerError](datadir.CheckOwner(conf.Values.Data))
	packaged := conf.File != "" && filepath.Dir(conf.absoluteFile()) == filepath.Dir(DefaultFile)
	unit := service.Unit{}
	if packaged || owner != nil {
		installed, err := service.Installed(ctx)
		if err != nil {
			return unit, fmt.Errorf("cannot check the sandbox of the service: %w", err)
		}
		if packaged || owner.User() == installed.Get("User") {
			unit = installed.OpenBinds()
		}
	}
	if u, err := user.Lookup(unit.Get("User")); err == nil && os.Geteuid() == 0 {
		uid, _ := strconv.Atoi(u.Uid) // always a number on Linux
		gid, _ := strconv.Atoi(u.Gid)
		return unit, becomeUser(uid, gid, strings.Fields(unit.Get("Group")+" "+unit.Get("SupplementaryGroups"))...)
	}
	return unit, BecomeOwner(conf.Values.Data)
}

// pathConflicts returns the paths and ports that this process, in the sandbox of unit, is not allowed to use.
// It skips the settings in except.
func (conf *Configuration) pathConflicts(unit service.Unit, except ...string) (found []config.Conflict) {
	for _, s := range conf.Table {
		var err error
		switch value := strings.Join(s.Value.Texts(), ""); {
		case value == "", slices.Contains(except, s.Key):
		case s.IsPath():
			err = conf.checkPath(unit, s.Key, value)
		case s.Key == "objects-prune-kinds":
			err = declare.CheckKinds(conf.Values.ObjectsPruneKinds)
		case s.Key == "oidc-issuer-files":
			for _, path := range conf.Values.OIDC.IssuerPaths() {
				err = errors.Join(err, conf.checkPath(unit, s.Key, path))
			}
		case slices.Contains([]string{"listen", "peer-listen", "metrics-listen", "files-http", "acme-http"}, s.Key):
			err = unit.CheckListen(value)
		}
		if err != nil {
			found = append(found, config.Conflict{Keys: []string{s.Key}, Text: err.Error()})
		}
	}
	return found
}

// OwnPathConflicts is pathConflicts for the registry itself. A backup disk that hangs must not delay its start. The
// sync reports the problems of objects-dir.
func (conf *Configuration) OwnPathConflicts() []config.Conflict {
	return conf.pathConflicts(service.Unit{}, "backup-dir", "objects-dir")
}

func (conf *Configuration) checkPath(unit service.Unit, key, path string) error {
	if unit.Exists() && !filepath.IsAbs(path) && unit.Get("WorkingDirectory") == "" {
		if _, err := os.Stat("/" + path); err != nil {
			return fmt.Errorf("the service looks for %s in /: give an absolute path", path)
		}
		path = "/" + path
	}
	switch key {
	case "data":
		return checkDataDirs(unit, path)
	case "objects-dir":
		return checkObjectsDir(unit, path)
	case "audit-log":
		return unit.CheckLog(path)
	case "backup-dir":
		if absent(path) { // a backup disk may be unplugged
			return nil
		}
		return cmp.Or(unit.CheckWrite(path), unit.CheckUnmountable(path, conf.Values.Data))
	}
	return unit.CheckRead(path)
}

// checkDataDirs checks the data directory, and the directories in it that may be links to other disks.
func checkDataDirs(unit service.Unit, data string) error {
	if errors.Is((datadir.Mounts{Notes: MountNotes()}).Check(data), datadir.ErrNotMounted) {
		return nil // startConflicts reports it
	}
	if err := unit.CheckWrite(data); err != nil {
		if unit.Exists() && data == datadir.ServiceData && errors.Is(err, service.ErrNotOwner) {
			return nil // the unit creates it, and gives it to its user
		}
		return err
	}
	if err := datadir.CheckOwnFiles(data); err != nil {
		return err
	}
	names := []string{datadir.Meta, datadir.Raft, datadir.TLS}
	if disk, _ := datadir.LookAtDisk(data); !disk.Unmounted() { // the registry starts without that disk, and reports it
		names = append(names, datadir.Storage)
	}
	for _, name := range names {
		dir := filepath.Join(data, name)
		if err := unit.CheckWrite(dir); err != nil && (!absent(datadir.Target(dir)) || datadir.Hidden(dir)) {
			return err
		}
	}
	return nil
}

// WithPathAdvice adds the remedies for unusable paths to the error of a start.
func (conf *Configuration) WithPathAdvice(err error) error {
	if conf.Resolved.Origins == nil { // the file was not read, so the paths are only the defaults
		return err
	}
	for _, x := range conf.OwnPathConflicts() {
		err = fmt.Errorf("%w\n%s: %s", err, x.Keys[0], x.Text)
	}
	if !datadir.InPod() {
		return err
	}
	if missing := conf.missingFiles(); len(missing) > 0 {
		err = fmt.Errorf("%w\n%s not found; %s", err, strings.Join(missing, ", "), datadir.PodMountRemedy)
	}
	return err
}

// missingFiles returns the files that the settings tell the registry to read, and that do not exist.
func (conf *Configuration) missingFiles() []string {
	paths := slices.Clone(conf.Values.OIDC.IssuerPaths())
	optional := []string{"data", "audit-log", "backup-dir", "objects-dir", "site-join-file"}
	for _, s := range conf.Table {
		if s.IsPath() && !slices.Contains(optional, s.Key) {
			paths = append(paths, s.Value.Texts()...)
		}
	}
	return slices.DeleteFunc(paths, func(path string) bool { return path == "" || !absent(path) })
}

// checkVisible returns an error if the data or the audit log would be written to a temporary substitute for their
// directory.
func (conf *Configuration) checkVisible() error {
	for _, path := range []string{conf.Values.Data, conf.Values.AuditLog} {
		if path != "" && datadir.Hidden(path) {
			return fmt.Errorf("the sandbox of the service hides %s", path)
		}
	}
	return nil
}

// CheckDataPath returns an error if the path of a data directory has a typo, unless the directory exists.
func CheckDataPath(path string) error {
	if typo := plain.StrayInPath(path); typo != nil && absent(path) {
		return fmt.Errorf("data directory %q: %w", path, typo)
	}
	return nil
}

func absent(path string) bool {
	_, err := os.Lstat(path)
	return errors.Is(err, fs.ErrNotExist)
}

// MountNotes returns the directory that records on which disks this user has registries. It returns "" if the user has
// no home directory.
func MountNotes() string {
	state := os.Getenv("XDG_STATE_HOME")
	if home := os.Getenv("HOME"); state == "" && home != "" {
		state = filepath.Join(home, ".local", "state")
	}
	if state == "" {
		return ""
	}
	return filepath.Join(state, "skerry", "mounts")
}

// absoluteFile returns the absolute path of the configuration file, or "" if the working directory is unknown.
func (conf *Configuration) absoluteFile() string {
	path, _ := filepath.Abs(conf.File)
	return path
}
