//go:build scans

package scans

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/scans/scan"
	"skerry.dev/skerry/appliance/scans/scantest"
	"skerry.dev/skerry/test/skerry"
)

// A cost is what a process and its children have used.
type cost struct {
	own, children       time.Duration
	resident, anonymous int // the peaks of a child, in MiB
}

// mebibytes reads a line of the status of a process. It returns 0 if the process has ended.
func mebibytes(pid any, key string) (n int) {
	text, _ := os.ReadFile(fmt.Sprint("/proc/", pid, "/status"))
	_, rest, _ := strings.Cut(string(text), key+":")
	_, _ = fmt.Sscan(rest, &n)
	return n >> 10
}

func cpu(t testing.TB, pid int) (own, children time.Duration) {
	text, err := os.ReadFile(fmt.Sprint("/proc/", pid, "/stat"))
	check(t, err)
	field := func(number int) time.Duration {
		ticks, _ := strconv.Atoi(strings.Fields(string(text))[number-1])
		return time.Duration(ticks) * 10 * time.Millisecond
	}
	return field(14) + field(15), field(16) + field(17)
}

// sample looks at the children of a process that have an argument.
func (c *cost) sample(pid int, argument string) {
	lists, _ := filepath.Glob(fmt.Sprint("/proc/", pid, "/task/*/children"))
	for _, list := range lists {
		children, _ := os.ReadFile(list)
		for child := range strings.FieldsSeq(string(children)) {
			if line, _ := os.ReadFile("/proc/" + child + "/cmdline"); strings.Contains(string(line), argument) {
				c.resident = max(c.resident, mebibytes(child, "VmHWM"))
				c.anonymous = max(c.anonymous, mebibytes(child, "RssAnon"))
			}
		}
	}
}

func measure(t testing.TB, pid int, argument string, work func()) (c cost) {
	own, children := cpu(t, pid)
	done := make(chan struct{})
	var sampler sync.WaitGroup
	sampler.Go(func() {
		for {
			select {
			case <-done:
				return
			case <-time.After(10 * time.Millisecond):
				c.sample(pid, argument)
			}
		}
	})
	work()
	close(done)
	sampler.Wait()
	if c.resident == 0 {
		t.Fatalf("no process with the argument %s was seen", argument)
	}
	c.own, c.children = cpu(t, pid)
	c.own, c.children = c.own-own, c.children-children
	return c
}

// Both sides get the image from the registry. Its CPU time counts only against Skerry.
func BenchmarkFirstScan(b *testing.B) {
	s := newSite(b)
	s.push("app", ocitest.Layer(b, thisDebian(b)...), ocitest.Layer(b, tree(b, skerry.Binary(b), "skerry")...),
		ocitest.Layer(b, slices.Concat(scantest.Languages(b), application(0))...))
	s.pushDatabase(s.packDatabase())
	theirs := measure(b, os.Getpid(), "--offline-scan", func() { check(b, s.trivy("app").Run()) })
	ours := measure(b, s.PID(), scan.Command, func() {
		s.Must("scanner", "create", "--database", "db:2")
		s.await("app", time.Time{})
	})
	const row = "%s: %v of CPU, %d MiB resident, %d MiB anonymous"
	b.Logf(row, "Trivy", theirs.children, theirs.resident, theirs.anonymous)
	b.Logf(row, "Skerry", ours.own+ours.children, ours.resident, ours.anonymous)
	b.Logf("the server has used %v of that", ours.own)
	if 2*(ours.own+ours.children) > theirs.children || 2*ours.resident > theirs.resident {
		b.Error("Skerry needs more than half")
	}
}

const (
	bases, applications = 100, 100 // each pair is an image
	vulnerabilities     = 170_000
)

func cve(n int) string { return fmt.Sprint("CVE-2090-", n%vulnerabilities) }

// base returns 400 packages. No two bases share a version.
func base(n int) files {
	var debs []string
	for i := range 400 {
		debs = append(debs, scantest.Deb(fmt.Sprint("package", i), fmt.Sprint("18-", n)))
	}
	return append(scantest.Debian()[:2], scantest.Dpkg(debs...))
}

// application returns 300 packages. No two applications share a version.
func application(n int) (all files) {
	for i := range 300 {
		all = append(all, scantest.Node(fmt.Sprint("module", n+i*100), fmt.Sprint("1.", n, ".0")))
	}
	return all
}

// growDatabase gives the database the size of the published one. A package has 20 advisories in each of 40 releases.
// The first has 4,000, like the kernel. A tenth of them applies.
func (s *site) growDatabase() {
	var rows []scantest.Row
	details := fmt.Sprintf(`{"Title":"A title","Description":%q,"VendorSeverity":{"nvd":3},"References":[%s""]}`,
		strings.Repeat("A description. ", 100), strings.Repeat(`"https://lists.example/archives/security/2090/1",`, 20))
	for i := range vulnerabilities {
		rows = append(rows, scantest.Row{"vulnerability", cve(i), details})
	}
	for i := range 20_000 {
		rows = append(rows, scantest.Patched("npm", fmt.Sprint("module", i/4), cve(i), "1.50.0", fmt.Sprint("GHSA-", i)))
	}
	s.store(rows...)
	for release := range 40 {
		rows = rows[:0]
		for i := range 100_000 {
			rows = append(rows, scantest.Row{
				fmt.Sprint("debian ", release), fmt.Sprint("package", max(0, i/20-199)), cve(i),
				fmt.Sprintf(`{"FixedVersion":"%d-0+deb13u1","VendorIDs":["DSA-%d-%d"]}`, i%20+1, i/5, release%8),
			})
		}
		s.store(rows...)
	}
}

func (s *site) pushFleet() {
	var layers []ocispec.Descriptor
	for n := range applications {
		layers = append(layers, s.blob("fleet", ocispec.MediaTypeImageLayerGzip, ocitest.Layer(s.t, application(n)...)))
	}
	config := s.blob("fleet", ocispec.MediaTypeImageConfig, []byte(`{"os":"linux","architecture":"amd64"}`))
	for n := range bases {
		below := s.blob("fleet", ocispec.MediaTypeImageLayerGzip, ocitest.Layer(s.t, base(n)...))
		for i, layer := range layers {
			s.manifest("fleet", fmt.Sprint(n*applications+i), config, below, layer)
		}
	}
}

func BenchmarkNewDatabase(b *testing.B) {
	s := newSite(b)
	s.pushDatabase(s.packDatabase())
	s.pushFleet()
	s.Restart()
	before := mebibytes(s.PID(), "RssAnon")
	s.Must("scanner", "create", "--database", "db:2")
	s.growDatabase()
	s.Await("the first scan", func() error {
		if answer := string(s.ask("package=none")); !strings.Contains(answer, fmt.Sprint(`"covered":`, bases*applications)) {
			return fmt.Errorf("the answer is %s", answer)
		}
		return nil
	})
	between := time.Now()
	s.write("db", scantest.Metadata(2, between.Add(time.Second)))
	layer := s.packDatabase()
	info, err := os.Stat(s.databaseFile())
	check(b, err)
	c := measure(b, s.PID(), scan.Command, func() {
		s.pushDatabase(layer)
		s.await("fleet", between)
	})
	b.Logf("a database of %d MB: %v of CPU in workers, %v in the server; %d MiB anonymous in a worker",
		info.Size()/1e6, c.children, c.own, c.anonymous)
	b.Logf("the server had %d MiB anonymous, and now has %d MiB", before, mebibytes(s.PID(), "RssAnon"))
	if c.own+c.children > time.Minute {
		b.Error("that is more than 60 s")
	}
	for _, query := range []string{
		"id=GHSA-1", "id=" + cve(19), "package=module7", "search=dule29999", "repository=fleet&reference=1",
	} {
		s.timeQuery(query)
	}
}

func (s *site) timeQuery(query string) {
	var took []time.Duration
	var answer []byte
	before, _ := cpu(s.t, s.PID())
	for range 11 {
		began := time.Now()
		answer = s.ask(query)
		took = append(took, time.Since(began).Round(time.Millisecond))
	}
	after, _ := cpu(s.t, s.PID())
	slices.Sort(took)
	images := strings.Count(string(answer), `"repository"`)
	s.t.Logf("%s: %d images, median %v, %v of CPU", query, images, took[5],
		((after - before) / 11).Round(time.Millisecond))
	limit := 100 * time.Millisecond
	if images == bases*applications || strings.HasPrefix(query, "search=") { // the latter reads all names
		limit *= 2
	}
	if took[5] > limit {
		s.t.Errorf("that is more than %v", limit)
	}
}
