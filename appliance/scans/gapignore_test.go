package scans_test

import (
	"net/http"
	"testing"
	"time"

	"skerry.dev/skerry/kube/resource"
)

func TestTheAllowlistAcceptsAGapOnlyForItsRepositories(t *testing.T) {
	gated(t, func(w *gateWorld) {
		for _, repo := range []string{"pause", "other", "expired", "package", "reason"} {
			w.push("prod/"+repo+":1", "conda")
		}
		w.push("prod/pause:vulnerable", "conda", "spring")
		w.wantPull("prod/pause:1", http.StatusForbidden, "spec.ignore of the scanner can accept NoReader")

		spec, later := gateFor("prod/*"), time.Now().Add(month).Format(time.DateOnly)
		spec.Ignore = []resource.ScanIgnore{
			{ID: "noreader", Repositories: []string{"prod/pause"}, Reason: "reviewed", Expires: later},
			{ID: "NoReader", Repositories: []string{"prod/expired"}, Reason: "reviewed", Expires: "1999-01-01"},
			{ID: "NoReader", Repositories: []string{"prod/package"}, Reason: "reviewed", Expires: later, Package: "a"},
			{ID: "EndOfLife", Repositories: []string{"prod/reason"}, Reason: "reviewed", Expires: later},
		}
		w.apply(spec)
		w.settle()
		w.wantPull("prod/pause:1", http.StatusOK, "")
		w.wantPull("prod/pause:vulnerable", http.StatusForbidden, "CVE-1")
		for _, repo := range []string{"other", "expired", "package", "reason"} {
			w.wantPull("prod/"+repo+":1", http.StatusForbidden, "NoReader")
		}
		r := w.report(one("prod/pause:1"))
		w.equal([]any{r.Items[0].Coverage, r.Items[0].Gaps[0].Ignored, r.Images.IgnoredGaps, r.AllowlistNotes},
			"[Incomplete reviewed map[NoReader:1] []]")
		w.equal(len(w.report(one("prod/package:1")).AllowlistNotes), 1)
	})
}
