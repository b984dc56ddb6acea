package newest

import (
	"context"
	"fmt"
	"slices"
	"sort"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/meta"
)

// Unordered is the reason for keeping a tag that cannot be compared with others.
const Unordered = "imported without a number or a distinct build date, so its age is unknown"

// Keep returns the arrived tags for which fewer than n others are clearly newer, each with the reason.
//
// A tag is clearly newer if its build date or its numbers say so, and neither says the opposite. Only a version can be
// newer than a version. A tag without a date is never newer than a tag with one, so no cycle can delete all tags.
func (d *Dates) Keep(ctx context.Context, repo meta.RepoName, arrived []Tag, n int) (map[meta.Tag]string, error) {
	reasons := map[meta.Tag]string{}
	entries := make([]entry, len(arrived))
	images := map[time.Time]int{} // for each build date
	counted := map[digest.Digest]bool{}
	for at, t := range arrived {
		e, err := d.entryOf(ctx, repo, t)
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		if err != nil {
			reasons[t.Name] = "imported, and its build date cannot be read: " + err.Error()
		}
		if !counted[t.Digest] {
			counted[t.Digest] = true
			images[e.built]++
		}
		entries[at] = e
	}
	for at, newer := range countNewer(entries) {
		switch e := entries[at]; {
		case newer >= n || reasons[e.Name] != "":
		case e.series == "" && (!e.dated() || images[e.built] > n):
			reasons[e.Name] = Unordered
		case e.series == "":
			reasons[e.Name] = fmt.Sprintf("imported, and among the latest %d by build date", n)
		case !e.dated():
			reasons[e.Name] = fmt.Sprintf("imported, and among the highest %d of all %s", n, e.series)
		case e.series == versions:
			reasons[e.Name] = fmt.Sprintf("imported, and among the newest %d versions by number and build date", n)
		default:
			reasons[e.Name] = fmt.Sprintf("imported, and among the newest %d by number and build date", n)
		}
	}
	return reasons, nil
}

// countNewer returns for each entry how many others are clearly newer, in O(n log n).
func countNewer(entries []entry) []int {
	newer := make([]int, len(entries))
	all := make(buildDates, len(entries))
	for at, e := range entries {
		all[at] = e.built
	}
	slices.SortFunc(all, time.Time.Compare)
	for at, e := range entries {
		if e.dated() && e.series == "" {
			newer[at] = all.after(e.built)
		}
	}
	for _, r := range bySeries(entries) {
		r.countNewer(entries, all, newer)
	}
	return newer
}

// countNewer fills in newer for one series. all has the dates of all entries.
func (r ranking) countNewer(entries []entry, all buildDates, newer []int) {
	own := datesAt(entries, slices.Concat(r...))
	higher := make(prefixCounts, len(own)) // the entries with higher numbers, by the rank of their date
	for _, group := range r {
		equal := datesAt(entries, group)
		for _, at := range group {
			e := entries[at]
			rank := own.after(e.built) // the last rank for an entry without a date
			newer[at] = higher.upTo(rank)
			if e.dated() {
				newer[at] += equal.after(e.built)
			}
			if e.dated() && e.series != versions {
				newer[at] += all.after(e.built) - rank // later builds of other series
			}
		}
		for _, at := range group {
			higher.add(own.after(entries[at].built))
		}
	}
}

// buildDates is an ascending list. The zero time stands for an entry without a date.
type buildDates []time.Time

func datesAt(entries []entry, positions []int) buildDates {
	dates := make(buildDates, len(positions))
	for n, at := range positions {
		dates[n] = entries[at].built
	}
	slices.SortFunc(dates, time.Time.Compare)
	return dates
}

// after returns how many dates are later than t.
func (b buildDates) after(t time.Time) int {
	return len(b) - sort.Search(len(b), func(at int) bool { return b[at].After(t) })
}

// prefixCounts is a Fenwick tree. It counts numbers that are less than its length.
type prefixCounts []int

func (p prefixCounts) add(number int) {
	for at := number + 1; at <= len(p); at += at & -at {
		p[at-1]++
	}
}

// upTo returns how many of the added numbers are at most limit.
func (p prefixCounts) upTo(limit int) (count int) {
	for at := limit + 1; at > 0; at -= at & -at {
		count += p[at-1]
	}
	return count
}
