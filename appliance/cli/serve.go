package cli

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/KimMachineGun/automemlimit/memlimit"
	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/server"
	"skerry.dev/skerry/appliance/trace"
	"skerry.dev/skerry/blobstore/stall"
	"skerry.dev/skerry/tls"
	"skerry.dev/skerry/tls/certfile"
)

// startTail is how long the work of the start continues after the registry begins to serve. Afterwards,
// returnProgramPages runs.
const startTail = time.Second

func serveCommand() *cli.Command {
	return &cli.Command{
		Name:      "serve",
		Usage:     "run the registry",
		ArgsUsage: " ",
		Description: "Runs the registry with its data in --data. The first start creates the account admin and\n" +
			"writes its password to DATA/admin-password. You can set each flag also in skerry.yaml\n" +
			"(--config) or as a variable. Flags override variables, and variables override the file. SIGHUP\n" +
			"makes the registry read the file again. SIGTERM stops the registry after running requests; a\n" +
			"second SIGTERM stops it at once. Without --storage, the Config object (skerry get\n" +
			"config.imageregistry) can set where blobs are stored. Example:\n" +
			"   skerry serve --data /srv/skerry --listen :5000 --name registry.example",
		Flags:  serveFlags(),
		Action: serve,
	}
}

func serve(c *cli.Context) error {
	supervisor, err := newSupervisor()
	if err != nil {
		return err
	}
	defer supervisor.close()
	queue := stall.NewQueue(raw(c.App.ErrWriter)) // a blocked output must not block the registry
	c.App.Metadata[metaQueue] = queue
	if err := serveUnder(c, supervisor, queue); err != nil {
		supervisor.fail(c.Context, err)
		return err
	}
	return nil
}

func serveUnder(c *cli.Context, supervisor *supervisor, queue *stall.Queue) (err error) {
	paceHeap()
	hangup := make(chan os.Signal, 1)
	signal.Notify(hangup, syscall.SIGHUP)
	defer signal.Stop(hangup)
	p, err := newProcess(c, supervisor, hangup, queue)
	if err != nil {
		return err
	}
	if p.conf.values.Maintenance {
		return p.maintain(c.Context)
	}
	if err := datadir.CheckOwner(p.conf.values.Data); err != nil {
		return err
	}
	if err := p.conf.checkStart(c.Context); err != nil {
		return p.conf.withPathAdvice(err)
	}
	limitHeap(c.Context, p.log, memlimit.FromCgroup)
	traces := trace.Open(c.Context, os.Getenv, appliance.Version(), p.log)
	defer func() { err = errors.Join(err, traces.Close()) }()
	p.conf.values.Traces = traces
	p.appliance, err = appliance.Open(c.Context, p.conf.values.Config, p.log)
	if errors.Is(err, context.Canceled) && c.Err() != nil {
		p.log.InfoContext(c.Context, "stopped while starting")
		return nil // a requested stop must exit with 0, or supervisors count it as a failure
	}
	if err != nil {
		return p.conf.withPathAdvice(err)
	}
	p.noteDisk(c.Context)
	for _, x := range p.conf.ownPathConflicts() { // some files are only opened when they are needed
		p.log.WarnContext(c.Context, "configuration", "warning", x.Keys[0]+": "+x.Text)
	}
	if !toJournal(raw(c.App.ErrWriter)) {
		greet(screen{p.conf.values.Output.Lines}, p.appliance, p.conf.values.Data, p.conf.values.TLSCert)
	}
	serving := []any{"addr", p.appliance.Addr().String(), "tls", p.appliance.TLS()}
	if fingerprint, err := tls.Fingerprint(p.appliance.CA()); err == nil { // fails without an own CA
		serving = append(serving, "ca", fingerprint) // the journal does not get the greeting
	}
	p.log.InfoContext(c.Context, "serving", serving...)
	started := time.AfterFunc(startTail, returnProgramPages)
	defer started.Stop()
	if err = p.live(c.Context); err == nil {
		p.log.InfoContext(c.Context, "stopped") // after a crash, the log lacks this line
	}
	return err
}

// maintain stands in for the registry until ctx ends.
func (p *process) maintain(ctx context.Context) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	go p.feed(ctx) // ends with ctx
	p.supervisor.ready("in maintenance: nothing is served until the setting maintenance is removed")
	return server.Maintenance(ctx, p.conf.values.Config, p.log)
}

// noteDisk records the disk of the data directory, so that a later start misses it.
func (p *process) noteDisk(ctx context.Context) {
	level := slog.LevelDebug // a container may have no home directory
	if datadir.InService() {
		level = slog.LevelWarn
	}
	if err := (datadir.Mounts{Notes: mountNotes()}).Note(p.conf.values.Data); err != nil {
		p.log.Log(ctx, level, "cannot note the disk of the data directory; list it in /etc/fstab", "err", err)
	}
}

// mountNotes returns the directory that records on which disks this user has registries. It returns "" if the user has
// no home directory.
func mountNotes() string {
	state := os.Getenv("XDG_STATE_HOME")
	if home := os.Getenv("HOME"); state == "" && home != "" {
		state = filepath.Join(home, ".local", "state")
	}
	if state == "" {
		return ""
	}
	return filepath.Join(state, "skerry", "mounts")
}

// newProcess reads the configuration, and sets up the logger.
func newProcess(c *cli.Context, supervisor *supervisor, hangup <-chan os.Signal, queue *stall.Queue) (*process, error) {
	conf, err := load(c)
	if err != nil {
		return nil, conf.withPathAdvice(err)
	}
	p := &process{supervisor: supervisor, hangup: hangup, conf: conf}
	p.level.machine.Set(conf.level())
	logTo := func(lane *stall.Lane) *slog.Logger {
		return newCopiedLogger(queued{lane, raw(c.App.ErrWriter)}, &p.recent, conf.values.LogFormat, &p.level)
	}
	lines, records := queue.NewLane(), queue.NewLane()
	p.log = logTo(lines)
	conf.values.Output = config.Output{Lines: lines, Records: records, Audit: logTo(records)}
	appliance.LogKubernetes(p.log)
	conf.logWarnings(c.Context, p.log)
	p.load = func() (*configuration, error) { return load(c) }
	if conf.file != "" { // if the file disappears, a reload must fail and not return to the defaults
		p.load = func() (*configuration, error) { return loadFile(c, conf.file, true, given(c)) }
	}
	conf.values.Reread, conf.values.Verbosity = p.reload, p.level.asked.Store
	conf.values.Process = p.describe
	conf.values.Waiting, conf.values.Repairing = supervisor.status, supervisor.repairing
	p.inForce.Store(conf)
	return p, nil
}

// greet prints the first commands to try, for a user who has just started the registry. certificate is the file of
// tls-cert, or "".
func greet(w io.Writer, a *appliance.Appliance, data, certificate string) {
	host, data := clientHost(a.Addr()), absolute(data)
	scheme, trust := "https", ""
	public, proxied := a.PublicURL()
	switch {
	case proxied:
		scheme, host = public.Scheme, public.Host
	case !a.TLS():
		scheme, trust = "http", " --tls-verify=false"
	case a.CA() != nil:
		trust = " --cert-dir " + plain.Command(filepath.Join(data, "trust"))
	default:
		host = certifiedHost(host, certificate)
	}
	password := filepath.Join(data, "admin-password")
	if _, err := os.Stat(password); err != nil { // a node that joined a cluster has no password file
		password = "PASSWORD-FILE"
	}
	_, _ = fmt.Fprintf(w, `Skerry %s serves %s://%s

  log in   podman login%s -u admin --password-stdin %s < %s
  push     podman push%s IMAGE %s/NAMESPACE/NAME:TAG
  pull     podman pull%s %s/NAMESPACE/NAME:TAG
  look     skerry status --data %s
%s
`, appliance.Version(), scheme, host, trust, host, plain.Command(password),
		trust, host, trust, host, plain.Command(data), trustLine(a, clientHost(a.Addr())))
}

// trustLine returns the line of the greeting that makes other machines trust the registry's CA.
func trustLine(a *appliance.Appliance, host string) string {
	fingerprint, err := tls.Fingerprint(a.CA())
	if err != nil { // the registry has no CA of its own
		return ""
	}
	return fmt.Sprintf("  trust    skerry trust --server https://%s --fingerprint %s\n", host, fingerprint)
}

// clientHost returns the HOST:PORT with which a client on this machine reaches addr. It uses localhost only for
// 127.0.0.1, ::1 and the unspecified address, because localhost does not resolve to addresses such as 127.0.0.2.
func clientHost(addr net.Addr) string {
	tcp, ok := addr.(*net.TCPAddr)
	if !ok || tcp.IP.IsUnspecified() || tcp.IP.Equal(net.IPv4(127, 0, 0, 1)) || tcp.IP.Equal(net.IPv6loopback) {
		_, port, _ := net.SplitHostPort(addr.String())
		return net.JoinHostPort("localhost", port)
	}
	return addr.String()
}

// certifiedHost returns host, which is HOST:PORT, if the certificate in file is valid for it. Otherwise it returns the
// first name in the certificate with the same port, because clients refuse all other names.
func certifiedHost(host, file string) string {
	read, _ := certfile.Read(file) // an unreadable file has no certificates
	certs, _ := read.Authorities()
	leaf := slices.IndexFunc(certs, func(c *x509.Certificate) bool { return len(c.DNSNames)+len(c.IPAddresses) > 0 })
	if leaf < 0 {
		return host
	}
	cert := certs[leaf]
	name, port, _ := net.SplitHostPort(host)
	if cert.VerifyHostname(name) == nil {
		return host
	}
	for _, name := range cert.DNSNames {
		if !strings.Contains(name, "*") {
			return net.JoinHostPort(name, port)
		}
	}
	if len(cert.IPAddresses) > 0 {
		return net.JoinHostPort(cert.IPAddresses[0].String(), port)
	}
	return host
}
