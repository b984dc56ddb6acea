package scans_test

import (
	"fmt"
	mathrand "math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/scans/scan"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

func accept(id, repositories, pkg string) resource.ScanIgnore {
	return resource.ScanIgnore{
		ID: id, Repositories: []string{repositories}, Package: pkg, Reason: "harmless", Expires: "9999-01-01",
	}
}

func TestAnEntryAcceptsNoMoreThanItNames(t *testing.T) {
	scanned(t, func(w *world) {
		w.pushDatabase(time.Now(),
			advisory{"SUSE-1+CVE-7+CVE-8", "libcurl", scan.Critical, ""}, advisory{"CVE-9+CVE-10", "libcurl", scan.Low, ""})
		w.push("a:1", "libcurl@1@curl")
		w.settle()
		const both, update = "1 critical, 1 low", "1 low, 1 ignored"
		type entries = []resource.ScanIgnore
		for _, c := range []struct {
			entries       entries
			summary, note string
		}{
			{entries{accept("CVE-7", "*", "")}, both, "does not accept the update SUSE-1, which also fixes CVE-8"},
			{entries{accept("CVE-7", "*", ""), accept("cve-7", "a", "")}, both, "also fixes CVE-8"},
			{entries{accept("CVE-7", "*", ""), accept("CVE-8", "team/*", "")}, both, "also fixes CVE-8"},
			{entries{accept("CVE-7", "*", ""), accept("CVE-8", "*", "bash")}, both, "also fixes CVE-8"},
			{entries{accept("cve-7", "*", ""), accept("CVE-8", "a", "libcurl")}, update, ""},
			{entries{accept("suse-1", "*", "")}, update, ""},
			{entries{accept("SUSE-1", "*", "curl")}, both, "names the package curl, but the finding is in libcurl"},
			{entries{accept("CVE-10", "*", "")}, both, ""},
		} {
			w.configure(resource.ScannerSpec{Ignore: c.entries})
			w.want(everything, "a[1] Covered "+c.summary, "team/pay[1] Covered none known")
			r := w.report(one("a:1"))
			w.equal(r.Items[0].Platforms[0].Findings[1].Ignored != "", c.summary == update)
			w.equal(w.report(api.ScanQuery{ID: "CVE-8"}).Items[0].Ignored == 1, c.summary == update)
			if notes := strings.Join(r.AllowlistNotes, ""); !strings.Contains(notes, c.note) || c.note == "" && notes != "" {
				t.Errorf("%v: the notes are %q, want %q", c.entries, notes, c.note)
			}
		}
	})
}

func TestEntriesWithoutAnEffectGetANote(t *testing.T) {
	scanned(t, func(w *world) {
		expired := accept(spring.ID, "team/*", "")
		expired.Expires = "1999-12-31"
		w.configure(resource.ScannerSpec{Repositories: []string{"team*"}, Ignore: []resource.ScanIgnore{
			expired, accept("CVE-404", "*", ""), accept("ALIAS-CVE-1", "other/*", ""), accept("cve-1", "team", ""),
			accept(spring.ID, "*/pay", "spring"),
		}})
		all := []string{
			"The allowlist entry for CVE-1 expired on 1999-12-31.",
			"The allowlist entry for CVE-404 can match nothing, because the database lacks this ID.",
			"The allowlist entry for ALIAS-CVE-1 can match nothing, because spec.repositories selects none of its repositories.",
			"The allowlist entry for cve-1 matches no repository that is scanned.",
		}
		w.equal(w.service.Status(w.Context()).AllowlistNotes, all)
		w.equal(w.report(one("team/pay:1")).AllowlistNotes, all[:2])
		r, err := w.service.Scan(w.Context(), member, everything)
		w.must(err)
		w.equal(r.AllowlistNotes, all[:2])
	})
}

func TestAnEntryForAPackageNeverMatchesItsSource(t *testing.T) {
	scanned(t, func(w *world) {
		w.pushDatabase(time.Now(), advisory{"CVE-7", "headers", scan.High, "2"}, advisory{"CVE-7", "kernel", scan.High, "2"})
		w.push("a:1", "headers@1@linux kernel@1@linux")
		w.settle()
		w.configure(resource.ScannerSpec{Ignore: []resource.ScanIgnore{accept("", "*", "Headers"), accept("", "*", "linux")}})
		w.want(everything, "a[1] Covered 1 high, 1 ignored", "team/pay[1] Covered none known")
		w.equal(w.service.Status(w.Context()).AllowlistNotes, []string{
			"The allowlist entry for linux names a source package; name an installed package, such as headers.",
		})
		w.equal(w.report(api.ScanQuery{ID: "CVE-7"}).Items[0].Summary(), "1 high, 1 ignored")
		w.equal(w.report(api.ScanQuery{Package: "headers"}).Items[0].Ignored, int32(0))
	})
}

// The counts of a list come from remembered tallies. The model judges each finding of each image anew.
func TestCountsFollowEntriesDatabasesAndTime(t *testing.T) {
	scanned(t, func(w *world) {
		random := mathrand.New(mathrand.NewPCG(1, 2))
		pick := func(all ...string) string { return all[random.IntN(len(all))] }
		var entries []resource.ScanIgnore
		for step := range 80 {
			switch random.IntN(5) {
			case 0:
				var all []advisory
				for n := range 6 {
					all = append(all, advisory{fmt.Sprint("CVE-", n), pick("p", "q", "r"), scan.Severity(n % 5), pick("", "2")})
				}
				w.pushDatabase(time.Now(), all...)
			case 1:
				w.push(fmt.Sprint(pick("a", "b", "c"), ":", step), pick("p@1@q", "p@2"), pick("q", "r", "q r"))
			case 2:
				w.pass(9 * time.Hour)
			default:
				e := accept(pick("", "CVE-1", "CVE-2"), pick("a", "b", "*"), pick("p", "q", "r"))
				e.Expires = time.Now().UTC().AddDate(0, 0, 1).Format(time.DateOnly)
				entries = append([]resource.ScanIgnore{e}, entries[:min(len(entries), 4)]...)
				w.configure(resource.ScannerSpec{Ignore: entries})
			}
			w.settle()
			for _, i := range w.report(everything).Items {
				w.wantCounts(i, entries)
			}
			for _, i := range w.report(api.ScanQuery{ID: "CVE-1"}).Items {
				w.equal(i.Matches[0].Ignored != "", accepts(entries, i.Repository, *i.Matches[0]))
			}
		}
	})
}

func accepts(entries []resource.ScanIgnore, repo meta.RepoName, f api.ScanFinding) bool {
	return slices.ContainsFunc(entries, func(e resource.ScanIgnore) bool {
		named := e.ID == "" || e.ID == f.ID
		return named && e.Package == f.Package && e.Covers(repo) && !e.Expired(time.Now())
	})
}

func (w *world) wantCounts(i *api.ScannedImage, entries []resource.ScanIgnore) {
	ignored, failing := int32(0), 0
	policy := scan.Policy{FailOn: "medium", Fixable: true}
	for _, f := range w.report(one(fmt.Sprintf("%s:%s", i.Repository, i.Tags[0]))).Items[0].Platforms[0].Findings {
		w.equal(f.Ignored != "", accepts(entries, i.Repository, f))
		if f.Ignored != "" {
			ignored++
		}
		if f.Fails(policy.Rejects) {
			failing++
		}
	}
	w.equal(i.Ignored, ignored)
	w.equal(i.Count(policy.Rejects), failing)
}

func TestARepeatedListReadsNoAcceptedFindings(t *testing.T) {
	scanned(t, func(w *world) {
		w.configure(resource.ScannerSpec{Ignore: []resource.ScanIgnore{accept(spring.ID, "*", "")}})
		w.settle()
		w.want(everything, "team/pay[1] Covered 1 ignored")
		files := w.files("results/*/findings")
		w.equal(len(files) > 0, true)
		for _, file := range files {
			w.must(os.Truncate(file, 0))
		}
		w.want(everything, "team/pay[1] Covered 1 ignored")
	})
}
