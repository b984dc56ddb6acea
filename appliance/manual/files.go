package manual

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/doc"
	"skerry.dev/skerry/packaging"
)

// ErrNotFound means that the manual has no such page, section or image.
var ErrNotFound = errors.New("not found in the manual")

// These are the directories of the embedded files in the source tree.
const (
	pagesDir    = "appliance/doc/"
	examplesDir = "packaging/"
)

// The changelog is a page of the manual, but its file is at the top of the source tree.
const (
	changelogPage = "changelog"
	changelogFile = "CHANGELOG.md"
)

var changelog = "# Changelog\n" //nolint:gochecknoglobals // only package main can embed the text

// SetChangelog sets the text of the page changelog. The program must call it before it uses the manual.
func SetChangelog(text string) { changelog = text }

// read returns the source of a page.
func read(name string) ([]byte, error) {
	if name == changelogPage {
		return []byte(changelog), nil
	}
	files, file := doc.Files, name+".md"
	if example, is := strings.CutPrefix(name, examplesDir); is {
		files, file = packaging.Examples, example
	}
	source, err := files.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("page %q %w", name, ErrNotFound)
	}
	return source, nil
}

// Image returns a PNG image of the manual, or [ErrNotFound].
func Image(name string) ([]byte, error) {
	image, err := doc.Files.ReadFile(name)
	if err != nil || path.Ext(name) != ".png" {
		return nil, fmt.Errorf("image %q %w", name, ErrNotFound)
	}
	return image, nil
}

// A linkTarget is the destination of a link. Exactly one field is set.
type linkTarget struct {
	reference string // an embedded page
	url       string // a web site
	file      string // a file in the source tree that is not embedded
}

// inSource follows the path of a file that is not embedded.
const inSource = " in the source code"

// resolve returns the target of a link on a page.
func resolve(page, link string) linkTarget {
	if strings.Contains(link, ":") {
		return linkTarget{url: link}
	}
	file, anchor, _ := strings.Cut(link, "#")
	if file == "" {
		return linkTarget{reference: join(page, anchor)}
	}

	if page != changelogPage {
		file = path.Join(pagesDir, file)
	}
	if file == changelogFile {
		return linkTarget{reference: join(changelogPage, anchor)}
	}
	name := strings.TrimSuffix(strings.TrimPrefix(file, pagesDir), ".md")
	if _, err := read(name); err != nil {
		return linkTarget{file: file}
	}
	return linkTarget{reference: join(name, anchor)}
}

// join returns the reference to a section, or to the page if anchor is "".
func join(page, anchor string) string { return strings.TrimSuffix(page+"#"+anchor, "#") }

// tableLines returns the lines of an embedded table, without empty lines and comments.
func tableLines(table string) []string {
	return slices.DeleteFunc(strings.Split(table, "\n"), func(line string) bool { return line == "" || line[0] == '#' })
}
