package centre

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/sites"
)

// Copies returns the copies of some images that sites have or may have, sorted by site. It also finds their digests in
// the other repositories of all stored revisions, so an image may lack its repository.
func (c *Centre) Copies(ctx context.Context, images []api.AffectedImage) (copies []api.SiteCopy, err error) {
	t, err := c.table(ctx)
	if err != nil {
		return nil, err
	}
	search, err := t.newCopySearch(images)
	if err != nil {
		return nil, err
	}
	all, err := c.list()
	if err != nil {
		return nil, err
	}
	for _, name := range slices.Sorted(maps.Keys(all.sites)) {
		copies = append(copies, search.atSite(all.sites[name].value, all.logins[name].value)...)
	}
	return copies, nil
}

// A copySearch looks for some images in the reports of sites.
type copySearch struct {
	*tableBuilder
	refs []sites.Ref // sorted
	// positions has an entry for each stored revision, with the positions of the images in that revision.
	positions map[digest.Digest]map[sites.Ref]int
}

func (t *tableBuilder) newCopySearch(images []api.AffectedImage) (*copySearch, error) {
	search := &copySearch{tableBuilder: t, positions: map[digest.Digest]map[sites.Ref]int{}}
	sought, refs := map[digest.Digest]bool{}, map[sites.Ref]bool{}
	for _, i := range images {
		sought[i.Digest] = true
		if i.Repository != "" {
			refs[sites.Ref{Repository: i.Repository, Digest: i.Digest}] = true
		}
	}
	for _, r := range t.rollouts {
		for _, d := range r.history.Revisions {
			revision, err := t.centre.revisions.Get(d)
			if err != nil {
				return nil, err
			}
			search.positions[d] = map[sites.Ref]int{}
			for n, i := range revision.Images {
				if sought[i.Digest] {
					search.positions[d][i.Ref()], refs[i.Ref()] = n, true
				}
			}
		}
	}
	search.refs = slices.SortedFunc(maps.Keys(refs), func(a, b sites.Ref) int {
		return cmp.Or(cmp.Compare(a.Repository, b.Repository), cmp.Compare(a.Digest, b.Digest))
	})
	return search, nil
}

// atSite returns the copies at one site. A report is no inventory: it covers one revision of each rollout, and names a
// few images that the site has kept. So a site is left out only if the image is ruled out (I15):
//
//	the last report                                          the site
//	has the image in a revision, and it is not withdrawn     has it
//	names kept images that may include it                    may have it
//	confirms the present state, with nothing left to remove  lacks it
//	is absent, old or incomplete                             may have it, if a rollout can have sent it
func (cs *copySearch) atSite(s *site, l login) (copies []api.SiteCopy) {
	last, _ := cs.lastContact(s)
	hasAccess := l.Disk || l.SecretHash != ""
	if last == nil && !hasAccess { // it has never joined
		return nil
	}
	report := &cmp.Or(last, &contact{}).Report
	row := cs.row(s, l, nil)
	upToDate := cs.isUpToDate(s, row)
	for _, ref := range cs.refs {
		_, withdrawn := cs.banned[ref]
		reported := !withdrawn && cs.reports(report, ref)
		unconfirmed := !upToDate && cs.mayHaveReceived(s, report, ref)
		if reported || unconfirmed || mayKeep(report, ref) {
			copies = append(copies, api.SiteCopy{
				Site: s.name, State: row.State, Seen: row.Seen, Repository: ref.Repository, Digest: ref.Digest,
				Reported: reported, Withdrawn: withdrawn, TooOld: row.TooOld(),
			})
		}
	}
	return copies
}

// isUpToDate reports whether a site has confirmed the present revisions, and has removed the images of earlier ones.
func (cs *copySearch) isUpToDate(s *site, row api.SiteStatus) bool {
	wanted, _ := cs.wanted(s, false)
	if len(row.Notes) > 0 || slices.ContainsFunc(wanted.Rollouts, func(r sites.Rollout) bool { return r.Paused }) {
		return false
	}
	onlyLacksReplacement := row.Problem != "" && row.Problem == cs.judge.OnlyWithdrawn(wanted)
	return row.State == api.StateReady || onlyLacksReplacement
}

// reports returns true if a report has the image as complete.
func (cs *copySearch) reports(report *sites.Report, ref sites.Ref) bool {
	return slices.ContainsFunc(report.Rollouts, func(got sites.RolloutReport) bool {
		n, listed := cs.positions[got.Revision][ref]
		return listed && !got.Missing.Has(n)
	})
}

// mayHaveReceived reports whether a rollout that selects the site, or is in its report, can have sent the image.
func (cs *copySearch) mayHaveReceived(s *site, report *sites.Report, ref sites.Ref) bool {
	rollouts := cs.of(s)
	for _, got := range report.Rollouts {
		r := cs.rollout(got.Name)
		forgotten := got.Revision != "" && cs.positions[got.Revision] == nil
		if r == nil || forgotten {
			return true
		}
		rollouts = append(rollouts, r)
	}
	lists := func(revision digest.Digest) bool {
		_, listed := cs.positions[revision][ref]
		return listed
	}
	return slices.ContainsFunc(rollouts, func(r *rollout) bool {
		inDroppedRevision := len(r.history.Revisions) >= revisionsKept && r.repos[ref.Repository]
		return inDroppedRevision || slices.ContainsFunc(r.history.Revisions, lists)
	})
}

// mayKeep reports whether the images that a site keeps beside its rollouts may include ref. Most of them are reported
// by their tags, which may have moved at the centre.
func mayKeep(report *sites.Report, ref sites.Ref) bool {
	truncated := report.Kept.LeftoverCount > len(report.Kept.Leftovers)
	repo := string(ref.Repository)
	return truncated || slices.ContainsFunc(slices.Concat(report.Notes, report.Kept.Leftovers), func(text string) bool {
		return strings.HasPrefix(text, repo+":") || strings.HasPrefix(text, repo+"@"+ref.Digest.String())
	})
}
