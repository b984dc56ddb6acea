package imageset

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/meta"
)

// blocklist has the images that a file leaves out. The zero value blocks nothing.
type blocklist struct {
	entries     []string          // the entries of a plain list, as written
	names       map[cleanName]int // the index in entries of each cleaned name
	expressions []*regexp.Regexp  // the patterns of an ImageSetConfiguration
	budget      naming.Budget     // limits the cost of the expressions
}

// A cleanName is the cleaned name of an image, or of a repository if it has neither a tag nor a digest.
type cleanName struct {
	repository, tag string
	digest          digest.Digest
}

func parseName(text string) (n cleanName, err error) {
	n.repository, n.tag, n.digest, err = remote.Cut(text)
	if local := strings.TrimPrefix(n.repository, "/"); isShortName(local) { // both spellings name one repository here
		n.repository = local
	}
	n.repository = naming.Name(n.repository)
	return n, err
}

// blockers returns the entries that block an image: its repository, its tag and its digest.
func (n cleanName) blockers() []cleanName {
	if n.tag == "" && n.digest == "" {
		n.tag = "latest"
	}
	return []cleanName{{n.repository, "", ""}, {n.repository, n.tag, ""}, {n.repository, "", n.digest}}
}

// addName blocks an image or a repository. It returns an error if no image can have that name.
func (b *blocklist) addName(text string) error {
	n, err := parseName(text)
	if err != nil {
		return err
	}
	path := strings.TrimPrefix(n.repository, "/")
	err = naming.CheckRepositories(path)
	if host, _, below := strings.Cut(n.repository, "/"); below && naming.IsHost(host) {
		err = naming.CheckScope(n.repository)
	}
	if err != nil || strings.ContainsAny(path+n.tag, "*?") || n.tag != "" && naming.CheckTags(n.tag) != nil {
		return fmt.Errorf("%.300q can match no image: expected one repository or image, such as quay.io/team/app:v1", text)
	}
	if b.names == nil {
		b.names = map[cleanName]int{}
	}
	if n.digest != "" {
		n.tag = ""
	}
	b.names[n], b.entries = len(b.entries), append(b.entries, text)
	return nil
}

// addExpression blocks the images whose names contain a match of a regular expression.
func (b *blocklist) addExpression(text string) error {
	expression, err := b.budget.Images(strings.TrimPrefix(text, "docker://"))
	if err == nil {
		b.expressions = append(b.expressions, expression)
	}
	return err
}

// covers reports whether an image is blocked, under its given name or under its cleaned name.
func (b *blocklist) covers(image string) bool {
	if len(b.names)+len(b.expressions) == 0 {
		return false
	}
	n, err := parseName(image)
	has := func(n cleanName) bool { _, is := b.names[n]; return is }
	clean := naming.Name(image)
	found := func(e *regexp.Regexp) bool { return e.MatchString(image) || clean != image && e.MatchString(clean) }
	return err == nil && slices.ContainsFunc(n.blockers(), has) || slices.ContainsFunc(b.expressions, found)
}

// unused returns the entries that block none of the images. An entry with a tag counts as used if its repository is
// listed with a tag pattern, because the pattern may match that tag. So does an entry that matches a pattern for
// repositories.
func (b *blocklist) unused(images []string) (entries []string) {
	if len(b.names) == 0 {
		return nil
	}
	used := map[cleanName]bool{}
	patterns := map[string]bool{}
	var globs []string
	for _, image := range images {
		n, _ := parseName(image) // the bundle reports an invalid name
		for _, entry := range n.blockers() {
			used[entry] = true
		}
		patterns[n.repository] = patterns[n.repository] || naming.TagPattern(n.tag).HasWildcards()
		if strings.Contains(n.repository, "*") {
			globs = append(globs, n.repository)
		}
	}
	for n, at := range b.names {
		inTagPattern := n.tag != "" && patterns[n.repository]
		inGlob := slices.ContainsFunc(globs, func(glob string) bool { return meta.MatchGlob(glob, n.repository) })
		if !used[n] && !inTagPattern && !inGlob {
			entries = append(entries, b.entries[at])
		}
	}
	slices.Sort(entries)
	return entries
}
