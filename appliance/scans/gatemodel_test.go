package scans_test

import (
	"errors"
	"flag"
	"fmt"
	"maps"
	mathrand "math/rand/v2"
	"net/http"
	"os"
	"path"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/admission/admissiontest"
	"skerry.dev/skerry/appliance/scans/scan"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

var gateSeeds = flag.Uint64("gate-seeds", 30, "the number of random histories with a gate")

const month = 30 * 24 * time.Hour

// A gatedImage is what the model knows about an image.
type gatedImage struct {
	modelImage
	packages []string
	deleted  bool
	served   bool // a machine has pulled it
	mayPass  bool // it was there before the gate, or the gate would have accepted it at some moment
}

// gateFacts is the part of the model that a backup has.
type gateFacts struct {
	images     []gatedImage
	blocked    map[digest.Digest]bool
	scanner    *resource.ScannerSpec
	advisories []advisory
	built      time.Time // of the database; zero without one
	commands   int       // the length of the log at the time of a backup
}

func (f gateFacts) clone() gateFacts {
	f.images, f.blocked = slices.Clone(f.images), maps.Clone(f.blocked)
	return f
}

func (f gateFacts) gated(repo meta.RepoName) bool {
	return f.scanner != nil && f.scanner.Gate != nil && meta.Gate(f.scanner.Gate.Repositories).Covers(repo)
}

type gateModel struct {
	*gateWorld
	gateFacts
	random *mathrand.Rand
	backup gateFacts
	builds int      // the number of the last tag in buildsRepo
	trace  []string // the names of the steps
}

// The laws:
//
//  1. An image that was served once is served again, unless it was blocked or deleted.
//  2. An image is served only if it was there before the gate, or the gate has accepted it at some moment.
//  3. A blocked image is never served.
//  4. When the faults end, no image waits, and each one that the gate accepts is served.
//  5. Retention and the pruner delete the newest served image only if a newer one can be pulled.
func TestGateAgreesWithAModel(t *testing.T) {
	for seed := range *gateSeeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := &gateModel{gateWorld: newGateWorld(t), random: mathrand.New(mathrand.NewPCG(seed, 1))}
				m.blocked = map[digest.Digest]bool{}
				m.changeGate()
				m.makeBackup()
				for range 40 {
					m.step()
					m.noteAccepted()
					m.pass(time.Duration(m.random.IntN(4)) * time.Second)
					m.pullSome()
				}
				m.finish()
			})
		})
	}
}

func (m *gateModel) step() {
	steps := []func(){m.heal, m.heal, m.heal, m.fault, m.fault, m.stepClock}
	if !m.noQuorum.Load() {
		steps = append(steps, m.pushImage, m.pushImage, m.pushImage, m.pushImage, m.pushImage, m.pushImage,
			m.newDatabase, m.newDatabase, m.newDatabase, m.changeGate, m.addException, m.toggleBlock,
			m.toggleDeleted, m.toggleDeleted, m.collect, m.makeBackup, m.restoreBackup,
			m.pushSeries, m.pushSeries, m.retain, m.retain, m.prune, m.prune)
	}
	step := pick(m.random, steps...)
	name := runtime.FuncForPC(reflect.ValueOf(step).Pointer()).Name()
	m.trace = append(m.trace, strings.TrimSuffix(path.Ext(name), "-fm"))
	step()
}

func pick[T any](random *mathrand.Rand, all ...T) T { return all[random.IntN(len(all))] }

func (m *gateModel) heal() {
	m.noQuorum.Store(false)
	m.room.Store(plenty)
	m.worker.fail("", nil)
	m.restart()
}

func (m *gateModel) fault() {
	job := pick(m.random, "read", "unpack", "match")
	switch m.random.IntN(6) {
	case 0:
		m.noQuorum.Store(true)
	case 1:
		m.stop()
	case 2:
		m.room.Store(0)
	case 3:
		m.worker.fail(job, errors.New("killed"))
	case 4:
		m.worker.during(job, slowly)
	case 5: // another node scans
		m.stop()
		m.must(os.RemoveAll(m.cfg.Dir))
		m.restart()
	}
}

func (m *gateModel) stepClock() { m.clockError.Store(int64(pick(m.random, 0, 0, month))) }

func (m *gateModel) somePackage() string { return fmt.Sprint("p", m.random.IntN(4)) }

func (m *gateModel) someRepository() meta.RepoName {
	return pick[meta.RepoName](m.random, "prod/a", buildsRepo, "lab/a")
}

func (m *gateModel) pushImage() { m.pushTo(m.someRepository()) }

// pushSeries fills a count.
func (m *gateModel) pushSeries() {
	repo := m.someRepository()
	for range 3 {
		m.pushTo(repo)
	}
}

func (m *gateModel) pushTo(repo meta.RepoName) {
	name := string(repo) + ":latest"
	if repo == buildsRepo {
		m.pass(time.Millisecond) // retention orders tags by their times
		m.builds++
		name = fmt.Sprint(repo, ":build-", m.builds)
	}
	packages := []string{m.somePackage(), pick(m.random, "x", "y")}
	pushed := modelImage{repo, m.push(name, packages...)}
	if at := slices.IndexFunc(m.images, func(i gatedImage) bool { return i.modelImage == pushed }); at >= 0 {
		m.images[at].deleted = false
		return
	}
	m.images = append(m.images, gatedImage{modelImage: pushed, packages: packages})
}

func (m *gateModel) newDatabase() {
	m.advisories = nil
	for n := range 3 {
		severity, fixedIn := pick(m.random, scan.Medium, scan.High, scan.Critical), pick(m.random, "", "2")
		m.advisories = append(m.advisories, advisory{fmt.Sprint("CVE-", n), m.somePackage(), severity, fixedIn})
	}
	m.built = time.Now()
	m.pushDatabase(m.built, m.advisories...)
}

func (m *gateModel) changeGate() {
	next := &resource.ScannerSpec{Gate: &resource.ScanGate{
		Repositories: []string{pick(m.random, "prod/*", "prod/*", "*/a", "*")},
		FailOn:       pick(m.random, "medium", "high", "critical"),
		Fixable:      m.random.IntN(4) == 0,
		Allow:        pick(m.random, nil, []string{"stale"}, []string{"incomplete"}),
	}}
	before := m.gateFacts
	m.scanner = pick(m.random, next, next, next, next, next, next, &resource.ScannerSpec{}, nil)
	m.apply(m.scanner)
	for at := range m.images {
		i := &m.images[at]
		if before.gated(i.repo) || !m.gated(i.repo) {
			continue
		}
		i.mayPass = i.mayPass || !i.deleted
		i.served = !i.deleted // a machine may have pulled it a moment ago
	}
}

func (m *gateModel) addException() {
	if m.scanner == nil {
		return
	}
	next := *m.scanner
	next.Ignore = append(slices.Clone(next.Ignore), resource.ScanIgnore{
		ID: fmt.Sprint("CVE-", m.random.IntN(3)), Repositories: []string{pick(m.random, "*", "prod/a")},
		Reason: "accepted", Expires: time.Now().Add(month / 2).Format(time.DateOnly),
	})
	m.scanner = &next
	m.apply(m.scanner)
}

func (m *gateModel) toggleBlock() {
	if len(m.images) == 0 {
		return
	}
	d := pick(m.random, m.images...).digest
	if m.blocked[d] {
		m.must(m.store.DeleteResource(m.Context(), resource.BlockKind, "", resource.BlockName(d)))
	} else {
		admissiontest.Block(m, m.store, d)
	}
	m.blocked[d] = !m.blocked[d]
}

func (m *gateModel) toggleDeleted() {
	if len(m.images) == 0 {
		return
	}
	i := &m.images[m.random.IntN(len(m.images))]
	if i.deleted {
		_, err := m.store.UndeleteManifest(m.Context(), i.repo, i.digest, "")
		m.must(err)
	} else {
		m.must(m.store.DeleteManifest(m.Context(), i.repo, i.digest, ""))
	}
	i.deleted = !i.deleted
}

func (m *gateModel) collect() {
	m.removeDeleted()
	m.images = slices.DeleteFunc(m.images, func(i gatedImage) bool { return i.deleted })
}

func (m *gateModel) makeBackup() {
	m.backup = m.clone()
	m.backup.commands = len(m.log.applied())
}

func (m *gateModel) restoreBackup() {
	m.gateFacts = m.backup.clone()
	m.stop()
	m.must(os.RemoveAll(m.cfg.Dir)) // no backup has these files
	m.openStore(m.log.applied()[:m.commands])
}

// accepts is the rule of the gate.
func (m *gateModel) accepts(i gatedImage) bool {
	if !m.gated(i.repo) || i.deleted || m.built.IsZero() {
		return false
	}
	gate, late := m.scanner.Gate, m.clockError.Load() > 0
	if late && !slices.Contains(gate.Allow, "stale") {
		return false
	}
	limit := map[string]scan.Severity{"medium": scan.Medium, "high": scan.High, "critical": scan.Critical}[gate.FailOn]
	return !slices.ContainsFunc(m.advisories, func(a advisory) bool {
		excepted := slices.ContainsFunc(m.scanner.Ignore, func(e resource.ScanIgnore) bool {
			return !late && e.ID == a.ID && e.Covers(i.repo)
		})
		counts := a.FixedIn != "" || !gate.Fixable
		return slices.Contains(i.packages, a.Package) && a.Severity >= limit && counts && !excepted
	})
}

func (m *gateModel) noteAccepted() {
	for at, i := range m.images {
		m.images[at].mayPass = i.mayPass || m.accepts(i)
	}
}

// pullSome pulls few of the other images, because the scanner catches up while a pull waits.
func (m *gateModel) pullSome() {
	for at, i := range m.images {
		if i.served || m.random.IntN(4) == 0 {
			m.checkPull(&m.images[at])
		}
	}
	synctest.Wait()
}

func (m *gateModel) checkPull(i *gatedImage) (status int) {
	status = m.pull(fmt.Sprint(i.repo, "@", i.digest)).Code
	want := []int{http.StatusForbidden, http.StatusServiceUnavailable}
	switch {
	case m.blocked[i.digest]:
		want = []int{http.StatusForbidden}
	case i.deleted:
		want = []int{http.StatusNotFound}
	case i.served || !m.gated(i.repo):
		want = []int{http.StatusOK}
	case i.mayPass:
		want = append(want, http.StatusOK)
	}
	if !slices.Contains(want, status) {
		m.Fatalf("the pull of %+v gets %d, want one of %v; steps: %s", *i, status, want, m.trace)
	}
	i.served = i.served || status == http.StatusOK
	return status
}

// finish ends all faults, and checks law 4.
func (m *gateModel) finish() {
	m.heal()
	if m.built.IsZero() {
		m.newDatabase()
	}
	m.noteAccepted()
	m.settle()
	m.clockError.Store(0) // no change of the metadata announces this
	m.noteAccepted()
	m.settle()
	for _, i := range m.images {
		i.served = i.served || m.accepts(i)
		if m.checkPull(&i) == http.StatusServiceUnavailable {
			m.Fatalf("%+v still waits", i)
		}
	}
}
