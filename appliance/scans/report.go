package scans

import (
	"cmp"
	"context"
	"slices"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/appliance/scans/results"
	"skerry.dev/skerry/appliance/scans/scan"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// A reportBuilder builds the answer to one request on the scanning node.
type reportBuilder struct {
	reportRequest
	reportResponse
	service   *Service
	now       time.Time
	resultSet *resultSet
	usage     *imageUsage
	allowlist *allowlist
	entryUse  *entryUse
	tallier   *tallier
	judged    map[*results.Hit]judgedHit
	gate      *resource.ScanGate // nil unless the totals of a gate are needed
	critical  []rootImage        // see repoTotals
	parsed    int                // manifests without a result
	searches  []*results.Search  // for each segment, if the request is a search
}

func (s *Service) buildReport(
	ctx context.Context, spec resource.ScannerSpec, q reportRequest,
) (_ reportResponse, err error) {
	if len(q.Digests) == 0 && !q.Totals {
		select {
		case s.queries <- struct{}{}:
			defer func() { <-s.queries }()
		case <-ctx.Done():
			return reportResponse{}, ctx.Err()
		}
	}
	r := reportBuilder{reportRequest: q, service: s, now: s.Now()}
	if r.usage, err = s.readUsage(ctx, q.Admin); err != nil {
		return reportResponse{}, err
	}
	if q.Totals {
		r.gate = spec.Gate
	}
	r.usage.few = len(q.Digests) > 0
	e, done := s.store.acquire()
	defer done()
	r.resultSet = e
	r.ScanState = s.state(spec, e, q.Admin)
	if err := r.prepare(spec, &s.queryAllowlist); err != nil {
		return reportResponse{}, datadir.NamedError(err)
	}
	scanned := slices.DeleteFunc(slices.Clone(q.Repositories), func(repo meta.RepoName) bool { return !spec.Scans(repo) })
	r.Images.ExcludedRepositories = len(q.Repositories) - len(scanned)
	if err := r.addRepositories(ctx, scanned); err != nil {
		return reportResponse{}, datadir.NamedError(err)
	}
	r.AllowlistNotes = r.allowlist.notes(r.entryUse, scanned, q.Admin && len(q.Digests) == 0)
	return r.reportResponse, nil
}

// prepare resolves aliases, and starts the searches.
func (r *reportBuilder) prepare(spec resource.ScannerSpec, allowlists *allowlistCache) (err error) {
	resolve := r.resolve
	if r.resultSet.Database.Layer == "" {
		resolve = nil
	}
	if r.allowlist, err = allowlists.get(spec, r.now, r.resultSet, resolve); err != nil {
		return err
	}
	r.entryUse, r.tallier = new(entryUse), newTallier(r.allowlist)
	if !r.isSearch() {
		return nil
	}

	r.judged = map[*results.Hit]judgedHit{}
	if err := r.interpretSearch(); err != nil {
		return err
	}
	var ids []string
	if r.ID != "" {
		if ids, err = r.resolve(r.ID); err != nil {
			return err
		}
		r.UnknownID = len(ids) == 0
	}
	for _, segment := range r.resultSet.segments {
		switch {
		case r.Searched == api.SearchedPackage:
			r.searches = append(r.searches, segment.Containing(r.Search))
		case r.ID == "" && r.Package != "":
			r.searches = append(r.searches, segment.Packages(r.Package))
		default:
			r.searches = append(r.searches, segment.Findings(ids))
		}
	}
	return nil
}

// interpretSearch decides whether the text of a search is an ID. An ID that the database lacks must not pass for the
// name of a package that no image has.
func (r *reportBuilder) interpretSearch() error {
	if r.Search == "" {
		return nil
	}
	ids, err := r.resolve(r.Search)
	switch cve := scan.CVEIn(r.Search); {
	case len(ids) == 0 && cve != "":
		r.Searched, r.ID = api.SearchedID, cve
	case len(ids) > 0 || scan.LooksLikeID(r.Search):
		r.Searched, r.ID = api.SearchedID, r.Search
	default:
		r.Searched = api.SearchedPackage
	}
	return err
}

func (r *reportBuilder) resolve(name string) ([]string, error) {
	if r.resultSet.Database.Layer == "" {
		return nil, nil
	}
	return scan.Resolve(r.service.store.pathOf(r.resultSet.Database, scan.IDsFile), name)
}

func (r *reportBuilder) addRepositories(ctx context.Context, repos []meta.RepoName) error {
	if r.Totals {
		return r.addTotals(ctx, repos)
	}
	for _, repo := range repos {
		if err := r.addRepository(ctx, repo); err != nil {
			return err
		}
	}
	return nil
}

func (r *reportBuilder) addRepository(ctx context.Context, repo meta.RepoName) error {
	if len(r.Digests) > 0 {
		return r.addNamed(ctx, repo)
	}
	t, err := r.service.treeOf(repo)
	if err != nil {
		return err
	}
	first := len(r.Items)
	for top := range t.roots() {
		i, err := r.rollUp(repo, top)
		if err == nil && i.Coverage != api.NotApplicable {
			err = r.add(i, top)
		}
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
	}
	slices.SortFunc(r.Items[first:], func(a, b *api.ScannedImage) int {
		return cmp.Or(slices.Compare(a.Tags, b.Tags), cmp.Compare(a.Digest, b.Digest))
	})
	return r.countPassed(repo, t)
}

// add counts an image, and lists it if the request selects it.
func (r *reportBuilder) add(i api.ScannedImage, top rootImage) (err error) {
	r.countCoverage(&i)
	if r.Totals && i.Fixable.Critical > 0 {
		r.critical = append(r.critical, top)
	}
	if r.Totals || r.isSearch() && !r.Details && len(i.Matches) == 0 {
		return nil
	}
	if i.Use, err = r.usage.of(i.Repository, top); err != nil {
		return err
	}
	r.Items = append(r.Items, new(i))
	return nil
}

func (r *reportBuilder) countCoverage(i *api.ScannedImage) {
	switch i.Coverage {
	case api.Covered:
		r.Images.Covered++
	case api.Incomplete:
		r.Images.Incomplete++
	case api.Pending:
		r.Images.Pending++
	}
	if i.Unassessed > 0 {
		r.Images.Unassessed++
	}
	if r.Totals { // the gaps were not read
		return
	}
	for _, reason := range i.GapReasons() {
		r.Images.Gaps = increment(r.Images.Gaps, reason)
		if r.allowlist.reasonOfGap(i.Repository, reason, r.entryUse) != "" {
			r.Images.IgnoredGaps = increment(r.Images.IgnoredGaps, reason)
		}
	}
}

// increment raises one of the counts, which may be nil.
func increment(counts map[string]int, key string) map[string]int {
	if counts == nil {
		counts = map[string]int{}
	}
	counts[key]++
	return counts
}

// rollUp joins the results of the platforms of an image.
func (r *reportBuilder) rollUp(repo meta.RepoName, top rootImage) (api.ScannedImage, error) {
	i := api.ScannedImage{Repository: repo, Tags: top.tags, Digest: top.digest, Coverage: api.NotApplicable}
	for _, d := range top.platforms {
		p, err := r.platform(image{repo, d}, &i)
		if err != nil {
			return i, err
		}
		i.Coverage = worse(i.Coverage, p.Coverage)
		i.ScanCounts = api.ScanCounts{
			Counts: larger(i.Counts, p.Counts), Fixable: larger(i.Fixable, p.Fixable), Ignored: max(i.Ignored, p.Ignored),
		}
		for _, gap := range p.Gaps {
			if !slices.Contains(i.Gaps, gap) {
				i.Gaps = append(i.Gaps, gap)
			}
		}
		if r.Details && (p.Coverage != api.NotApplicable || d == top.digest) {
			i.Platforms = append(i.Platforms, p)
		}
	}
	if i.Coverage == api.NotApplicable && len(top.absent) > 0 {
		i.Coverage = api.Incomplete
		i.Gaps = []api.ScanGap{{
			Reason: string(scan.PlatformsAbsent), Message: "the registry has no platform of this image; pull or import one",
			Ignored: r.allowlist.reasonOfGap(repo, string(scan.PlatformsAbsent), r.entryUse),
		}}
	}
	return i, nil
}

// platform returns the coverage and the counts of a platform. It adds matches and unassessed items to its image.
func (r *reportBuilder) platform(i image, to *api.ScannedImage) (p api.ScannedPlatform, err error) {
	entry, at := r.resultSet.lookUp(i)
	if r.isArtifact(i, entry) {
		return api.ScannedPlatform{Digest: i.digest, Coverage: api.NotApplicable}, nil
	}
	if entry == nil || r.Details && r.superseded(i, entry) {
		if r.Details {
			r.service.await(i)
		}
		return api.ScannedPlatform{Digest: i.digest, Coverage: api.Pending}, nil
	}
	if r.Details || !entry.Covered && !r.Totals {
		if p, err = r.resultSet.segments[at].Describe(entry); err != nil {
			return p, err
		}
	}
	if r.Details && entry.Variant != 0 {
		r.explainAbsence(i, &p)
	}
	for n, gap := range p.Gaps {
		p.Gaps[n].Ignored = r.allowlist.reasonOfGap(i.repo, gap.Reason, r.entryUse)
	}
	to.Unassessed = max(to.Unassessed, entry.Unassessed())
	p.Digest = i.digest
	p.Coverage = api.Incomplete
	if entry.Covered {
		p.Coverage = api.Covered
	}
	if r.isSearch() {
		p.ScanCounts, err = r.countMatches(i.repo, r.searches[at], entry, to)
	} else {
		p.ScanCounts, err = r.countAll(i.repo, r.resultSet.segments[at], entry)
	}
	return p, err
}

// isArtifact reports whether a manifest is known not to be a container image. entry may be nil.
func (r *reportBuilder) isArtifact(i image, entry *results.Entry) bool {
	const parsedMax = 200 // keeps a query fast during the first scan
	if entry != nil {
		return !entry.Applicable
	}
	if r.parsed == parsedMax {
		return false
	}
	r.parsed++
	c, err := r.service.imageLayersOf(i)
	return err == nil && !c.Applicable()
}

// superseded reports whether layers have arrived since an image was matched, or are about to arrive.
func (r *reportBuilder) superseded(i image, entry *results.Entry) bool {
	if entry.Variant == 0 {
		return false
	}
	c, err := r.service.imageLayersOf(i)
	return err != nil || c.variant != entry.Variant || r.service.absent.expect(i.repo, c.claimed)
}

// explainAbsence adds a gap that says why the upstream has not provided a layer.
func (r *reportBuilder) explainAbsence(i image, p *api.ScannedPlatform) {
	c, _ := r.service.imageLayersOf(i) // superseded has checked the error
	err := r.service.absent.lastError(i.repo, c.claimed)
	if err == nil {
		return
	}
	message := "a layer has not arrived from the upstream yet, and is retried"
	if r.Admin { // it can have addresses
		message += ": " + err.Error()
	}
	p.Gaps = append(p.Gaps, api.ScanGap{Reason: string(scan.LayerAbsent), Message: message})
}

func worse(a, b string) string {
	order := []string{api.NotApplicable, api.Covered, api.Incomplete, api.Pending}
	return order[max(slices.Index(order, a), slices.Index(order, b))]
}
