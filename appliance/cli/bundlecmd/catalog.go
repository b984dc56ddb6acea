package bundlecmd

import (
	"fmt"
	"io"
	"strings"

	"skerry.dev/skerry/appliance/airgap/archive"
	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/cli/cmdutil"
)

// printDropped lists the packages that a load would remove from operator catalogs.
func printDropped(w io.Writer, all []bundle.Dropped) {
	for _, d := range all {
		if d.Unknown != "" {
			cmdutil.Row(w, fmt.Sprintf("cannot check whether %s drops operator packages: %s", d.Catalog, d.Unknown))
			continue
		}
		cmdutil.Row(w, fmt.Sprintf("%s will no longer offer %s: to keep a package, add it to the ImageSetConfiguration",
			d.Catalog, strings.Join(d.Packages, ", ")))
	}
}

// archiveNotes returns the notes of an archive, or nil for a bundle.
func archiveNotes(from bundle.Source) []string {
	if a, is := from.(*archive.Archive); is {
		return a.Notes
	}
	return nil
}
