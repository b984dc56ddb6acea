package importer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
	"golang.org/x/sync/errgroup"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/oci/fileset"
	"skerry.dev/skerry/appliance/oci/graph"
	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/remote/source"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

const (
	// importBlobs is how many blobs all imports together fetch concurrently from one registry. Mirrors may fetch as many.
	importBlobs = 5
	// importEvery is the pause between two progress reports.
	importEvery = 200 * time.Millisecond
	// legacyImport is the import mode in which a tag names the image of one platform, and not an index.
	legacyImport = "Legacy"
)

// A transfer copies images of one repository of another registry, with everything that belongs to them: platforms,
// blobs, referrers and signatures. With a plan it copies nothing, and only counts what it would copy.
type transfer struct {
	*Importer
	repo      meta.RepoName
	at        meta.Origin
	platforms []string
	filter    resource.TagFilter // of an import of more than one tag
	newest    int                // of a mirror: if not 0, only so many of the highest versions are imported
	byRollout func(string) bool  // see [CentreRequest]; nil unless the image is for a rollout
	legacy    bool
	limited   bool // the quotas apply, as to a push
	use       remote.Priority
	actor     string                 // who asked for the import; empty for mirrors and plans
	plan      *planState             // nil if images are copied
	progress  func(api.ImportReport) // never called concurrently; may be nil
	last      meta.Manifest          // the last manifest that was read from the origin
	name      string                 // of the image that is being imported, for the report
	as        meta.Tag               // its tag here; may be empty
	cut       string                 // the gap about a list of tags that may lack some; may be empty
	scheduled bool                   // it is a run of a mirror
	ofPattern bool                   // it is one of several repositories, so the filter need not match
	everyTag  bool                   // attachment tags are also copied if their images are not
	from      *source.Registry       // see [transfer.registry]
	attached  sync.Map               // the attachment tags that the walks have found
	// narrow, if not nil, wraps the source of each walk.
	narrow func(graph.Source) graph.Source
	// selected, if not nil, gets the tags that newest selects, before they are imported.
	selected func(tags []string) error
	// downloading, if not nil, is called before the download of an image that does not have its tag yet.
	downloading func(digest.Digest) error
	// unfinished is the first temporary failure because of which an image of a list was left out. It may be nil.
	unfinished error

	mu     sync.Mutex // guards the rest
	report api.ImportReport
	gaps   []string  // the messages in report.Lacking about lost images and parts, and about stale responses
	told   time.Time // when progress was last called
}

// An imageSelector says which images of a repository to import: a digest, one tag, or all tags for which tags returns
// true.
type imageSelector struct {
	tag    string
	digest digest.Digest
	tags   func(string) bool // nil if tag or digest is set
}

// A downloadLimitKey identifies a limit for concurrent downloads: one per registry and priority.
type downloadLimitKey struct {
	host string
	use  remote.Priority
}

// countingWriter is an [io.Writer] that counts the bytes written to it as downloaded.
type countingWriter struct{ i *transfer }

// Import implements [api.ImportOperator].
func (im *Importer) Import(
	ctx context.Context, q api.ImportRequest, actor string, progress func(api.ImportReport),
) (api.ImportReport, error) {
	var counted *planState
	if q.DryRun {
		counted = &planState{seen: map[string]struct{}{}}
	}
	prepare := func(i *transfer) {
		i.actor = actor
		i.progress = progress
		i.plan = counted
	}
	if q.IsPattern() {
		return im.runPattern(ctx, q, prepare)
	}
	return im.run(ctx, q, prepare)
}

// ImportAsPush is [Importer.Import] for image streams, whose users need not be administrators. It returns a
// [*meta.QuotaError] if a push of the image would be refused.
func (im *Importer) ImportAsPush(ctx context.Context, q api.ImportRequest, actor string) (api.ImportReport, error) {
	return im.run(ctx, q, func(i *transfer) { i.actor, i.limited = actor, true })
}

// run imports what q asks for. prepare completes the transfer before it begins.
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
	i.report.Also = also
	err = i.importAll(ctx, from, q.Tag)
	i.logGaps(ctx)
	return i.report, err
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
		if from.tags, err = q.Filter.Compile(); err != nil {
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
	return &transfer{
		Importer: im, repo: repo, at: meta.Origin{Name: repository, Via: repo}, platforms: q.Platforms,
		filter: q.Filter, legacy: q.Mode == legacyImport, report: api.ImportReport{Images: []api.ImportedImage{}},
	}, from, err
}

// importImage imports one image, and sets the tag to it if as is given. If the image has none of the requested
// platforms, or is only one part of a directory, image imports nothing and adds that to the report.
func (i *transfer) importImage(ctx context.Context, as meta.Tag, d digest.Digest) error {
	i.name, i.as = i.at.Name+"@"+d.String(), as
	if as != "" {
		i.name = i.at.Name + ":" + string(as)
	}
	if lacks, err := i.lacksPlatforms(ctx, d); lacks || err != nil {
		return err
	}
	if i.legacy {
		var err error
		if d, err = i.legacyImage(ctx, d); err != nil {
			return err
		}
	}
	note := i.describeMove(as, d)
	var err error
	if i.plan != nil {
		err = i.countParts(ctx, d)
	} else {
		err = i.importParts(ctx, as, d)
	}
	if errors.Is(err, fileset.ErrOnlyPart) {
		i.reportGap(fmt.Sprintf("%s: %v", i.name, err), err)
		return nil
	}
	if err != nil {
		return err
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	i.report.Images = append(i.report.Images, api.ImportedImage{Repository: i.repo, Tag: as, Digest: d})
	if note != "" {
		i.report.Notes = append(i.report.Notes, note)
	}
	return nil
}

// describeMove returns a warning if the import of d moves a tag that was pushed here, and otherwise "".
func (i *transfer) describeMove(tag meta.Tag, d digest.Digest) string {
	was, err := i.Meta.ResolveTag(i.repo, tag)
	if err != nil || was.Digest == d || auth.Arrived(was.Actor) {
		return ""
	}
	return fmt.Sprintf("%s:%s was pushed here, and the import moves it to another image; "+
		"to move it back, run: skerry tag revert %[1]s:%[2]s", i.repo, tag)
}

// reportGap adds a message to the report. If a stale response is the cause, a mirror tries again soon.
func (i *transfer) reportGap(message string, cause error) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.gaps = append(i.gaps, message)
	i.report.Lacking = append(i.report.Lacking, message)
	if i.unfinished == nil && errors.Is(cause, remote.ErrStale) {
		i.unfinished = errors.New(message)
	}
}

// lacksPlatforms reports whether an image has none of the requested platforms. If so, it adds the platforms that the
// image has to the report.
func (i *transfer) lacksPlatforms(ctx context.Context, d digest.Digest) (bool, error) {
	if len(i.platforms) == 0 {
		return false, nil
	}
	m, err := i.read(ctx, d)
	if err != nil {
		return false, err
	}
	var images []ocispec.Descriptor
	err = i.Upstreams.Ask(ctx, i.at, func(r remote.Repository) (err error) {
		images, err = i.Client.Listed(ctx, r, m.Payload)
		return err
	})
	if err != nil {
		return false, err
	}
	has := remote.Lacks(images, source.ParsePlatforms(i.platforms))
	if len(has) == 0 {
		return false, nil
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	i.report.Lacking = append(i.report.Lacking, fmt.Sprintf("%s: not for %s; it has %s",
		i.name, strings.Join(i.platforms, " or "), strings.Join(has, ", ")))
	return true, nil
}

// hold records that a user imported the image, so that neither the pruner nor an eviction removes it. A mirrored image
// needs no record, because the Upstream object demands it. Neither does the image of a rollout.
func (i *transfer) hold(ctx context.Context, as meta.Tag, d digest.Digest) error {
	if i.actor == "" || i.byRollout != nil {
		return nil
	}
	return i.Keep(ctx, i.repo, as, d)
}

// legacyImage returns the image in an index that legacy imports use. This is the image for the first requested platform
// that the index has, else for the platform of this machine. If d is not an index, single returns d.
func (i *transfer) legacyImage(ctx context.Context, d digest.Digest) (digest.Digest, error) {
	children, err := i.children(ctx, d)
	if err != nil || len(children) == 0 {
		return d, err
	}
	for _, platform := range slices.Concat(i.platforms, []string{"linux/" + runtime.GOARCH, "linux/amd64"}) {
		for _, c := range children {
			if source.Platforms([]string{platform})(c.Platform) {
				return c.Digest, nil
			}
		}
	}
	return children[0].Digest, nil
}

// children returns the manifests that a manifest of the origin lists. There are none if it is not an index.
func (i *transfer) children(ctx context.Context, d digest.Digest) ([]ocispec.Descriptor, error) {
	m, err := i.read(ctx, d)
	if err != nil {
		return nil, err
	}
	return manifest.Stored(m.Payload).Manifests, nil
}

// read returns a manifest, from the origin if necessary. It keeps the last one, because Docker Hub limits how many
// manifests a client may read.
func (i *transfer) read(ctx context.Context, d digest.Digest) (m meta.Manifest, err error) {
	if i.last.Digest == d {
		return i.last, nil
	}
	if m, err = i.Meta.Manifest(i.repo, d); !meta.Absent(err) {
		return m, err
	}
	m.MediaType, m.Payload, err = i.registry().Manifest(ctx, d)
	if err == nil {
		m.Digest = d
		i.last = m
	}
	return m, err
}

// blobs fetches the blobs that are not here yet, several at a time.
func (i *transfer) blobs(ctx context.Context, all []ocispec.Descriptor) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(importBlobs)
	for _, d := range all {
		b, err := i.Meta.Blob(i.repo, d.Digest)
		if err != nil {
			return errors.Join(fmt.Errorf("blob %s: %w", d.Digest, err), g.Wait())
		}
		if !b.Remote {
			continue
		}
		i.count(0, b.Size)
		g.Go(func() error { return i.blob(ctx, b) })
	}
	return g.Wait()
}

// acquire waits until a download from this registry may begin. The caller must call leave afterwards.
func (i *transfer) acquire(ctx context.Context) (leave func(), err error) {
	host, _, _ := strings.Cut(i.at.Name, "/")
	found, _ := i.slots.LoadOrStore(downloadLimitKey{host, i.use}, make(chan struct{}, importBlobs))
	places, _ := found.(chan struct{})
	select {
	case places <- struct{}{}:
		return func() { <-places }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// blob fetches a blob from the origin and stores it.
func (i *transfer) blob(ctx context.Context, b meta.Blob) error {
	leave, err := i.acquire(ctx)
	if err != nil {
		return err
	}
	defer leave()
	return i.Cache.Download(ctx, i.repo, b.Digest, i.use, countingWriter{i})
}

// Write implements [io.Writer].
func (c countingWriter) Write(p []byte) (int, error) {
	c.i.count(int64(len(p)), 0)
	return len(p), nil
}

// count adds to the bytes that came and that are to come, and reports progress from time to time.
func (i *transfer) count(came, total int64) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.report.Bytes += came
	i.report.TotalBytes += total
	if i.progress != nil && time.Since(i.told) > importEvery {
		i.told = time.Now()
		i.progress(i.report)
	}
}
