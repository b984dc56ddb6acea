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

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/outcome"
	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta/record"
)

const (
	// directorySet is the set of the objects from objects-dir.
	directorySet = "directory"

	// syncedKind is the kind of the record about the last sync of the directory. Its name is directorySet.
	syncedKind record.Kind[syncRecord] = "DirectorySynced"

	// reloadWait is how long a reload waits for its sync. After that, the sync continues alone.
	reloadWait = 30 * time.Second
	// startWait is how long a single node delays its first requests for a sync.
	startWait = 2 * time.Second
	// leftAloneMax limits the objects in synced.LeftAlone.
	leftAloneMax = 100
)

// syncRecord is the result of the last sync of the directory.
type syncRecord struct {
	Digest    string            `json:"digest,omitempty"`    // of the documents; "" while a sync is unfinished
	LeftAlone map[string]string `json:"leftAlone,omitempty"` // why an object was kept or skipped, by its name
}

// A Directory syncs the files of the setting objects-dir. It is safe for concurrent use.
type Directory struct {
	*Syncer
	live *config.Live

	reloads chan chan error // each gets the result of its round
	first   chan struct{}   // closed after the first round
	failure atomic.Pointer[string]
}

// NewDirectory returns a Directory. It reads nothing before [Directory.Run].
func NewDirectory(s *Syncer, live *config.Live) *Directory {
	return &Directory{Syncer: s, live: live, reloads: make(chan chan error, 1), first: make(chan struct{})}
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
	if c.request.Documents, c.err = readDirectory(settings.ObjectsDir); c.err != nil {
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
	docs, err := readDirectory(dir)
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

func readDirectory(dir string) ([]api.Document, error) {
	parts, err := (&Reader{Recursive: true}).Read(dir)
	switch {
	case err != nil && datadir.Hidden(dir):
		return nil, fmt.Errorf("the service cannot see %s: move it to /etc/skerry, or %s",
			dir, datadir.SandboxReadRemedy(dir))
	case errors.Is(err, fs.ErrPermission):
		return nil, fmt.Errorf("%w; let the group of the registry read all files, for example with %s and %s", err,
			plain.Command("chgrp", "-R", "skerry", dir), plain.Command("chmod", "-R", "g+rX", dir))
	case errors.Is(err, fs.ErrNotExist):
		return nil, fmt.Errorf("%w; create it, or correct objects-dir, and run skerry reload", err)
	case err != nil:
		return nil, err
	}
	for _, part := range parts {
		if note, is := part.OtherLogin(); is {
			return nil, fmt.Errorf("%s: %s; remove this provider", part.Place, note)
		}
	}
	return Documents(slices.DeleteFunc(parts, func(p resource.Part) bool {
		_, forCluster := p.ForCluster()
		return forCluster
	}))
}

// digestOf does not depend on the names of the files, on comments, or on the order of the documents.
func digestOf(q api.SyncRequest) string {
	lines := slices.Clone(q.PruneKinds)
	for _, doc := range q.Documents {
		lines = append(lines, digest.FromBytes(doc.Object).Encoded())
	}
	slices.Sort(lines)
	return fingerprint(strings.Join(lines, "\n"))
}

// Run reads the directory, and syncs it until that succeeds. It does the same after each reload, until ctx ends.
func (d *Directory) Run(ctx context.Context) error {
	files, retry := d.read(), backoff{}
	reply := make(chan error, 1)
	for first := true; ; first = false {
		settled, err := d.round(ctx, files)
		d.noteResult(ctx, err)
		select {
		case reply <- err:
		default: // the reload has its answer already
		}
		if first {
			close(d.first)
		}
		var again <-chan time.Time
		if !settled {
			again = time.After(retry.next(err))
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
	if err == nil || ctx.Err() != nil {
		d.failure.Store(nil)
		return
	}
	text := textOf(err)
	if last := d.failure.Swap(&text); last == nil || *last != text {
		d.Log.WarnContext(ctx, "cannot sync objects-dir", "err", text)
	}
}

// round votes for the files, and syncs them if that is due. It reports whether nothing remains to do before a reload.
func (d *Directory) round(ctx context.Context, files directoryFiles) (settled bool, err error) {
	switch err := d.vote(ctx, files); {
	case !files.set:
		return err == nil, nil
	case err != nil || files.err != nil:
		return err == nil, errors.Join(files.err, err)
	}
	if due, done, err := d.due(files.digest); err != nil || !due {
		return done, err
	}
	r := &syncRun{Syncer: d.Syncer, SyncRequest: files.request, actor: auth.ActorLocal}
	r.record = d.Access.RecorderFor("objects-dir", "sync")
	err = d.locked(ctx, func(ctx context.Context) error {
		due, done, err := d.due(files.digest) // another node may have been faster
		settled = due || done
		if err != nil || !due {
			return err
		}
		return d.syncFiles(ctx, r, files.digest)
	})
	return settled && err == nil, err
}

// due reports whether all nodes have the files with this digest, and no sync has completed them. done is true if one
// has.
func (d *Directory) due(sum string) (due, done bool, err error) {
	var last syncRecord
	if err := syncedKind.Load(d.Meta.DB, "", directorySet, &last); err != nil || last.Digest == sum {
		return false, err == nil, err
	}
	votes, err := d.votes()
	return err == nil && len(votes) == 1 && votes[sum] != nil, false, err
}

// syncFiles syncs the set. The caller must hold the lock.
func (d *Directory) syncFiles(ctx context.Context, r *syncRun, sum string) error {
	ctx = outcome.WithWarnings(ctx)
	items, err := itemsOf(r.SyncRequest)
	if err != nil {
		return err
	}
	steps, err := r.plan(ctx, items)
	if err != nil {
		return err
	}
	// After a crash, even the earlier files need a sync.
	if err := syncedKind.Put(ctx, d.Meta, "", directorySet, syncRecord{}); err != nil {
		return err
	}
	result, changed := syncRecord{Digest: sum, LeftAlone: map[string]string{}}, 0
	r.done = func(a api.Applied) {
		switch {
		case a.Incomplete() && len(result.LeftAlone) < leftAloneMax:
			result.LeftAlone[a.Object] = a.Result + ": " + a.Warnings[0]
		case a.Result != api.ResultUnchanged && a.Result != api.ResultAbsent:
			changed++
		}
		for _, note := range slices.Concat(a.Warnings, a.Overrides) {
			d.Log.WarnContext(ctx, "note about an object of objects-dir", "object", a.Object, "note", note)
		}
	}
	err = r.write(ctx, steps)
	for _, note := range outcome.Warnings(ctx) {
		d.Log.WarnContext(ctx, "note about objects-dir", "note", note)
	}
	if err != nil {
		return err
	}
	d.Log.InfoContext(ctx, "objects-dir synced", "objects", len(items), "changed", changed)
	return syncedKind.Put(ctx, d.Meta, "", directorySet, result)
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

// Reload reads the directory again, and returns the result of the sync. If the sync takes long or waits for other
// nodes, Reload returns nil and adds a warning to ctx.
func (d *Directory) Reload(ctx context.Context) error {
	limited, cancel := context.WithTimeout(ctx, reloadWait)
	defer cancel()
	reply := make(chan error, 1)
	select {
	case d.reloads <- reply:
	case <-limited.Done(): // an earlier reload still waits, and reads the files later
	}
	if d.live.Now().ObjectsDir == "" {
		return nil
	}
	select {
	case err := <-reply:
		if err != nil {
			return errors.New(textOf(err))
		}
		for _, p := range d.Problems() {
			outcome.Warn(ctx, p.Title+" "+p.Text)
		}
	case <-limited.Done():
		outcome.Warn(ctx, "the sync of objects-dir continues; skerry status shows a failure")
	}
	return nil
}

// Problems returns why the registry does not follow the directory.
func (d *Directory) Problems() (all []problem.Problem) {
	if text := d.failure.Load(); text != nil {
		line := strings.NewReplacer(":\n", ": ", "\n", "; ").Replace(*text)
		all = append(all, problem.ObjectsDirFails.New(fmt.Sprintf("%.2000s", line)).About("node/"+d.live.Now().Node))
	}
	votes, err := d.votes()
	var last syncRecord
	if err = errors.Join(err, syncedKind.Load(d.Meta.DB, "", directorySet, &last)); err != nil {
		return append(all, problem.StateUnknown.New("cannot read the state of objects-dir: "+err.Error()))
	}
	if len(votes) > 1 {
		all = append(all, problem.ObjectsDirDiffers.New(describe(votes)))
	}
	for _, object := range sortedKeys(last.LeftAlone) {
		if why := last.LeftAlone[object]; len(votes) > 0 && !d.deletedSince(object, why) {
			all = append(all, problem.ObjectsLeftAlone.New(object+" is "+why).About(object))
		}
	}
	return limited(all)
}

// deletedSince reports whether an object that pruning has kept was deleted afterwards.
func (d *Directory) deletedSince(object, why string) bool {
	word, name, _ := strings.Cut(object, "/")
	k, err := resource.FindKind(word)
	if err != nil || !strings.HasPrefix(why, api.ResultKept) {
		return false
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
