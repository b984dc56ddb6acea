// Package match finds the vulnerabilities of images, and decides how much of each was checked. It is the door of
// Trivy's detectors and of its database.
//
// Trivy reports nothing for much that it cannot check. Here each such case is a gap or an unassessed package (I15).
package match

import (
	"cmp"
	"context"
	"errors"
	"hash/maphash"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/aquasecurity/trivy-db/pkg/db"
	"github.com/aquasecurity/trivy/pkg/clock"

	"skerry.dev/skerry/appliance/lru"
	"skerry.dev/skerry/appliance/scans/inventory"
	"skerry.dev/skerry/appliance/scans/scan"
)

// cachedWeightMax limits the inventories in memory.
const cachedWeightMax = 2 * inventory.WeightMax

// A Matcher matches each distinct package once, however many images have it. A process has one at a time.
type Matcher struct {
	job    scan.MatchJob
	out    func(scan.Record) error
	failed error // of out

	inventories lru.Cache[string, *inventory.Inventory] // by their files
	weight      int                                     // of inventories

	seed            maphash.Seed
	packages        map[[2]uint64]writtenPackage // by hashes, because there may be millions
	libraries       lru.Cache[packageKey, libraryResult]
	vulnerabilities map[string]uint32
	ratings         map[ratingKey]scan.Finding
	verdicts        map[coverageKey]scan.Reason
	advised         map[sourceKey]bool  // see hasAdvisories
	languages       map[string]bool     // those with advisories
	spellings       map[string][]string // the names in the database, by their spelling
}

// Open returns a matcher that gives its records to out.
func Open(job scan.MatchJob, out func(scan.Record) error) (*Matcher, error) {
	m := &Matcher{
		job: job, out: out, seed: maphash.MakeSeed(),
		packages: map[[2]uint64]writtenPackage{}, libraries: lru.New[packageKey, libraryResult](20_000),
		vulnerabilities: map[string]uint32{}, ratings: map[ratingKey]scan.Finding{}, verdicts: map[coverageKey]scan.Reason{},
		languages: map[string]bool{}, spellings: map[string][]string{}, advised: map[sourceKey]bool{},
	}
	m.inventories = lru.NewWithEvict(4096, func(_ string, v *inventory.Inventory) { m.weight -= v.Weight })
	if job.Database == "" {
		return m, nil
	}
	if err := open(job.Database); err != nil {
		return nil, err
	}
	return m, m.findLanguages()
}

// Close closes the database.
func (m *Matcher) Close() {
	if m.job.Database != "" {
		_ = db.Close() // it was only read
	}
}

// Match writes the result of an image, after the packages and vulnerabilities that no earlier image had.
func (m *Matcher) Match(ctx context.Context, manifest scan.Image) error {
	if !m.job.Now.IsZero() {
		ctx = clock.With(ctx, m.job.Now)
	}
	result := scan.Result{Coverage: scan.NotApplicable}
	if manifest.Applicable() {
		i := newImageMatcher(m)
		switch err := i.load(manifest.Layers); {
		case errors.Is(err, fs.ErrNotExist):
			result.Coverage = scan.Pending
		case err != nil:
			return err
		default:
			result = i.assess(ctx)
		}
	}
	result.Digest = manifest.Digest
	m.write(scan.Record{Result: &result})
	return m.failed
}

func (m *Matcher) write(r scan.Record) {
	if m.failed == nil {
		m.failed = m.out(r)
	}
}

// inventory returns the inventory of a layer, or [fs.ErrNotExist]. It removes a damaged one, so that the layer is read
// again.
func (m *Matcher) inventory(layer scan.Layer) (*inventory.Inventory, error) {
	if layer.Digest.Validate() != nil {
		return &inventory.Inventory{Gap: &scan.Gap{Reason: scan.LayerAbsent, Message: "its digest is not valid"}}, nil
	}
	file := scan.InventoryFile(m.job.Inventories, layer.Digest)
	if layer.Earlier != "" {
		file = filepath.Join(m.job.Inventories, layer.Earlier)
	}
	if v, cached := m.inventories.Get(file); cached {
		return v, nil
	}
	v, err := inventory.Load(file)
	if errors.Is(err, inventory.ErrDamaged) {
		err = cmp.Or(os.Remove(file), fs.ErrNotExist)
	}
	if err != nil {
		return nil, err
	}
	m.inventories.Add(file, v)
	for m.weight += v.Weight; m.weight > cachedWeightMax; {
		m.inventories.RemoveOldest()
	}
	return v, nil
}
