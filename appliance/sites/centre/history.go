package centre

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/plain/human"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/meta"
)

// A rolloutHistory is the record of a rollout. Views share its slices, so its methods must copy a slice to change it.
type rolloutHistory struct {
	UID string `json:"uid"` // of the object; the record of an earlier object does not count
	// Revisions were sent to sites, the present one first. They include those that name entries, because a leader of an
	// earlier release deletes all others.
	Revisions []digest.Digest `json:"revisions,omitempty"`
	Lists     []digest.Digest `json:"lists,omitempty"`   // of attachments; the present one first
	Entries   []entry         `json:"entries,omitempty"` // the newest first; a pin never reorders them
	// Unreplaced has the IDs of the withdrawals for whose images in the present revision no replacement was found.
	Unreplaced []string `json:"unreplaced,omitempty"`
	// State and Problem say why the present revision is not what the object asks for.
	State   string `json:"state,omitempty"`
	Problem string `json:"problem,omitempty"`
	// Pending is the revision that waits for a resume.
	Pending digest.Digest `json:"pending,omitempty"`
	// Warning says why the present revision may not have the newest images.
	Warning string `json:"warning,omitempty"`
	// ByBuildDate is set once the rollout uses the order of ADR 162. A leader of an earlier release drops the field.
	ByBuildDate bool `json:"byBuildDate,omitempty"`
	// ByAge is the corresponding field of release 1.3.0, which reads it after a rollback.
	ByAge bool `json:"byAge,omitempty"`
}

// An entry stands for all revisions that differ only in their attachments. Users see it as one revision.
type entry struct {
	Revision digest.Digest `json:"revision"` // the first of them
	Content  digest.Digest `json:"content"`  // see contentOf
	Created  time.Time     `json:"created,omitzero"`
	// Skipped is set if the rollout has never served the entry, or has gone past it after an undo. No undo leads to it.
	Skipped bool `json:"skipped,omitempty"`
}

// contentOf identifies the repositories, tags and digests of a revision.
func contentOf(images []sites.Image) digest.Digest {
	var text []byte
	for _, i := range images {
		text = fmt.Appendf(text, "%s@%s\n", i, i.Digest)
	}
	return digest.FromBytes(text)
}

func (h rolloutHistory) present() digest.Digest {
	if len(h.Revisions) == 0 {
		return ""
	}
	return h.Revisions[0]
}

func (h rolloutHistory) list() digest.Digest {
	if len(h.Lists) == 0 {
		return ""
	}
	return h.Lists[0]
}

// awaitsImage reports whether the next revision waits for an image that is not completely here.
func (h rolloutHistory) awaitsImage() bool { return h.State == api.StateWaiting && h.Pending == "" }

// find returns the position of an entry, or -1.
func (h rolloutHistory) find(content digest.Digest) int {
	return slices.IndexFunc(h.Entries, func(e entry) bool { return e.Content == content })
}

// previous returns the revision to which an undo leads from an entry, or "".
func (h rolloutHistory) previous(content digest.Digest) digest.Digest {
	for _, e := range h.Entries[h.find(content)+1:] {
		if !e.Skipped {
			return e.Revision
		}
	}
	return ""
}

// putFirst makes e the newest entry. A known entry keeps its name. If the history is full, it loses its oldest entry,
// but never the present one.
func (h *rolloutHistory) putFirst(e entry, present digest.Digest) {
	at := h.find(e.Content)
	if at == 0 {
		return
	}
	others := slices.Clone(h.Entries)
	for n := range h.find(present) { // these were undone
		others[n].Skipped = true
	}
	if at > 0 {
		e.Revision = others[at].Revision
		others = slices.Delete(others, at, at+1)
	}
	if len(others) >= revisionsKept {
		oldest := len(others) - 1
		if others[oldest].Content == present {
			oldest--
		}
		others = slices.Delete(others, oldest, oldest+1)
	}
	h.Entries = slices.Insert(others, 0, e)
}

// setPresent makes a revision the present one. Its content must have an entry. before is the content until now.
func (h *rolloutHistory) setPresent(revision, content, before digest.Digest) {
	h.Entries = slices.Clone(h.Entries)
	at := h.find(content)
	h.Entries[at].Skipped = false
	for n := at + 1; n < h.find(before); n++ {
		h.Entries[n].Skipped = true
	}
	kept := withFirst(h.Revisions, revision)
	for _, e := range h.Entries {
		if slices.Contains(h.Revisions, e.Revision) && !slices.Contains(kept, e.Revision) {
			kept = append(kept, e.Revision)
		}
	}
	h.Revisions = kept
}

// withFirst returns the newest digests of a history, with d as the first.
func withFirst(all []digest.Digest, d digest.Digest) []digest.Digest {
	earlier := slices.DeleteFunc(slices.Clone(all), func(e digest.Digest) bool { return e == d })
	return append([]digest.Digest{d}, earlier[:min(len(earlier), revisionsKept-1)]...)
}

// addEntries completes a history that an earlier release has written.
func (c *Centre) addEntries(h *rolloutHistory) error {
	if len(h.Entries) > 0 {
		return nil
	}
	for _, d := range h.Revisions {
		revision, err := c.revisions.Get(d)
		if err != nil {
			return err
		}
		if content := contentOf(revision.Images); h.find(content) < 0 {
			h.Entries = append(h.Entries, entry{Revision: d, Content: content})
		}
	}
	return nil
}

// changesMax limits the tags that describeChange lists.
const changesMax = 20

// describeChange returns the difference between two revisions, for example "team/app +4.3.0 stable=9c1e07 -4.1.0".
func describeChange(before, after []sites.Image) string {
	gone := make(map[sites.Name]digest.Digest, len(before))
	for _, i := range before {
		gone[i.Name()] = i.Digest
	}
	changes := map[meta.RepoName][]string{}
	count := 0
	add := func(repo meta.RepoName, change string) {
		count++
		if count <= changesMax {
			changes[repo] = append(changes[repo], change)
		}
	}
	for _, i := range after {
		if was := gone[i.Name()]; was == "" {
			add(i.Repository, "+"+string(i.Tag))
		} else if was != i.Digest {
			add(i.Repository, string(i.Tag)+"="+human.Digest(i.Digest))
		}
		delete(gone, i.Name())
	}
	for _, i := range before {
		if gone[i.Name()] != "" {
			add(i.Repository, "-"+string(i.Tag))
		}
	}
	var parts []string
	for _, repo := range slices.Sorted(maps.Keys(changes)) {
		parts = append(parts, string(repo)+" "+strings.Join(changes[repo], " "))
	}
	if count > changesMax {
		parts = append(parts, fmt.Sprintf("and %d more", count-changesMax))
	}
	return strings.Join(parts, ", ")
}
