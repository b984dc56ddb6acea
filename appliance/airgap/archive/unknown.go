package archive

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode"
	"unicode/utf8"

	"skerry.dev/skerry/appliance/oci/layer"
	"skerry.dev/skerry/appliance/plain"
)

// An unknownError describes a file that is not an archive of images, and gives the remedy.
type unknownError struct {
	what, help string
	// text reports whether this is a text file, which may lie beside archives, such as a list of checksums.
	text bool
}

// Error implements error.
func (e unknownError) Error() string {
	if e.help == "" {
		return "not an archive of images, but " + e.what
	}
	return fmt.Sprintf("not an archive of images, but %s: %s", e.what, e.help)
}

// harmless reports whether files of this type usually lie beside archives, and hide no images.
func (e unknownError) harmless() bool { return e.text || e.help == "" }

// A fileType classifies a file by its first bytes.
type fileType int8

const (
	likeArchive fileType = iota + 1 // a tar archive, or compressed
	likeText
	likeData
)

// fileTypeOf classifies the first bytes of a file.
func fileTypeOf(head []byte) fileType {
	var no unknownError
	switch {
	case layer.Compression(head) != "", !errors.As(readable(head), &no):
		return likeArchive
	case no.text:
		return likeText
	}
	return likeData
}

// detectType classifies the file. An unreadable file counts as an archive, so that the error is reported.
func (f *file) detectType() fileType {
	if f.detected == 0 {
		f.detected = likeArchive
		if head, err := f.head(); err == nil {
			f.detected = fileTypeOf(head)
		}
	}
	return f.detected
}

// head returns the first bytes of the file.
func (f *file) head() ([]byte, error) {
	r, err := f.open()
	if err != nil {
		return nil, err
	}
	head, err := io.ReadAll(io.LimitReader(r, headBytes))
	return head, errors.Join(err, r.Close())
}

// readable returns an error that describes the file if it does not begin like a tar archive.
func readable(head []byte) error {
	if len(head) == 0 {
		return unknownError{what: "empty", help: "copy it again"}
	}
	_, err := tar.NewReader(bytes.NewReader(head)).Next()
	if errors.Is(err, tar.ErrHeader) || len(head) < 512 {
		return identify(head)
	}
	return nil // any other error only means that the header is longer than head
}

// identify recognizes the format of a file by its first bytes.
func identify(head []byte) unknownError {
	const again = "copy or download it again"
	text := bytes.TrimSpace(plain.Text(head))
	for _, k := range []struct{ magic, what, help string }{
		{"pk\x03\x04", "a zip archive", "unpack it with unzip, and load the directory"},
		{"pk\x05\x06", "an empty zip archive", again},
		{"\xed\xab\xee\xdb", "an RPM package", "unpack it with rpm2cpio FILE | cpio -idm, and load what is in it"},
		{"!<arch>", "a Debian package", "unpack it with dpkg-deb -x FILE DIR, and load what is in it"},
		{"7z\xbc\xaf\x27\x1c", "a 7z archive", "unpack it with 7z x, and load what was in it"},
		{"rar!\x1a\x07", "a RAR archive", "unpack it with unrar x, and load what was in it"},
		{"\x04\x22\x4d\x18", "compressed with lz4", "unpack it with lz4 -d, and load what was in it"},
		{"lzip", "compressed with lzip", "unpack it with lzip -d, and load what was in it"},
		{"\x5d\x00\x00", "compressed with lzma", "unpack it with xz -d --format=lzma, and load what was in it"},
		{"\x1f\x9d", "compressed with compress", "unpack it with uncompress, and load what was in it"},
		{"\x89lzo", "compressed with lzop", "unpack it with lzop -d, and load what was in it"},
		{"070701", "a cpio archive", "unpack it with cpio -idm, and load what was in it"},
		{"haulrsf1", "a piece of a haul with redundancy", "load it with hauler store load, and save it again"},
		{"070707", "a cpio archive", "unpack it with cpio -idm, and load what was in it"},
		{"hsqs", "a SquashFS file system", "unpack it with unsquashfs, and load what was in it"},
		{"qfi\xfb", "the disk of a virtual machine, qcow2", "registries have no such images"},
		{"\x7felf", "a program", ""},
		{"version https://git-lfs.github.com/", "a pointer of Git LFS", "git lfs pull brings the file itself"},
		{"<!doctype html", "an HTML page", "the server gave no archive, perhaps an error or a login page; " + again},
		{"<html", "an HTML page", "the server gave no archive, perhaps an error or a login page; " + again},
		{"<?xml", "an XML text", "the server gave no archive, perhaps an error; " + again},
		{"<", "a text in XML or HTML", "the server gave no archive, perhaps an error; " + again},
		{"-----begin pgp message", "encrypted with PGP", "decrypt it with gpg -o FILE -d, and load that"},
		{"\x85\x01", "encrypted with PGP", "decrypt it with gpg -o FILE -d, and load that"},
		{"\x85\x02", "encrypted with PGP", "decrypt it with gpg -o FILE -d, and load that"},
		{"\x84", "encrypted with PGP", "decrypt it with gpg -o FILE -d, and load that"},
		{"\xc1", "encrypted with PGP", "decrypt it with gpg -o FILE -d, and load that"},
		{"\x8c\x0d", "encrypted with PGP", "decrypt it with gpg -o FILE -d, and load that"},
		{"\xc3\x0d", "encrypted with PGP", "decrypt it with gpg -o FILE -d, and load that"},
		{"age-encryption.org/", "encrypted with age", "decrypt it with age -d -o FILE, and load that"},
		{"-----begin age encrypted", "encrypted with age", "decrypt it with age -d -o FILE, and load that"},
		{"salted__", "encrypted with openssl enc", "decrypt it with openssl enc -d, and load that"},
		{"$ansible_vault", "encrypted with Ansible Vault", "decrypt it with ansible-vault decrypt, and load that"},
		{"luks\xba\xbe", "an encrypted disk, LUKS", "open it with cryptsetup, and load what is on it"},
	} {
		if begins(head, k.magic) || begins(text, k.magic) {
			return unknownError{what: k.what, help: k.help}
		}
	}
	if first, is := plainText(head); is {
		return unknownError{
			what: fmt.Sprintf("a text that starts with %q", first), text: true,
			help: "a list of images is for skerry bundle create --file; for an archive, " + again,
		}
	}
	return unknownError{
		what: "in an unknown format, corrupt at its beginning, or encrypted",
		help: "run file on it, or " + again,
	}
}

// begins reports whether head begins with magic, regardless of case.
func begins(head []byte, magic string) bool {
	if len(head) < len(magic) {
		return false
	}
	for i := range len(magic) {
		c := head[i]
		if c >= 'A' && c <= 'Z' {
			c += 'a' - 'A'
		}
		if c != magic[i] {
			return false
		}
	}
	return true
}

// plainText returns the first line of a text file. It returns false for other files.
func plainText(head []byte) (first string, is bool) {
	for range min(len(head), utf8.UTFMax-1) {
		if !utf8.Valid(head) {
			head = head[:len(head)-1] // the last character may be cut
		}
	}
	if bytes.ContainsFunc(head, func(r rune) bool {
		return r == utf8.RuneError || unicode.IsControl(r) && !unicode.IsSpace(r)
	}) {
		return "", false
	}
	first, _, _ = strings.Cut(strings.TrimSpace(string(head)), "\n")
	if runes := []rune(first); len(runes) > 60 {
		first = string(runes[:60]) + "…"
	}
	return first, true
}
