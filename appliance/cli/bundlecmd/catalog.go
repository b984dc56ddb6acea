package bundlecmd

import (
	"fmt"
	"io"
	"strings"

	"skerry.dev/skerry/appliance/airgap/archive"
	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/cli/cmdutil"
)

// printDropped lists the packages and updates that a load removes from operator catalogs.
func printDropped(w io.Writer, all []bundle.Dropped) {
	for _, d := range all {
		if d.Unknown != "" {
			cmdutil.Row(w, fmt.Sprintf("cannot check whether %s drops operator packages: %s", d.Catalog, d.Unknown))
		}
		if len(d.Packages) > 0 {
			cmdutil.Row(w, fmt.Sprintf("%s will no longer offer %s: to keep a package, add it to the ImageSetConfiguration",
				d.Catalog, strings.Join(d.Packages, ", ")))
		}
		for _, s := range d.Stranded {
			cmdutil.Row(w, fmt.Sprintf("Warning: %s has no update path for %s %s of channel %s: if a cluster runs such a "+
				"version, set minVersion to it, as in minVersion: %s, and create the bundle again",
				d.Catalog, s.Package, strings.Join(s.Versions, ", "), s.Channel, s.Versions[0]))
		}
	}
}

// archiveNotes returns the notes of an archive, or nil for a bundle.
func archiveNotes(from bundle.Source) []string {
	if a, is := from.(*archive.Archive); is {
		return a.Notes
	}
	return nil
}
