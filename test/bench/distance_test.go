//go:build bench

package main

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/test/skerry"
)

// The lines of the rows.
var (
	longLine      = Distance{Delay: 80 * time.Millisecond, Rate: 200e6 / 8}
	lossyLine     = Distance{Delay: 80 * time.Millisecond, Rate: 160e6 / 8, ConnectionRate: 32e6 / 8}
	satelliteLine = Distance{Delay: 300 * time.Millisecond, Rate: 10e6 / 8}
)

// BenchmarkDistance runs the long jobs over a line with a delay, beside other tools. README.md describes the rows.
func BenchmarkDistance(b *testing.B) {
	b.Run("create-release", func(b *testing.B) { createRow(b, releaseOrigin(200), longLine) })
	b.Run("create-large", func(b *testing.B) { createRow(b, layersOrigin(4, 1, 64<<20), lossyLine) })
	b.Run("create-wide", func(b *testing.B) { createRow(b, layersOrigin(1, 5, 32<<20), lossyLine) })
	b.Run("import-registry", func(b *testing.B) { importRow(b, registryOrigin(), longLine) })
	b.Run("import-wide", func(b *testing.B) { importRow(b, layersOrigin(1, 5, 32<<20), lossyLine) })
	for name, row := range map[string]func(*testing.B){"site": siteRow, "mirror": mirrorRow, "backup": backupRow} {
		b.Run(name+"/skerry", row)
	}
}

// distantRepo is the repository of all origins that have only one.
const distantRepo = "team/app"

func imageOf(name string, layers ...ocitest.Blob) ocitest.Image {
	config := ocispec.Image{Author: name, OS: "linux", Architecture: "amd64"}
	config.RootFS.Type = "layers"
	for _, l := range layers {
		config.RootFS.DiffIDs = append(config.RootFS.DiffIDs, l.Digest)
	}
	text, _ := json.Marshal(config) // never fails for this type
	return ocitest.New(ocitest.Config(text), layers...)
}

func noiseLayers(name string, count, size int) (layers []ocitest.Blob) {
	for n := range count {
		layers = append(layers, ocitest.Noise(fmt.Sprint(name, "-", n), size))
	}
	return layers
}

// releaseOrigin has signed images. All share two layers, a quarter shares a third, and each has two of its own.
func releaseOrigin(images int) *ocitest.Origin {
	o, base, kits := new(ocitest.Origin), noiseLayers("base", 2, 2<<20), noiseLayers("kit", 4, 1<<20)
	for n := range images {
		name := fmt.Sprintf("c%03d", n)
		layers := slices.Concat(base, kits[n%4:][:1], noiseLayers(name, 2, 64<<10))
		signature, tag := o.Add(distantRepo, name, imageOf(name, layers...)).Signature(name)
		o.Add(distantRepo, tag, signature)
	}
	return o
}

// layersOrigin has images that share nothing.
func layersOrigin(images, layers, size int) *ocitest.Origin {
	o := new(ocitest.Origin)
	for n := range images {
		name := fmt.Sprint("v", n)
		o.Add(distantRepo, name, imageOf(name, noiseLayers(name, layers, size)...))
	}
	return o
}

// registryOrigin has 20 repositories with five tags, on one base layer.
func registryOrigin() *ocitest.Origin {
	o, base := new(ocitest.Origin), noiseLayers("base", 1, 2<<20)
	for n := range 100 {
		name := fmt.Sprint("v", n)
		o.Add(fmt.Sprintf("team/r%02d", n/5), name, imageOf(name, slices.Concat(base, noiseLayers(name, 2, 64<<10))...))
	}
	return o
}

// createRow copies a repository to a disk.
func createRow(b *testing.B, o *ocitest.Origin, d Distance) {
	b.Helper()
	for _, tool := range []string{"skerry", "oc", "crane", "skopeo"} {
		b.Run(tool, func(b *testing.B) {
			r, dir := newRig(b), b.TempDir()
			line := r.line(o, d)
			from := line.addr() + "/" + distantRepo
			var images, pairs []string
			for _, tag := range o.Tags(distantRepo) {
				images = append(images, from+":"+tag)
				pairs = append(pairs, from+":"+tag+"=file://"+distantRepo+":"+tag)
			}
			command := map[string][]string{
				"skerry": {skerry.Binary(b), "bundle", "create", dir, from + ":*"},
				"oc":     ocMirror(append(pairs, "--dir", dir)),
				"crane":  slices.Concat([]string{"crane", "pull", "--format=oci"}, images, []string{dir}),
				"skopeo": {"skopeo", "--insecure-policy", "sync", "-s", "docker", "-d", "dir", from, dir},
			}[tool]
			peak := filepath.Join(r.home, "peak") // a direct child would inherit our peak
			r.measure(line, func() { r.run(append([]string{"/usr/bin/time", "-f", "%M", "-o", peak}, command...)...) })
			kib, err := strconv.ParseFloat(strings.TrimSpace(r.read(peak)), 64)
			r.must(err)
			b.ReportMetric(kib*1024/1e6, "peak-MB")
		})
	}
}

func ocMirror(args []string) []string {
	return append([]string{"oc", "image", "mirror", "--keep-manifest-list", "--filter-by-os=.*"}, args...)
}

// importRow copies all repositories into a registry. The other tools push to the same program, without a delay.
func importRow(b *testing.B, o *ocitest.Origin, d Distance) {
	b.Helper()
	for _, tool := range []string{"skerry", "oc", "crane", "skopeo"} {
		b.Run(tool, func(b *testing.B) {
			r := newRig(b)
			line, node := r.line(o, d), r.node()
			from, to := line.addr(), r.logIn(node)
			commands := map[string][][]string{"skerry": {r.command(node, "import", from+"/*", "*")}}
			var pairs []string
			for _, repo := range o.Repositories() {
				pairs = append(pairs, from+"/"+repo+"="+to+"/"+repo)
				commands["crane"] = append(commands["crane"], []string{
					"crane", "copy", "--all-tags", "--jobs=8", from + "/" + repo, to + "/" + repo,
				})
				commands["skopeo"] = append(commands["skopeo"], []string{
					"skopeo", "--insecure-policy", "sync", "-s", "docker", "-d", "docker", from + "/" + repo, to + "/team",
				})
			}
			commands["oc"] = [][]string{ocMirror(pairs)}
			r.measure(line, func() {
				for _, command := range commands[tool] {
					r.run(command...)
				}
			})
			for _, repo := range o.Repositories() {
				if got := tagsAt(node, repo); !slices.Equal(got, o.Tags(repo)) {
					b.Errorf("%s has the tags %v", repo, got)
				}
			}
		})
	}
}

func siteRow(b *testing.B) {
	r, o := newRig(b), releaseOrigin(20)
	centre, ship := r.nodeWith(o), r.node()
	line := r.line(r.proxy(centre), satelliteLine)
	token := regexp.MustCompile(`sks1\.\S+`).FindString(r.run(r.command(centre, "site", "create", "ship")...))
	r.run(r.command(centre, "rollout", "create", "base", distantRepo)...)
	r.run(r.command(ship, "site", "join", "https://"+line.addr(), token)...)
	r.measure(line, func() {
		r.await(func() bool { return slices.Equal(tagsAt(ship, distantRepo), o.Tags(distantRepo)) })
	})
}

// mirrorRow measures the second run of a mirror, from its first request on.
func mirrorRow(b *testing.B) {
	const tags = 2000
	r, o := newRig(b), layersOrigin(tags, 0, 0)
	line, node := r.line(o, longLine), r.node()
	r.run(r.command(node, "upstream", "create", line.addr())...)
	begin := func(hours int) { // a changed setting starts a run
		patch := fmt.Sprintf("spec: {mirror: [{repository: %s, every: %dh}]}", distantRepo, hours)
		r.run(r.command(node, "patch", "upstream", strings.Replace(line.addr(), ":", "-", 1), "-p", patch)...)
	}
	runs := func() int { return strings.Count(node.Log(), "mirror updated") }
	begin(1)
	r.await(func() bool { return runs() == 1 })
	before := r.requests.Load()
	begin(2)
	r.await(func() bool { return r.requests.Load() > before })
	r.measure(line, func() { r.await(func() bool { return runs() == 2 }) })
	b.ReportMetric(float64(r.requests.Load()-before)/tags, "requests/tag")
}

func backupRow(b *testing.B) {
	r, dir := newRig(b), b.TempDir()
	node, program, backup := r.nodeWith(layersOrigin(500, 9, 16<<10)), skerry.Binary(b), dir+"/backup/"
	syncs := func(command ...string) float64 {
		trace := filepath.Join(r.home, "syncs")
		strace := []string{"strace", "-f", "--seccomp-bpf", "-e", "trace=fsync,fdatasync,syncfs,sync", "-o", trace}
		r.run(append(strace, command...)...)
		return float64(len(regexp.MustCompile(`sync(fs)?\(`).FindAllString(r.read(trace), -1)))
	}
	r.run(program, "backup", "init", backup)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(syncs(r.command(node, "backup", "create", backup)...), "backup-syncs")
	b.ReportMetric(syncs(program, "restore", "--data", dir+"/restored", backup), "restore-syncs")
}
