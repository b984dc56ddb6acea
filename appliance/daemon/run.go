package daemon

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/config/setting"
	"skerry.dev/skerry/appliance/daemon/settings"
	"skerry.dev/skerry/appliance/diagnose"
)

const (
	// statusEvery is how often the process checks whether the supervisor needs a new status line.
	statusEvery = time.Second
	// stopMargin is how long a stop may take in addition to the drain timeout.
	stopMargin = 30 * time.Second
	// reopenMax is how long a reopening may take in addition to the drain timeout.
	reopenMax = time.Minute
)

// A process runs the appliance for skerry serve. It reloads the configuration, and reports its state to the supervisor.
type process struct {
	// These fields are not replaced once the appliance is open.
	log        *slog.Logger
	supervisor *supervisor
	hangup     <-chan os.Signal
	sources    settings.Sources // for reloads
	greeting   io.Writer        // gets the first steps; nil for the journal

	level   logLevel
	recent  diagnose.Recent                        // the last lines of the log
	inForce atomic.Pointer[settings.Configuration] // equals conf; for readers that must not wait for a reload
	serious problemList                            // see watchHealth
	pending problemList                            // what the last reload could not apply

	appliance *appliance.Appliance // replaced by reopen with mu held, between two calls of run

	mu   sync.Mutex              // guards conf; held for a whole reload or reopening
	conf *settings.Configuration // in force; a setting that needs a restart keeps its old value
}

// runAppliance runs the appliance until ctx ends or the appliance fails, and closes it. If Run returns
// [appliance.ErrReopen], live reopens the appliance and continues.
func (p *process) runAppliance(ctx context.Context) error {
	for {
		err := p.run(ctx)
		if !errors.Is(err, appliance.ErrReopen) {
			return errors.Join(err, p.appliance.Close())
		}
		if ctx.Err() != nil {
			return p.appliance.Close()
		}
		if err := p.reopen(ctx); err != nil {
			if ctx.Err() != nil && errors.Is(err, ctx.Err()) {
				return nil
			}
			return fmt.Errorf("reopen: %w", err)
		}
	}
}

// reopen closes the appliance, and replaces it with a newly opened one.
func (p *process) reopen(ctx context.Context) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	opening, done := context.WithTimeout(ctx, reopenMax)
	defer done()
	go p.runWatchdog(opening)            // ends when reopen returns, or after reopenMax
	next, err := p.appliance.Reopen(ctx) // not the context opening, because the new appliance keeps its context
	if err != nil {
		return err
	}
	if newNode := next.Parts().Cluster.Server != p.appliance.Parts().Cluster.Server; newNode && p.greeting != nil {
		printFirstSteps(p.greeting, next, &p.conf.Values) // the CA and the password have changed
	}
	p.appliance = next
	p.log.InfoContext(ctx, "reopened", "addr", next.Addr().String())
	return nil
}

// runWatchdog sends keep-alive messages to the watchdog until ctx ends. Unlike pet, it does not check the appliance.
func (p *process) runWatchdog(ctx context.Context) {
	if p.supervisor.watchdog <= 0 {
		return
	}
	t := time.NewTicker(p.supervisor.watchdog / 4)
	defer t.Stop()
	for {
		p.supervisor.notify("WATCHDOG=1")
		select {
		case <-t.C:
		case <-ctx.Done():
			return
		}
	}
}

// run serves until ctx ends and the running requests are drained, or until the appliance stops by itself.
func (p *process) run(ctx context.Context) error {
	served, done := context.WithCancel(context.WithoutCancel(ctx)) // supervise must also run during the drain
	g := errgroup.Group{}
	g.Go(func() error { // ends after ctx ends, or when the appliance stops
		defer done()
		return p.appliance.Run(ctx)
	})
	g.Go(func() error { // ends when Run has returned
		p.supervise(served, ctx.Done())
		return nil
	})
	g.Go(func() error { // ends when Run has returned
		p.watchHealth(served)
		return nil
	})
	err := g.Wait()
	if errors.Is(err, context.Canceled) {
		err = nil
	}
	return err
}

// supervise reports the state to the supervisor, and reloads the configuration on SIGHUP, until ctx ends. The caller
// closes stop when the shutdown begins.
func (p *process) supervise(ctx context.Context, stop <-chan struct{}) {
	told := p.status()
	p.supervisor.ready(told)
	update := func() {
		now := p.status()
		if now == told {
			return
		}
		select {
		case <-stop: // the stop is announced before a status that describes it
		default:
			told = now
			p.supervisor.status(told)
		}
	}
	status := p.statusTicks(ctx)
	var alive <-chan time.Time
	if p.supervisor.watchdog > 0 {
		t := time.NewTicker(p.supervisor.watchdog / 2)
		defer t.Stop()
		alive = t.C
	}
	hangup, reopening := p.hangup, p.appliance.Reopening()
	for {
		select {
		case <-ctx.Done():
			select {
			case <-reopening: // nil if the reopening was announced already
				p.reopening()
			default:
				if stop != nil && reopening != nil { // Run returned before the stop was announced
					p.stopping()
				}
			}
			return
		case <-reopening:
			reopening, hangup = nil, nil // the next call of supervise handles a SIGHUP
			p.reopening()
		case <-stop:
			stop, hangup = nil, nil // ignore SIGHUP during the shutdown
			p.stopping()
		case <-hangup:
			_, _ = p.reload(ctx) // reload logs the result
			update()
		case <-alive:
			p.sendKeepAlive(ctx)
		case <-status:
			update()
		}
	}
}

// stopping notifies the supervisor that the process stops, and extends the timeout to cover the drain.
func (p *process) stopping() {
	p.mu.Lock()
	limit := p.conf.Values.DrainTimeout + stopMargin
	p.mu.Unlock()
	p.supervisor.notify("STOPPING=1\nEXTEND_TIMEOUT_USEC=%d", limit.Microseconds())
}

// reopening notifies the supervisor that the process reloads, and extends the timeout to cover the reopening.
func (p *process) reopening() {
	p.mu.Lock()
	limit := p.conf.Values.DrainTimeout + reopenMax
	p.mu.Unlock()
	p.supervisor.reloading()
	p.supervisor.notify("EXTEND_TIMEOUT_USEC=%d", limit.Microseconds())
}

// sendKeepAlive sends a keep-alive message to the watchdog, unless the appliance hangs.
func (p *process) sendKeepAlive(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, p.supervisor.watchdog/4)
	defer cancel()
	if err := p.appliance.Alive(ctx); err != nil {
		p.log.ErrorContext(ctx, "the process hangs: the watchdog is not told otherwise", "err", err)
		return
	}
	p.supervisor.notify("WATCHDOG=1")
}

// reload reads the configuration again, and applies the settings that need no restart. Then it syncs objects-dir.
// After any other error, no setting has changed. It logs the result in all cases.
func (p *process) reload(ctx context.Context) (api.ReloadReport, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.supervisor.reloading()
	defer p.supervisor.notify("READY=1")
	report := api.ReloadReport{Changes: []api.SettingChange{}}
	next, err := settings.Load(p.sources)
	var changes []setting.Change
	if err == nil {
		changes, err = p.appliance.ChangedFiles(ctx)
	}
	if err == nil {
		changes = append(next.Table.Adopt(p.conf.Table), changes...)
		err = p.appliance.Reload(next.Values.Config)
	} else {
		p.appliance.ReopenFiles() // logrotate and certbot do not wait for a correct file
	}
	if err != nil {
		p.log.ErrorContext(ctx, "reload failed, nothing has changed", "err", err)
		p.pending.set(problem.ReloadFailed.If(diagnose.Hide(err.Error()) + "; correct this, and run skerry reload"))
		return report, fmt.Errorf("%w: nothing has changed:\n%w", api.ErrInvalid, err)
	}
	p.conf = next
	p.inForce.Store(next)
	p.level.machine.Set(next.Level())
	next.LogWarnings(ctx, p.log)
	var waiting []string
	for _, c := range changes {
		if c.Live {
			p.log.InfoContext(ctx, "setting took effect", "key", c.Key, "from", c.From, "to", c.To)
		} else {
			waiting = append(waiting, c.Key)
			p.log.WarnContext(ctx, "setting needs a restart to take effect", "key", c.Key, "from", c.From, "to", c.To)
		}
		report.Changes = append(report.Changes, api.SettingChange{Key: c.Key, From: c.From, To: c.To, Applied: c.Live})
	}
	p.pending.set(problem.RestartNeeded.If(strings.Join(waiting, ", ")))
	p.log.InfoContext(ctx, "reloaded", "file", next.File, "changes", len(changes))
	synced, err := p.appliance.ReloadObjects(ctx)
	if err != nil {
		return report, fmt.Errorf("%w: the settings are reloaded, but objects-dir is not synced: %w", api.ErrInvalid, err)
	}
	synced.Changes = report.Changes
	return synced, nil
}

// describe returns the settings in force and the recent log lines. It never waits for a reload or a reopening.
func (p *process) describe() config.Process {
	d := p.inForce.Load().Describe()
	d.Log = p.recent.Lines()
	return d
}
