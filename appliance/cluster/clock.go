package cluster

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/build"
	"skerry.dev/skerry/appliance/cluster/clock"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/meta"
)

// A Clock is the time that all nodes share. A node compares times that other nodes wrote, for example the end of a
// token or of a grace. A Clock is safe for concurrent use.
type Clock struct {
	*clock.Clock
	Wall func() time.Time // returns the time of this machine; immutable

	// stamping has a weight of one for each command on its way into the log, and all of it for a step. So no command
	// with a time from before a step can follow it.
	stamping *semaphore.Weighted
	began    time.Time
}

const (
	// clockWrong is the difference from which a clock is reported as wrong. Tokens tolerate one minute.
	clockWrong = 10 * time.Second
	// compareMax is how long after its start a node waits for the clock of another one, before it trusts its own.
	compareMax = 30 * time.Second
	// stepsAtOnce limits the steps that are recorded in a row.
	stepsAtOnce = 8
)

// NewClock returns a Clock that starts with the time of the machine. If wall is nil, it uses [time.Now].
func NewClock(wall func() time.Time) *Clock {
	if wall == nil {
		wall = time.Now
	}
	return &Clock{clock.New(clock.MachineOf(wall), build.Date()), wall, semaphore.NewWeighted(math.MaxInt32), time.Now()}
}

// Ends converts a point in time that a user chose to the shared clock. A user on this machine ([auth.ActorLocal]) had
// its clock in mind, so Ends adds the difference. Other users are expected to have a correct clock. A zero time stays
// zero.
func (c *Clock) Ends(t time.Time, actor string) time.Time {
	if t.IsZero() || actor != auth.ActorLocal {
		return t
	}
	return c.FromMachine(t)
}

// ahead returns how far the node's clock is ahead of the shown time.
func (s NodeStatus) ahead(c *Clock) time.Duration {
	return s.clock.Add(time.Since(s.At)).Sub(c.Wall()) + c.MachineAhead()
}

// setClock gives the clock what the last polls have found.
func (c *Cluster) setClock(ctx context.Context) {
	others := c.Others()
	before := c.Clock.MachineAhead()
	leadership, _ := c.Node.Leadership()
	heard := clock.Others{Exist: len(others) > 0 && time.Since(c.Clock.began) < compareMax}
	c.mu.Lock()
	for _, n := range others {
		seen, polled := c.seen[n.ID]
		heard.Exist = heard.Exist || !polled && c.Client != nil
		age := time.Since(seen.At)
		if !seen.clock.IsZero() {
			heard.Clocks = append(heard.Clocks, clock.Reading{Time: seen.clock, Age: age})
		}
		if n.Server == leadership.Leader.ID && age < seenWithin {
			heard.Leader = clock.Reading{Time: seen.shared, Age: age}
		}
	}
	c.mu.Unlock()
	c.Clock.Hear(heard)
	if ahead := c.Clock.MachineAhead(); ahead.Abs() >= clockWrong && (ahead-before).Abs() >= clockWrong {
		c.Log.WarnContext(ctx, "the clock of this machine is wrong, using the time of the other nodes",
			"ahead", ahead.Round(time.Second))
	}
}

// keepTime records the steps of the clock while this node leads, and logs what happens to the time, until ctx ends.
func (c *Cluster) keepTime(ctx context.Context) error {
	var told clock.Status
	pacer := wait.NewPacer(time.Second, c.Activity.Next)
	for next := ctx.Err() == nil; next; next = pacer.Next(ctx, c.SingleNode() && told.Reason == "") {
		c.setClock(ctx)
		if c.Leading() {
			_ = c.recordSteps(ctx) // the status says that a step is not recorded
		}
		now := c.Clock.Status()
		if now.Reason != "" && now.Reason != told.Reason {
			c.Log.WarnContext(ctx, "rules by age and graces wait", "because", now.Text)
		}
		told = now
	}
	// An idle node may not have seen a step yet, and its next start would take that for downtime.
	if c.SingleNode() && c.Leading() {
		last, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
		defer cancel()
		if err := c.recordSteps(last); err != nil {
			c.Log.WarnContext(ctx, "cannot record a step of the clock", "err", err)
		}
	}
	return nil
}

// recordSteps records the steps that are due.
func (c *Cluster) recordSteps(ctx context.Context) error {
	if _, _, due := c.Clock.Due(); !due || c.Dir.ReadOnly() {
		return nil
	}
	if err := c.Clock.stamping.Acquire(ctx, math.MaxInt32); err != nil {
		return err
	}
	defer c.Clock.stamping.Release(math.MaxInt32)
	for range stepsAtOnce {
		step, count, due := c.Clock.Due()
		if !due {
			break
		}
		switch err := c.Meta.SetClock(ctx, step, count, ""); {
		case err == nil && step.By() != 0:
			c.Log.WarnContext(ctx, "the clock was set", "from", step.From, "to", step.To)
		case err != nil && !errors.Is(err, meta.ErrConflict):
			return err
		}
	}
	return nil
}

// stamp gives a command the time of this node, which leads. It implements raft.Config.Stamp.
func (c *Cluster) stamp(ctx context.Context, command []byte) (stamped []byte, done func(), err error) {
	if meta.IsStep(command) {
		return command, func() {}, nil
	}
	// A command of another node may arrive before Open has set Meta.
	if c.following.Load() {
		c.compareFirst(ctx)
		_ = c.recordSteps(ctx) // without the step, the time of the registry goes on as it was
	}
	if err := c.Clock.stamping.Acquire(ctx, 1); err != nil {
		return nil, nil, err
	}
	now := c.Clock.Told()
	if now.IsZero() {
		now = c.db.Clock().Last
	}
	return c.db.Restamp(command, now), func() { c.Clock.stamping.Release(1) }, nil
}

// compareFirst asks the other nodes for their clocks, unless this node has heard one since its start.
func (c *Cluster) compareFirst(ctx context.Context) {
	if !c.Opened.Load() || c.Client == nil || !c.Clock.Told().IsZero() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	var polls sync.WaitGroup
	for _, n := range c.Others() {
		polls.Go(func() { c.Poll(ctx, n) }) // waited for below
	}
	polls.Wait()
	c.setClock(ctx)
}

// AcceptClock makes the registry go by the clocks of its nodes as they are now, and ends the wait after a step.
func (c *Cluster) AcceptClock(ctx context.Context, actor string) error {
	if err := c.Clock.stamping.Acquire(ctx, math.MaxInt32); err != nil {
		return err
	}
	defer c.Clock.stamping.Release(math.MaxInt32)
	step, count, err := c.Clock.Accept()
	if errors.Is(err, clock.ErrNotAccepted) {
		return fmt.Errorf("%w: %w", api.ErrConflict, err)
	}
	if err != nil {
		return err
	}
	return c.Meta.SetClock(ctx, step, count, actor)
}

// ClockProblems returns what is wrong with the time of the registry.
func (c *Cluster) ClockProblems() []problem.Problem {
	if s := c.Clock.Status(); s.Reason != "" {
		return []problem.Problem{problem.Reason(s.Reason).New(s.Text)}
	}
	return nil
}

// wrongClocks returns the names of the nodes whose clocks are wrong, with the difference.
func (c *Cluster) wrongClocks() (all []string) {
	add := func(name string, ahead time.Duration) {
		if ahead.Abs() >= clockWrong {
			all = append(all, fmt.Sprintf("%s (%s)", name, aheadInWords(ahead)))
		}
	}
	add(c.Settings.Node, c.Clock.MachineAhead())
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, n := range c.Others() {
		if seen := c.seen[n.ID]; !seen.clock.IsZero() && time.Since(seen.At) < seenWithin {
			add(n.Name, seen.ahead(c.Clock))
		}
	}
	return all
}

func aheadInWords(d time.Duration) string {
	if d < 0 {
		return d.Abs().Round(time.Second).String() + " behind"
	}
	return d.Round(time.Second).String() + " ahead"
}
