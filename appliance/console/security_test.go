package console_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/meta"
)

// fleetScans has one report for all queries, without the images that the viewer may not pull.
type fleetScans struct {
	fixedScans
	report api.ScanReport
}

func (s *fleetScans) Scan(ctx context.Context, v api.Viewer, q api.ScanQuery) (api.ScanReport, error) {
	r := s.report
	r.Items = nil
	for _, i := range s.report.Items {
		if may, _ := mayPull(ctx, v, i.Repository); may && !r.UnknownID && (q.Search == "" || i.Matches != nil) {
			r.Items = append(r.Items, i)
		}
	}
	return r, s.err
}

func mayPull(ctx context.Context, v api.Viewer, repo meta.RepoName) (bool, error) {
	if v.MayPull == nil {
		return true, nil
	}
	return v.MayPull(ctx, repo)
}

func scannedImage(name string, counts api.Severities, cluster string) *api.ScannedImage {
	return &api.ScannedImage{
		Repository: meta.RepoName(name), Tags: []meta.Tag{"1"}, Digest: digest.FromString(name), Coverage: api.Covered,
		Counts: counts, Use: api.ScanUse{Cluster: cluster},
	}
}

func TestTheSecurityPageAndTheMainSearch(t *testing.T) {
	const evil = `"><script>alert(1)</script>`
	scans := &fleetScans{report: api.ScanReport{Searched: api.SearchedID, ScanState: api.ScanState{
		Database: &api.ScanDatabase{Built: time.Now().Add(-3 * 24 * time.Hour)}, AllowlistNotes: []string{"expired" + evil},
		Images: api.ScanCoverage{Covered: 63, Incomplete: 1, Unassessed: 2, Gaps: map[string]int{"EndOfLife": 1}},
	}}}
	match := []*api.ScanFinding{{
		ID: "CVE-1", Title: "a flaw" + evil, FixedIn: evil, Ignored: evil, Package: evil,
	}}
	partial := scannedImage("team/partial", api.Severities{}, "")
	partial.Unassessed = 3
	scans.report.Items = []*api.ScannedImage{
		scannedImage("team/mild", api.Severities{High: 9}, "yes"),
		scannedImage("team/bad", api.Severities{Critical: 1}, "yes"),
		scannedImage("team/unused", api.Severities{Critical: 7}, "no"), partial,
	}
	for n := range 60 {
		i := scannedImage(fmt.Sprint("team/app", n), api.Severities{Low: 1}, "no")
		i.Matches = match
		scans.report.Items = append(scans.report.Items, i)
	}
	w := newWorld(t)
	w.scans = scans
	w.restart()
	ann := w.browser().signIn("ann", w.account("ann", true))
	bob := w.browser().signIn("bob", w.account("bob", false))
	want := func(b *browser, path, pattern, lacks string) {
		t.Helper()
		wantPageText(t, b, path, pattern, lacks)
	}
	want(ann, "security/", "critical 8 0 2 1 high 9 0 1 1 .* expired.* EndOfLife 1 .* built 3 days ago.*"+
		"in use .* team/bad:1 .* team/mild:1 .* without a known use .* team/unused:1", "team/partial")
	want(ann, "security/?view=unchecked", "team/partial:1 none known; 3 items not assessed", "team/bad")
	want(ann, "security/?view=affected&after=50", "team/app59:1", "team/bad")
	want(ann, "security/?q=CVE-1", "60 images have CVE-1; 0 in use. CVE-1: a flaw.* 1 incomplete, 2 with unassessed items"+
		".* Next page", "team/app50")
	want(ann, "security/?q=CVE-1&after=50", "team/app59:1", "Next page")
	want(ann, "security/?q=C&after=-1", "at least 2 characters", "images have")
	want(ann, "images/?q=CVE-1", "60 images have CVE-1.* 2 with unassessed items.* team/app9:1", "Nothing is called")
	want(bob, "security/", "critical 0 0 0 0", "team/")
	want(bob, "images/?q=CVE-1", "No match for CVE-1 in the packages that could be checked", "team/")
	if _, _, header := ann.get("/console/security?q=CVE-1"); header.Get("Location") != "/console/security/?q=CVE-1" {
		t.Errorf("an address without the slash leads to %q", header.Get("Location"))
	}
	scans.report.Searched = api.SearchedPackage
	want(bob, "security/?q=Log4Shell", "No match for Log4Shell .* nicknames are not searched", "team/")
	scans.report.Searched = api.SearchedID

	scans.report.UnknownID = true
	want(ann, "images/?q=CVE-2", "The database lacks CVE-2", "No match")
	scans.report.Database = nil
	want(ann, "security/", "Unknown, because there is no vulnerability database", "With a fix")
	scans.err = errors.New("node b is down")
	want(ann, "security/", "node b is down", "Coverage")
	want(ann, "images/?q=log4j", "were not searched.* node b is down", "No match")
	scans.err = api.ErrNoScanner
	want(ann, "security/", "scans are off", "Coverage")
}
