package bundle

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
	"golang.org/x/sync/errgroup"
)

// A Loader loads the images of a [Source] into a registry.
type Loader struct {
	To Target
	// Admit returns the reason why an image is refused, or "" if the image is allowed. If nil, all images are allowed.
	Admit func(context.Context, Arrival) (refused string, err error)
	// Prefix, if not empty, is put before each repository name, followed by a slash.
	Prefix string
	// MaxDepth limits the elements of a repository name, including the prefix. Further slashes become hyphens, as in
	// oc-mirror. 0 means no limit.
	MaxDepth int
	// Progress, if not nil, is called with the number of blob bytes that are done. It must be safe for concurrent use.
	Progress func(done, total int64)

	earlier map[digest.Digest]string // for each blob, a repository that probably has it from an earlier load; may be nil
}

// A LoadReport describes the changes that a load has made.
type LoadReport struct {
	Manifests int   `json:"manifests"` // manifests that are new or got new tags
	Tags      int   `json:"tags"`      // tags that were created or moved
	Blobs     int   `json:"blobs"`     // blobs that were sent
	Bytes     int64 `json:"bytes"`     // bytes that were sent
	Present   int   `json:"present"`   // blobs that the registry already had
	// Kept lists the tags that were not moved because a newer bundle has set them.
	Kept []string `json:"kept,omitempty"`
	// Refused lists the images that Admit refused. Manifests and blobs that only these images need are not loaded.
	Refused []Refusal `json:"refused,omitempty"`
	// Untagged lists the tags that the registry refused, for example because its image policy requires a signature. The
	// images can be pulled by digest.
	Untagged []Refusal `json:"untagged,omitempty"`
	// Rejected lists the manifests that a registry of another vendor has rejected.
	Rejected []Refusal `json:"rejected,omitempty"`
	// Damaged lists the images that were not loaded, or only in part, because the source is damaged.
	Damaged []Refusal `json:"damaged,omitempty"`
	// Partial lists the indexes of which the source has only some platforms. This is no damage.
	Partial []Partial `json:"partial,omitempty"`
	// Lacking lists the tags whose images are in neither the source nor the registry. An earlier archive has them.
	Lacking []string `json:"lacking,omitempty"`
	// Notes has the checks that the registry did not allow. They do not make a load incomplete.
	Notes []string `json:"notes,omitempty"`
}

// Complete reports whether all images were loaded with all their tags.
func (r LoadReport) Complete() bool {
	return len(r.Refused)+len(r.Untagged)+len(r.Rejected)+len(r.Lacking)+len(r.Damaged) == 0
}

// A Refusal names an image that is not loaded, or not completely, and gives the reason.
type Refusal struct {
	Name string `json:"name"` // as repository:tag, or repository@digest
	Why  string `json:"why"`
}

// Load pushes the blobs and manifests that the registry lacks. It sends each blob once. It pushes a manifest with its
// tags as soon as the registry has its blobs, children and signatures. It skips the images that are damaged in the
// source, and loads the others.
//
// After any failure, another call of Load does the remaining work. Load returns a [*BaseError] before it has pushed
// anything.
func (l Loader) Load(ctx context.Context, from Source) (LoadReport, error) {
	o := newLoading(l, from)
	if err := o.plan(ctx); err != nil {
		return LoadReport{}, err
	}
	if err := o.base(ctx); err != nil {
		return LoadReport{}, err
	}
	err := o.run(ctx)
	if err == nil {
		err = o.recall(ctx)
	}
	o.report.Partial = o.partial()
	return o.report, registryFull(err, o.total.Load()-o.done.Load())
}

// A loading holds the state of one call of Load or Diff.
type loading struct {
	Loader
	from        Source
	shelves     []*shelf
	wanted      map[digest.Digest][]*shelf // the repositories that need each blob
	offered     map[digest.Digest]bool     // the blobs of the source
	flawed      map[string]int             // the position in report.Damaged of each name from [Flawed]
	inventory   *search                    // see [loading.holder]; nil until it is needed
	unmarked    []string                   // the repositories of the source that need a marker; see [markerTag]
	done, total atomic.Int64               // bytes

	mu     sync.Mutex // held while manifests are pushed
	report LoadReport // guarded by mu
}

func newLoading(l Loader, from Source) *loading {
	if l.Progress == nil {
		l.Progress = func(int64, int64) {}
	}
	offered := map[digest.Digest]bool{}
	for _, b := range from.Blobs() {
		offered[b.Digest] = true
	}
	return &loading{
		Loader: l, from: from, offered: offered, wanted: map[digest.Digest][]*shelf{}, flawed: map[string]int{},
	}
}

// A shelf holds the state of one repository during a load.
type shelf struct {
	name    string
	queue   []*waiting                   // in the order of pushing; guarded by loading.mu
	waiting map[digest.Digest][]*waiting // the manifests that wait for each blob; guarded by loading.mu
	here    map[digest.Digest]bool       // the manifests that the source has for this repository
	bad     map[digest.Digest]string     // why each damaged manifest is not loaded; guarded by loading.mu
	// referrers has the loaded referrers of each subject that a foreign registry must still list; guarded by loading.mu.
	referrers map[digest.Digest][]ocispec.Descriptor
}

// A waiting is a manifest that has not been pushed yet. lacks counts the blobs for which it still waits.
type waiting struct {
	Manifest
	lacks int
	// push forces a push even if the registry has the manifest. It is set if a blob was missing or only cached, because
	// the manifest may then be only cached too. Only a push protects both from eviction when the disk fills.
	push  bool
	about digest.Digest        // the manifest to which it is attached; "" for images
	lists []ocispec.Descriptor // the children of an index
	why   string               // the reason why it cannot be loaded, or ""
	blobs []ocispec.Descriptor // the configuration, and then the layers
	// unfetched has the children of an index whose layers the source has never fetched.
	unfetched map[digest.Digest]bool
	subject   digest.Digest // the manifest among whose referrers it is listed, or ""
}

// plan reads all manifests, calls Admit for each image, and queues the allowed manifests.
func (o *loading) plan(ctx context.Context) error {
	if err := o.checkPlaces(ctx); err != nil {
		return err
	}
	if from, is := o.from.(Flawed); is {
		for i, r := range from.Flaws() {
			o.report.Damaged = append(o.report.Damaged, r)
			o.flawed[r.Name] = i
		}
	}
	for _, r := range o.from.Repositories() {
		s := &shelf{
			name: o.Into(r.Name), waiting: map[digest.Digest][]*waiting{}, referrers: map[digest.Digest][]ocispec.Descriptor{},
			here: map[digest.Digest]bool{}, bad: map[digest.Digest]string{},
		}
		o.shelves = append(o.shelves, s)
		all := o.read(s, r)
		if o.To.foreign != nil {
			all = withoutFallbackTags(withoutMarkers(all))
		}
		if o.Admit != nil {
			var err error
			if all, err = o.admit(ctx, r, s.name, all); err != nil {
				return err
			}
		}
		for _, m := range signedFirst(all) {
			o.queueManifest(s, m)
		}
	}
	return nil
}

// queueManifest queues a manifest, and records the blobs for which it waits.
func (o *loading) queueManifest(s *shelf, m arriving) {
	w := &waiting{Manifest: m.Manifest, lists: m.manifests, blobs: m.blobs, subject: m.subject}
	w.push = len(m.Optional) > 0 // an earlier push without these blobs does not keep them
	if m.attached {
		w.about = m.about()
	}
	s.here[m.Digest] = true
	s.queue = append(s.queue, w)
	for _, b := range m.blobs {
		if slices.Contains(s.waiting[b.Digest], w) {
			continue // a manifest may name a layer twice
		}
		if s.waiting[b.Digest] == nil {
			o.wanted[b.Digest] = append(o.wanted[b.Digest], s)
		}
		s.waiting[b.Digest] = append(s.waiting[b.Digest], w)
		w.lacks++
	}
}

// run loads the blobs in the order of the source, and pushes each manifest as soon as it is ready.
func (o *loading) run(ctx context.Context) error {
	o.Progress(0, o.total.Load())
	if err := o.pushMarkers(ctx); err != nil {
		return err
	}
	g, each := errgroup.WithContext(ctx)
	g.SetLimit(o.from.Streams())
	for _, b := range o.from.Blobs() {
		if o.wanted[b.Digest] != nil && each.Err() == nil {
			g.Go(func() error { return o.blob(each, b) })
		}
	}
	if err := g.Wait(); err != nil {
		return err
	}
	for _, s := range o.shelves { // push the manifests that did not wait for any blob
		if err := o.pushReadyManifests(ctx, s, "", kept); err != nil {
			return err
		}
	}
	return nil
}

// blob loads a blob into all repositories that need it. It sends the blob to the first, and links it into the others.
func (o *loading) blob(ctx context.Context, b Blob) error {
	shelves := o.needing(b.Digest)
	if len(shelves) == 0 {
		o.Progress(o.done.Add(b.Size), o.total.Load())
	}
	for i, s := range shelves {
		is, err := o.To.blobIfKnown(ctx, s.name, b.Digest)
		if err == nil && i == 0 {
			err = o.send(ctx, s, b, is != absent)
			if why := flaw(ctx, err); why != "" {
				return o.markDependentsDamaged(ctx, b.Digest, why)
			}
		} else if err == nil && is == absent {
			err = o.link(ctx, s, shelves[0], b)
		}
		if err == nil {
			err = o.pushReadyManifests(ctx, s, b.Digest, is)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// link links a blob that from has into s. If a foreign registry does not let it read the blob, link sends it again.
func (o *loading) link(ctx context.Context, s, from *shelf, b Blob) error {
	linked, err := o.To.mount(ctx, s.name, b.Digest, from.name)
	if err != nil && o.To.unlessOptional(err) == nil {
		return o.To.push(ctx, s.name, b, func(int64) (io.ReadCloser, error) { return o.from.Open(b) }) // always from 0
	}
	if err == nil && !linked {
		err = fmt.Errorf("%s lost blob %s while it was loaded", from.name, b.Digest)
	}
	return err
}

// send pushes a blob unless there is true, and counts the blob in the report.
func (o *loading) send(ctx context.Context, s *shelf, b Blob, there bool) error {
	count := &tally{o: o}
	taken := false
	if !there {
		var err error
		if there, taken, err = o.trySkipUpload(ctx, s, b, count); err != nil {
			return err
		}
	}
	if !there && !taken {
		open := func(at int64) (io.ReadCloser, error) { return o.open(b, at, count) }
		if err := o.To.push(ctx, s.name, b, open); err != nil {
			if o.To.foreign != nil && wrongBytes(err) && o.matchesDigest(ctx, b) {
				return err // other registries also return 400 for names and quotas
			}
			return o.blame(b, count, err)
		}
	}
	sent := taken || count.n > 0 || !there && b.Size == 0
	o.Progress(o.done.Add(b.Size-count.n), o.total.Load()) // bytes that were not sent count as done too
	o.mu.Lock()
	defer o.mu.Unlock()
	if !sent {
		o.report.Present++
		return nil
	}
	o.report.Blobs++
	o.report.Bytes += b.Size - count.had
	return nil
}

// open opens a blob at the offset at. The reader adds the bytes that are read to count.
func (o *loading) open(b Blob, at int64, count *tally) (io.ReadCloser, error) {
	if count.err != nil { // a repeated request does not repair the source
		return nil, count.err
	}
	body, err := o.from.Open(b)
	if err == nil {
		if err = skip(body, at); err != nil {
			err = errors.Join(err, body.Close())
		}
	}
	if err != nil {
		count.err = err
		return nil, err
	}
	count.begin(at)
	return counted{body, count}, nil
}

// trySkipUpload tries to avoid sending a blob. It returns there if the blob could be mounted from another repository,
// and taken if a local registry has read the blob from the disk itself.
func (o *loading) trySkipUpload(ctx context.Context, s *shelf, b Blob, count *tally) (there, taken bool, err error) {
	if from := o.earlier[b.Digest]; from != "" {
		if there, err = o.To.mount(ctx, s.name, b.Digest, from); there || err != nil {
			return there, false, err
		}
	}
	files, is := o.from.(Filer)
	if !is || !o.To.Local {
		return false, false, nil
	}
	if there, err = o.To.mount(ctx, s.name, b.Digest, ""); there || err != nil {
		return there, false, err
	}
	taken, err = o.To.take(ctx, s.name, b, files.Sections(b), count)
	if wrongBytes(err) && o.matchesDigest(ctx, b) { // the registry sees other files, or a power cut damaged its upload
		return false, false, nil
	}
	return false, taken, o.blame(b, count, err)
}

// matchesDigest reads a blob from the source, and reports whether it matches its digest.
func (o *loading) matchesDigest(ctx context.Context, b Blob) bool {
	body, err := o.from.Open(b)
	if err != nil {
		return false
	}
	defer body.Close()
	sum := b.Digest.Verifier()
	for err == nil && ctx.Err() == nil {
		_, err = io.CopyN(sum, body, copyBytes)
	}
	return errors.Is(err, io.EOF) && sum.Verified()
}

// A tally counts the bytes of one blob that the registry has received. Only one goroutine may use it.
type tally struct {
	o      *loading
	had, n int64 // had is the bytes from an earlier attempt; n includes the bytes sent since
	err    error // the error from reading the source, or nil
}

// begin restarts the count at had, the number of bytes that the registry already has.
func (t *tally) begin(had int64) {
	t.came(had - t.n)
	t.had = had
}

func (t *tally) came(n int64) {
	t.n += n
	t.o.Progress(t.o.done.Add(n), t.o.total.Load())
}

// counted reports progress while it is read.
type counted struct {
	io.ReadCloser
	*tally
}

// Read implements [io.Reader].
func (c counted) Read(p []byte) (int, error) {
	n, err := c.ReadCloser.Read(p)
	c.came(int64(n))
	if err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, fs.ErrClosed) { // a refused request closes its body
		c.err = err
	}
	return n, err
}

// pushReadyManifests records that a repository has the blob d, which may be "". Then it pushes the manifests at the
// front of the queue that wait for no more blobs.
func (o *loading) pushReadyManifests(ctx context.Context, s *shelf, d digest.Digest, was presence) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	s.arrived(d, was)
	for len(s.queue) > 0 && s.queue[0].lacks <= 0 {
		if err := o.place(ctx, s, s.queue[0]); err != nil {
			return err
		}
		s.queue = s.queue[1:]
	}
	if len(s.queue) > 0 {
		return nil
	}
	return o.listReferrers(ctx, s)
}

// arrived records that the repository has the blob d. was is the presence of the blob before the load. The caller must
// hold mu while other goroutines run.
func (s *shelf) arrived(d digest.Digest, was presence) {
	for _, w := range s.waiting[d] {
		w.lacks--
		w.push = w.push || was != kept
	}
	delete(s.waiting, d)
}
