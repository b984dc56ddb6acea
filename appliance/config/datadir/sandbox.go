package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// linksMax is the number of symbolic links that Linux follows in one path.
const linksMax = 40

// SandboxRemedy returns the instruction that lets the systemd service write in the directory at path.
func SandboxRemedy(path string) string {
	path = Target(path)
	// systemd makes a mount of each path in the unit. If that is below the mount point of a disk, umount succeeds, but
	// the disk stays mounted in the service.
	system := []string{"/", "/etc", "/home", "/run", "/tmp", "/usr", "/var", "/var/lib", "/var/log", "/var/tmp"}
	if point := mountPoint(path); !slices.Contains(system, point) {
		path = point
	}
	if InHome(path) || InTemp(path) {
		return dropIn("BindPaths", path)
	}
	return dropIn("ReadWritePaths", path)
}

// SandboxReadRemedy returns the instruction that shows the systemd service a file for which [InHome] or [InTemp] is
// true. It names the directory, because the service would not see the file being replaced otherwise.
func SandboxReadRemedy(file string) string {
	path := Target(file)
	if dir := filepath.Dir(path); dir != "/tmp" && dir != "/var/tmp" {
		path = dir
	}
	return dropIn("BindReadOnlyPaths", path)
}

// dropIn returns the instruction to add path to a setting of the unit. The hyphen lets the service start while the path
// is missing.
func dropIn(setting, path string) string {
	value := strings.ReplaceAll(path, "%", "%%")
	if strings.ContainsAny(value, " \t\"'\\") {
		value = strconv.Quote(value)
	}
	lines := "the line " + setting + "=-" + value
	if InHome(path) {
		lines = "the lines ProtectHome=tmpfs and " + setting + "=-" + value
	}
	return "run systemctl edit skerry, add " + lines + " below [Service], and restart the service"
}

// SandboxHint returns a clause to append to err, which is the error of a write in the directory at path. It returns ""
// unless this process is a systemd service whose sandbox can be the cause.
func SandboxHint(path string, err error) string {
	target := Target(path)
	switch {
	case !InService() || Below(target, Target(ServiceData), serviceLogs):
		return ""
	case errors.Is(err, unix.EROFS):
		return "; if the disk itself is writable, " + SandboxRemedy(path)
	case Hidden(target):
		return "; the service cannot see " + target + ": " + SandboxRemedy(path)
	}
	return ""
}

// InService reports whether systemd has started this process as a service of the system.
func InService() bool { return os.Getenv("INVOCATION_ID") != "" && os.Getppid() == 1 }

// Hidden reports whether systemd shows this process a substitute for the directory that has path. Files in a substitute
// for /tmp are deleted when the service stops.
func Hidden(path string) bool {
	if !InService() {
		return false
	}
	path = Target(path)
	mounts, _ := os.ReadFile("/proc/self/mountinfo") // systemd needs the file itself
	var root, point string
	for line := range strings.Lines(string(mounts)) {
		f := strings.Fields(line) // ID PARENT DEVICE ROOT POINT …
		if len(f) > 4 && Below(path, unescape(f[4])) && len(f[4]) >= len(point) {
			root, point = f[3], f[4]
		}
	}
	emptyHome := InHome(point) && !InHome(filepath.Dir(point)) && Volatile(point) != ""
	return emptyHome || strings.Contains(root, "/systemd-private-") || strings.Contains(root, "/systemd/inaccessible/")
}

// InHome reports whether ProtectHome= of systemd applies to an absolute path.
func InHome(path string) bool { return Below(path, "/home", "/root", "/run/user") }

// InTemp reports whether PrivateTmp= of systemd applies to an absolute path.
func InTemp(path string) bool { return Below(path, "/tmp", "/var/tmp") }

// Below reports whether path is one of dirs, or inside one of them. It only compares the names.
func Below(path string, dirs ...string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool {
		return strings.HasPrefix(path+"/", strings.TrimSuffix(dir, "/")+"/")
	})
}

// Target returns the absolute path to which path leads. It follows all links that this process can read, even if their
// target is missing or hidden.
func Target(path string) string {
	path, _ = filepath.Abs(path) // fails only if the working directory was deleted
	done, rest := "/", strings.Split(path, "/")
	for links := 0; len(rest) > 0; {
		next := filepath.Join(done, rest[0])
		rest = rest[1:]
		link, err := os.Readlink(next)
		if err != nil || links == linksMax {
			done = next
			continue
		}
		links++
		if filepath.IsAbs(link) {
			done = "/"
		}
		rest = append(strings.Split(link, "/"), rest...)
	}
	return done
}
