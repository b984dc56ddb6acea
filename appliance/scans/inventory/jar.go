package inventory

import (
	"archive/zip"
	"errors"
	"io"
	"path"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/oci/layer"
	"skerry.dev/skerry/appliance/plain"
)

func isJar(name string) bool {
	extensions := []string{".jar", ".war", ".ear", ".par", ".hpi", ".jpi", ".nar"}
	return slices.Contains(extensions, strings.ToLower(path.Ext(name)))
}

// linkedJar lists a symbolic link to a jar that is not read under its own name. It returns nil for other links.
func linkedJar(name, target string) *File {
	if !isJar(name) || isJar(target) {
		return nil
	}
	return single(Jar, name, Package{Name: path.Base(name), Unassessed: "link to a file that was not read"})
}

// A jar is a Java archive, which may be inside others.
type jar struct {
	*walker
	file  *File  // of the outermost archive; it collects the packages
	base  string // its own file name
	inner string // its path in file
	depth int
}

func (w *walker) readJar(name string, content *io.SectionReader) (*File, error) {
	j := jar{walker: w, file: &File{Kind: Jar}, base: path.Base(name)}
	return j.file, j.tolerate(j.list(content))
}

func (j jar) add(p Package) {
	p.Inner = j.inner
	j.file.Packages = append(j.file.Packages, p)
}

// tolerate records a damaged archive as unassessed. It returns other errors.
func (j jar) tolerate(err error) error {
	if err == nil || Local(err) || errors.Is(err, plain.ErrLimit) {
		return err
	}
	j.add(Package{Name: j.base, Unassessed: "unreadable jar"})
	return nil
}

// list adds the packages of the archive. A damaged entry does not hide the others.
func (j jar) list(content *io.SectionReader) error {
	archive, err := zip.NewReader(content, content.Size())
	if err != nil {
		return err
	}
	first := len(j.file.Packages)
	for _, entry := range archive.File {
		switch base := path.Base(entry.Name); {
		case base == "pom.properties":
			err = j.tolerate(j.readPOM(entry))
		case isJar(entry.Name):
			nested := jar{j.walker, j.file, base, clip(path.Join(j.inner, layer.Clean(entry.Name))), j.depth + 1}
			err = nested.tolerate(nested.open(entry))
		case isArchive(entry.Name):
			inner := path.Join(j.inner, layer.Clean(entry.Name))
			j.file.Packages = append(j.file.Packages, Package{Name: base, Inner: inner, Unassessed: unopenedArchive})
		}
		if err != nil {
			return err
		}
	}
	j.identify(archive, j.file.Packages[first:])
	return nil
}

func (j jar) open(entry *zip.File) error {
	if j.depth > nestingMax {
		return plain.Limitf("jars are nested more than %d deep", nestingMax)
	}
	r, err := entry.Open()
	if err != nil {
		return err
	}
	defer r.Close()
	return j.spool(meteredReader{r, &j.left}, int64(entry.UncompressedSize64), j.depth, j.list)
}

func (j jar) readPOM(entry *zip.File) error {
	text, err := j.unzip(entry)
	if p := fromPOM(text); p.Name != "" {
		j.add(p)
	}
	return err
}

func readUnpackedJar(name, text string) (*File, error) { return single(Jar, name, fromPOM(text)), nil }

// fromPOM reads pom.properties. If the file is incomplete, the package has no name.
func fromPOM(text string) Package {
	values := fields(text)
	if values["groupId"] == "" || values["artifactId"] == "" {
		return Package{}
	}
	return Package{Name: values["groupId"] + ":" + values["artifactId"], Version: values["version"]}
}

// readEgg reads a zipped package of Python.
func (w *walker) readEgg(name string, content *io.SectionReader) (*File, error) {
	archive, err := zip.NewReader(content, content.Size())
	if err != nil {
		return single(Python, name, Package{}), nil
	}
	var text string
	if i := slices.IndexFunc(archive.File, func(f *zip.File) bool { return f.Name == "EGG-INFO/PKG-INFO" }); i >= 0 {
		if text, err = w.unzip(archive.File[i]); err != nil {
			return nil, err
		}
	}
	return readPython(name, text)
}

func (w *walker) unzip(entry *zip.File) (string, error) {
	r, err := entry.Open()
	if err != nil {
		return "", err
	}
	defer r.Close()
	text, err := plain.ReadAll(meteredReader{r, &w.left}, path.Base(entry.Name), inMemoryMax)
	return string(text), err
}
