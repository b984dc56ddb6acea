package scans_test

import (
	"errors"
	"flag"
	"fmt"
	mathrand "math/rand/v2"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/scans/scan"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

var seeds = flag.Uint64("seeds", 3, "the number of random histories")

type modelImage struct {
	repo   meta.RepoName
	digest digest.Digest
}

// A model knows the packages of each image, and the advisories of each database.
type model struct {
	*world
	random    *mathrand.Rand
	images    []modelImage
	packages  map[digest.Digest][]string
	databases map[int64][]advisory // by their time
	newest    time.Time
}

// At any moment, an image is pending, or has exactly the findings of the database that the report names. When the
// faults end, all images get results from the newest database.
func TestRandomHistoriesAgreeWithAModel(t *testing.T) {
	for seed := range *seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := model{
					world: newWorld(t), random: mathrand.New(mathrand.NewPCG(seed, 0)), newest: time.Now(),
					packages: map[digest.Digest][]string{}, databases: map[int64][]advisory{},
				}
				if seed%2 == 1 { // with enough images for batches, and for matches that others overtake
					m.batchMax = 70
					m.restart()
					for range 100 {
						m.pushImage()
					}
				}
				m.configure(resource.ScannerSpec{})
				for range 60 {
					synctest.Wait()
					m.step()
					m.pass(time.Duration(m.random.IntN(20)) * time.Second)
					m.check()
				}
				m.heal()
				m.newDatabase()
				m.settle()
				m.settle()
				r := m.check()
				m.equal(r.Problems, "[]")
				m.equal(r.Images.Covered, len(m.images))
				m.equal(r.Database.Built.Unix(), m.newest.Unix())
			})
		})
	}
}

func (m *model) somePackages() (names []string) {
	for _, n := range m.random.Perm(12)[:1+m.random.IntN(4)] {
		names = append(names, fmt.Sprint("p", n))
	}
	return names
}

func (m *model) newDatabase() {
	var all []advisory
	for _, name := range m.somePackages() {
		all = append(all, advisory{fmt.Sprint("CVE-", m.random.IntN(2)), name, scan.High, ""})
	}
	m.newest = m.newest.Add(time.Second)
	m.databases[m.newest.Unix()] = all
	m.pushDatabase(m.newest, all...)
}

func (m *model) heal() {
	m.room.Store(plenty)
	m.worker.fail("", nil)
}

func (m *model) step() {
	job := []string{"read", "unpack", "match"}[m.random.IntN(3)]
	switch m.random.IntN(18) {
	case 0, 1:
		m.newDatabase()
	case 2:
		m.pushRawDatabase("damaged")
	case 3:
		m.room.Store(0)
	case 4:
		m.worker.fail(job, errors.New("killed"))
	case 5:
		m.worker.during(job, slowly)
	case 6, 7, 8:
		m.heal()
	case 9:
		m.stop()
		if files := m.files("*/*"); len(files) > 0 {
			m.must(os.RemoveAll(files[m.random.IntN(len(files))]))
		}
		m.restart()
	case 10:
		if len(m.images) > 0 {
			m.must(m.store.DeleteManifest(m.Context(), m.images[0].repo, m.images[0].digest, ""))
			m.images = m.images[1:]
		}
	default:
		m.pushImage()
	}
}

func (m *model) pushImage() {
	repo, names := fmt.Sprint("r", m.random.IntN(3)), m.somePackages()
	i := modelImage{meta.RepoName(repo), m.push(repo+":latest", names...)}
	m.packages[i.digest] = names
	if !slices.Contains(m.images, i) {
		m.images = append(m.images, i)
	}
}

func (m *model) check() api.ScanReport {
	r := m.report(everything)
	m.equal(len(r.Items), len(m.images))
	r.Images.Gaps = nil // the status omits them
	m.equal(fmt.Sprintf("%#v", m.service.Status(m.Context()).Images), fmt.Sprintf("%#v", r.Images))
	var affected, found []modelImage
	for _, i := range r.Items {
		if i.Coverage == api.Pending || i.Coverage == api.Incomplete && r.Database == nil {
			continue
		}
		want := slices.DeleteFunc(slices.Clone(m.databases[r.Database.Built.Unix()]), func(a advisory) bool {
			return !slices.Contains(m.packages[i.Digest], a.Package)
		})
		m.equal(fmt.Sprint(i.Coverage, i.Counts.High), fmt.Sprint(api.Covered, len(want)))
		if slices.ContainsFunc(want, func(a advisory) bool { return a.ID == "CVE-0" }) {
			affected = append(affected, modelImage{i.Repository, i.Digest})
		}
	}
	search, err := m.service.Scan(m.Context(), admin, api.ScanQuery{ID: "CVE-0"})
	if !errors.Is(err, os.ErrNotExist) { // a step has removed the list of IDs
		m.must(err)
		for _, i := range search.Items {
			found = append(found, modelImage{i.Repository, i.Digest})
		}
		m.equal(found, affected)
	}
	return r
}
