package scans_test

import (
	"flag"
	"fmt"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/scans/scan"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/kube/resource"
)

var benchImages = flag.Int("images", 10_000, "the number of images in the benchmark")

// BenchmarkQueries has images with 310 packages and 310 findings. 10,000 images have 130,000 distinct packages.
func BenchmarkQueries(b *testing.B) {
	images := *benchImages
	w := newWorld(b)
	layer := func(first, count, version int) string {
		var text strings.Builder
		for n := range count {
			fmt.Fprintf(&text, "p%d@%d ", first+n, version)
		}
		return text.String()
	}
	var all []advisory
	for n := range 1300 {
		all = append(all, advisory{fmt.Sprint("CVE-", n), fmt.Sprint("p", n), scan.Severity(n % 5), "2"})
	}
	w.pushDatabase(time.Now(), all...)
	for n := range images {
		w.push(fmt.Sprintf("team/app%d:%d", n/50, n), layer(0, 300, n%100), layer(300+n%100*10, 10, n))
		if n%50 == 0 { // otherwise no page is reused, and each push takes longer
			w.must(w.store.Checkpoint(w.store.Position()))
		}
	}
	before := liveHeap()
	w.configure(resource.ScannerSpec{Ignore: []resource.ScanIgnore{
		{ID: "CVE-1", Repositories: []string{"team/*"}, Reason: "unused", Expires: "9999-01-01"},
	}})
	for end := time.Now().Add(10 * time.Minute); w.report(everything).Images.Covered < images; {
		if !wait.For(b.Context(), time.Second) || time.Now().After(end) {
			b.Fatal("the scan has not finished")
		}
	}
	w.worker.done()
	for name, q := range map[string]api.ScanQuery{
		"list": everything, "id-in-100": {ID: "CVE-300"}, "id-in-all": {ID: "CVE-4"}, "package-in-all": {Package: "p4"},
		"image": one("team/app0:7"),
	} {
		b.Run(name, func(b *testing.B) {
			var r api.ScanReport
			start := cpuTime()
			for b.Loop() {
				r = w.report(q)
			}
			b.ReportMetric((cpuTime()-start).Seconds()*1000/float64(b.N), "cpu-ms/op")
			b.ReportMetric(liveHeap()-before, "MiB-with-response")
			runtime.KeepAlive(r)
		})
	}
	b.Run("full-allowlist", func(b *testing.B) { benchmarkFullAllowlist(b, w) })
}

// benchmarkFullAllowlist fails if 1,000 entries more than double the CPU time of a repeated list. They accept nearly
// all findings, and every tenth accepts a package. The first list after the change is reported separately.
func benchmarkFullAllowlist(b *testing.B, w *world) {
	var entries []resource.ScanIgnore
	for n := range resource.ScanIgnoreMax {
		entry := accept(fmt.Sprint("CVE-", n), "team/*", "")
		if n%10 == 0 {
			entry = accept("", "team/*", fmt.Sprint("p", n))
		}
		entries = append(entries, entry)
	}
	cost := func(lists int) float64 {
		runtime.GC()
		start := cpuTime()
		for range lists {
			w.report(everything)
		}
		return (cpuTime() - start).Seconds() * 1000 / float64(lists)
	}

	var without, first, with float64
	for b.Loop() {
		w.configure(resource.ScannerSpec{})
		without = cost(30)
		w.configure(resource.ScannerSpec{Ignore: entries})
		first, with = cost(1), cost(30)
	}
	b.ReportMetric(without, "cpu-ms-without")
	b.ReportMetric(first, "cpu-ms-first")
	b.ReportMetric(with, "cpu-ms-with")
	if with > 2*without {
		b.Errorf("a list takes %.0f ms of CPU with a full allowlist, and %.0f ms without", with, without)
	}
}

func liveHeap() float64 {
	runtime.GC()
	runtime.GC() // empties the pools
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc) / (1 << 20)
}

func cpuTime() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // the arguments are valid
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
