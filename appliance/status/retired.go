package status

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/storage/keep"
	"skerry.dev/skerry/meta"
)

// retiredMax limits how many retired images a status looks up.
const retiredMax = 1000

// withRetired adds to the problem of a full disk or quota the images that stay although retention has deleted their
// tags. No list of tags shows them.
func (p *Parts) withRetired(found problem.Problem) problem.Problem {
	selected := p.fillersOf(found)
	if selected == nil {
		return found
	}
	names, _ := keep.RetiredImages(p.Meta.DB, selected, retiredMax) // corruption is a problem of its own
	if len(names) == 0 {
		return found
	}

	count := strconv.Itoa(len(names))
	if len(names) == retiredMax {
		count = "at least " + count
	}
	note := fmt.Sprintf("Images that retention has left without a tag, because they are pulled by digest: %s, "+
		"such as %s. skerry rm deletes such an image.", count, names[0])

	// A command at the end of the text must stay there, so that it can be copied.
	text, command, hasCommand := strings.Cut(found.Text, " Run: ")
	found.Text = strings.TrimSuffix(text, ".") + ". " + note
	if hasCommand {
		found.Text += " Run: " + command
	}
	return found
}

// fillersOf selects the repositories that use the space which a problem lacks. It returns nil for other problems.
func (p *Parts) fillersOf(found problem.Problem) func(meta.RepoName) bool {
	if found.Reason == problem.DiskPressure || found.Reason == problem.DiskQuotaUsedUp {
		return func(meta.RepoName) bool { return true }
	}
	if found.Reason != problem.QuotaHigh && found.Reason != problem.QuotaUsedUp {
		return nil
	}

	quotas, _ := p.Meta.Quotas() // the problem itself has just read them
	quotas = slices.DeleteFunc(slices.Clone(quotas), func(q meta.Quota) bool {
		return q.Bytes == 0 || !slices.Contains(found.Affected, q.Name)
	})
	return func(repo meta.RepoName) bool {
		return slices.ContainsFunc(quotas, func(q meta.Quota) bool {
			return q.Repository == repo || q.Namespace == repo.Namespace()
		})
	}
}
