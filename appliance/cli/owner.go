package cli

import (
	"errors"
	"os"

	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/appliance/plain"
)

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
		return "sudo systemctl start skerry"
	}
	return plain.Command("skerry", "serve", "--data", data)
}
