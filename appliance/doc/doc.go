// Package doc embeds the files of the manual. Package manual reads them.
package doc

import "embed"

// Files has the pages and their images.
//
//go:embed *.md *.png
var Files embed.FS
