package match

import (
	"context"
	"fmt"
	"hash/maphash"
	"path"
	"slices"
	"time"

	"skerry.dev/skerry/appliance/process"
	"skerry.dev/skerry/appliance/scans/inventory"
	"skerry.dev/skerry/appliance/scans/scan"
)

// These limits of one image keep it from ending the process that matches all images.
const (
	layersMax   = 1000
	weightMax   = 2 * inventory.WeightMax
	systemMax   = 20_000 // packages of the operating system
	findingsMax = 200_000
	cpuMax      = time.Minute
	gapsMax     = 50
)

// An imageMatcher is the work on one result.
type imageMatcher struct {
	*Matcher
	layers   []*inventory.Inventory
	result   scan.Result
	gaps     map[scan.Gap]bool // without their places
	assessed bool              // at least one package was
	findings int
	deadline time.Duration // in CPU time
}

func newImageMatcher(m *Matcher) *imageMatcher {
	return &imageMatcher{Matcher: m, gaps: map[scan.Gap]bool{}, deadline: process.OwnCPU() + cpuMax}
}

func (i *imageMatcher) addGap(reason scan.Reason, format string, args ...any) {
	i.addGapAt("", &scan.Gap{Reason: reason, Message: fmt.Sprintf(format, args...)})
}

// addGapAt records a gap with the first place that has it. The limit drops no reason, because a gate can accept some.
func (i *imageMatcher) addGapAt(place string, gap *scan.Gap) {
	if gap == nil || i.gaps[*gap] {
		return
	}
	sameReason := func(g scan.Gap) bool { return g.Reason == gap.Reason }
	if len(i.gaps) < gapsMax || !slices.ContainsFunc(i.result.Gaps, sameReason) {
		i.gaps[*gap] = true
		i.result.Gaps = append(i.result.Gaps, scan.Gap{Reason: gap.Reason, Message: place + gap.Message})
	}
}

// load loads the inventories. It returns fs.ErrNotExist if a layer is still to be read.
func (i *imageMatcher) load(layers []scan.Layer) error {
	weight := 0
	for _, layer := range layers {
		name := fmt.Sprintf("layer %.19s", layer.Digest)
		switch v, err := i.inventory(layer); {
		case layer.Encrypted():
			i.addGap(scan.LayerEncrypted, "%s is encrypted", name)
		case layer.Absent && (layer.Earlier == "" || err != nil):
			i.addGap(scan.LayerAbsent, "%s is not stored in this repository", name)
		case err != nil:
			return err
		case weight+v.Weight > weightMax || len(i.layers) == layersMax:
			i.addGap(scan.OverLimit, "the image has too many layers or packages")
			return nil
		case layer.Document() && v.Gap != nil && v.Gap.Reason == scan.LayerDamaged && len(v.Mask) == 0: // it is no archive
		default:
			if layer.Absent {
				i.addGap(scan.LayerAbsent, "%s is no longer stored, and an earlier version of Skerry has read it", name)
			}
			i.addGapAt(name+" cannot be read: ", v.Gap)
			i.layers, weight = append(i.layers, v), weight+v.Weight
		}
	}
	return nil
}

func (i *imageMatcher) assess(ctx context.Context) scan.Result {
	if i.job.Database == "" {
		i.addGap(scan.NoDatabase, "there is no vulnerability database")
	}
	i.assessFiles(ctx)
	if !i.assessed && len(i.gaps) == 0 {
		i.addGap(scan.NoPackages, "the image has no packages that can be checked")
	}
	i.result.Coverage = scan.Covered
	if len(i.gaps) > 0 {
		i.result.Coverage = scan.Incomplete
	}
	slices.Sort(i.result.Packages)
	i.result.Packages = slices.Compact(i.result.Packages)
	return i.result
}

// assessFiles adds the packages and the gaps of the files that a container sees.
func (i *imageMatcher) assessFiles(ctx context.Context) {
	files := inventory.Merge(i.layers)
	inventory.FindOwners(i.layers, files)
	os := i.assessSystem(ctx, inventory.ReleaseOf(files), files)
	vendorDirs := inventory.VendorDirsOf(files)
	for _, f := range withoutRepeats(files) {
		origin := i.originOf(ctx, f, os)
		switch {
		case origin == inventory.FromVendor:
		case f.BareExecutable(), f.Kind == inventory.Program && origin == inventory.FromDistribution:
			continue // its package stands for it
		case os.covered:
			i.listOwned(ctx, f, origin)
			continue
		}
		if f.Gap != nil && !inventory.DescribedBySBOMs(f, files) && !vendorDirs.Supersede(f) {
			i.addGapAt("/"+f.Path+": ", f.Gap)
		}
		if !f.Kind.System() {
			i.assessLibraries(ctx, f)
		}
	}
}

// A packageKey is a package with all that decides its record.
type packageKey struct {
	inventory.Package
	kind   inventory.Kind
	file   string
	owner  string // if set, the package is only listed
	system osContext
}

// writtenPackage is what remains of a package after its record is written.
type writtenPackage struct {
	number, findings uint32
	assessed         bool
}

// add adds a package to the result. It matches it, unless an earlier image had it.
func (i *imageMatcher) add(ctx context.Context, it packageKey) {
	key := [2]uint64{maphash.Comparable(i.seed, it), maphash.String(i.seed, it.Name)}
	n, known := i.packages[key]
	if i.findings > findingsMax || !known && process.OwnCPU() > i.deadline {
		i.addGap(scan.OverLimit, "the image has too many packages or findings")
		return
	}
	if !known {
		p, err := i.describe(ctx, it)
		if err != nil {
			i.addGapAt(it.Name+" cannot be matched: ", &scan.Gap{Reason: scan.ReaderCrashed, Message: clip(err.Error())})
			return
		}
		n = writtenPackage{uint32(len(i.packages)), uint32(len(p.Findings)), p.Unassessed == "" && p.Owner == ""}
		i.packages[key] = n
		i.write(scan.Record{Package: &p})
	}
	i.result.Packages = append(i.result.Packages, n.number)
	i.findings += int(n.findings)
	i.assessed = i.assessed || n.assessed
}

// describe returns the record of a package.
func (m *Matcher) describe(ctx context.Context, it packageKey) (p scan.Package, err error) {
	defer func() { // versions come from layers, and their parsers were not written for that
		if cause := recover(); cause != nil {
			err = fmt.Errorf("%v", cause)
		}
	}()
	p = scan.Package{Type: string(it.kind), Name: it.Name, Version: it.Version, Probable: it.Probable, Owner: it.owner}
	if it.Source != it.Name {
		p.Source = it.Source
	}
	if it.system.Family != "" {
		p.Type = it.system.Family
	}
	if it.file != "" {
		p.Path = path.Join("/", it.file, it.Inner)
	}
	switch {
	case it.owner != "":
		return p, nil
	case m.job.Database == "" || it.Unassessed != "" || it.Version == "":
	case it.kind.System():
		p.Findings, err = m.matchSystem(ctx, it)
	default:
		var found libraryResult
		found, err = m.matchLibrary(ctx, it)
		p.Findings, p.Assumed, it.Unassessed = found.findings, found.assumed, found.doubt
	}
	if len(p.Findings) == 0 {
		p.Unassessed = it.doubt()
	}
	return p, err
}
