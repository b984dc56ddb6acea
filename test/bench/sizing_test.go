package main

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"
)

var update = flag.Bool("update", false, "rewrite the generated tables of README.md and appliance/doc/sizing.md")

// The assumptions of the sizing page, and constants of the program.
const (
	scanRest         = 10    // appliance/storage/replicate: rests so many times as long as it works
	sightSeconds     = 5     // appliance/cluster: how often a node asks every other
	linkBytesPerSec  = 125e6 // an assumption: 1 Gbit/s for each node
	entriesPerImage  = 3     // of the log: two blobs, one manifest
	entryBytes       = 400   // with what is around it; an assumption from BenchmarkFill
	copiesOfEach     = 2
	blobsPerManifest = 2 // that no other image has
)

// costs are the measured figures from which the table is computed.
type costs struct {
	metaPerImage    float64 // bytes on disk
	joinBytesPerSec float64 // of metadata
	scanPerBlob     time.Duration
}

// published returns the first group of pattern in README.md, which is the only source of measured figures.
func published(t *testing.T, pattern string) string {
	t.Helper()
	page, err := os.ReadFile("README.md")
	if err != nil {
		t.Fatal(err)
	}
	matches := regexp.MustCompile(pattern).FindAllSubmatch(page, -1)
	if len(matches) != 1 {
		t.Fatalf("README.md has %d figures that match %q, want 1", len(matches), pattern)
	}
	return string(matches[0][1])
}

// measured returns the costs that README.md has.
func measured(t *testing.T) costs {
	t.Helper()
	figure := func(pattern string) float64 {
		t.Helper()
		f, err := strconv.ParseFloat(published(t, pattern), 64)
		if err != nil {
			t.Fatal(err)
		}
		return f
	}
	return costs{
		metaPerImage:    figure(`(\d+) B of disk for each image`),
		joinBytesPerSec: 1e6 * figure(`share their blobs, ([\d.]+) MB`) / figure(`these metadata \| ([\d.]+) s`),
		scanPerBlob:     seconds(figure(`([\d.]+) µs of CPU for each blob`) / 1e6),
	}
}

// A plan is how large a registry is to be.
type plan struct {
	nodes, manifests int
	bytes            float64 // of all blobs, each counted once
	pushes           float64 // images a second
}

// row is a line of the table: what, the arithmetic, the outcome.
type row struct{ what, how, comes string }

// rows is the arithmetic.
func (p plan) rows(c costs) []row {
	blobs := p.manifests * blobsPerManifest
	meta := float64(p.manifests) * c.metaPerImage
	share := p.bytes * copiesOfEach / float64(p.nodes)
	scan := time.Duration(blobs) * c.scanPerBlob
	repair := share / float64(p.nodes-1)
	logRate := p.pushes * entriesPerImage * entryBytes
	return []row{
		{"metadata on every node", fmt.Sprintf("%d × %.0f B", p.manifests, c.metaPerImage), bytesOf(meta)},
		{"metadata of all nodes", fmt.Sprintf("× %d", p.nodes), bytesOf(meta * float64(p.nodes))},
		{"blobs on each node", fmt.Sprintf("%s × %d ÷ %d", bytesOf(p.bytes), copiesOfEach, p.nodes), bytesOf(share)},
		{
			"number of blobs on each node", fmt.Sprintf("%d × %d ÷ %d", blobs, copiesOfEach, p.nodes),
			fmt.Sprint(blobs * copiesOfEach / p.nodes),
		},
		{
			"a node joins: metadata", fmt.Sprintf("%s at %s/s, or at 1 Gbit/s", bytesOf(meta), bytesOf(c.joinBytesPerSec)),
			fmt.Sprintf("%s, or %s", spell(seconds(meta/c.joinBytesPerSec)), spell(seconds(meta/linkBytesPerSec))),
		},
		{
			"a node joins: its share of blobs", fmt.Sprintf("%s at 1 Gbit/s", bytesOf(share)),
			spell(seconds(share / linkBytesPerSec)),
		},
		{
			"a node is lost: each of the others fetches", fmt.Sprintf("%s ÷ %d", bytesOf(share), p.nodes-1),
			fmt.Sprintf("%s, %s at 1 Gbit/s", bytesOf(repair), spell(seconds(repair/linkBytesPerSec))),
		},
		{"a scan for missing copies, on every node: CPU", fmt.Sprintf("%d × %s", blobs, c.scanPerBlob), spell(scan)},
		{"the scan with its pauses", fmt.Sprintf("× %d", 1+scanRest), spell(scan * (1 + scanRest))},
		{
			"log traffic of the leader",
			fmt.Sprintf("%.0f/s × %d × %d B × %d", p.pushes, entriesPerImage, entryBytes, p.nodes-1),
			bytesOf(logRate*float64(p.nodes-1)) + "/s",
		},
		{
			"status requests between nodes", fmt.Sprintf("%d ÷ %d s, on each", p.nodes-1, sightSeconds),
			fmt.Sprintf("%.0f/s", float64(p.nodes-1)/sightSeconds),
		},
	}
}

func seconds(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }

// spell is a duration for people.
func spell(d time.Duration) string {
	switch {
	case d >= 2*time.Hour:
		return fmt.Sprintf("%.1f h", d.Hours())
	case d >= 2*time.Minute:
		return fmt.Sprintf("%.0f min", d.Minutes())
	}
	return fmt.Sprintf("%.0f s", d.Seconds())
}

func bytesOf(b float64) string {
	for _, u := range []struct {
		of   float64
		name string
	}{{1e12, "TB"}, {1e9, "GB"}, {1e6, "MB"}, {1e3, "kB"}} {
		if b >= u.of {
			return fmt.Sprintf("%.3g %s", b/u.of, u.name)
		}
	}
	return fmt.Sprintf("%.0f B", b)
}

// TestTheSizingTableIsComputed compares the table in README.md with the arithmetic.
func TestTheSizingTableIsComputed(t *testing.T) {
	p := plan{nodes: 100, manifests: 10_000_000, bytes: 50e12, pushes: 100}
	want := "| What | How | Comes to |\n|---|---|---|\n"
	for _, r := range p.rows(measured(t)) {
		want += fmt.Sprintf("| %s | %s | %s |\n", r.what, r.how, r.comes)
	}
	checkTable(t, "README.md", "sizing", want)
}

func TestTheSizingPageQuotesThePublishedFigures(t *testing.T) {
	const nextCell = ` \| ([^|]+) \|`
	want := "| What | Measured |\n|---|---|\n"
	for _, f := range []struct{ what, pattern string }{
		{"memory of an idle node", `\| peak memory` + nextCell},
		{"CPU time of an idle node per second, with readiness probes", `\| CPU a second` + nextCell},
		{"CPU time for a manifest request, without TLS", `a manifest by tag` + nextCell},
		{"CPU time for a manifest request to Distribution", `a manifest by tag \| [^|]+` + nextCell},
		{"CPU time for a pull of 1 GiB over TLS", `the pull of 1 GiB over TLS` + nextCell},
		{"memory while 1000 machines pull", `1000 \| Skerry \| [^|]+` + nextCell},
		{"small pushes per second, from eight clients to one node", `8 clients, a single node` + nextCell},
		{"small pushes per second, from eight clients to a cluster leader", `8 clients, through the leader` + nextCell},
		{"failover: pushes resume after the leader dies", `failover: [^|]+` + nextCell},
		{"metadata for an image with two blobs", `(\d+ B) of disk for each image`},
		{"traffic between three idle nodes in a day", `idle nodes exchange (\d+ MB) a day`},
	} {
		want += fmt.Sprintf("| %s | %s |\n", f.what, published(t, f.pattern))
	}
	checkTable(t, "../../appliance/doc/sizing.md", "figures", want)
}

func TestTheProjectsReadmeQuotesTheSizingPage(t *testing.T) {
	readme, err := os.ReadFile("../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	sizing, err := os.ReadFile("../../appliance/doc/sizing.md")
	if err != nil {
		t.Fatal(err)
	}
	figures := regexp.MustCompile(`\b[\d.]+ (µs|ms|s|MB)\b`).FindAllString(string(readme), -1)
	if len(figures) == 0 {
		t.Error("the README has no figures")
	}
	for _, figure := range figures {
		if !strings.Contains(string(sizing), " "+figure) {
			t.Errorf("the README cites %s, which the sizing page lacks", figure)
		}
	}
}

// checkTable compares a generated table of a page with want. With -update, it writes the table instead.
func checkTable(t *testing.T, file, name, want string) {
	t.Helper()
	begin := "<!-- " + name + ": made by go test ./test/bench -run Sizing -update -->\n"
	end := "<!-- end of " + name + " -->"
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	head, rest, ok := strings.Cut(string(b), begin)
	table, tail, ok2 := strings.Cut(rest, end)
	if !ok || !ok2 {
		t.Fatalf("%s: the markers of the table are gone", file)
	}
	if *update {
		if err := os.WriteFile(file, []byte(head+begin+want+end+tail), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	if table != want {
		t.Errorf("%s is out of date: go test ./test/bench -run Sizing -update", file)
	}
}
