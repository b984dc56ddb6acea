package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/meta"
)

func runScan(t *testing.T, args string, respond http.HandlerFunc) (output string, code int) {
	routes := http.NewServeMux()
	routes.Handle(api.Prefix+"/", respond)
	server := httptest.NewServer(routes)
	defer server.Close()
	var out strings.Builder
	code = Run(t.Context(), strings.Fields("skerry scan --server "+server.URL+" "+args), &out, &out)
	return out.String(), code
}

func TestTheExitCodesOfAScan(t *testing.T) {
	const (
		fresh   = `"database":{}`
		stale   = `"database":{"stale":true}`
		gaps    = `"images":{"incomplete":1}`
		pending = fresh + `,"images":{"pending":1}`
		dotnet  = fresh + `,"images":{"incomplete":1,"gaps":{"NoReader":1}}`
		twoGaps = fresh + `,"images":{"incomplete":1,"gaps":{"NoReader":1,"EndOfLife":1}}`
		unrated = fresh + `,"items":[{"counts":{"unrated":1,"low":1},"fixable":{"low":1},"ignored":5}]`
	)
	for _, c := range []struct {
		args, report string
		code         int
	}{
		{"a:1", unrated, exitOK},
		{"a:1 --fail-on high", unrated, exitFound},
		{"a:1 --fail-on CRITICAL", unrated, exitOK},
		{"a:1 --fail-on medium --fixable", unrated, exitOK},
		{"a:1 --fail-on low --fixable", unrated, exitFound},
		{"a:1 --fail-on low --allow stale", fresh + "," + gaps, exitFound},
		{"a:1 --fail-on low --allow incomplete", stale, exitFound},
		{"a:1 --fail-on low --allow incomplete,stale", stale + "," + gaps, exitOK},
		{"a:1 --fail-on low --allow incomplete,stale", gaps, exitFail},
		{"a:1 --fail-on low --allow incomplete,stale", pending, exitFail},
		{"a:1 --fail-on low", fresh + `,"updating":true`, exitFail},
		{"a:1", pending, exitFail},
		{"--fail-on low", fresh, exitFail},
		{"", pending, exitOK},
		{"--id CVE-1", pending, exitFail},
		{"--id CVE-1", fresh + `,"unknownID":true`, exitFound},
		{"--id CVE-1", fresh + `,"updating":true`, exitFail},
		{"--id CVE-1", fresh + `,"updating":true,"items":[{"matches":[{}]}]`, exitOK},
		{"--id CVE-1", gaps, exitFound},
		{"--package zlib", gaps, exitOK},
		{"--package zlib --fail-on low", fresh, exitUsage},
		{"a:1 --fail-on=", fresh, exitUsage},
		{"a:1 --fail-on low --allow all", fresh, exitUsage},
		{"--id=", fresh, exitUsage},
		{"a:1 --fail-on low --allow NoReader", dotnet, exitOK},
		{"--id CVE-1 --fail-on low --allow noreader", twoGaps, exitFound},
		{"a:1 --fail-on low --allow NoReader,EndOfLife", twoGaps, exitOK},
		{"a:1 --fail-on low --allow incomplete", twoGaps, exitOK},
		{"a:1 --fail-on low --allow NoReader", fresh + "," + gaps, exitFound}, // from an older registry
		{"--fail-on low", fresh + `,"images":{"incomplete":1,"gaps":{"NoReader":1},"ignoredGaps":{"NoReader":1}}`, exitOK},
		{"--fail-on low", fresh + `,"images":{"incomplete":2,"gaps":{"NoReader":2},"ignoredGaps":{"NoReader":1}}`, exitFound},
		{"--search log4j", fresh + `,"searched":"package"`, exitOK},
		{"--search log4j", pending + `,"searched":"package"`, exitFail},
		{"--search log4j", fresh, exitFail}, // an older registry has ignored it
		{"--search CVE-1", fresh + `,"searched":"id","unknownID":true`, exitFound},
		{"--search log4j --fail-on low", fresh, exitUsage},
		{"--search l", fresh, exitUsage},
	} {
		out, code := runScan(t, "--timeout 0s "+c.args, func(w http.ResponseWriter, _ *http.Request) {
			_, _ = io.WriteString(w, "{"+c.report+"}")
		})
		if code != c.code {
			t.Errorf("%s with %s: exit code %d, want %d\n%s", c.args, c.report, code, c.code, out)
		}
	}
}

func TestAGateWaitsForTheFirstDigestOfATag(t *testing.T) {
	var calls atomic.Int32
	out, code := runScan(t, "a:1 --fail-on low", func(w http.ResponseWriter, r *http.Request) {
		pending := 2 - calls.Add(1)
		if pending == 0 && r.FormValue("reference") != "sha256:1" {
			t.Errorf("the second query is %s", r.URL)
		}
		_, _ = fmt.Fprintf(w, `{"database":{},"images":{"pending":%d},"items":[{"digest":"sha256:1"}]}`, pending)
	})
	if code != exitOK || !strings.Contains(out, "@sha256:1") {
		t.Errorf("exit code %d\n%s", code, out)
	}
}

func TestABlockedPlatformCausesAWarningButFailsNoScan(t *testing.T) {
	const verdict = `"verdict":{"state":"Blocked","digest":"sha256:2","reason":"backdoor"}`
	out, code := runScan(t, "a:1 --fail-on low", func(w http.ResponseWriter, r *http.Request) {
		response := `{"database":{},"items":[{"digest":"sha256:1"}]}`
		if r.FormValue("reference") == "sha256:1" {
			response = `{` + verdict + `,"platforms":[{"platform":"linux/arm64",` + verdict + `}]}`
		}
		_, _ = io.WriteString(w, response)
	})
	if code != exitOK || !strings.Contains(out, "warning: linux/arm64 is blocked") {
		t.Errorf("exit code %d\n%s", code, out)
	}
}

func TestPackageNamesStayTextInTerminals(t *testing.T) {
	const evil = "\x1b[2J\u009b\nforged"
	p := api.ScanPackage{Package: evil, Version: evil, Path: evil, Unassessed: evil}
	f := api.ScanFinding{ID: evil, ScanPackage: p, FixedIn: evil, Title: evil}
	report := api.ScanReport{Items: []*api.ScannedImage{{
		Matches: []*api.ScanFinding{&f}, AbsentPlatforms: []string{evil},
		Platforms: []api.ScannedPlatform{{
			OS: evil, Gaps: []api.ScanGap{{Message: evil}}, Findings: []api.ScanFinding{f}, Unassessed: []api.ScanPackage{p},
		}},
	}}}
	for _, args := range []string{"a:1 -o wide", "--package p -o wide", "a:1 -o json"} {
		out, _ := runScan(t, args, func(w http.ResponseWriter, _ *http.Request) { _ = json.NewEncoder(w).Encode(report) })
		if !strings.Contains(out, "forged") || strings.ContainsAny(out, "\x1b\u009b") || strings.Contains(out, "\nforged") {
			t.Errorf("%s: %q", args, out)
		}
	}
}

func TestAScanForAPackageNamesWhatItLeavesOut(t *testing.T) {
	out, _ := runScan(t, "--package log4j", func(w http.ResponseWriter, r *http.Request) {
		report := `{"images":{"covered":3,"incomplete":1,"unassessed":2},"allowlistNotes":["It has expired."]}`
		if r.FormValue("search") == "log4j" {
			report = `{"searched":"package","items":[{"matches":[{"package":"a:log4j"},{"package":"a:log4j-core"}]}]}`
		}
		_, _ = io.WriteString(w, report)
	})
	for _, want := range []string{
		"3 of 4 images, 1 incomplete, 2 with unassessed items", "a:log4j-core; run skerry scan --search log4j",
		"note: It has expired.",
	} {
		if !strings.Contains(out, want) {
			t.Errorf("the output lacks %q:\n%s", want, out)
		}
	}
}

func TestASearchWithoutAMatchSaysWhatWasNotSearched(t *testing.T) {
	for searched, want := range map[string]bool{api.SearchedPackage: true, api.SearchedID: false} {
		var out strings.Builder
		scanMatchRows(&out, understood(api.ScanQuery{Search: "Log4Shell"}, api.ScanReport{Searched: searched}), nil, false)
		if strings.Contains(out.String(), "nicknames") != want {
			t.Errorf("a search by %s: %s", searched, &out)
		}
	}
}

func TestTheStatusNamesTheDeletionOfOldDatabases(t *testing.T) {
	var out strings.Builder
	pruningRows(&out, api.PruningStatus{Unset: true}, &api.ScansStatus{DeletesOldDatabases: true})
	want := "nothing is deleted automatically, except old vulnerability databases"
	if !strings.Contains(out.String(), want) {
		t.Errorf("got %q, want %q", &out, want)
	}
}

func TestLongResultsNameWhatToUpdate(t *testing.T) {
	i := &api.ScannedImage{Repository: "a", Tags: []meta.Tag{"1"}}
	i.Counts.High, i.Fixable.High = 301, 1
	var p api.ScannedPlatform
	for n := range 301 {
		f := api.ScanFinding{ID: fmt.Sprint("CVE-", n), Severity: "high", Package: "headers"}
		if n == 300 {
			f.Package, f.FixedIn = "openssl", "2"
		}
		p.Findings, i.Matches = append(p.Findings, f), append(i.Matches, &f)
	}
	const cause = "failed: CVE-300 in openssl (high, fixed in 2)\n"
	for _, c := range []struct {
		args, text string
		times      int
	}{
		{"a:1 --fail-on high --fixable", cause, 1},
		{"a:1 --fail-on high --fixable", "in headers", 0},
		{"a:1 --fail-on high", cause + "failed: CVE-0 in headers (high, no fix), and 299 more in this package\n", 1},
		{"--fail-on high --fixable", "failed: 1 finding in a:1\n", 1},
		{"", "301 high; 1 fixable", 1},
		{"--id DSA-1", "\na:1", 2},
		{"--id DSA-1", "CVE-", api.TitlesShown},
		{"--id DSA-1 -o wide", "CVE-", 301},
		{"--id DSA-1 -o json", "CVE-", 301},
	} {
		out, _ := runScan(t, c.args, func(w http.ResponseWriter, r *http.Request) {
			report := api.ScanReport{Items: []*api.ScannedImage{new(*i)}}
			report.Database, report.Images.Covered = new(api.ScanDatabase), 1
			if r.FormValue("repository") != "" {
				report.Items[0].Platforms = []api.ScannedPlatform{p, p}
			}
			_ = json.NewEncoder(w).Encode(report)
		})
		if got := strings.Count(out, c.text); got != c.times {
			t.Errorf("%s: the output has %q %d times, want %d", c.args, c.text, got, c.times)
		}
	}
}
