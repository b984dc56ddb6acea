// Package doc embeds the files of the manual. Package manual reads them.
package doc

import "embed"

// Files has the pages, their images and the decision records.
//
//go:embed *.md *.png adr/*.md
var Files embed.FS
