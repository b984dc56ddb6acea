package scans_test

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"skerry.dev/skerry/appliance/scans/scan"
	"skerry.dev/skerry/appliance/wait"
)

// An advisory applies to all versions of a package. Its alias is ALIAS-ID. The ID of an update has the form
// UPDATE+CVE+CVE.
type advisory struct {
	ID, Package string
	Severity    scan.Severity
	FixedIn     string
}

type fakeDatabase struct {
	Built      time.Time
	Advisories []advisory
}

// A fakeWorker reads layers that are lists of names, and databases in JSON. NAME@VERSION@SOURCE is also a name, and
// one that starts with ? is not assessed.
type fakeWorker struct {
	mu    sync.Mutex
	jobs  []string // "read CONTENT", "unpack" or "match"
	fault func(ctx context.Context, job string) error

	perImage atomic.Int64 // the duration of its match
}

func (f *fakeWorker) start(ctx context.Context, job string) error {
	f.mu.Lock()
	f.jobs = append(f.jobs, job)
	fault := f.fault
	f.mu.Unlock()
	if fault == nil {
		return nil
	}
	return fault(ctx, job)
}

// during calls do at the start of each job with a prefix.
func (f *fakeWorker) during(prefix string, do func(context.Context) error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.fault = func(ctx context.Context, job string) error {
		if strings.HasPrefix(job, prefix) {
			return do(ctx)
		}
		return nil
	}
}

func (f *fakeWorker) fail(prefix string, err error) {
	f.during(prefix, func(context.Context) error { return err })
}

// done returns the jobs since its last call.
func (f *fakeWorker) done() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	jobs := strings.Join(f.jobs, ", ")
	f.jobs = nil
	return jobs
}

func contentOf(ctx context.Context, b scan.Blob) ([]byte, error) {
	r, err := b.Open(ctx)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return io.ReadAll(r)
}

func (f *fakeWorker) Read(ctx context.Context, job scan.ReadJob) error {
	text, err := contentOf(ctx, job.Layer)
	if err := cmp.Or(err, f.start(ctx, "read "+string(text))); err != nil {
		return err
	}
	return os.WriteFile(scan.InventoryFile(job.Inventories, job.Layer.Digest), text, 0o600)
}

func (f *fakeWorker) Unpack(ctx context.Context, job scan.UnpackJob) (scan.Database, error) {
	text, err := contentOf(ctx, job.Layer)
	if err := cmp.Or(err, f.start(ctx, "unpack")); err != nil {
		return scan.Database{}, err
	}
	var db fakeDatabase
	if json.Unmarshal(text, &db) != nil {
		return scan.Database{}, scan.ErrDatabase
	}
	var ids []string
	for _, a := range db.Advisories {
		names := strings.Split(a.ID, "+")
		for _, name := range append(names, "ALIAS-"+names[0]) {
			ids = append(ids, name+" "+names[0]+"\n")
		}
	}
	slices.Sort(ids)
	return scan.Database{Built: db.Built}, cmp.Or(
		os.WriteFile(filepath.Join(job.Dir, scan.DatabaseFile), text, 0o600),
		os.WriteFile(filepath.Join(job.Dir, scan.IDsFile), []byte(strings.Join(slices.Compact(ids), "")), 0o600))
}

func (f *fakeWorker) Match(ctx context.Context, job scan.MatchJob, each func(scan.Record) error) error {
	m := fakeMatch{
		job: job, each: each, err: f.start(ctx, "match"), numbers: map[string]uint32{},
		findings: map[string][]scan.Finding{},
	}
	var db fakeDatabase
	text, _ := os.ReadFile(filepath.Join(job.Database, scan.DatabaseFile))
	if job.Database != "" && json.Unmarshal(text, &db) != nil {
		return scan.ErrDatabase
	}
	for n, a := range db.Advisories {
		names := strings.Split(a.ID, "+")
		m.emit(scan.Record{Vulnerability: &scan.Vulnerability{ID: names[0], Title: "a flaw in " + a.Package}})
		m.findings[a.Package] = append(m.findings[a.Package], scan.Finding{
			Vulnerability: uint32(n), Severity: a.Severity, FixedIn: a.FixedIn, Aliases: names[1:],
		})
	}
	for i := range job.Images {
		result := m.result(i)
		if d := time.Duration(f.perImage.Load()); d > 0 && result.Coverage != scan.Pending && !wait.For(ctx, d) {
			return ctx.Err()
		}
		m.emit(scan.Record{Result: result})
	}
	return m.err
}

type fakeMatch struct {
	job      scan.MatchJob
	each     func(scan.Record) error
	err      error
	numbers  map[string]uint32
	findings map[string][]scan.Finding
}

func (m *fakeMatch) emit(r scan.Record) {
	if m.err == nil {
		m.err = m.each(r)
	}
}

func (m *fakeMatch) result(i scan.Image) *scan.Result {
	if !i.Applicable() {
		return &scan.Result{Digest: i.Digest, Coverage: scan.NotApplicable}
	}
	r := &scan.Result{Digest: i.Digest, Coverage: scan.Covered}
	gap := func(reason scan.Reason) {
		r.Coverage = scan.Incomplete
		r.Gaps = append(r.Gaps, scan.Gap{Reason: reason})
	}
	if m.job.Database == "" {
		gap(scan.NoDatabase)
	}
	for _, l := range i.Layers {
		if l.Absent {
			gap(scan.LayerAbsent)
			continue
		}
		text, err := os.ReadFile(scan.InventoryFile(m.job.Inventories, l.Digest))
		if err != nil {
			return &scan.Result{Digest: i.Digest, Coverage: scan.Pending}
		}
		for word := range strings.FieldsSeq(string(text)) {
			if word == "conda" {
				gap(scan.NoReader)
			}
			if _, known := m.numbers[word]; !known {
				m.numbers[strings.Clone(word)] = uint32(len(m.numbers))
				parts := strings.Split(word+"@@", "@")
				p := &scan.Package{Name: parts[0], Version: parts[1], Source: parts[2], Findings: m.findings[parts[0]]}
				if word[0] == '?' {
					p.Unassessed = "no version"
				}
				m.emit(scan.Record{Package: p})
			}
			r.Packages = append(r.Packages, m.numbers[word])
		}
	}
	slices.Sort(r.Packages)
	r.Packages = slices.Compact(r.Packages)
	return r
}
