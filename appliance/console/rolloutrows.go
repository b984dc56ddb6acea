package console

import (
	"strings"

	"github.com/opencontainers/go-digest"
)

// A rolloutImage is a row in the table of a rollout's images.
type rolloutImage struct {
	Repository, Tag string
	Digest          digest.Digest
}

// ImageRows splits the names of the images, which have the form REPOSITORY:TAG@DIGEST.
func (p rolloutPage) ImageRows() (rows []rolloutImage) {
	for _, name := range p.Names {
		tagged, sum, _ := strings.Cut(name, "@")
		repository, tag, _ := strings.Cut(tagged, ":")
		rows = append(rows, rolloutImage{repository, tag, digest.Digest(sum)})
	}
	return rows
}

// changeList turns the change of a revision, such as "team/app +4.3.0 stable=9c1e07 -4.1.0, and 3 more", into one line
// for each tag. A part in another form stays as it is.
func changeList(change string) (lines []string) {
	if change == "" {
		return nil
	}
	for part := range strings.SplitSeq(change, ", ") {
		lines = append(lines, repositoryChanges(part)...)
	}
	return lines
}

// repositoryChanges is changeList for one repository.
func repositoryChanges(part string) (lines []string) {
	repository, changes, _ := strings.Cut(part, " ")
	for change := range strings.SplitSeq(changes, " ") {
		tag, image, moved := strings.Cut(change, "=")
		switch {
		case moved:
			lines = append(lines, "Moves "+repository+":"+tag+" to "+image)
		case strings.HasPrefix(change, "+"):
			lines = append(lines, "Adds "+repository+":"+change[1:])
		case strings.HasPrefix(change, "-"):
			lines = append(lines, "Removes "+repository+":"+change[1:])
		default:
			return []string{part}
		}
	}
	return lines
}
