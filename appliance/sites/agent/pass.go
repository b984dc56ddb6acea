package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/mirror/cache"
	"skerry.dev/skerry/appliance/oci/graph"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/tagmove"
)

// A reconcilePass applies the ledger once. One goroutine uses it.
type reconcilePass struct {
	*Agent
	login   *Login
	l       *ledger
	now     time.Time
	link    *remote.Link
	frozen  bool // the pass must change no image and no tag
	dirty   bool // the ledger must be saved
	managed bool // see [Agent.manages]

	jobs      []*rolloutJob
	withdrawn map[sites.Ref]bool
	deciders  map[sites.Name]*rolloutJob   // the first rollout that names a tag
	attached  map[sites.Name]digest.Digest // the manifest of each attachment tag, by its decider
	spared    map[sites.Name]bool          // tags whose images in the revisions are withdrawn
	named     sites.Set                    // by any revision, without the withdrawn images
	used      *imageUsage                  // nil until a removal needs it
	scanned   bool                         // a removal has asked for approval
	suspended error                        // why it was denied

	rules     []meta.TagRule
	immutable []sites.Image // leftovers whose tags these rules protect

	report sites.Report
	kept   api.SiteKept // with all names
}

// A rolloutJob is one rollout in a pass.
type rolloutJob struct {
	sites.Rollout // as wanted
	*rolloutProgress
	images   []sites.Image      // of the revision that the site applies
	replaced []sites.Image      // of the revision before, if this pass has left it
	repos    sites.Repositories // of images
	missing  []sites.Image
	denied   []sites.Ref // see [reconcilePass.skipIfDenied]
	toCome   int64
	opens    time.Duration // until the next window; 0 if one is open
	report   sites.RolloutReport
	notes    []string // about parts that do not come, although nothing has failed
	rejected []string // the problems of report that only a change of tags can find
	leftOut  []string // the problems of report that are about denied images
}

func (j *rolloutJob) fail(format string, args ...any) {
	j.report.Problems = append(j.report.Problems, fmt.Sprintf(format, args...))
}

// pass makes a pass, and returns it with its report. It returns nil if the registry is no site, or if the ledger cannot
// be read. Other errors are also in the report. The caller must hold a.mu.
func (a *Agent) pass(ctx context.Context) (*reconcilePass, error) { return a.newPass(ctx, false) }

// newPass is [Agent.pass]. With lookOnly, it changes nothing, and reports the failures of the last pass.
func (a *Agent) newPass(ctx context.Context, lookOnly bool) (p *reconcilePass, err error) {
	p = &reconcilePass{Agent: a, now: a.Now()}
	if p.login, err = a.login(loginSecret); p.login == nil {
		return nil, err
	}
	if p.l, err = a.ledger(); err != nil {
		return nil, err
	}
	unwritable := a.Writable()
	idle := unwritable != nil || p.l.paused(p.now)
	p.frozen = lookOnly || idle
	err = p.apply(ctx)
	if p.dirty && !lookOnly {
		err = errors.Join(err, a.save(ctx, p.l))
	}
	switch {
	case lookOnly && !idle:
		err = cmp.Or(err, p.addEarlierFailures(a.term.failed))
	case !lookOnly && ctx.Err() == nil:
		a.term.failed = p.failures(err)
	}
	p.finish(unwritable, err)
	return p, err
}

func (p *reconcilePass) apply(ctx context.Context) error {
	limits, err := p.l.Desired.Spec.LinkAt(p.now)
	if err != nil {
		return err
	}
	p.link = p.Line.Connect(p.login, limits)
	if p.rules, err = p.Meta.TagRules(); err != nil {
		return err
	}
	if err := p.plan(); err != nil {
		return err
	}
	if p.dirty && !p.frozen { // the leftovers must be known before a tag of the new revision appears
		if err := p.save(ctx, p.l); err != nil {
			return err
		}
		p.dirty = false
	}
	err = p.checkManaged(ctx)
	for _, j := range p.jobs {
		err = errors.Join(err, p.adopt(ctx, j))
	}
	err = errors.Join(err, p.withdraw(ctx))
	for _, j := range p.jobs {
		err = errors.Join(err, p.applyRollout(ctx, j))
	}
	return errors.Join(err, p.tidyFormer(ctx))
}

// plan decides which revision each rollout applies, and which rollout decides each tag.
func (p *reconcilePass) plan() error {
	p.withdrawn = p.l.withdrawn()
	p.deciders = map[sites.Name]*rolloutJob{}
	p.spared = map[sites.Name]bool{}
	p.attached = map[sites.Name]digest.Digest{}
	for _, r := range p.l.Desired.Rollouts {
		j, err := p.newJob(r)
		if err != nil {
			return fmt.Errorf("rollout %s: %w", r.Name, err)
		}
		p.jobs = append(p.jobs, j)
		for _, i := range j.images {
			if p.withdrawn[i.Ref()] {
				p.spared[i.Name()] = true
			} else {
				p.claimTags(j, i)
			}
		}
	}
	named, err := p.namedImages(p.l)
	p.named.Add(slices.DeleteFunc(named, func(i sites.Image) bool { return p.withdrawn[i.Ref()] }))
	return err
}

// newJob lets a rollout take its newest revision, unless the site still fetches an earlier one.
func (p *reconcilePass) newJob(r sites.Rollout) (*rolloutJob, error) {
	key := keyOf(r)
	j := &rolloutJob{Rollout: r, rolloutProgress: cmp.Or(p.l.Progress[key], &rolloutProgress{})}
	p.l.Progress[key] = j.rolloutProgress
	var err error
	if j.images, err = p.revisions.Images(j.rolloutProgress.Revision, j.rolloutProgress.Attached); err != nil {
		return nil, err
	}
	relisted := r.Revision == j.rolloutProgress.Revision && r.Attached != j.rolloutProgress.Attached
	if relisted || r.Revision != j.rolloutProgress.Revision && r.Revision != "" && !p.term.begun[key] {
		newest, err := p.revisions.Images(r.Revision, r.Attached)
		if err != nil {
			return nil, err
		}
		j.Leftovers = p.leftovers(p.l, slices.Concat(j.Leftovers, j.images, j.superseded(newest)), newest)
		j.rolloutProgress.Revision = r.Revision
		j.rolloutProgress.Attached = r.Attached
		j.replaced = j.images
		j.images, p.dirty = newest, true
	}
	j.repos = sites.RepositoriesOf(j.images, p.withdrawn)
	j.report = sites.RolloutReport{
		Name: r.Name, Revision: j.rolloutProgress.Revision, Attached: j.rolloutProgress.Attached,
	}
	windows, err := resource.SiteSpec{
		Link: resource.WindowsAsLink(r.Windows), TimeZone: p.l.Desired.Spec.TimeZone,
	}.LinkAt(p.now)
	j.opens = cache.LimitsOf(windows).Wait(p.now)
	return j, err
}

// leftovers returns those of the earlier images that are here, and that the next revision does not name in this way.
// Withdrawn images are left out, because they belong to the site if they come back.
func (a *Agent) leftovers(l *ledger, earlier, next []sites.Image) (all []sites.Image) {
	type entry struct {
		ref sites.Ref
		tag meta.Tag
	}
	known := make(map[entry]bool, len(next))
	for _, i := range next {
		known[entry{i.Ref(), i.Tag}] = true
	}
	withdrawn := l.withdrawn()
	for _, i := range earlier {
		_, _, err := a.Meta.StatManifest(i.Repository, i.Digest)
		if e := (entry{i.Ref(), i.Tag}); !known[e] && !meta.Absent(err) && !withdrawn[i.Ref()] {
			known[e] = true
			all = append(all, sites.Image{Repository: i.Repository, Tag: i.Tag, Digest: i.Digest})
		}
	}
	return all
}

// stopped reports whether nothing may be fetched or changed for a rollout.
func (p *reconcilePass) stopped(j *rolloutJob) bool { return p.frozen || p.l.Desired.Hold || j.Paused }

// applyRollout applies one rollout.
func (p *reconcilePass) applyRollout(ctx context.Context, j *rolloutJob) (err error) {
	moves, pending := p.survey(ctx, j)
	drops := p.tagDeletions(ctx, j)
	complete := len(j.missing) == 0 && !pending
	switch due := len(moves)+len(drops) > 0; {
	case j.Paused && (due || !complete):
		j.report.Waits = "the rollout " + j.Name + " is paused"
	case len(j.missing) > 0:
		j.report.Waits = p.whyNoDownload(j)
	case complete && due && j.opens > 0:
		j.report.Waits = "the tags of " + j.Name + " move in the next window"
	case p.stopped(j) && (due || !complete):
		j.report.Waits = "the tags of " + j.Name + " have not moved yet"
	case !complete:
	case p.moveAndDrop(ctx, j, moves, drops):
		err = p.removeLeftovers(ctx, j)
	}
	if key := keyOf(j.Rollout); p.term.begun[key] && p.mayAbandon(j) {
		delete(p.term.begun, key)
		p.requestPass() // the next pass takes the newest revision
	}
	return err
}

// mayAbandon reports whether a rollout may leave its begun revision now.
func (p *reconcilePass) mayAbandon(j *rolloutJob) bool {
	if p.frozen { // a look must not end a revision before a pass has moved its tags
		return p.l.paused(p.now)
	}
	return len(j.missing) == 0 || len(j.report.Problems) > 0 || p.stopped(j)
}

// survey finds the missing images, and creates the new tags of the others. It returns the moves of existing tags.
// pending is true if a complete image did not get its tag, or if an image cannot be checked.
func (p *reconcilePass) survey(ctx context.Context, j *rolloutJob) (moves []meta.TagMove, pending bool) {
	counted := map[sites.Ref]bool{}
	queued := p.downloads.queued()
	awaited := map[meta.RepoName]bool{} // the repositories with an earlier image on its way
	for n, i := range j.images {
		if p.withdrawn[i.Ref()] {
			continue
		}
		i, s, err := p.surveyImage(ctx, j, i)
		if err != nil {
			j.report.Missing.Add(n) // an image that cannot be checked must not count as ready
			j.fail("%s: %v", i, err)
			pending = true
			continue
		}
		if p.skipIfDenied(j, i, s) {
			j.report.Missing.Add(n)
			continue
		}
		early := queued[i.Ref()] && awaited[i.Repository] // its tag must wait, because retention uses the order of tags
		if s.Lacks == "" && !early {
			p.reportGaps(j, i, s)
			move, ok := p.tag(ctx, j, i, s.Nodes)
			moves = append(moves, move...)
			pending = pending || !ok
			continue
		}
		j.report.Missing.Add(n)
		awaited[i.Repository] = awaited[i.Repository] || queued[i.Ref()]
		if counted[i.Ref()] {
			continue
		}
		counted[i.Ref()] = true
		j.missing = append(j.missing, i)
		j.toCome = j.toCome + s.ToCome
		if why := p.downloads.failure(i.Ref()); why != "" {
			j.fail("%s: %s", i, why)
		}
	}
	if full := p.downloads.shortage(keyOf(j.Rollout)); full != "" && len(j.missing) > 0 {
		j.report.Problems = append([]string{full}, j.report.Problems...)
	}
	return moves, pending
}

// surveyImage returns an image as the site requires it, and what the site has of it.
func (p *reconcilePass) surveyImage(
	ctx context.Context, j *rolloutJob, i sites.Image,
) (sites.Image, sites.Survey, error) {
	i, err := p.required(j, i)
	if err != nil {
		return i, sites.Survey{}, err
	}
	// The survey is local. If an impatient caller could end it, the site would seem to have failed.
	s, err := i.Survey(context.WithoutCancel(ctx), p.Meta.DB, p.Disk.Has, p.l.Desired.Spec.Platforms)
	return i, s, err
}

// tag gives a complete image the tags of its attachments, and then its own tag if that is new. If its tag exists with
// another image, tag returns the move. ok is false if the image has neither its tags nor a move.
func (p *reconcilePass) tag(
	ctx context.Context, j *rolloutJob, i sites.Image, nodes []graph.Node,
) (move []meta.TagMove, ok bool) {
	if !p.attach(ctx, j, i.Repository, nodes) {
		return nil, false
	}
	if p.deciders[i.Name()] != j {
		return nil, true
	}
	if move, ok = p.moveFor(ctx, j, i, true); len(move) == 0 || move[0].Was != "" {
		return move, ok
	}
	return nil, !p.stopped(j) && p.move(ctx, j, move)
}

// moveFor returns the move that gives a manifest its tag, if it needs one. With judged, the image policy must admit the
// manifest. ok is false after a failure; a local tag does not count, because it must not stop the others.
func (p *reconcilePass) moveFor(
	ctx context.Context, j *rolloutJob, i sites.Image, judged bool,
) (move []meta.TagMove, ok bool) {
	now, err := p.Meta.ResolveTag(i.Repository, i.Tag)
	q := tagmove.Request{Transfer: tagmove.Rollout, Next: i.Digest, History: tagmove.Last(now.Digest, now.Actor)}
	switch {
	case meta.Absent(err):
	case err != nil:
		j.fail("%s: %v", i, err)
		return nil, false
	case now.Digest == i.Digest:
		return nil, true
	case tagmove.Decide(q) == tagmove.Keep:
		j.fail("%s", localTag(i, now.Actor))
		return nil, true
	}

	if judged {
		if err := p.Admit(ctx, p.login.Host(), i); err != nil {
			j.fail("%s: %v", i, err)
			return nil, false
		}
	}
	return []meta.TagMove{{Repo: i.Repository, Tag: i.Tag, Was: now.Digest, To: i.Digest}}, true
}

func localTag(i sites.Image, actor string) string {
	return fmt.Sprintf("%s is a local tag, which %s has set to another image; "+
		"delete the tag at the site to follow the centre", i, actor)
}

// move changes tags together, and reports whether it has succeeded.
func (p *reconcilePass) move(ctx context.Context, j *rolloutJob, moves []meta.TagMove) bool {
	err := p.Meta.MoveTags(ctx, moves, sites.Actor)
	switch immutable, is := errors.AsType[*meta.ImmutableError](err); {
	case err == nil:
		p.Log.InfoContext(ctx, "tags of a rollout changed", "rollout", j.Name, "tags", len(moves))
		return true
	case is:
		j.reject(immutable.Error() + "; no existing tag of the rollout moves until the rule at the site allows it")
	case errors.Is(err, meta.ErrConflict), errors.Is(err, meta.ErrNotFound): // a user was faster
		j.report.Waits = "the tags of " + j.Name + " have not moved yet"
		p.requestPass()
	default:
		j.reject(err.Error())
	}
	return false
}

// whyNoDownload returns why the missing images of a rollout do not come now, or "" if they do.
func (p *reconcilePass) whyNoDownload(j *rolloutJob) string {
	switch {
	case p.login.URL == "":
		return "the images come with the next disk"
	case p.link.Wait(remote.ForMirror) > 0:
		if s := p.link.State(); s.Monthly > 0 && s.Used >= s.Monthly {
			return "spec.link.monthlyBytes is used up"
		}
		return "the link is closed until its next window"
	case !p.term.resting && p.term.reported.CanFetch && p.term.reported.Rollout(j.Name).Missing.Any() &&
		!slices.Contains(p.term.turns, j.Name) && p.term.failure == "":
		return "the site waits for its turn, by spec.maxConcurrency of " + j.Name
	case p.term.failure != "" && !p.downloads.running():
		return "the centre does not respond"
	}
	return ""
}
