//go:build console

package console

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp"

	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/scans/scan"
	"skerry.dev/skerry/appliance/scans/scantest"
)

// crampedCells returns the cells that take two lines, and the tags and counts that are not entirely visible.
const crampedCells = `[...document.querySelectorAll("main tbody :is(th, td)")].filter(cell => {
	const boxes = [...cell.querySelectorAll(":scope > :not(.sk-hidden)")].map(e => e.getBoundingClientRect());
	const height = Math.max(...boxes.map(b => b.bottom)) - Math.min(...boxes.map(b => b.top));
	const whole = cell.querySelector("a, .sk-counts");
	if (whole && whole.scrollWidth > whole.clientWidth) return true;
	return height > 30 || whole && whole.getBoundingClientRect().right > cell.getBoundingClientRect().right;
}).map(cell => cell.innerText)`

// manyAdvisories returns findings in realistic numbers for the packages usual and noisy.
func manyAdvisories() (all []scantest.Row) {
	for name, counts := range map[string]map[scan.Severity]int{
		"usual": {scan.High: 4, scan.Medium: 10},
		"noisy": {scan.Critical: 12, scan.High: 388, scan.Medium: 120, scan.Low: 300},
	} {
		for severity, count := range counts {
			for range count {
				id := fmt.Sprint("CVE-2098-", 10000+len(all))
				all = append(all, scantest.Rated(id, severity), scantest.Fixed("debian 13", name, id, "2-1"))
			}
		}
	}
	return all
}

// wantTagsInOneLine looks at tags of 40 characters on the screen of a laptop.
func (b *tab) wantTagsInOneLine(t *testing.T, axe string) {
	const page = "/console/images/web/builds"
	for tag, name := range map[string]string{
		"0b8d4e6a90c3d5e8f2a4b6c8d0e9a3b5c7d90846": "usual", "feature-new-checkout-20270102-093000-a1b": "noisy",
	} {
		files := ocitest.Tar(t, scantest.Release("debian", "13"), ocitest.Text("etc/debian_version", "13.1\n"),
			scantest.Dpkg(scantest.Deb(name, "1-1")))
		ocitest.Index(ocitest.NewImage("a", files).On("amd64"), ocitest.NewImage("b", files).On("arm64")).
			Push(t, b.Target(), "web/builds", tag)
		b.Must("scan", "web/builds:"+tag)
	}
	b.inspect(t, axe, "repository-findings", page, false)

	b.look(1366, false)
	b.visit(page)
	if dir := os.Getenv("PICTURES"); dir != "" {
		picture(b, filepath.Join(dir, "repository-findings-1366.png"), 1366)
	}
	if cells := get(b, "cells", chromedp.Evaluate[[]string](crampedCells)); len(cells) > 0 {
		t.Errorf("these cells do not fit into one line: %q", cells)
	}
	if fault := get(b, "layout", chromedp.Evaluate[string](layoutFault)); fault != "" {
		t.Errorf("the tags have %s", fault)
	}
}
