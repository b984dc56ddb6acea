package cli

import (
	"errors"
	"fmt"
	"os"
	"syscall"

	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/appliance/plain"
)

// becomeOwner switches a process of root to the user that owns a data directory. Otherwise the registry could not read
// the files that the command creates. The switch is permanent, so the command must need nothing but the directory
// afterwards.
func becomeOwner(data string) error {
	var owner *datadir.OwnerError
	if !errors.As(datadir.CheckOwner(data), &owner) {
		return nil
	}
	err := syscall.Setgroups([]int{owner.GID})
	if err == nil {
		err = syscall.Setgid(owner.GID)
	}
	if err == nil {
		err = syscall.Setuid(owner.UID)
	}
	if err != nil {
		return fmt.Errorf("work in %s as its owner %s: %w", data, owner.User(), err)
	}
	return nil
}

// howToStart returns the command that starts the registry of a data directory. An installed service runs as its own
// user, so systemd must start it.
func howToStart(data string) string {
	if p, ok := ownPod(); ok && os.Getenv("SKERRY_MAINTENANCE") != "" {
		return switchMaintenance(p, "-")
	}
	var owner *datadir.OwnerError
	if errors.As(datadir.CheckOwner(data), &owner) {
		return owner.Start()
	}
	if _, err := os.Stat("/usr/lib/systemd/system/skerry.service"); err == nil && data == datadir.ServiceData {
		return "systemctl start skerry"
	}
	return plain.Command("skerry", "serve", "--data", data)
}
