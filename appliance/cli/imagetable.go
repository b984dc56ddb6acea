package cli

import (
	"cmp"
	"io"
	"slices"

	"skerry.dev/skerry/appliance/cli/cmdutil"
)

// An imageTable has a row for each image. It gets the column DENIED only if pulls of one of them are denied.
type imageTable []imageRow

type imageRow struct {
	denied string // Waiting, Failed, Blocked or ""
	cells  []any
}

func (t *imageTable) add(denied string, cells ...any) { *t = append(*t, imageRow{denied, cells}) }

func (t *imageTable) print(w io.Writer, head ...any) {
	marked := slices.ContainsFunc(*t, func(r imageRow) bool { return r.denied != "" })
	if marked {
		head = append(head, "DENIED")
	}
	cmdutil.Row(w, head...)
	for _, r := range *t {
		if marked {
			r.cells = append(r.cells, cmp.Or(r.denied, "-"))
		}
		cmdutil.Row(w, r.cells...)
	}
}
