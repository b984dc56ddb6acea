package tls

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/caddyserver/certmagic"
	"github.com/mholt/acmez/v3/acme"
	"go.uber.org/zap"

	"skerry.dev/skerry/appliance/fips"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/tls/certfile"
)

// A KeyType is the algorithm and the size of the keys for an ACME server.
type KeyType string

// The types of keys. With RSA, a new account gets an RSA key too, because FreeIPA accepts no other.
const (
	KeyECDSA    = KeyType(certmagic.P256)
	KeyECDSA384 = KeyType(certmagic.P384)
	KeyRSA2048  = KeyType(certmagic.RSA2048)
	KeyRSA4096  = KeyType(certmagic.RSA4096)
)

const accountBits = 2048 // of an RSA key

// acmeCredentials are the content of the files for an ACME server. The caller must not show them.
type acmeCredentials struct {
	roots  string // PEM
	eabKey string // base64url without padding
}

// credentials reads the files.
func (c ACME) credentials() (read acmeCredentials, err error) {
	if c.CAFile != "" {
		roots, err := certfile.ReadAuthorities(c.CAFile)
		if err != nil {
			return read, fmt.Errorf("read CA of the ACME directory: %w", err)
		}
		read.roots = string(roots)
	}
	if c.EABKeyFile == "" {
		return read, nil
	}
	text, err := plain.ReadFile(c.EABKeyFile)
	if err != nil {
		return read, fmt.Errorf("read key of the external account: %w", err)
	}
	// Authorities hand out the key in both alphabets of base64, with and without padding.
	read.eabKey = strings.NewReplacer("+", "-", "/", "_", "=", "").Replace(plain.Secret(text))
	key, err := base64.RawURLEncoding.DecodeString(read.eabKey)
	if err != nil || len(key) == 0 {
		return read, fmt.Errorf("%s must have only the HMAC key of the external account, in base64", c.EABKeyFile)
	}
	if err := fips.CheckHMACKey("an ACME external account key", len(key)); err != nil {
		return read, fmt.Errorf("%s has %w", c.EABKeyFile, err)
	}
	return read, nil
}

// An acmeClient wraps certmagic without its process-wide defaults. It requests a certificate only when it is called,
// once, and waits for the answer; renew.go decides when. The cache of certmagic stays empty, so that its own
// maintenance has nothing to do.
type acmeClient struct {
	cache  *certmagic.Cache
	config *certmagic.Config
	issuer *certmagic.ACMEIssuer
	with   acmeCredentials
	log    *slog.Logger
	now    func() time.Time

	// unanswered is set if a request has failed without a verdict of the server. certmagic's transport is private and
	// sends no HTTP/2 pings, so only a new client gets rid of a dead connection.
	unanswered atomic.Bool
}

// issuer returns the settings for certmagic. Challenges are answered at the address listener, on which another
// listener is already active.
func (c ACME) issuer(listener string, with acmeCredentials) (certmagic.ACMEIssuer, error) {
	template := certmagic.ACMEIssuer{
		CA: c.Directory, Email: c.Email, Agreed: true, Profile: c.Profile,
		DisableHTTPChallenge: c.HTTP == "", DisableTLSALPNChallenge: c.HTTP != "",
	}
	if listener != "" {
		host, port, err := net.SplitHostPort(listener)
		if err != nil {
			return template, fmt.Errorf("address of ACME challenges: %w", err)
		}
		n, err := strconv.Atoi(port)
		if err != nil {
			return template, fmt.Errorf("address of ACME challenges %s: the port must be a number", listener)
		}
		template.ListenHost = host
		template.AltHTTPPort = n
		template.AltTLSALPNPort = n
	}
	if c.DNS != nil {
		template.DNS01Solver = &dnsSolver{DNS: c.DNS}
	}
	if c.EABID != "" {
		template.ExternalAccount = &acme.EAB{KeyID: c.EABID, MACKey: with.eabKey}
	}
	if c.KeyType == KeyRSA2048 || c.KeyType == KeyRSA4096 {
		template.NewAccountFunc = withRSAKey
	}
	if with.roots == "" {
		return template, nil
	}
	template.TrustedRoots = certfile.Pool()
	return template, trust(template.TrustedRoots, []byte(with.roots))
}

// withRSAKey replaces the key of an account that is not registered yet.
func withRSAKey(_ context.Context, _ *certmagic.ACMEIssuer, a acme.Account) (_ acme.Account, err error) {
	a.PrivateKey, err = rsa.GenerateKey(rand.Reader, accountBits)
	return a, err
}

// newACMEClient returns a client that answers challenges at the address listener.
func newACMEClient(a *acmeSource, listener string, with acmeCredentials) (*acmeClient, error) {
	template, err := a.cfg.issuer(listener, with)
	if err != nil {
		return nil, err
	}
	log := zap.New(&certmagicLog{log: a.log})
	template.Logger = log
	g := &acmeClient{with: with, now: a.now, log: a.log}
	g.cache = certmagic.NewCache(certmagic.CacheOptions{
		Logger:           log,
		GetConfigForCert: func(certmagic.Certificate) (*certmagic.Config, error) { return g.config, nil },
	})
	g.config = certmagic.New(g.cache, certmagic.Config{
		Storage: acmeStorage{a.cfg.Storage}, Logger: log,
		KeySource:           certmagic.StandardKeyGenerator{KeyType: certmagic.KeyType(a.cfg.KeyType)},
		DisableARI:          true, // only its maintenance would use it
		DisableStorageCheck: true, // the check would write 10 KiB of random data into the replicated log
	})
	g.issuer = certmagic.NewACMEIssuer(g.config, template)
	g.config.Issuers = []certmagic.Issuer{noPromptIssuer{g.issuer}}
	return g, nil
}

func (g *acmeClient) stop() { g.cache.Stop() }

// noPromptIssuer is an issuer that never asks for an email address on the terminal.
type noPromptIssuer struct{ *certmagic.ACMEIssuer }

// PreCheck implements certmagic.PreChecker.
func (i noPromptIssuer) PreCheck(ctx context.Context, names []string, _ bool) error {
	return i.ACMEIssuer.PreCheck(ctx, names, false)
}

// obtain returns a fresh certificate, either from the storage or newly issued.
func (g *acmeClient) obtain(ctx context.Context, name string) (*chain, error) {
	stored, err := g.load(ctx, name)
	if err == nil && !renewable(stored.cert.Leaf, g.now()) {
		return stored, nil // another node has renewed it
	}
	if err := g.selectAccount(ctx); err != nil {
		return nil, fmt.Errorf("select ACME account: %w", err)
	}
	switch {
	case err == nil:
		// certmagic goes by the clock of this machine, which may be behind the time of the cluster.
		err = g.config.RenewCertSync(ctx, name, !renewable(stored.cert.Leaf, time.Now()))
	case errors.Is(err, fs.ErrNotExist):
		err = g.config.ObtainCertSync(ctx, name)
	case errors.Is(err, errDamaged):
		if err = g.forget(ctx, name); err == nil {
			err = g.config.ObtainCertSync(ctx, name)
		}
	}
	if err != nil {
		return nil, err
	}
	return g.load(ctx, name)
}

// errDamaged is returned if the storage has a certificate that does not match its key, or one that cannot be parsed.
var errDamaged = errors.New("damaged")

// load reads a certificate from the storage.
func (g *acmeClient) load(ctx context.Context, name string) (*chain, error) {
	key := g.issuer.IssuerKey()
	cert, err := g.config.Storage.Load(ctx, certmagic.StorageKeys.SiteCert(key, name))
	if err != nil {
		return nil, err
	}
	private, err := g.config.Storage.Load(ctx, certmagic.StorageKeys.SitePrivateKey(key, name))
	if err != nil {
		return nil, err
	}
	p, err := certfile.ParsePair(
		certfile.File{Name: "the certificate", Content: cert}, certfile.File{Name: "its key", Content: private}, g.now())
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errDamaged, err)
	}
	return newChain(p), nil
}

func (g *acmeClient) forget(ctx context.Context, name string) error {
	return g.config.Storage.Delete(ctx, certmagic.StorageKeys.CertsSitePrefix(g.issuer.IssuerKey(), name))
}
