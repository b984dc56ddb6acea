package scans_test

import (
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/scans/scan"
	"skerry.dev/skerry/kube/resource"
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
