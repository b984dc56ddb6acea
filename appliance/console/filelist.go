package console

import (
	"path"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/fileset"
	"skerry.dev/skerry/appliance/plain"
)

// fileRowsMax is how many files the page of an image shows.
const fileRowsMax = 200

// A fileList has the files of an artifact.
type fileList struct {
	Rows []fileRow
	More int64  // the number of files that are not in Rows
	Path string // of the whole list
}

// A fileRow is a file with the ways to get it.
type fileRow struct {
	api.Layer
	Path string
	Curl shellCommand
}

// fileList returns the files of one platform of an image. name is the image with its tag or digest.
func (pr *pageRequest) fileList(i api.Image, name string, p api.Platform) (list fileList) {
	if p.Digest != i.Digest { // another platform may have a file with the same name
		name = string(i.Repository) + "@" + p.Digest.String()
	}
	list.Path = fileset.Path(name, "")
	for _, l := range p.Layers {
		if l.File == "index.html" { // it would be shown in the place of the list
			list.Path = fileset.Path(name, "") + "?list"
		}
		switch {
		case l.File == "":
		case len(list.Rows) == fileRowsMax:
			list.More++
		default:
			at := fileset.Path(name, l.File)
			list.Rows = append(list.Rows, fileRow{l, at, shellCommand{"curl for " + plain.Visible(l.File), pr.curl(at, l.File)}})
		}
	}
	return list
}

// curl returns the command that saves the file at a path.
func (pr *pageRequest) curl(at, name string) string {
	args := []string{"curl", "-f"}
	if !pr.who.Anonymous() {
		args = append(args, "-u", "NAME")
	}
	if path.Base(at) == path.Base(name) {
		args = append(args, "-O")
	} else { // curl -O would keep the percent signs
		args = append(args, "-o", "./"+path.Base(name))
	}
	return plain.Command(append(args, pr.at.String()+at)...)
}
