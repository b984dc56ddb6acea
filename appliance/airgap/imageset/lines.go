package imageset

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/kube/resource"
)

// namesIn parses a list with one image on each line, and comments after #. A line may be an item of a YAML list, or
// SOURCE=TARGET as in mapping.txt of oc. Its error names the first invalid line; the File then has the lines before.
func namesIn(text []byte) (*File, error) {
	f, number := &File{hub: true}, 0
	for line := range bytes.Lines(text) {
		number++
		name, alone := nameIn(line)
		if name == "" || name == "---" && alone {
			continue
		}
		if !alone || strings.HasSuffix(name, ":") || strings.ContainsRune("{[-.%", rune(name[0])) {
			return f, fmt.Errorf("line %d: %.300q: expected the name of one image", number, bytes.TrimSpace(line))
		}
		if err := f.addName(name); err != nil {
			return f, fmt.Errorf("line %d: %w", number, err)
		}
	}
	return f, nil
}

// nameIn returns the first word of a line, without the dash of a YAML list, and whether no other word follows.
func nameIn(line []byte) (name string, alone bool) {
	for word := range bytes.FieldsSeq(line) {
		switch {
		case word[0] == '#':
			return name, true
		case name != "" && name != "-":
			return name, false
		}
		name = string(word)
	}
	return name, true
}

// itemsIn parses the items of a list of YAML or JSON.
func itemsIn(items []resource.Part) (*File, error) {
	f := &File{hub: true}
	for _, item := range items {
		var name string
		if json.Unmarshal(item.Text, &name) != nil {
			return nil, fmt.Errorf("%s: %.300s: expected the name of one image", item.Place, item.Text)
		}
		if err := f.addName(name); err != nil {
			return nil, fmt.Errorf("%s: %w", item.Place, err)
		}
	}
	return f, nil
}

// addName adds an image, or the source of SOURCE=TARGET.
func (f *File) addName(name string) error {
	if f.addListedChart(name) {
		return nil
	}
	source, _, mapped := strings.Cut(name, "=")
	if mapped && !strings.ContainsAny(source, "/:") {
		return fmt.Errorf("%.300q: expected the name of one image, or SOURCE=TARGET", name)
	}
	image, err := remote.Clean(source)
	if err != nil {
		return err
	}
	if mapped {
		if _, tag, d, err := remote.Cut(image); err == nil && tag == "" && d == "" {
			image += ":*" // for oc, a repository stands for all its tags
		}
		if f.notes == nil {
			f.notes = []string{"the targets after =: images keep the names that they have"}
		}
	}
	if f.images = append(f.images, image); len(f.images) > ImagesMax {
		return errTooMany
	}
	return nil
}

// checkNames returns an error for the first invalid name in a list, with its line in text.
func (f *File) checkNames(text []byte) error {
	for _, image := range f.images {
		_, err := bundle.ParseName(image)
		if err == nil && f.hub && isShortName(image) {
			_, err = bundle.ParseName(qualifiedName(image))
		}
		if err == nil || bundle.IsRepositoryPattern(image) || f.blocked.covers(image) {
			continue
		}

		isName := func(word string) bool {
			return word == image || word == "docker://"+image || word+":*" == image // see addName
		}
		for at, line := range strings.Split(string(text), "\n") {
			line, _, _ = strings.Cut(line, "#")
			if slices.ContainsFunc(slices.Concat(strings.Fields(line), listWord().FindAllString(line, -1)), isName) {
				return fmt.Errorf("line %d: %w", at+1, err)
			}
		}
		return err
	}
	return nil
}

// addListedChart adds an entry of a list if it is the oci:// address of a chart, and reports whether it is.
func (f *File) addListedChart(entry string) bool {
	address := plain.Unquote(entry)
	if !strings.HasPrefix(address, "oci://") {
		return false
	}
	c := chartAt(address, "", nil)
	c.by = "the list"
	f.charts = append(f.charts, c)
	return true
}
