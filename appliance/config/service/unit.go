package service

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/config/datadir"
)

// queryTimeout limits the wait for systemd.
const queryTimeout = 30 * time.Second

// A Unit has the properties of skerry.service with all its drop-ins. The empty Unit has no sandbox.
type Unit map[string]string

// Installed returns the unit on this machine. It is empty if systemd does not run, or has no such unit.
func Installed(ctx context.Context) (Unit, error) {
	if _, err := os.Stat("/run/systemd/system"); errors.Is(err, fs.ErrNotExist) { // see sd_booted(3)
		return Unit{}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	out, err := exec.CommandContext(ctx, "systemctl", "show", "skerry.service").Output()
	if err != nil {
		return nil, fmt.Errorf("run systemctl show skerry.service: %w", err)
	}
	u := Unit{}
	for line := range strings.Lines(string(out)) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		u[key] = value
	}
	if u["LoadState"] != "loaded" {
		return Unit{}, nil
	}
	return u, nil
}

// hides reports whether the service cannot see an absolute path.
func (u Unit) hides(path string) bool {
	home := datadir.InHome(path) && (u["ProtectHome"] == "yes" || u["ProtectHome"] == "tmpfs")
	temp := datadir.InTemp(path) && u["PrivateTmp"] == "yes"
	bound := u.lists("BindPaths", "/", path) || u.lists("BindReadOnlyPaths", "/", path)
	return home && u["ProtectHome"] == "yes" || (home || temp) && !bound
}

// protects reports whether an absolute path is read-only for the service.
func (u Unit) protects(path string) bool {
	if u["ProtectSystem"] != "strict" || datadir.Below(path, "/dev", "/proc") {
		return false
	}
	for property, parent := range map[string]string{
		"ReadWritePaths": "/", "BindPaths": "/", "StateDirectory": "/var/lib", "LogsDirectory": "/var/log",
		"CacheDirectory": "/var/cache", "RuntimeDirectory": "/run", "ConfigurationDirectory": "/etc",
	} {
		if u.lists(property, parent, path) {
			return false
		}
	}
	return true
}

// listItem matches one item of a list in the output of systemctl show, which quotes items with spaces.
var listItem = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|\S+`)

// lists reports whether a property has a directory that contains path. Its items are relative to parent.
func (u Unit) lists(property, parent, path string) bool {
	for _, item := range listItem.FindAllString(u[property], -1) {
		if plain, err := strconv.Unquote(item); err == nil {
			item = plain
		}
		if parts := strings.Split(item, ":"); len(parts) > 1 && strings.HasPrefix(property, "Bind") {
			item = parts[1] // SOURCE:TARGET:OPTIONS
		}
		if datadir.Below(path, datadir.Target(filepath.Join(parent, strings.TrimLeft(item, "-+")))) {
			return true
		}
	}
	return false
}
