package bundlecmd

import (
	"os"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/cli/cmdutil"
)

// readBase reads an inventory, or the directory of an earlier bundle.
func readBase(c *cli.Context, path string, trusted bundle.Keys) (bundle.Have, bundle.Base, error) {
	info, err := os.Stat(path)
	if isDir := err == nil && info.IsDir(); !isDir {
		return bundle.ReadHave(path, trusted)
	}

	earlier, err := bundle.ReadEarlier(path, trusted)
	if earlier.HasCatalogs && c.IsSet("file") {
		cmdutil.PrintNotes(c, []string{"with a bundle as --base, operators need minVersion for an update path: " +
			"set it to the installed version of each operator"})
	}
	return earlier.Have, earlier.Base, err
}
