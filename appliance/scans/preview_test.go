package scans_test

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/scans/scan"
)

func TestAVerdictDoesNotWaitForTheMatchOfAllImages(t *testing.T) {
	gated(t, func(w *gateWorld) {
		for n := range backlogBatch {
			w.push(fmt.Sprint("app:", n), fmt.Sprint("base", n%10), fmt.Sprint("top", n/10))
		}
		w.settle()
		w.worker.perImage.Store(int64(time.Second))
		w.worker.during("unpack", slowly)
		w.pushDatabase(time.Now(), advisory{"CVE-3", "zlib", scan.High, ""})
		w.pass(10 * time.Second)
		w.push("prod/app:early", "zlib early") // the previous database would pass it
		w.wantPull("prod/app:early", http.StatusServiceUnavailable, "")
		w.pass(30 * time.Second)
		w.wantPull("prod/app:early", http.StatusForbidden, "CVE-3")
		w.push("prod/app:bad", "zlib")
		w.wantPull("prod/app:bad", http.StatusForbidden, "CVE-3")
		w.push("prod/app:good", "good")
		w.wantPull("prod/app:good", http.StatusOK, "")
		w.equal(w.report(everything).Updating, true)
		w.settle()
		w.wantPull("prod/app:bad", http.StatusForbidden, "CVE-3")
		w.equal(len(w.files("results/*")), 2) // all images, and those that have overtaken
	})
}
