package inventory

import (
	"archive/zip"
	"bufio"
	"io"
	"path"
	"slices"
	"strings"
)

// This file lists the places of Java code that no reader compares with the database.

const (
	unopenedArchive = "archive that was not opened"
	// zipBytesMax is the size of the largest ZIP file that is searched for Java code. It needs a temporary copy.
	zipBytesMax = 256 << 20
)

// isArchive reports whether a name is that of an archive which may have jars, but is not read as a jar.
func isArchive(name string) bool {
	return endsIn(strings.ToLower(name), ".zip", ".aar", ".kar", ".rar", ".sar", ".7z", ".tar", ".tgz", ".tar.gz",
		".tar.bz2", ".tar.xz", ".tar.zst", ".jar.gz", ".jar.xz", ".pack.gz", ".jmod")
}

func beginsWith(content *bufio.Reader, prefixes ...string) bool {
	start, _ := content.Peek(4) // the next read returns the error
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(string(start), prefix) })
}

func isZip(content *bufio.Reader) bool { return beginsWith(content, "PK\x03\x04") }

// isScript reports whether a file begins as a script for a shell, or for both a shell and Windows.
func isScript(content *bufio.Reader) bool { return beginsWith(content, "#!", "@ 2>", "@ech", ":;") }

// hasJavaModules reports whether a file is a JMOD file, or the file lib/modules that jlink makes of such files.
func hasJavaModules(content *bufio.Reader) bool {
	return beginsWith(content, "JM\x01\x00", "\xda\xda\xfe\xca", "\xca\xfe\xda\xda")
}

// zipParser returns the reader for a file that may be a ZIP file or may end with one, or nil.
func zipParser(name string, content *bufio.Reader) fileParser {
	switch {
	case isZip(content):
		return readZip
	case isScript(content) && !isArchive(name):
		return readScript
	}
	return nil
}

func mayBeJava(f *zip.File) bool {
	return endsIn(f.Name, ".class") || isJar(f.Name) || isArchive(f.Name)
}

// readZip lists a ZIP file with any name, unless it has no Java code.
func readZip(name string, content *io.SectionReader) (*File, error) {
	archive, err := zip.NewReader(content, content.Size())
	if err == nil && !slices.ContainsFunc(archive.File, mayBeJava) {
		return nil, nil
	}
	return unassessed(unopenedArchive)(name, nil)
}

// readScript lists a launch script with an appended jar, as Spring Boot builds it.
func readScript(name string, content *io.SectionReader) (*File, error) {
	if archive, err := zip.NewReader(content, content.Size()); err == nil && slices.ContainsFunc(archive.File, mayBeJava) {
		return unassessed(unopenedArchive)(name, nil)
	}
	return nil, nil
}

// unreadFile lists a file without a reader if it may have Java code. Otherwise it returns nil. The first class of an
// application stands for all others.
func (w *walker) unreadFile(name string, content *bufio.Reader) *File {
	tooLarge := zipParser(name, content) != nil // otherwise that parser would have read it
	if tooLarge || isArchive(name) || hasJavaModules(content) {
		return single(Program, name, Package{Name: path.Base(name), Unassessed: unopenedArchive})
	}
	if !endsIn(name, ".class") {
		return nil
	}
	root := applicationDir(name)
	if w.classRoots[root] {
		return nil
	}
	w.classRoots[root] = true
	return single(Program, name, Package{Name: path.Base(name), Unassessed: "Java classes outside a jar"})
}

// applicationDir guesses the directory of the application that a file belongs to, such as opt/shop or usr/share/shop.
func applicationDir(name string) string {
	elements, depth := strings.Split(path.Dir(name), "/"), 2
	if elements[0] == "usr" || elements[0] == "var" {
		depth = 3
	}
	return path.Join(elements[:min(len(elements), depth)]...)
}
