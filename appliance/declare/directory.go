package declare

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/outcome"
	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/kube/resource"
)

const (
	// directorySet is the set of the objects from objects-dir.
	directorySet = "directory"

	// startWait is how long a single node delays its first requests for a sync.
	startWait = 2 * time.Second
)

// A Directory syncs the files of the setting objects-dir. It is safe for concurrent use.
type Directory struct {
	*Syncer
	live *config.Live

	reloads   chan chan roundResult // each gets the result of its round
	first     chan struct{}         // closed after the first round
	failure   atomic.Pointer[string]
	documents atomic.Pointer[string] // the result of documentsDigest for this node's valid files, or nil
}

// A roundResult is the result of an attempt to sync the directory.
type roundResult struct {
	settled bool             // nothing remains to do before a reload
	summary *api.SyncSummary // nil unless the files are synced
	err     error

	before     syncRecord // as of the start of the round
	awaited    []string   // the nodes that have other files, if the sync waits for them
	unfinished []string   // the parts of a sync that are not in effect yet
}

// NewDirectory returns a Directory. It reads nothing before [Directory.Run].
func NewDirectory(s *Syncer, live *config.Live) *Directory {
	return &Directory{Syncer: s, live: live, reloads: make(chan chan roundResult, 1), first: make(chan struct{})}
}

// directoryFiles has the files of the directory, as of the start or of the last reload.
type directoryFiles struct {
	set     bool // the node has the setting
	request api.SyncRequest
	digest  string // "" if err is set
	err     error
}

// read reads the directory, and validates its documents as far as that needs no state.
func (d *Directory) read() (c directoryFiles) {
	settings := d.live.Now()
	if c.set = settings.ObjectsDir != ""; !c.set {
		return c
	}
	c.request = api.SyncRequest{Set: directorySet, Prune: true, PruneKinds: settings.ObjectsPruneKinds}
	if c.request.Documents, c.request.EmptyDirectories, c.err = readDirectory(settings.ObjectsDir); c.err != nil {
		c.err = refusal([]error{c.err})
		return c
	}
	if _, c.err = itemsOf(c.request); c.err == nil {
		c.digest = digestOf(c.request)
	}
	return c
}

// CheckDirectory returns the mistakes in the files of objects-dir that do not depend on the state of a registry.
func CheckDirectory(dir string) error {
	docs, _, err := readDirectory(dir)
	if err != nil {
		return err
	}
	items, err := itemsOf(api.SyncRequest{Documents: docs})
	if err == nil {
		err = checkOffline(items)
	}
	if err != nil {
		return errors.New(strings.TrimPrefix(textOf(err), "nothing was changed:\n"))
	}
	return nil
}

// readDirectory returns the documents in a directory, and its empty subdirectories.
func readDirectory(dir string) (docs []api.Document, empty []string, err error) {
	reader := &Reader{Recursive: true}
	parts, err := reader.Read(dir)
	switch {
	case err != nil && datadir.Hidden(dir):
		return nil, nil, fmt.Errorf("the service cannot see %s: move it to /etc/skerry, or %s",
			dir, datadir.SandboxReadRemedy(dir))
	case errors.Is(err, fs.ErrPermission):
		return nil, nil, fmt.Errorf("%w; let the group of the registry read all files, for example with %s and %s", err,
			plain.Command("chgrp", "-R", "skerry", dir), plain.Command("chmod", "-R", "g+rX", dir))
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil, fmt.Errorf("%w; create it, or correct objects-dir, and run skerry reload", err)
	case err != nil:
		return nil, nil, err
	}
	for _, part := range parts {
		if note, is := part.OtherLogin(); is {
			return nil, nil, fmt.Errorf("%s: %s; remove this provider", part.Place, note)
		}
	}
	docs, err = Documents(slices.DeleteFunc(parts, func(p resource.Part) bool {
		_, forCluster := p.ForCluster()
		return forCluster
	}))
	return docs, reader.Empty, err
}

// Run reads the directory, and syncs it until that succeeds. It does the same after each reload, until ctx ends.
func (d *Directory) Run(ctx context.Context) error {
	files, retry := d.read(), backoff{}
	reply := make(chan roundResult, 1)
	for first := true; ; first = false {
		before, _ := syncedKind.Get(d.Meta.DB, "", directorySet) // without the record, all kept objects count as new
		result := d.round(ctx, files)
		result.before = before
		d.noteResult(ctx, result.err)
		select {
		case reply <- result:
		default: // the reload has its answer already
		}
		if first {
			close(d.first)
		}
		var again <-chan time.Time
		if !result.settled {
			again = time.After(retry.next(result.err))
		}
		select {
		case <-ctx.Done():
			return nil
		case <-again:
		case reply = <-d.reloads:
			files, retry = d.read(), backoff{}
		}
	}
}

// noteResult keeps the result of a round for the status, and logs a new failure.
func (d *Directory) noteResult(ctx context.Context, err error) {
	if err == nil || ctx.Err() != nil || errors.Is(err, errRevoked) { // the record has that error for all nodes
		d.failure.Store(nil)
		return
	}
	text := textOf(err)
	if last := d.failure.Swap(&text); last == nil || *last != text {
		d.Log.WarnContext(ctx, "cannot sync objects-dir", "err", text)
	}
}

// round votes for the files, and syncs them if that is due.
func (d *Directory) round(ctx context.Context, files directoryFiles) roundResult {
	var documents *string
	if files.digest != "" {
		documents = new(documentsDigest(files.request))
	}
	d.documents.Store(documents)
	err := d.vote(ctx, files)
	if !files.set {
		return roundResult{settled: err == nil}
	}
	if err == nil {
		err = d.stopKeptRules(ctx)
	}
	if err != nil || files.err != nil {
		return roundResult{settled: err == nil, err: errors.Join(files.err, err)}
	}
	current := d.confirm(ctx) == nil // otherwise this node may have missed a manual sync
	r := d.newRun(files.request)
	ctx = outcome.WithWarnings(ctx)
	state, err := d.stateOf(files.digest)
	if state.due {
		err = d.locked(ctx, func(ctx context.Context) (err error) {
			if state, err = d.stateOf(files.digest); !state.due { // another node may have been faster
				return err
			}
			return d.syncFiles(ctx, r)
		})
	}
	if (state.due || state.done && current) && (err == nil || errors.Is(err, errRevoked)) {
		return roundResult{settled: true, summary: &r.summary, err: err, unfinished: outcome.Unfinished(ctx)}
	}
	return roundResult{err: err, awaited: state.awaited}
}

// newRun returns a request of the node itself.
func (d *Directory) newRun(q api.SyncRequest) *syncRun {
	return &syncRun{
		Syncer: d.Syncer, SyncRequest: q, actor: auth.ActorLocal, record: d.Access.RecorderFor("objects-dir", "sync"),
		byNode: true,
	}
}

// A filesState tells how far the cluster is with one version of the files.
type filesState struct {
	done    bool     // a sync has completed the files
	due     bool     // no sync has, and all nodes have the files
	awaited []string // otherwise the sorted names of the nodes that have other files
}

// stateOf returns the state of the files with this digest.
func (d *Directory) stateOf(sum string) (state filesState, err error) {
	var last syncRecord
	if err := syncedKind.Load(d.Meta.DB, "", directorySet, &last); err != nil || last.Digest == sum {
		return filesState{done: err == nil}, err
	}
	votes, err := d.votes()
	for other, nodes := range votes {
		if other != sum {
			state.awaited = append(state.awaited, nodes...)
		}
	}
	slices.Sort(state.awaited)
	state.due = len(votes) == 1 && votes[sum] != nil
	return state, err
}

// syncFiles syncs the set. The caller must hold the lock.
func (d *Directory) syncFiles(ctx context.Context, r *syncRun) error {
	items, err := itemsOf(r.SyncRequest)
	if err != nil {
		return err
	}
	steps, err := r.plan(ctx, items)
	if err != nil {
		return err
	}
	r.done = func(a api.Applied) {
		for _, note := range slices.Concat(a.Warnings, a.Overrides) {
			d.Log.WarnContext(ctx, "note about an object of objects-dir", "object", a.Object, "note", note)
		}
	}
	err = r.writeDirectory(ctx, steps, false)
	for _, note := range outcome.Warnings(ctx) {
		d.Log.WarnContext(ctx, "note about objects-dir", "note", note)
	}
	if err == nil {
		d.Log.InfoContext(ctx, "objects-dir synced", "objects", len(items), "changed", r.summary.Changed)
	}
	return err
}

// AwaitStart returns when a single node has tried its first sync, or after a short time. So the first clients of a new
// machine find their credentials.
func (d *Directory) AwaitStart(ctx context.Context) {
	if d.live.Now().ObjectsDir == "" || !d.Cluster.SingleNode() {
		return
	}
	select {
	case <-d.first:
	case <-ctx.Done():
	case <-time.After(startWait):
	}
}

// Problems returns why the registry does not follow the directory.
func (d *Directory) Problems() (all []problem.Problem) {
	votes, err := d.votes()
	var last syncRecord
	err = errors.Join(err, syncedKind.Load(d.Meta.DB, "", directorySet, &last))
	own := d.documents.Load()
	syncedByHand := d.syncedByHand(last)
	if text := d.failure.Load(); text != nil && !syncedByHand {
		all = append(all, d.failureProblem(*text))
	} else if last.Refused != "" && own != nil {
		all = append(all, d.failureProblem(last.Refused))
	}
	switch {
	case err != nil:
		return append(all, problem.StateUnknown.New("cannot read the state of objects-dir: "+err.Error()))
	case len(votes) == 0:
		return all
	case len(votes) > 1:
		all = append(all, problem.ObjectsDirDiffers.New(describe(votes)))
	case last.Manual != "" && !syncedByHand && votes[last.Digest] == nil:
		all = append(all, problem.ObjectsDirDiffers.New("The last skerry apply --set directory had other objects than "+
			"objects-dir. The next start or reload syncs objects-dir, so update its files first.").
			Titled("The files in objects-dir are not in force."))
	}
	named := d.keptMembers()
	for _, object := range sortedKeys(last.LeftAlone) {
		why := last.LeftAlone[object]
		p := problem.ObjectsLeftAlone.New(object + " is " + why).About(object)
		if !slices.ContainsFunc(named, p.Same) && !d.leftSince(object, why) {
			all = append(all, p)
		}
	}
	return limited(all)
}

// syncedByHand reports whether the last sync was a skerry apply with the same objects as this node's files.
func (d *Directory) syncedByHand(last syncRecord) bool {
	own := d.documents.Load()
	return own != nil && *own == last.Manual
}

func (d *Directory) failureProblem(text string) problem.Problem {
	line := strings.NewReplacer(":\n", ": ", "\n", "; ").Replace(text)
	return problem.ObjectsDirFails.New(fmt.Sprintf("%.2000s", line)).About("node/" + d.live.Now().Node)
}

// keptMembers returns the problems of [Syncer.Problems] that are about kept objects.
func (d *Directory) keptMembers() []problem.Problem {
	return slices.DeleteFunc(d.Syncer.Problems(), func(p problem.Problem) bool {
		return p.Reason != problem.ObjectsLeftAlone
	})
}

// leftSince reports whether an object that pruning has kept was deleted or adopted afterwards.
func (d *Directory) leftSince(object, why string) bool {
	word, name, _ := strings.Cut(object, "/")
	k, err := resource.FindKind(word)
	if err != nil || !strings.HasPrefix(why, api.ResultKept) {
		return false
	}
	if m, err := memberKind.Get(d.Meta.DB, k.Name, fingerprint(name)); err == nil && m.Set != directorySet {
		return true
	}
	r := &syncRun{Syncer: d.Syncer}
	if k.IsView() {
		if r.state, err = d.readState(); err != nil {
			return false
		}
	}
	exists, err := r.exists(item{kind: k, name: name})
	return err == nil && !exists
}
