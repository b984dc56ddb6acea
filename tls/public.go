package tls

import (
	"cmp"
	"context"
	cryptotls "crypto/tls"
	"errors"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"skerry.dev/skerry/appliance/wait"
)

// checkEvery is the interval of the checks in Run. It is short because clocks jump and files change, and a check is
// cheap.
const checkEvery = time.Minute

// Config configures [OpenPublic]. Log is required. If neither Files nor ACME is set, the certificate comes from an
// authority of this registry.
type Config struct {
	// Dir has the files of the own authority. It is created with mode 0700 if it does not exist. It is required unless
	// Files or Peers is set, and ignored then.
	Dir string

	// Peers, if not nil, provides the own authority. Other nodes are then accepted at the addresses given to Wrap.
	Peers *Peers

	// Names are the host names and IP addresses that clients use. The certificate of the own authority has them, and
	// Files must have them.
	Names []string

	// Local returns further names for the certificate of the own authority, which may change while the server runs. If
	// it is nil and Names is empty, [LocalNames] is used.
	Local func() []string

	// Validity is the time from the start to the end of a certificate of the own authority. It must be between
	// [ValidityMin] and [ValidityMax]; 0 means ValidityMax. It does not apply while the clock is in doubt.
	Validity time.Duration

	// Publish, if not nil, gets the certificate of the own authority in PEM, at the start and at each check. If it
	// returns an error, the status shows it.
	Publish func(caPEM []byte) error

	// Files, if not nil, are used instead of the own authority.
	Files *Files

	// ACME, if not nil, provides certificates for some names. Until one is issued, clients get the certificate of this
	// server.
	ACME *ACME

	// ClientCA, if not empty, is a PEM file with the authorities of client certificates. A client with a certificate of
	// another authority is refused. A client without a certificate is served. The file is read again like Files.
	ClientCA string

	// Service, if not nil, returns the name by which the API server of a Kubernetes cluster connects, or "". For this name
	// there is a certificate of the authority of Peers, whatever the other certificates are. TLS does not verify
	// the certificate of the client, so the caller must do it.
	Service func() string

	// Log receives a line when a certificate is issued, when an error occurs, and when it is resolved.
	Log *slog.Logger

	// Now is the clock; nil means time.Now.
	Now func() time.Time

	// Doubt, if not nil, returns an error while Now may be wrong. The files of the own authority stay as they are then.
	Doubt func() error

	// Behind, if not nil, reports whether the true time may be any time after Now.
	Behind func() bool

	// Latest returns the time at which the certificates of clients must be valid. It must not go back with the clock.
	// If nil, Now is used.
	Latest func() time.Time
}

// Public has the certificates for clients of this server. All methods are safe for concurrent use.
type Public struct {
	log       *slog.Logger
	clock     clock
	opened    time.Time // by the monotonic clock
	statusLog *statusLog
	caStore   *caStore     // nil if there is no own authority, not even for other nodes
	localCA   *localCA     // nil if files is set
	files     *fileKeyPair // nil if not configured
	acme      *acmeSource  // nil if not configured
	clients   *clientCAs   // nil if client certificates are not requested
	service   *serviceCert // nil if not configured
	peers     *Peers       // nil if other nodes are not accepted
	config    *cryptotls.Config
	limits    atomic.Pointer[profileSettings] // nil until SetProfile is called

	offering sync.Mutex                // one change of hosts at a time
	hosts    atomic.Pointer[hostCerts] // nil if there are none
}

// OpenPublic opens the certificates that cfg names. If certificates of the own authority are missing or due, it issues
// them. It returns an error that names the file if a file of the authority is damaged or lost. The same holds for
// Files and ClientCA. A certificate in Files that clients refuse is not an error, and neither is a file that cannot be
// written. The log and [Public.Status] name both.
func OpenPublic(cfg Config) (_ *Public, err error) {
	if cfg.Log == nil {
		return nil, errors.New("config: Log is required")
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.Latest == nil {
		cfg.Latest = cfg.Now
	}
	cfg.Validity = cmp.Or(cfg.Validity, ValidityMax).Truncate(time.Second) // as in a certificate
	p := &Public{
		log: cfg.Log, clock: clock{cfg.Now, cfg.Doubt, cfg.Behind}, opened: time.Now(), statusLog: newStatusLog(cfg.Log),
		peers: cfg.Peers,
	}
	if err := p.openOwn(cfg); err != nil {
		return nil, err
	}
	if err := p.openFiles(cfg); err != nil {
		return nil, err
	}
	if cfg.ACME != nil {
		if p.acme, err = openACME(*cfg.ACME, cfg.Log, cfg.Now, p.statusLog); err != nil {
			return nil, err
		}
	}
	p.config = &cryptotls.Config{
		MinVersion:     cryptotls.VersionTLS12,
		NextProtos:     []string{"http/1.1", "h2"}, // a blob costs much less CPU over HTTP/1.1 (ADR 68)
		GetCertificate: p.certificate,
		Time:           cfg.Latest,
	}
	if p.acme != nil && cfg.ACME.HTTP == "" && cfg.ACME.DNS == nil {
		p.config.NextProtos = append(p.config.NextProtos, challengeProto)
	}
	if cfg.ClientCA != "" {
		if p.clients, err = openClientCAs(cfg.ClientCA, p.config); err != nil {
			return nil, err
		}
	}
	p.openService(cfg)
	p.openProfile()
	if cfg.Peers != nil {
		cfg.Peers.public.Store(p)
	}
	return p, nil
}

// openOwn opens the own authority if there is one, and its leaf unless Files take its place.
func (p *Public) openOwn(cfg Config) (err error) {
	switch {
	case cfg.Peers != nil:
		p.caStore = cfg.Peers.keeper
	case cfg.Files != nil:
		return nil
	default:
		if p.caStore, err = openCAStore(cfg.Dir, cfg.Log); err != nil {
			return err
		}
	}
	if _, err := p.caStore.authority(cfg.Now()); err != nil {
		return err
	}
	p.statusLog.start(partAuthority, p.refreshAuthority())
	if cfg.Files != nil {
		return nil
	}
	if p.localCA, err = openLocalCA(cfg, p.caStore, p.clock); err != nil {
		return err
	}
	p.statusLog.start(partSelf, p.localCA.refresh())
	return nil
}

func (p *Public) refreshAuthority() error {
	return cmp.Or(p.caStore.renew(p.clock.read()), p.caStore.save())
}

// openFiles reads Files, if they are set.
func (p *Public) openFiles(cfg Config) error {
	if cfg.Files == nil {
		return nil
	}
	var names []string
	for _, name := range cfg.Names {
		valid, _ := normalize([]string{name}) // no certificate can have the other ones
		names = append(names, valid...)
	}
	p.files = &fileKeyPair{files: *cfg.Files, now: cfg.Now, names: func() []string {
		return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return p.hosts.Load().pick(name) != nil })
	}}
	err := p.files.refresh()
	if p.files.Load() == nil {
		return err
	}
	p.statusLog.start(partFiles, err)
	return nil
}

// Run renews certificates and reads files again until ctx ends. If a renewal fails, the old certificate stays in use,
// and Run tries again. Run returns nil.
func (p *Public) Run(ctx context.Context) error {
	if p.acme != nil {
		done := make(chan struct{})
		go func() { // ends with ctx; a request to an ACME server may take minutes
			defer close(done)
			p.acme.run(ctx)
		}()
		defer func() { <-done }()
	}
	wait.Every(ctx, checkEvery, func() { p.refreshParts(ctx) })
	return nil
}

// refreshParts refreshes all parts once and logs the changes.
func (p *Public) refreshParts(ctx context.Context) {
	for _, of := range p.parts() {
		p.statusLog.note(ctx, of.name, of.refresh())
	}
	p.offering.Lock()
	defer p.offering.Unlock()
	p.offerHostsLocked(ctx, p.hosts.Load())
}

// A certSource is a source of certificates that has to be refreshed.
type certSource struct {
	name    string
	refresh func() error
}

func (p *Public) parts() (all []certSource) {
	if p.caStore != nil {
		all = append(all, certSource{partAuthority, p.refreshAuthority})
	}
	if p.localCA != nil {
		all = append(all, certSource{partSelf, p.localCA.refresh})
	}
	if p.files != nil {
		all = append(all, certSource{partFiles, p.files.refresh})
	}
	if p.clients != nil {
		all = append(all, certSource{partClients, p.clients.refresh})
	}
	return all
}

// Reload reads all files again at once, and makes Run retry failed requests to an ACME server. It returns the errors
// of the files that cannot be used. Their old content stays in use.
func (p *Public) Reload() error {
	var errs []error
	for _, of := range p.parts() {
		err := of.refresh()
		p.statusLog.set(of.name, err)
		errs = append(errs, err)
	}
	if p.acme != nil {
		p.acme.retryNow()
	}
	return errors.Join(errs...)
}

// CA returns the PEM certificate of the own authority, which clients must trust. During a rotation, the certificate of
// the other authority follows. CA returns nil if there is no own authority. The caller may change the slice.
func (p *Public) CA() []byte {
	if p.localCA == nil {
		return nil
	}
	return append([]byte(nil), p.localCA.issued.Load().bundle...)
}

// Listen returns a TLS listener at an address, which has the form that net.Listen takes.
func (p *Public) Listen(network, address string) (net.Listener, error) {
	l, err := net.Listen(network, address)
	if err != nil {
		return nil, err // the error has the operation and the address already
	}
	return p.Wrap(l), nil
}

// Wrap returns a TLS listener that accepts connections from l. It supports TLS 1.2 and later, and offers h2 and
// http/1.1. The connections are of type *cryptotls.Conn, because net/http needs that for h2. They have the client's
// certificate if it sent one. Each handshake uses the current certificates and the current [Profile]. With ACME, Wrap
// must be called before Run.
//
// With Config.Peers, other nodes are accepted at the same address. l may be a listener that [Peers.Wrap] returned.
// Closing the returned listener then refuses only clients. [Peers.Close] refuses nodes and closes l.
func (p *Public) Wrap(l net.Listener) net.Listener {
	if p.acme != nil {
		at := l.Addr().String()
		p.acme.public.Store(&at)
	}
	if d, ok := l.(*muxListener); ok && d.peers == p.peers {
		d.setPublicConfig(p.config)
		return d
	}
	if p.peers != nil {
		return p.peers.open(l, p.config)
	}
	return cryptotls.NewListener(l, p.config)
}

// certificate chooses the certificate for a client by the name that it asks for. The order is: hosts, ACME, then the
// certificate of this server. The own authority never stands in for a host, because the clock may be wrong.
func (p *Public) certificate(hello *cryptotls.ClientHelloInfo) (*cryptotls.Certificate, error) {
	if p.acme != nil && isChallenge(hello) {
		return p.acme.answer(hello)
	}
	name := strings.ToLower(strings.TrimSuffix(hello.ServerName, "."))
	var own *chain
	if p.acme != nil {
		own = p.acme.pick(name, hello.Conn)
	}
	if own == nil && p.files != nil {
		own = p.files.Load()
	}
	host := p.hosts.Load().pick(name)
	switch {
	case host != nil && (own == nil || !own.replaces(host, name, p.clock.now())):
		return host.cert, nil
	case own != nil:
		return own.cert, nil
	}
	return p.localCA.currentLeaf(hello.Conn), nil
}
