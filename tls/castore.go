package tls

import (
	"crypto/ecdsa"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"skerry.dev/skerry/appliance/build"
)

// Names of the files of an authority.
const (
	caKeyFile      = "ca.key"
	caCertFile     = "ca.crt"
	caPreviousFile = "ca.previous" // the certificate before the last renewal
)

const (
	// A clock that is more than farAhead after the date of the build is more likely wrong than right. If the authority
	// has expired by such a clock, the renewal waits for farAheadWait after the start, in case the clock is corrected.
	farAhead     = 5 * year
	farAheadWait = time.Hour
	// A renewal is undone only if it came at least so much too early. Small corrections of the clock change nothing.
	undoMargin = 30 * day
)

// A caStore holds the authority of a directory. The public certificates and those between nodes share one caStore, so
// that both always use the same authority.
type caStore struct {
	dir    string
	log    *slog.Logger
	opened time.Time // by the monotonic clock

	beside atomic.Pointer[[]byte] // see Peers.SetAuthority

	mu       sync.Mutex // guards the fields below; held during disk writes if the authority is new or renewed
	last     *authority // nil until it is read
	previous *authority // last before its renewal; nil if there was none
	interim  bool       // last is not meant for the directory
	// The directory lacks the key, or the certificates, because they could not be written yet.
	keyUnsaved, certUnsaved bool
	keyReplaced             bool // the directory still has the key of the authority before a rotation
}

// openCAStore does not read the authority yet.
func openCAStore(dir string, log *slog.Logger) (*caStore, error) {
	if dir == "" {
		return nil, errors.New("config: Dir is required")
	}
	return &caStore{dir: dir, log: log, opened: time.Now()}, nil
}

// authority returns the authority, and creates it if there is none. It does not renew the certificate. An authority
// that cannot be written stays in memory until save succeeds.
func (k *caStore) authority(now time.Time) (_ *authority, err error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	switch {
	case k.last != nil:
	case k.interim:
		k.last, err = newAuthority(now)
	default:
		if k.last, err = k.open(now); err == nil {
			_ = k.saveLocked() // the next call of save reports the error
		}
	}
	return k.last, err
}

// isInterim reports whether the authority exists in memory only.
func (k *caStore) isInterim() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.interim
}

// dropInterim drops an authority in memory. The next call of authority uses the one in the directory.
func (k *caStore) dropInterim() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.last, k.interim = nil, false
}

// putBack is the remedy for a corrupt file of the authority.
const putBack = "copy the file from another node or a backup"

// CheckAuthority returns the error that a start would give for the authority in dir. It writes nothing.
func CheckAuthority(dir string) error {
	k := caStore{dir: dir, log: slog.New(slog.DiscardHandler)}
	_, err := k.open(time.Now())
	return err
}

// open reads the authority, or creates it in memory. The caller must hold k.mu.
func (k *caStore) open(now time.Time) (*authority, error) {
	keyPath := filepath.Join(k.dir, caKeyFile)
	certPath := filepath.Join(k.dir, caCertFile)
	certPEM, err := os.ReadFile(certPath)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read authority: %w", err)
	}
	keyPEM, err := os.ReadFile(keyPath)
	switch missing := errors.Is(err, fs.ErrNotExist); {
	case missing && certPEM != nil:
		return nil, fmt.Errorf("read authority: %s is missing; "+
			"restore it, or remove %s too and install the new authority on all clients", keyPath, certPath)
	case missing:
		k.log.Info("certificate authority created", "file", certPath)
		k.keyUnsaved, k.certUnsaved = true, true
		return newAuthority(now)
	case err != nil:
		return nil, fmt.Errorf("read authority: %w", err)
	}
	key, err := parseKey(keyPEM)
	if err != nil {
		return nil, fmt.Errorf("read authority: %s is corrupt: %w; %s, or remove it and %s and install the new "+
			"authority on all clients", keyPath, err, putBack, caCertFile)
	}
	if own, err := parseAuthority(key, certsIn(keyPEM)); err == nil { // the key comes from a rotation
		if _, err := parseAuthority(key, certPEM); certPEM == nil || errors.Is(err, ErrAuthority) {
			k.certUnsaved = true
			return own, nil
		}
	}
	if certPEM == nil {
		k.log.Info("certificate authority created", "file", certPath)
		k.certUnsaved = true
		return selfSigned(key, plausible(now).Add(authorityLife))
	}
	if previous, err := os.ReadFile(filepath.Join(k.dir, caPreviousFile)); err == nil {
		k.previous, _ = parseAuthority(key, previous) // without it, a renewal is just not undone
	}
	a, err := parseAuthority(key, certPEM)
	if errors.Is(err, ErrAuthority) {
		return nil, fmt.Errorf("read authority: %s does not belong to the key %s; restore both from one backup",
			certPath, keyPath)
	}
	if err != nil {
		return nil, fmt.Errorf("read authority: %s is corrupt: %w; %s, or remove it to get a new certificate for "+
			"the same key", certPath, err, putBack)
	}
	return a, nil
}

// parseAuthority returns [ErrAuthority] if the certificate belongs to another key.
func parseAuthority(key *ecdsa.PrivateKey, certPEM []byte) (*authority, error) {
	cert, err := parseCert(certPEM)
	if err != nil {
		return nil, err
	}
	if !key.PublicKey.Equal(cert.PublicKey) {
		return nil, ErrAuthority
	}
	// Only the signature shows a flipped bit in the other fields. An operator's certificate may have another issuer.
	if strings.HasPrefix(cert.Subject.CommonName, caName) || strings.HasPrefix(cert.Issuer.CommonName, caName) {
		if err := cert.CheckSignatureFrom(cert); err != nil {
			return nil, err
		}
	}
	return &authority{key, cert, certPEM}, nil
}

// renew renews the certificate if that is needed, and undoes a renewal that a wrong clock has caused. It returns an
// error if the certificate seems expired but stays. The caller must have called authority, and must call save.
func (k *caStore) renew(r clockTime) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	old, previous := k.last, k.last
	expired := r.now.After(old.cert.NotAfter)
	switch {
	case old.expiresSoon(build.Date()): // whatever the clock shows
	case !r.sure:
		return nil
	case k.previous != nil && !k.previous.expiresSoon(r.now.Add(undoMargin)):
		k.last = k.previous
		k.previous = nil
		k.certUnsaved = true
		k.announce("certificate authority restored, because a wrong clock had renewed it")
		return nil
	case r.now.Before(old.cert.NotBefore):
		previous = nil
	case !old.expiresSoon(r.now):
		return nil
	case expired && r.now.Sub(build.Date()) > farAhead && time.Since(k.opened) < farAheadWait:
		return fmt.Errorf("the CA certificate expired on %s by the clock of this machine; correct the clock, or if it is "+
			"right, wait for the renewal one hour after the start", old.cert.NotAfter.UTC().Format(time.RFC3339))
	}
	now := plausible(r.now)
	if !r.sure {
		now = build.Date()
	}
	next, err := old.successor(now)
	if err != nil {
		return err
	}
	k.last = next
	k.previous = previous
	k.certUnsaved = true
	k.announce("certificate authority renewed; install the new certificate on all clients")
	return nil
}

// announce logs the fingerprint of a changed certificate, in the form in which the start logs it.
func (k *caStore) announce(event string) {
	//nolint:sloglint // the callers pass constants
	k.log.Warn(event, "ca", fingerprint(k.last.cert), "not_after", k.last.cert.NotAfter)
}

// save writes the files that the directory lacks.
func (k *caStore) save() error {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.saveLocked()
}

// saveLocked writes the key before the certificate. A crash between the two leaves only the key, and the next start
// creates the certificate from it. That is still the same authority, even for clients that have seen an earlier
// certificate.
func (k *caStore) saveLocked() error {
	if k.interim || !k.certUnsaved {
		return nil
	}
	if k.keyUnsaved {
		key, err := encodeKey(k.last.key)
		if err == nil {
			err = InstallAuthority(k.dir, k.last.pem, key) // never replaces a key that has appeared in the meantime
		}
		if err != nil {
			return fmt.Errorf("the new CA is in memory only, and a restart would replace it: %w", err)
		}
		k.keyUnsaved, k.certUnsaved = false, false
		return nil
	}
	if err := k.saveReplacedKeyLocked(); err != nil {
		return unsaved(err)
	}
	previous := filepath.Join(k.dir, caPreviousFile)
	if k.previous != nil {
		if err := writeFile(previous, k.previous.pem, 0o644); err != nil {
			return unsaved(err)
		}
	}
	if err := writeFile(filepath.Join(k.dir, caCertFile), k.last.pem, 0o644); err != nil {
		return unsaved(err)
	}
	if k.previous == nil {
		if err := os.Remove(previous); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return unsaved(err)
		}
	}
	k.certUnsaved = false
	return nil
}

// saveReplacedKeyLocked writes the key of a rotation together with its certificate. So one rename replaces the
// authority, and open can complete the step after a crash.
func (k *caStore) saveReplacedKeyLocked() error {
	if !k.keyReplaced {
		return nil
	}
	key, err := encodeKey(k.last.key)
	if err == nil {
		err = writeFile(filepath.Join(k.dir, caKeyFile), append(key, k.last.pem...), 0o600)
	}
	k.keyReplaced = err != nil
	return err
}
