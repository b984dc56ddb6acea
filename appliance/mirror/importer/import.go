package importer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/graph"
	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/remote/source"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/tagmove"
)

// legacyImport is the import mode in which a tag names the image of one platform, and not an index.
const legacyImport = "Legacy"

// A transfer copies images of one repository of another registry, with everything that belongs to them: platforms,
// blobs, referrers and signatures. With a plan it copies nothing, and only counts what it would copy.
type transfer struct {
	*Importer
	runReport

	// These fields do not change while images are on their way.
	repo      meta.RepoName
	at        meta.Origin
	from      *source.Registry
	platforms []string
	filter    resource.TagFilter // of an import of more than one tag
	newest    int                // of a mirror: if not 0, only so many of the highest versions are imported
	byRollout func(string) bool  // see [CentreRequest]; nil unless the image is for a rollout
	legacy    bool
	limited   bool // the quotas apply, as to a push
	follows   bool // see [cache.ManifestImport]
	repeated  bool // the import is scheduled, or has a list of tags, so local tags stay; see [cache.Cache.KeepsTag]
	setsLocal bool // see [transfer.overridesUpstream]
	pinned    bool // the user has named the digest
	use       remote.Priority
	actor     string            // who asked for the import; empty for mirrors and plans
	plan      *planState        // nil if images are copied
	cut       string            // the gap about a list of tags that may lack some; may be empty
	scheduled bool              // it is a run of a mirror
	ofPattern bool              // it is one of several repositories, so the filter need not match
	everyTag  bool              // attachment tags are also copied if their images are not
	sample    map[meta.Tag]bool // see [transfer.doubtSample]
	limits    requestLimits
	// narrow, if not nil, wraps the source of each walk.
	narrow func(graph.Source) graph.Source
	// selected, if not nil, gets the tags that newest selects, or else all, before they are imported.
	selected func(tags []string) error
	// downloading, if not nil, is called before the download of an image that does not have its tag yet. It must be safe
	// for concurrent use.
	downloading func(digest.Digest) error

	attached  sync.Map // the attachment tags of the finished images
	announced sync.Map // the blobs that count for the total of the report
}

// transferFrom returns a transfer of all platforms into the repository at.Via.
func (im *Importer) transferFrom(at meta.Origin) *transfer {
	const rememberBytes = 8 << 20 // two of the largest manifests; older ones are stored already
	ask := func(ctx context.Context, f func(remote.Repository) error) error { return im.Upstreams.Ask(ctx, at, f) }
	return &transfer{
		Importer: im, repo: at.Via, at: at, report: api.ImportReport{Images: []api.ImportedImage{}},
		from: &source.Registry{Client: im.Client, Ask: ask, Origin: at.Name, Remember: rememberBytes},
	}
}

// An imageSelector says which images of a repository to import: a digest, one tag, or all tags for which tags returns
// true.
type imageSelector struct {
	tag    string
	digest digest.Digest
	tags   func(string) bool // nil if tag or digest is set
}

// Import implements [api.ImportOperator].
func (im *Importer) Import(
	ctx context.Context, q api.ImportRequest, actor string, progress func(api.ImportReport),
) (report api.ImportReport, err error) {
	var counted *planState
	if q.DryRun {
		counted = &planState{seen: map[string]struct{}{}}
	}
	feed, limits := new(progressFeed), limitsOf(q)
	prepare := func(i *transfer) {
		i.actor, i.plan = actor, counted
		i.feed, i.limits = feed, limits
	}
	ctx = remote.Job{Waits: feed.waits}.Begin(ctx)
	stop := feed.start(ctx, progress)
	defer stop()

	if q.IsPattern() {
		report, err = im.runPattern(ctx, q, prepare)
		report.Bytes, report.TotalBytes = feed.bytes()
	} else {
		report, err = im.run(ctx, q, prepare)
		im.warnAboutChosenTag(ctx, q, report)
	}
	if err == nil {
		report.Lacking = append(report.Lacking, limits.unseen(q.Only)...)
	}
	return report, err
}

// warnAboutChosenTag warns about the import of one image whose tag may differ from the upstream's.
func (im *Importer) warnAboutChosenTag(ctx context.Context, q api.ImportRequest, report api.ImportReport) {
	if im.WarnAboutMove == nil || q.DryRun || len(report.Images) != 1 {
		return
	}

	chosen := q.Tag != "" || q.Repository != "" || strings.Contains(q.Source, "@")
	if i := report.Images[0]; chosen && i.Tag != "" {
		im.WarnAboutMove(ctx, i.Repository, i.Tag)
	}
}

// ImportAsPush is [Importer.Import] for image streams, whose users need not be administrators. It returns a
// [*meta.QuotaError] if a push of the image would be refused. If a [tagmove.Repeated] import leaves its tag to a user's
// image, the result is [tagmove.ErrKept].
func (im *Importer) ImportAsPush(
	ctx context.Context, q api.ImportRequest, kind tagmove.Transfer, actor string,
) (api.ImportReport, error) {
	return im.run(remote.Job{}.Begin(ctx), q, func(i *transfer) {
		i.actor, i.limited = actor, true
		i.follows = actor == meta.ActorStream
		i.repeated = kind == tagmove.Repeated
	})
}

// run imports what q asks for, in the [remote.Job] of ctx. prepare completes the transfer before it begins.
func (im *Importer) run(ctx context.Context, q api.ImportRequest, prepare func(*transfer)) (api.ImportReport, error) {
	name, also, err := im.Upstreams.Search(ctx, q.Source)
	if err != nil {
		return api.ImportReport{}, err
	}
	q.Source = name
	i, from, err := im.newTransfer(q)
	if err != nil {
		return api.ImportReport{}, fmt.Errorf("%w: %w", api.ErrInvalid, err)
	}
	prepare(i)
	i.pinned = from.digest != "" && !i.limited // the revisions of an image stream are pruned as in OpenShift
	i.setsLocal = i.overridesUpstream(from, q.Tag)
	i.report.Also = also
	err = i.importAll(ctx, from, q.Tag)
	if admission.Denied(err) && !i.limited { // an image stream shows the error itself
		i.report.Lacking, err = append(i.report.Lacking, describeDenial(name, err)), nil
	}
	if errors.Is(err, admission.ErrEmptyIndex) {
		err = fmt.Errorf("%w: %w", api.ErrInvalid, err)
	}
	i.logGaps(ctx)
	return i.report, err
}

// overridesUpstream reports whether a user gives one tag of a cache an image from another repository or another tag.
// That is a local tag, as after a push.
func (i *transfer) overridesUpstream(from imageSelector, as meta.Tag) bool {
	upstream, cached := i.Cache.UpstreamOf(i.repo)
	if !cached || from.tags != nil || i.limited {
		return false
	}

	renamed := as != "" && string(as) != from.tag
	return renamed || naming.Name(upstream) != naming.Name(i.at.Name)
}

// logGaps logs that an import has ended without some images or parts.
func (i *transfer) logGaps(ctx context.Context) {
	if len(i.gaps) > 0 && i.plan == nil {
		i.Log.WarnContext(ctx, "import incomplete", "repo", i.repo, "count", len(i.gaps), "first", i.gaps[0])
	}
}

// hasFilter reports whether q selects several tags.
func hasFilter(q api.ImportRequest) bool {
	return len(q.Filter.Tags) > 0 || q.Filter.TagRegex != "" || q.Filter.Semver != ""
}

// importAll imports the images that from selects. If as is set, a single image gets that tag instead of its own.
func (i *transfer) importAll(ctx context.Context, from imageSelector, as meta.Tag) error {
	if from.digest != "" {
		return i.importImage(ctx, cmp.Or(as, meta.Tag(from.tag)), from.digest)
	}
	if from.tags != nil {
		return i.importTags(ctx, from.tags)
	}
	return i.importTag(ctx, from.tag, as)
}

// newTransfer checks a request and returns the transfer for it. Its errors are those of the request.
func (im *Importer) newTransfer(q api.ImportRequest) (i *transfer, from imageSelector, err error) {
	repository, tag, d, err := remote.ParseReference(q.Source)
	if err != nil {
		return nil, from, err
	}
	from = imageSelector{tag: tag, digest: d}
	if hasFilter(q) {
		from.tags, err = q.Filter.Compile()
		if err = cmp.Or(err, q.Filter.CheckNegation()); err != nil {
			return nil, from, err
		}
		if strings.Contains(q.Source[strings.LastIndexByte(q.Source, '/')+1:], ":") || q.Tag != "" {
			return nil, from, errors.New("one tag and a filter for tags exclude each other: give only one of them")
		}
	}
	for _, p := range q.Platforms {
		if _, err := remote.ParsePlatform(p); err != nil {
			return nil, from, err
		}
	}
	if q.Mode != "" && q.Mode != legacyImport && q.Mode != "PreserveOriginal" {
		return nil, from, fmt.Errorf("unknown import mode %q: use PreserveOriginal or Legacy", q.Mode)
	}
	repo := q.Repository
	if repo == "" {
		repo, err = im.Cache.StandsFor(repository)
	} else {
		repo, err = meta.ParseRepoName(string(repo))
	}
	if err == nil && q.Tag != "" {
		_, err = meta.ParseTag(string(q.Tag))
	}
	i = im.transferFrom(meta.Origin{Name: repository, Via: repo})
	i.platforms, i.filter = q.Platforms, q.Filter
	i.legacy = q.Mode == legacyImport
	return i, from, err
}
