package match_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/scans/scan"
	"skerry.dev/skerry/appliance/scans/scantest"
)

func TestAnUpdateOfSUSEListsAllItsCVEs(t *testing.T) {
	const update = "SUSE-SU-2099:2"
	job := newJob(t, scantest.Fixed("SUSE Linux Enterprise 15.7", "curl", update, "9-1"),
		scantest.Row{"vulnerability", update, `{"References":["https://suse.example/cve/CVE-2099-0002/",
			"https://suse.example/CVE-2099-0002.html", "https://cve.example/cvename.cgi?name=CVE-2099-0001"]}`})
	r := run(t, job, read(t, job, files{release("sles", "15.7"), rpms(rpm("curl", "8", "SUSE", "/usr/bin/curl"))}))
	if got := strings.Join(r.Packages[0].Findings[0].Aliases, " "); got != "CVE-2099-0001 CVE-2099-0002" {
		t.Errorf("the aliases are %q", got)
	}
}

// Otherwise a gate that accepts the first reason would pass the image.
func TestManyGapsHideNoOtherReason(t *testing.T) {
	job := newJob(t, scantest.Advisories()...)
	image := read(t, job, files{release("debian", "9"), bash})
	for n := range 60 {
		absent := read(t, job, files{text("file", fmt.Sprint(n))}).Layers[0]
		absent.Absent = true
		image.Layers = append(image.Layers, absent)
	}
	gaps := run(t, job, image).Results[0].Gaps
	if !slices.ContainsFunc(gaps, func(g scan.Gap) bool { return g.Reason == scan.EndOfLife }) || len(gaps) > 55 {
		t.Errorf("the gaps are %v", gaps)
	}
}
