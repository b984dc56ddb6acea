package bundlecmd

import (
	"fmt"
	"os"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/cli/cmdutil"
)

// baseFlag reads --base. Without that flag, the base is nil.
func baseFlag(c *cli.Context) (bundle.Have, *bundle.Base, error) {
	path := c.String("base")
	if path == "" {
		if c.String("base-key") != "" { // no error, because a script may have no base for its first bundle
			cmdutil.PrintNotes(c, []string{"--base-key has no effect without --base, so the bundle gets all blobs"})
		}
		return bundle.Have{}, nil, nil
	}

	trusted, err := trustedKeys(c, "base-key")
	if err != nil {
		return bundle.Have{}, nil, err
	}
	have, base, err := readBase(c, path, trusted)
	if err != nil {
		return bundle.Have{}, nil, fmt.Errorf("read base: %w", err)
	}
	return have, &base, nil
}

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
