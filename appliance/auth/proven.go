package auth

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
)

// A provenAddress records that an address has sent the right password of an account. These records are saved, so that
// after a restart the limits do not delay clients that have logged in before. A record does not authenticate a client;
// the password is still compared.
//
// 56 bits are a keyed hash of the account's stored hash and the address. 8 bits are a keyed hash of the stored hash and
// the password. So a thief of the data directory learns 8 bits about a password, and must still compute bcrypt for each
// remaining candidate. A new password has a new stored hash, so the old records no longer match.
type provenAddress uint64

const (
	provenMax   = 16384 // records in memory; at least half of them last
	markBytes   = 8
	anyAddress  = "" // the address in the record for a password that was right from any address
	bitsOfProof = 8
)

func (a *Authority) markOf(hash, address, password string) provenAddress {
	where := a.signing.sum("address", hash, address)
	what := a.signing.sum("password", hash, password)
	return provenAddress(where<<bitsOfProof | what&(1<<bitsOfProof-1))
}

// sum returns 64 bits of a hash that only holders of the key can compute.
func (k hashKey) sum(parts ...string) uint64 {
	mac := hmac.New(sha256.New, k.key)
	for _, p := range parts {
		_ = binary.Write(mac, binary.BigEndian, uint32(len(p))) //nolint:gosec // a header is shorter
		mac.Write([]byte(p))
	}
	return binary.BigEndian.Uint64(mac.Sum(nil))
}

// secretOf returns the stored hash of the account that c names. It returns "" if c is not a password, or if the account
// is unknown or belongs to a directory.
func (a *Authority) secretOf(c parsedCredentials) string {
	p, err := a.currentPolicy()
	if err != nil || c.method != MethodPassword {
		return ""
	}
	account, _ := p.accounts.get(c.name)
	if isMember(account) {
		return ""
	}
	return account.Secret
}

// provenAt reports whether address has sent the right password c before. For one in 256 wrong passwords, it returns
// true as well.
func (a *Authority) provenAt(c parsedCredentials, address string) bool {
	if c.directory {
		a.mu.RLock()
		defer a.mu.RUnlock()
		_, ok := a.sent.get(a.sentBy(c, address))
		return ok
	}
	hash := a.secretOf(c)
	if hash == "" {
		return false
	}
	m := a.markOf(hash, address, c.secret)
	a.mu.RLock()
	defer a.mu.RUnlock()
	_, ok := a.proven.get(m)
	return ok
}

// prove records that the password c is right, for its address and for anyAddress.
func (a *Authority) prove(c parsedCredentials) {
	if c.directory {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.sent.put(a.sentBy(c, c.count.address), struct{}{})
		a.sent.put(a.sentBy(c, anyAddress), struct{}{})
		return
	}
	hash := a.secretOf(c)
	if hash == "" {
		return
	}
	here := a.markOf(hash, c.count.address, c.secret)
	anywhere := a.markOf(hash, anyAddress, c.secret)
	a.mu.Lock()
	defer a.mu.Unlock()
	_, known := a.proven.get(here)
	a.proven.put(here, struct{}{})
	a.proven.put(anywhere, struct{}{})
	if known {
		return
	}
	select {
	case a.proofs <- struct{}{}:
	default: // a signal is pending already
	}
}

// NewProofs returns a channel that receives a value when the result of [Authority.Proofs] has a new record.
func (a *Authority) NewProofs() <-chan struct{} { return a.proofs }

// Proofs returns the records that record which passwords were right from which addresses. The caller should save them
// for [Config.Proofs] of the next process. They contain no name, address or password.
func (a *Authority) Proofs() (b []byte) {
	a.mu.RLock()
	defer a.mu.RUnlock()
	for _, marks := range []map[provenAddress]struct{}{a.proven.old, a.proven.young} {
		for m := range marks {
			b = binary.BigEndian.AppendUint64(b, uint64(m))
		}
	}
	return b
}

// readProofs loads the result of Proofs. It takes no lock, so only New may call it.
func (a *Authority) readProofs(b []byte) {
	for ; len(b) >= markBytes; b = b[markBytes:] {
		a.proven.put(provenAddress(binary.BigEndian.Uint64(b)), struct{}{})
	}
}
