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

// A rolloutHistory is the record of a rollout. It tells sites what to serve, and an undo where to go.
//
// One list of revisions cannot do both. An undo makes an old revision the present one, so a second undo would return to
// the bad release. And each new signature makes a new revision, so an undo could lead to the same images. So there are
// two lists:
//
//   - Revisions is in the order of use. Its first element is the present revision.
//   - Entries is in the order of release, with one element for each set of images. An undo or a pin selects another
//     entry, but does not reorder them.
//
// An undo leads to the next older entry that is not skipped. In this example, * marks the present entry, and brackets
// mark skipped ones:
//
//	step              Entries           an undo leads to
//	release A, B, C   C* B A            B
//	undo              C B* A            A
//	release D, unpin  D* [C] B A        B, because C was undone
//	pin A             D [C] B A*        nothing
//	unpin             D* [C] [B] A      A, which the sites had last
//
// Views share the slices of a history, so its methods must copy a slice to change it.
type rolloutHistory struct {
	UID string `json:"uid"` // of the object; the record of an earlier object does not count
	// Revisions were sent to sites, the present one first. A revision stays in the list while an entry names it, because
	// the leader deletes unlisted revisions.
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
	// Note names the build caches of the present revision.
	Note string `json:"note,omitempty"`
	// LeftOut has the selected images that the gate or a block denies, with the reasons.
	LeftOut []string `json:"leftOut,omitempty"`
	// AwaitsPass is set if one of them waits for its scan, or if all selected images of a repository are left out.
	AwaitsPass bool `json:"awaitsPass,omitempty"`
	// ByBuildDate is set once the rollout uses the order of ADR 162.
	ByBuildDate bool `json:"byBuildDate,omitempty"`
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

// find returns the position of the entry with this content, or -1. The newest entry has the position 0.
func (h rolloutHistory) find(content digest.Digest) int {
	return slices.IndexFunc(h.Entries, func(e entry) bool { return e.Content == content })
}

// previous returns the revision to which an undo leads from an entry, or "".
func (h rolloutHistory) previous(content digest.Digest) digest.Digest {
	older := h.Entries[h.find(content)+1:] // all entries, if content has none
	for _, e := range older {
		if !e.Skipped {
			return e.Revision
		}
	}
	return ""
}

// putFirst makes e the newest entry. present is the content that the rollout serves now, or "".
//
// Entries that are newer than the present one were undone, so they become skipped. If the content of e has an entry
// already, e replaces it, and takes over the revision by which users know it. For example, C B* A becomes A [C] B* when
// the images of A are released again.
func (h *rolloutHistory) putFirst(e entry, present digest.Digest) {
	known := h.find(e.Content)
	if known == 0 {
		return
	}
	h.Entries = slices.Clone(h.Entries)
	markSkipped(h.Entries, 0, h.find(present))
	if known > 0 {
		e.Revision = h.Entries[known].Revision
		h.Entries = slices.Delete(h.Entries, known, known+1)
	}
	if len(h.Entries) >= revisionsKept {
		h.Entries = deleteOldest(h.Entries, present)
	}
	h.Entries = slices.Insert(h.Entries, 0, e)
}

// markSkipped marks entries[from:to] as skipped. It does nothing unless from is less than to.
func markSkipped(entries []entry, from, to int) {
	for n := from; n < to; n++ {
		entries[n].Skipped = true
	}
}

// deleteOldest deletes the oldest entry that is not the present one: C B A* becomes C A*.
func deleteOldest(entries []entry, present digest.Digest) []entry {
	oldest := len(entries) - 1
	if entries[oldest].Content == present {
		oldest--
	}
	return slices.Delete(entries, oldest, oldest+1)
}

// setPresent makes a revision the present one. Its content must have an entry. before is the content until now, or "".
//
// A move to a newer entry skips the entries in between, so that an undo returns to before. For example, a move from
// position 3 to position 0 turns D C B A* into D* [C] [B] A. A move to an older entry skips nothing.
func (h *rolloutHistory) setPresent(revision, content, before digest.Digest) {
	h.Entries = slices.Clone(h.Entries)
	at := h.find(content)
	h.Entries[at].Skipped = false
	markSkipped(h.Entries, at+1, h.find(before))

	// withFirst drops the oldest revisions, but those that entries name must stay.
	kept := withFirst(h.Revisions, revision)
	for _, e := range h.Entries {
		dropped := slices.Contains(h.Revisions, e.Revision) && !slices.Contains(kept, e.Revision)
		if dropped {
			kept = append(kept, e.Revision)
		}
	}
	h.Revisions = kept
}

// withFirst returns a copy of all in which d is moved or added to the front. It keeps the first revisionsKept digests.
func withFirst(all []digest.Digest, d digest.Digest) []digest.Digest {
	others := slices.DeleteFunc(slices.Clone(all), func(other digest.Digest) bool { return other == d })
	list := slices.Insert(others, 0, d)
	return list[:min(len(list), revisionsKept)]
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
// The console turns this text into a list.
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
		parts = append(parts, human.More(count-changesMax))
	}
	return strings.Join(parts, ", ")
}
