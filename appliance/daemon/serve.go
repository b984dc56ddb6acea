// Package daemon is the life cycle of the process of skerry serve. It opens and reopens the appliance, reloads the
// settings on SIGHUP, writes the log, limits the heap and notifies systemd. It does not know the command line.
package daemon

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/KimMachineGun/automemlimit/memlimit"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/appliance/daemon/settings"
	"skerry.dev/skerry/appliance/plain/screen"
	"skerry.dev/skerry/appliance/server"
	"skerry.dev/skerry/appliance/trace"
	"skerry.dev/skerry/blobstore/stall"
	"skerry.dev/skerry/tls"
)

// returnProgramPages runs twice after the registry begins to serve.
const (
	startRush = 100 * time.Millisecond // before the clients that have waited for the start take their memory
	startTail = time.Second            // when the work of the start has ended
)

// Config has what [Serve] needs. All fields are required.
type Config struct {
	Settings settings.Sources
	Stderr   io.Writer    // only to detect the journal; all output goes through Queue
	Queue    *stall.Queue // in front of Stderr; the caller must flush it after Serve
}

// Serve runs the registry until ctx ends, or the registry fails. It returns nil after a requested stop.
func Serve(ctx context.Context, cfg Config) error {
	if err := allowManyRanges(); err != nil {
		return err
	}
	supervisor, err := newSupervisor()
	if err != nil {
		return err
	}
	defer supervisor.close()
	if err := serveUnder(ctx, cfg, supervisor); err != nil {
		supervisor.fail(ctx, err)
		return err
	}
	return nil
}

func serveUnder(ctx context.Context, cfg Config, supervisor *supervisor) (err error) {
	paceHeap()
	hangup := make(chan os.Signal, 1)
	signal.Notify(hangup, syscall.SIGHUP)
	defer signal.Stop(hangup)
	p, err := newProcess(ctx, cfg, supervisor, hangup)
	if err != nil {
		return err
	}
	if p.conf.Values.Maintenance {
		return p.maintain(ctx)
	}
	if err := datadir.CheckOwner(p.conf.Values.Data); err != nil {
		return err
	}
	if err := p.conf.CheckStart(ctx); err != nil {
		return p.conf.WithPathAdvice(err)
	}
	limitHeap(ctx, p.log, memlimit.FromCgroup)
	traces := trace.Open(ctx, os.Getenv, appliance.Version(), p.log)
	defer func() { err = errors.Join(err, traces.Close()) }() //nolint:contextcheck // ctx has ended by then
	p.conf.Values.Traces = traces
	p.appliance, err = appliance.Open(ctx, p.conf.Values.Config, p.log)
	if errors.Is(err, context.Canceled) && ctx.Err() != nil {
		p.log.InfoContext(ctx, "stopped while starting")
		return nil // a requested stop must exit with 0, or supervisors count it as a failure
	}
	if err != nil {
		return p.conf.WithPathAdvice(err)
	}
	p.noteDisk(ctx)
	for _, x := range p.conf.OwnPathConflicts() { // some files are only opened when they are needed
		p.log.WarnContext(ctx, "configuration", "warning", x.Keys[0]+": "+x.Text)
	}
	if !toJournal(cfg.Stderr) {
		p.greeting = screen.New(p.conf.Values.Output.Lines)
		printFirstSteps(p.greeting, p.appliance, &p.conf.Values)
	}
	serving := []any{"addr", p.appliance.Addr().String(), "tls", p.appliance.TLS()}
	if fingerprint, err := tls.Fingerprint(p.appliance.CA()); err == nil { // fails without an own CA
		serving = append(serving, "ca", fingerprint) // the journal does not get the greeting
	}
	p.log.InfoContext(ctx, "serving", serving...)
	defer time.AfterFunc(startRush, returnProgramPages).Stop()
	defer time.AfterFunc(startTail, returnProgramPages).Stop()
	if err = p.runAppliance(ctx); err == nil {
		p.log.InfoContext(ctx, "stopped") // after a crash, the log lacks this line
	}
	return err
}

// maintain stands in for the registry until ctx ends.
func (p *process) maintain(ctx context.Context) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	go p.runWatchdog(ctx) // ends with ctx
	p.supervisor.ready("in maintenance: nothing is served until the setting maintenance is removed")
	return server.Maintenance(ctx, p.conf.Values.Config, p.log)
}

// noteDisk records the disk of the data directory, so that a later start misses it.
func (p *process) noteDisk(ctx context.Context) {
	level := slog.LevelDebug // a container may have no home directory
	if datadir.InService() {
		level = slog.LevelWarn
	}
	if err := (datadir.Mounts{Notes: settings.MountNotes()}).Note(p.conf.Values.Data); err != nil {
		p.log.Log(ctx, level, "cannot note the disk of the data directory; list it in /etc/fstab", "err", err)
	}
}

// newProcess reads the configuration, and sets up the logger.
func newProcess(ctx context.Context, cfg Config, supervisor *supervisor, hangup <-chan os.Signal) (*process, error) {
	conf, err := settings.Load(cfg.Settings)
	if err != nil {
		return nil, conf.WithPathAdvice(err)
	}
	p := &process{supervisor: supervisor, hangup: hangup, conf: conf}
	p.level.machine.Set(conf.Level())
	logTo := func(lane *stall.Lane) *slog.Logger {
		return newCopiedLogger(queuedWriter{lane, cfg.Stderr}, &p.recent, conf.Values.LogFormat, &p.level)
	}
	lines := cfg.Queue.NewLane()
	records := cfg.Queue.NewLane()
	p.log = logTo(lines)
	conf.Values.Output = config.Output{Lines: lines, Records: records, Audit: logTo(records)}
	appliance.LogKubernetes(p.log)
	conf.LogWarnings(ctx, p.log)
	p.sources = cfg.Settings
	p.sources.File = conf.File // if the file disappears, a reload must fail and not return to the defaults
	conf.Values.Reread = p.reload
	conf.Values.Verbosity = p.level.asked.Store
	conf.Values.Process = p.describe
	conf.Values.Problems = p.pending.get
	conf.Values.Waiting = supervisor.status
	conf.Values.Repairing = supervisor.repairing
	conf.Values.LargeJobs = (&readAheadSwitch{limit: memlimit.FromCgroup, advise: adviseOnProgram}).beginJob
	p.inForce.Store(conf)
	return p, nil
}
