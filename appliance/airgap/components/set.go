package components

import (
	"strings"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/meta"
)

// A componentSet has digests, and names of the form PATH:TAG. Each tool stores components under other names. So a
// digest counts in every repository, and a path counts below every prefix.
type componentSet map[string]bool

// add adds images of the form HOST/PATH@DIGEST or HOST/PATH:TAG.
func (s componentSet) add(images []string) {
	for _, image := range images {
		_, key, pinned := strings.Cut(image, "@")
		if !pinned {
			_, key, _ = strings.Cut(image, "/")
		}
		s[key] = true
	}
}

// Manifest implements [meta.InUse].
func (s componentSet) Manifest(_ meta.RepoName, d digest.Digest) bool { return s[d.String()] }

// Tag implements [meta.InUse].
func (s componentSet) Tag(repo meta.RepoName, t meta.Tag) bool {
	for name := string(repo) + ":" + string(t); name != ""; _, name, _ = strings.Cut(name, "/") {
		if s[name] {
			return true
		}
	}
	return false
}
