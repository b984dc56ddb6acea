//go:build clients

package clients

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/scans/scan"
	"skerry.dev/skerry/appliance/scans/scantest"
	"skerry.dev/skerry/test/line"
	"skerry.dev/skerry/test/skerry"
)

var runningSeeds = flag.Uint64("running-seeds", 1, "the number of random histories that real runtimes judge")

const (
	permanent    = 5  // the first workloads, which never end
	workloadsMax = 12 // limits the duration of a round of pulls
)

// A workload is a name that one runtime has pulled, and pulls again in each round.
type workload struct{ runtime, name string }

// A fleet is a containerd and a podman, which pull from an origin and from its gated cache. At the origin, prod/* is
// behind a gate, and vendor/* is not.
type fleet struct {
	*box   // the cache
	origin *skerry.Server
	socket string // of containerd
	random *rand.Rand

	workloads []workload
	rounds    []time.Time // when each one began
	fixedIn   int         // the major version of the library that the database demands
	builds    int
}

// No pull that has worked may fail, unless the test has blocked the image. The test has no model of the rules, because
// a model can share their mistakes.
func TestWhatRunsKeepsRunning(t *testing.T) {
	t.Parallel()
	for seed := range *runningSeeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			f := newFleet(t, seed)
			steps := []func(){
				f.release, f.release, f.moveTags, f.moveTags, f.failBuilds, f.newDatabase, f.retain, f.prune, f.collect, f.block,
			}
			for range 3 {
				for _, n := range f.random.Perm(len(steps)) {
					f.pullDuring(steps[n])
				}
			}
			for _, step := range []func(){f.newDatabase, f.retain, f.prune, f.collect, f.checkCleanup} {
				f.pullDuring(step)
			}
		})
	}
}

func newFleet(t *testing.T, seed uint64) *fleet {
	f := &fleet{
		box: newBox(t), origin: skerry.Start(t, skerry.Options{Plain: true, OwnCPU: true}),
		random: rand.New(rand.NewPCG(seed, 1)), rounds: []time.Time{time.Now(), time.Now()},
	}
	f.socket = f.containerdWith("ctr", "disabled_plugins = [\"io.containerd.grpc.v1.cri\"]\n", "")
	for _, s := range []*skerry.Server{f.origin, f.Server} {
		f.write("certs.d/"+s.Addr+"/hosts.toml", fmt.Sprintf("server = %q\nca = %q\n[host.%[1]q]\nca = %q\n", s.URL, f.CA))
	}
	f.skerry("apply", "-f", f.write("cache.yaml", line.Cache(f.origin.Addr, "freshFor: 1ms")))
	f.newDatabase()
	f.atBoth("role", "grant", "system:image-puller", "--group", "system:unauthenticated", "--on", "*")
	f.atBoth("scanner", "create", "--database", "trivy/db:2")
	f.atBoth("patch", "scanner", "cluster", "-p",
		"spec: {gate: {repositories: [prod/*, far/*], failOn: high, pushes: true}}")
	f.mustBuild("prod/app", "idle")
	f.mustBuild("prod/app", "job")
	f.start("containerd", f.origin.Addr+"/prod/app:job") // no GET of podman keeps this image
	for _, runtime := range []string{"containerd", "podman"} {
		f.mustBuild("prod/app", runtime)
		f.mustBuild("vendor/app", runtime)
		f.start(runtime, f.origin.Addr+"/prod/app:"+runtime)
		f.start(runtime, f.ref("far/vendor/app:"+runtime))
	}
	return f
}

func (f *fleet) atBoth(args ...string) {
	f.t.Helper()
	f.t.Log(args)
	for _, s := range []*skerry.Server{f.origin, f.Server} {
		s.Must(slices.Concat(args, []string{"--data", s.Options.Data})...)
	}
}

func (f *fleet) oneOf(all ...string) string { return all[f.random.IntN(len(all))] }

func (f *fleet) pull(w workload) error {
	program, args := "podman", []string{"pull", "-q", "--tls-verify=false", w.name}
	if w.runtime == "containerd" {
		program, args = asRoot("ctr", "--address", f.socket, "images", "pull", "--snapshotter", "native",
			"--hosts-dir", f.path("certs.d"), w.name)
	}
	if _, words, err := f.try("", program, args...); err != nil {
		return fmt.Errorf("%v: %w: %s", w, err, words)
	}
	return nil
}

// start adds a workload, and may end another one. Only the first pull may need a repetition.
func (f *fleet) start(runtime, name string) {
	w := workload{runtime, name}
	f.Await("the first pull", func() error { return f.pull(w) })
	if len(f.workloads) == workloadsMax {
		at := permanent + f.random.IntN(workloadsMax-permanent)
		f.workloads = slices.Delete(f.workloads, at, at+1)
	}
	f.workloads = append(f.workloads, w)
}

// pullDuring runs a step and a round of pulls concurrently.
func (f *fleet) pullDuring(step func()) {
	f.rounds = append(f.rounds, time.Now())
	all, failures := slices.Clone(f.workloads), map[workload]error{}
	var pulling sync.WaitGroup
	defer pulling.Wait()
	pulling.Go(func() {
		for _, w := range all {
			failures[w] = f.pull(w)
		}
	})
	step()
	pulling.Wait()
	for w, err := range failures {
		if err != nil {
			f.t.Errorf("a pull that has worked fails: %v", err)
			f.workloads = slices.DeleteFunc(f.workloads, func(other workload) bool { return other == w })
		}
	}
}

// build pushes a new image with a version of the library. Half of the images are indexes.
func (f *fleet) build(repo, tag string, version int) (digest.Digest, error) {
	f.builds++
	layer := ocitest.Tar(f.t, scantest.Node("lodash", fmt.Sprintf("%d.0.%d", version, f.builds)))
	config := fmt.Sprintf(`{"architecture":%q,"os":"linux","rootfs":{"type":"layers","diff_ids":[%q]}}`,
		runtime.GOARCH, digest.FromBytes(layer))
	image := ocitest.New(ocitest.Config(config), ocitest.NewBlob(ocispec.MediaTypeImageLayer, layer))
	if f.random.IntN(2) == 0 {
		image = ocitest.Index(image.On(runtime.GOARCH))
	}
	f.t.Logf("push %s:%s with version %d: %s", repo, tag, version, image.Digest)
	return image.Digest, image.TryPush(f.t.Context(), f.origin.Target(), repo, tag)
}

func (f *fleet) mustBuild(repo, tag string) digest.Digest {
	d, err := f.build(repo, tag, f.fixedIn)
	if err != nil {
		f.t.Fatal(err)
	}
	return d
}

// release pushes a new tag, and runs it by its tag or digest, directly or through the cache.
func (f *fleet) release() {
	tag := fmt.Sprint("build-", f.builds)
	d := f.mustBuild("prod/app", tag)
	f.start(f.oneOf("containerd", "podman"),
		f.oneOf(f.origin.Addr, f.ref("far"))+"/prod/app"+f.oneOf(":"+tag, "@"+d.String()))
}

// moveTags moves running tags to good images. A machine stays on the cached one, which later loses its tag.
func (f *fleet) moveTags() {
	tag := f.oneOf("containerd", "podman")
	f.mustBuild("prod/app", tag)
	d := f.mustBuild("vendor/app", tag)
	f.start(f.oneOf("containerd", "podman"), f.ref("far/vendor/app@"+d.String()))
}

func (f *fleet) failBuilds() {
	for _, tag := range []string{"containerd", "podman", fmt.Sprint("build-", f.builds)} {
		for _, repo := range []string{"prod/app", "vendor/app"} {
			if _, err := f.build(repo, tag, 0); err != nil && !strings.Contains(err.Error(), "CVE-2099-1") {
				f.t.Fatal(err)
			}
		}
	}
}

// newDatabase gives all present images a finding.
func (f *fleet) newDatabase() {
	f.fixedIn++
	f.t.Log("new database, fixed in", f.fixedIn)
	layer := scantest.Database(f.t, time.Now(), scantest.Rated("CVE-2099-1", scan.Critical),
		scantest.Patched("npm", "lodash", "CVE-2099-1", fmt.Sprint(f.fixedIn, ".0.0"), "GHSA-1"))
	for _, s := range []*skerry.Server{f.origin, f.Server} {
		s.PushTyped("trivy/db:2", ocispec.MediaTypeEmptyJSON, scan.DatabaseType, layer)
	}
}

// retain keeps the pulls of the last two complete rounds. One round and the margin are for the commands themselves.
func (f *fleet) retain() {
	const margin = 5 * time.Second
	age := time.Since(f.rounds[len(f.rounds)-3]).Round(time.Second) + margin
	f.atBoth("retention", "create", "idle", "--replace", "--repositories", "*/app", "--keep-pulled-within", age.String())
	f.atBoth("prune", "--retention")
	f.atBoth("delete", "retentionpolicy/idle") // the nightly run would use an outdated age
}

func (f *fleet) prune() { f.atBoth("prune", "--keep-tag-revisions", "1", "--keep-younger-than", "0s") }

func (f *fleet) collect() { f.atBoth("gc", "--now", "--yes") }

// block bans an image that a machine already has.
func (f *fleet) block() {
	tag := fmt.Sprint("build-", f.builds)
	f.mustBuild("prod/app", tag)
	w := workload{f.oneOf("containerd", "podman"), f.origin.Addr + "/prod/app:" + tag}
	f.Await("the first pull", func() error { return f.pull(w) })
	f.origin.Must("block", "prod/app:"+tag, "--yes", "--data", f.origin.Options.Data)
	if f.pull(w) == nil {
		f.t.Errorf("%v gets a blocked image", w)
	}
}

// checkCleanup fails if the rules have kept everything.
func (f *fleet) checkCleanup() {
	data := "--data=" + f.origin.Options.Data
	if tags := f.origin.Must("ls", "prod/app", data); strings.Contains(tags, "idle") {
		f.t.Errorf("retention has kept the idle image:\n%s", tags)
	}
	if history := f.origin.Must("tag", "history", "vendor/app:podman", data); strings.Count(history, "sha256:") != 1 {
		f.t.Errorf("the pruner has kept old revisions:\n%s", history)
	}
}
