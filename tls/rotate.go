package tls

import (
	"fmt"
	"slices"
	"time"
)

// An Authority is the certificate and the key of a CA, both in PEM. Its JSON is stored in the metadata.
type Authority struct {
	Cert []byte `json:"cert"`
	Key  []byte `json:"key"`
}

// NewAuthority returns a CA with a new key.
func NewAuthority(now time.Time) (Authority, error) {
	a, err := newAuthority(now)
	if err != nil {
		return Authority{}, err
	}
	key, err := encodeKey(a.key)
	return Authority{a.pem, key}, err
}

// SetAuthority puts a CA in the place of the one in PeersConfig.Dir, unless that one has the same key. If current is
// the zero value, the CA stays. Clients get the certificates in beside after that of the CA; see [Public.CA].
//
// When SetAuthority returns, new connections get certificates of the CA. Files that cannot be written stay in memory,
// and [Public.Status] reports them. The caller must first make the other nodes independent of the CA, with
// [Peers.SetNodeKeys].
func (p *Peers) SetAuthority(current Authority, beside []byte) error {
	if current.Key != nil {
		key, err := parseKey(current.Key)
		if err != nil {
			return fmt.Errorf("replace authority: %w", err)
		}
		next, err := parseAuthority(key, current.Cert)
		if err != nil {
			return fmt.Errorf("replace authority: %w", err)
		}
		p.keeper.replace(next)
	}
	p.keeper.beside.Store(&beside)
	if err := p.issue(); err != nil {
		return err
	}
	if public := p.public.Load(); public != nil && public.localCA != nil {
		public.statusLog.start(partSelf, public.localCA.refresh())
	}
	return nil
}

// replace makes next the authority, unless the present one has the same key and may have been renewed since. The
// caller must have called authority.
func (k *caStore) replace(next *authority) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.last.key.Equal(next.key) {
		return
	}
	k.log.Warn("certificate authority replaced by that of the last key rotation",
		"ca", fingerprint(next.cert), "former_ca", fingerprint(k.last.cert))
	k.last, k.previous = next, nil
	k.keyUnsaved, k.keyReplaced, k.certUnsaved = false, true, true
	_ = k.saveLocked() // the next call of save reports the error
}

// bundle returns the certificates that clients must trust while a is the authority.
func (k *caStore) bundle(a *authority) []byte {
	if beside := k.beside.Load(); beside != nil && len(*beside) > 0 {
		return slices.Concat(a.pem, []byte("\n"), *beside) // an operator's file may lack the last line end
	}
	return slices.Clone(a.pem)
}
