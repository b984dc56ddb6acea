package bundlecmd

import (
	"fmt"
	"io"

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
		for _, message := range d.Removals() {
			cmdutil.Row(w, message)
		}
		for _, s := range d.Stranded {
			cmdutil.Row(w, "Warning: "+s.Describe(d.Catalog))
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
