package console_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/meta"
)

// fixedScans has the same result for every image.
type fixedScans struct {
	platform api.ScannedPlatform
	err      error
}

func (s fixedScans) Scan(ctx context.Context, v api.Viewer, q api.ScanQuery) (api.ScanReport, error) {
	return s.Summaries(ctx, v, q.Repository, []digest.Digest{digest.Digest(q.Reference)})
}

func (s fixedScans) Summaries(
	_ context.Context, _ api.Viewer, _ meta.RepoName, all []digest.Digest,
) (r api.ScanReport, err error) {
	p := s.platform
	r.Database = &api.ScanDatabase{Built: time.Now().Add(-12 * 24 * time.Hour), Stale: true}
	r.Items = []*api.ScannedImage{
		{Digest: all[0], Coverage: p.Coverage, ScanCounts: p.ScanCounts, Platforms: []api.ScannedPlatform{p}},
	}
	return r, s.err
}

func TestPagesShowFindingsAsTextAndUnknownAsUnknown(t *testing.T) {
	const evil = `"><script>alert(1)</script>`
	pkg := api.ScanPackage{Package: evil, Version: evil, Path: evil, Unassessed: evil}
	found := api.ScannedPlatform{
		Coverage: api.Covered, OS: evil, Gaps: []api.ScanGap{{Message: evil}}, Unassessed: []api.ScanPackage{pkg},
		Findings: []api.ScanFinding{{ID: evil, ScanPackage: pkg, Title: evil, FixedIn: evil, Ignored: evil}},
		Counts:   api.Severities{Critical: 1},
	}
	w := newWorld(t)
	w.push("team/app", "1", "amd64")
	scans := new(fixedScans)
	w.scans = scans
	w.restart()
	b := w.browser().signIn("ann", w.account("ann", true))
	for _, c := range []struct {
		scans      fixedScans
		has, lacks string
	}{
		{fixedScans{platform: found}, "1 critical", "<script>alert"},
		{fixedScans{platform: api.ScannedPlatform{Coverage: api.Pending}}, "built 12 days ago, stale", " known"},
		{fixedScans{platform: api.ScannedPlatform{Coverage: api.Incomplete}}, "incomplete", " known"},
		{fixedScans{err: errors.New("node b is down")}, "node b is down", " known"},
		{fixedScans{err: api.ErrNoScanner}, "team/app", "ulnerabilit"},
	} {
		*scans = c.scans
		for _, path := range []string{"/console/images/team/app", "/console/images/team/app:1"} {
			status, text, _ := b.get(path)
			if status != http.StatusOK || !strings.Contains(text, c.has) || strings.Contains(text, c.lacks) {
				t.Errorf("%s: status %d; want %q and not %q\n%s", path, status, c.has, c.lacks, text)
			}
		}
	}
}

func TestOneNoisyPackageFillsNoPage(t *testing.T) {
	i := scannedImage("team/app", api.Severities{Critical: 388}, "")
	p := api.ScannedPlatform{Coverage: api.Covered}
	for n := range 388 {
		f := api.ScanFinding{
			ID: fmt.Sprint("CVE-", n), Severity: "critical", FixedIn: "2", Title: "a flaw",
			Package: "headers",
		}
		p.Findings, i.Matches = append(p.Findings, f), append(i.Matches, &f)
	}
	p.Findings = append(p.Findings,
		api.ScanFinding{ID: "CVE-900", Severity: "critical", Package: "zlib"},
		api.ScanFinding{ID: "CVE-901", Severity: "high", FixedIn: "3", Package: "openssl"})
	i.Platforms = []api.ScannedPlatform{p}

	w := newWorld(t)
	w.push("team/app", "1", "amd64")
	w.scans = &fleetScans{report: api.ScanReport{Searched: api.SearchedID, Items: []*api.ScannedImage{i}}}
	w.restart()
	ann := w.browser().signIn("ann", w.account("ann", true))
	wantPageText(t, ann, "images/team/app:1", "CVE-901 .* CVE-900 .* truncated", "CVE-300")
	wantPageText(t, ann, "security/?q=DSA-1", `And 383 more vulnerabilities.* fixed in 2 \(388 findings\)`, "CVE-300")
}
