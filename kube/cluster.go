package kube

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	authorizationv1 "k8s.io/api/authorization/v1"
	"k8s.io/apimachinery/pkg/version"
	"k8s.io/client-go/dynamic"
)

// These are the timeouts for calls, and how long answers are valid.
const (
	callMax     = 5 * time.Second        // for one call to the API server
	reviewMax   = 3 * time.Second        // how long a user of the cluster waits if no earlier answer would count
	waitMax     = time.Second            // how long that user waits otherwise; a longer check means a slow cluster
	passerbyMax = 250 * time.Millisecond // how long an anonymous user waits

	deniedFor     = 5 * time.Second // how long a refusal is valid
	heldInDoubt   = 5 * time.Minute // how long a permission is extended while single calls fail
	heldAway      = 24 * time.Hour  // how old a permission may be when the cluster becomes slow or unavailable
	rememberedMax = 8192            // how many answers of each type are cached
	probeCalls    = 2               // how many calls probeAPIServer makes
	waitingMax    = 2048            // how many callers of each cache may wait for longer than waitMax

	lookEvery  = 15 * time.Second
	lookAgain  = 2 * time.Second        // while the cluster is slow or unavailable
	lookPause  = 250 * time.Millisecond // before a check because of failed calls
	learnEvery = 10 * time.Minute       // for keys and zones, which hardly ever change
)

// ErrUnavailable is returned while the API server does not answer.
var ErrUnavailable = errors.New("the Kubernetes API cannot be asked")

// errSlow is the cause if the API server has not answered in time.
var errSlow = errors.New("the API server did not respond in time")

// errRecovered ends a probe if a later one has succeeded in time.
var errRecovered = errors.New("the API server responds again")

// A Cluster is one Kubernetes cluster. It is safe for concurrent use.
type Cluster struct {
	cfg     Config
	at      clusterLocation
	client  client
	objects dynamic.Interface
	busy    *retryAfterState
	users   *responseCache[User]
	rights  *responseCache[accessDecision]
	// everybodys has the rights of anonymous users. It is separate, because an anonymous client that tries many names
	// would displace the answers for others.
	everybodys *responseCache[accessDecision]

	lastCheck atomic.Pointer[checkResult] // the result of the last check; only Run writes it
	keys      atomic.Pointer[tokenKeys]   // of service accounts; nil if they are unknown
	accepted  audiences                   // for which the API server has accepted tokens
	doubt     chan struct{}               // signals that a call has failed
	// troubledSince is the time since which all checks have failed or were slow. It is nil after a quick check. It is no
	// part of lastCheck, because it is set while a slow check is still running.
	troubledSince atomic.Pointer[time.Time]
	// startedPlain is set if the cluster had no API group for image streams when Run started.
	startedPlain atomic.Bool
}

// checkResult is the result of a check of the cluster. It is immutable.
type checkResult struct {
	version   string
	err       error // why the cluster is unavailable, or nil
	slow      bool  // whether the cluster is available, but has needed more than waitMax
	keys      error // why tokens could not be verified without the cluster
	projects  error // why the owners of projects cannot be checked
	zone      string
	zoneKnown bool
	zoneError error
	groups    []string // the API groups; nil if they are unknown
	unclear   string   // why the last attempt to read them has failed
	// aggregation is not nil if this registry itself serves the API group for image streams. Then groups lacks it.
	aggregation *aggregationTrust
	permissions permissionCheck
	latency     time.Duration // of one call to the API server; valid only if slow is set
	over        chan struct{} // closed when there is a newer result
}

// Status is the state of the cluster, for operators.
type Status struct {
	Server  string // the address of the API server
	Source  string // where its address was found
	Version string // empty until the API server has answered
	// Error is why the API server cannot be asked about users, or not in time. Otherwise it is empty.
	Error string
	// Keys is why service accounts could not log in while the cluster is unavailable, or empty.
	Keys string
	// Projects is why the owners of OpenShift projects cannot be checked, or empty.
	Projects string
	// MissingPermissions lists what the registry needs for image streams and may not do, or is empty.
	MissingPermissions string
	// Zone is why the zone of this machine is unknown, or empty.
	Zone string
}

// newCluster returns a Cluster that has not been checked yet.
func newCluster(cfg Config, at clusterLocation, c client, objects dynamic.Interface, b *retryAfterState) *Cluster {
	k := &Cluster{cfg: cfg, at: at, client: c, objects: objects, busy: b, doubt: make(chan struct{}, 1)}
	k.users = newAnswers(k, func(u User) time.Duration { return lifeOf(u.Name != "") })
	life := func(v accessDecision) time.Duration { return lifeOf(v.allowed) }
	k.rights, k.everybodys = newAnswers(k, life), newAnswers(k, life)
	k.lastCheck.Store(&checkResult{over: make(chan struct{})})
	return k
}

// lifeOf returns how long a positive or negative answer is valid.
func lifeOf(yes bool) time.Duration {
	if yes {
		return AllowedFor
	}
	return deniedFor
}

// Status returns the result of the last check.
func (c *Cluster) Status() Status {
	now := c.lastCheck.Load()
	return Status{
		Server: c.at.server.Host, Source: c.at.source, Version: now.version,
		Error: text(now.failure()), Keys: text(now.keys), Zone: text(now.zoneError), Projects: text(now.projects),
		MissingPermissions: now.permissions.missing,
	}
}

// failure returns why users without an earlier answer are not let in, or nil.
func (r *checkResult) failure() error {
	review := r.latency
	if r.serves(StreamsGroup) {
		review *= 2 // see grantIn
	}
	if r.err == nil && r.slow && review > reviewMax {
		return errSlow
	}
	return r.err
}

// text returns the text of an error, or "".
func text(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

// unavailable returns why the cluster is unavailable, or nil.
func (c *Cluster) unavailable() error {
	if now := c.lastCheck.Load(); now.err != nil {
		return fmt.Errorf("%w: %w", ErrUnavailable, now.err)
	}
	return nil
}

// troubled reports whether the cluster is slow or unavailable.
func (c *Cluster) troubled() bool { return c.troubledSince.Load() != nil }

// markTroubled records that the cluster is slow or unavailable. An earlier mark keeps its time.
func (c *Cluster) markTroubled() { c.troubledSince.CompareAndSwap(nil, new(c.cfg.Now())) }

// stillHonoured reports whether a permission that expired at until is still honored, because the cluster cannot be
// asked. A single failed call extends it only by minutes, because a user who has lost the right could cause the
// failure. While the cluster is slow or unavailable, a permission is honored if it was valid at most a day before.
func (c *Cluster) stillHonoured(until time.Time) bool {
	if since := c.troubledSince.Load(); since != nil {
		return since.Before(until.Add(heldAway))
	}
	return c.cfg.Now().Before(until.Add(heldInDoubt))
}

// Unavailable reports whether the API server was unavailable at the last check. A slow one is available.
func (c *Cluster) Unavailable() bool { return c.unavailable() != nil }

// Slow reports whether the API server is available, but its checks take longer than usual.
func (c *Cluster) Slow() bool { return c.troubled() && !c.Unavailable() }

// TooSlow reports whether a single call took longer at the last check than any client waits.
func (c *Cluster) TooSlow() bool {
	now := c.lastCheck.Load()
	return now.slow && now.latency > reviewMax
}

// Await returns when the API server is available, or when ctx ends.
func (c *Cluster) Await(ctx context.Context) {
	for now := c.lastCheck.Load(); now.err != nil && ctx.Err() == nil; now = c.lastCheck.Load() {
		now.wait(ctx)
	}
}

// ReportFailure must be called if a call to the API server has failed. It starts a check.
func (c *Cluster) ReportFailure(err error) { _ = c.reportFailure(err) }

// reportFailure starts a check, because a single failed call does not prove that the cluster is unavailable. It returns
// err as an [ErrUnavailable].
func (c *Cluster) reportFailure(err error) error {
	select {
	case c.doubt <- struct{}{}:
	default: // a check is about to start
	}
	return fmt.Errorf("%w: %w", ErrUnavailable, err)
}

// Run checks the cluster until ctx ends: whether it is available, which keys sign its tokens, and in which zone this
// machine is.
func (c *Cluster) Run(ctx context.Context) error {
	var early sync.WaitGroup
	defer early.Wait()
	early.Go(func() { c.previewGroups(ctx) })

	due := time.Time{}
	for {
		last := c.lastCheck.Load()
		now := *last
		now.over = make(chan struct{})
		began := time.Now()
		if now.slow, now.err = c.timeProbe(ctx); now.err == nil {
			now.latency = time.Since(began) / probeCalls
			c.readVersion(ctx, &now)
			c.updateGroups(ctx, &now)
			c.probeProjects(ctx, &now)
			c.probePermissions(ctx, &now)
		}
		if left := due.Sub(c.cfg.Now()); now.err == nil && (left <= 0 || left > learnEvery) { // or a clock went back
			c.learn(ctx, &now)
			due = c.cfg.Now().Add(learnEvery)
			if now.keys != nil || now.zoneError != nil {
				due = c.cfg.Now().Add(lookEvery)
			}
		}
		if ctx.Err() != nil {
			return nil
		}
		c.lastCheck.Store(&now)
		if now.err == nil && !now.slow {
			c.troubledSince.Store(nil) // not before lastCheck, or callers could neither ask nor use an earlier answer
		}
		close(last.over)
		c.logAvailability(ctx, last, &now)
		if !c.waitForNextCheck(ctx, c.troubled()) {
			return nil
		}
	}
}

// learn reads what will be needed if the cluster becomes unavailable.
func (c *Cluster) learn(ctx context.Context, now *checkResult) {
	now.keys = c.fetchKeys(ctx)
	if c.cfg.Host == "" {
		return
	}
	var zone string
	if zone, now.zoneError = c.findZone(ctx); now.zoneError == nil {
		now.zone, now.zoneKnown = zone, true
	}
}

// logAvailability logs if the cluster has become unavailable, slow or available.
func (c *Cluster) logAvailability(ctx context.Context, before, now *checkResult) {
	switch {
	case now.err != nil && before.err == nil:
		c.cfg.Log.WarnContext(ctx, "Kubernetes API unavailable; users keep the permissions that they had",
			"server", c.at.server.Host, "err", now.err)
	case now.slow && !before.slow:
		c.cfg.Log.WarnContext(ctx, "Kubernetes API slow; users wait for new permissions", "server", c.at.server.Host)
	case now.err == nil && before.err != nil:
		c.cfg.Log.InfoContext(ctx, "Kubernetes API available again", "server", c.at.server.Host)
	case before.slow && !now.slow && now.err == nil:
		c.cfg.Log.InfoContext(ctx, "Kubernetes API no longer slow", "server", c.at.server.Host)
	}
}

// waitForNextCheck waits for the next check. It returns false if ctx ends first.
func (c *Cluster) waitForNextCheck(ctx context.Context, trouble bool) bool {
	pause := lookEvery
	if trouble {
		pause = lookAgain
	}
	timer := time.NewTimer(pause)
	defer timer.Stop()
	select {
	case <-ctx.Done():
	case <-timer.C:
	case <-c.doubt:
		timer.Reset(lookPause) // other calls may fail, too
		select {
		case <-ctx.Done():
		case <-timer.C:
		}
	}
	return ctx.Err() == nil
}

// timeProbe calls probeAPIServer, and reports whether it has succeeded only after waitMax. It marks the cluster as
// troubled at that time, because users with earlier permissions must not wait until a hang is certain.
func (c *Cluster) timeProbe(ctx context.Context) (slow bool, err error) {
	quick, cancel := c.Within(ctx, waitMax)
	defer cancel()
	stop := context.AfterFunc(quick, c.markTroubled)

	probing, end := context.WithCancelCause(ctx)
	var later sync.WaitGroup
	later.Go(func() { end(c.awaitRecovery(probing)) })
	err = c.probeAPIServer(probing)
	end(nil)
	later.Wait()

	inTime := stop()
	if errors.Is(err, errRecovered) {
		return false, nil
	}
	if err != nil {
		c.markTroubled()
		return false, err
	}
	return !inTime, nil
}

// awaitRecovery probes a troubled cluster while an earlier probe is still waiting, because that call may be lost. It
// returns errRecovered after a quick success, or the error of ctx.
func (c *Cluster) awaitRecovery(ctx context.Context) error {
	tick := time.NewTicker(lookAgain)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-tick.C:
		}
		if !c.troubled() { // the API server has asked its clients to wait
			continue
		}

		quick, cancel := context.WithTimeout(ctx, waitMax)
		err := c.probeAPIServer(quick)
		cancel()
		if err == nil {
			return errRecovered
		}
	}
}

// probeAPIServer checks that the API server would answer our questions about users. Each call may take callMax, like
// those questions.
func (c *Cluster) probeAPIServer(ctx context.Context) error {
	for _, need := range []authorizationv1.ResourceAttributes{
		{Verb: "create", Group: "authentication.k8s.io", Resource: "tokenreviews"},
		{Verb: "create", Group: "authorization.k8s.io", Resource: "subjectaccessreviews"},
	} {
		call, cancel := c.Within(ctx, callMax)
		may, err := c.client.hasOwnRight(call, need)
		if errors.Is(err, context.DeadlineExceeded) { // the client's own timeout is also callMax
			err = errSlow
		}
		err = cmp.Or(context.Cause(call), err)
		cancel()

		if err != nil {
			return err
		}
		if !may {
			return fmt.Errorf("we may not create %s there: bind the ClusterRole system:auth-delegator", need.Resource)
		}
	}
	return nil
}

// readVersion reads the version of the API server, unless it is known. After an error, the next check tries again.
func (c *Cluster) readVersion(ctx context.Context, now *checkResult) {
	if now.version != "" {
		return
	}
	var v version.Info
	if err := c.client.read(ctx, "/version", &v); err == nil {
		now.version = v.GitVersion
	}
}
