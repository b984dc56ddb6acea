package fileset

import (
	"errors"
	"net/url"
	"slices"
	"strings"

	"golang.org/x/text/unicode/norm"
)

// Root is the path below which a registry serves files.
const Root = "/files/"

// These are the errors of [Parse].
var (
	ErrNoReference = errors.New("the path names no tag; write REPOSITORY:TAG/FILE or REPOSITORY@DIGEST/FILE")
	ErrUpwards     = errors.New("the path has .. as an element; write the path without it")
)

// An Address names a file or a directory of an artifact.
type Address struct {
	Repository string
	Reference  string // a tag or a digest
	ByDigest   bool
	Name       string // in the Unicode form NFC; "" is the top directory
}

// Parse reads REPOSITORY:TAG/NAME and REPOSITORY@DIGEST/NAME. It ignores empty elements and ".", because apt asks for
// /./Packages, and shim for //grubx64.efi. The caller must check the repository and the reference.
func Parse(text string) (a Address, err error) {
	all := slices.DeleteFunc(strings.Split(text, "/"), func(e string) bool { return e == "" || e == "." })
	if slices.Contains(all, "..") {
		return a, ErrUpwards
	}
	at := slices.IndexFunc(all, func(e string) bool { return strings.ContainsAny(e, ":@") })
	if at < 0 {
		return a, ErrNoReference
	}
	image, d, byDigest := strings.Cut(strings.Join(all[:at+1], "/"), "@")
	a.Repository, a.Reference, _ = strings.Cut(image, ":")
	a.ByDigest = byDigest
	if byDigest { // as in clients, a digest overrides the tag
		a.Reference = d
	}
	if a.Reference == "" {
		return a, ErrNoReference
	}
	a.Name = norm.NFC.String(strings.Join(all[at+1:], "/"))
	return a, nil
}

// Image returns REPOSITORY:TAG or REPOSITORY@DIGEST.
func (a Address) Image() string {
	if a.ByDigest {
		return a.Repository + "@" + a.Reference
	}
	return a.Repository + ":" + a.Reference
}

// Path returns the escaped path of the URL of a file of image, which is REPOSITORY:TAG or REPOSITORY@DIGEST.
func Path(image, name string) string {
	return (&url.URL{Path: Root + image + "/" + name}).EscapedPath()
}
