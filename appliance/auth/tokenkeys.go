package auth

import (
	"bytes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/go-jose/go-jose/v4"
)

const (
	// TokenKeysSecret is the name of the secret with the [TokenKeys] in JSON. It exists from the first rotation on.
	TokenKeysSecret = "token-keys"
	// RetiredKeyLife is how long a token can outlive the use of its key.
	RetiredKeyLife = refreshLife + time.Hour
)

// TokenKeys are the keys for tokens and cookies. All of them verify, and Current signs (ADR 146).
type TokenKeys struct {
	Current TokenKey   `json:"current"`
	Next    *TokenKey  `json:"next,omitempty"`
	Retired []TokenKey `json:"retired,omitempty"` // the latest first
}

// A TokenKey is one of the [TokenKeys]. The zero value stands for [Config.Key], whose tokens name no key.
type TokenKey struct {
	ID     string    `json:"id,omitempty"`
	Secret []byte    `json:"secret,omitempty"`
	Since  time.Time `json:"since,omitzero"` // when the key became current, or was retired
}

// NewTokenKey returns a random key.
func NewTokenKey() TokenKey {
	const idLength = 12
	k := TokenKey{ID: rand.Text()[:idLength], Secret: make([]byte, keyMin)}
	_, _ = rand.Read(k.Secret) // never fails: crypto/rand ends the process instead
	return k
}

// ParseTokenKeys parses the secret [TokenKeysSecret]. doc is nil if the secret does not exist.
func ParseTokenKeys(doc []byte) (keys TokenKeys, err error) {
	if doc == nil {
		return keys, nil
	}
	if err := json.Unmarshal(doc, &keys); err != nil {
		return keys, fmt.Errorf("read the token keys: %w", err)
	}
	return keys, nil
}

// errDroppedKey is the error for a token of an unknown key. It is no guess, because after a compromise all clients send
// such a token at once.
var errDroppedKey = errEnded("the key that signed the token was rotated, or belongs to another registry")

// A keyRing has the [TokenKeys] in the form for requests. It is immutable.
type keyRing struct {
	doc  []byte    // from which it was parsed
	keys []ringKey // the first one signs
}

type ringKey struct {
	id     string
	secret []byte
	signer jose.Signer
	sealer cipher.AEAD // encrypts cookies and codes
}

func newRingKey(k TokenKey) (ringKey, error) {
	if len(k.Secret) < keyMin {
		return ringKey{}, fmt.Errorf("the key that signs tokens has %d bytes, expected %d", len(k.Secret), keyMin)
	}
	options := (&jose.SignerOptions{}).WithType("JWT")
	if k.ID != "" {
		options = options.WithHeader("kid", k.ID)
	}
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.HS256, Key: k.Secret}, options)
	if err != nil {
		return ringKey{}, fmt.Errorf("make signer: %w", err)
	}
	sealer, err := NewSealer(k.Secret, useSession)
	return ringKey{k.ID, k.Secret, signer, sealer}, err
}

// find returns the key with an ID, or nil.
func (r *keyRing) find(id string) *ringKey {
	if at := slices.IndexFunc(r.keys, func(k ringKey) bool { return k.id == id }); at >= 0 {
		return &r.keys[at]
	}
	return nil
}

// loadKeys reads the stored keys. The caller must be New, or hold a.compiling.
func (a *Authority) loadKeys() (err error) {
	ring := new(keyRing)
	if a.cfg.TokenKeys != nil {
		if ring.doc, err = a.cfg.TokenKeys(); err != nil {
			return fmt.Errorf("read the token keys: %w", err)
		}
	}
	if last := a.ring.Load(); last != nil && bytes.Equal(last.doc, ring.doc) {
		return nil
	}
	stored, err := ParseTokenKeys(ring.doc)
	if err != nil {
		return err
	}
	all := []TokenKey{stored.Current}
	if a.cfg.Temporary != nil {
		all = []TokenKey{*a.cfg.Temporary, stored.Current}
	}
	if stored.Next != nil {
		all = append(all, *stored.Next)
	}
	for _, k := range append(all, stored.Retired...) {
		if k.ID == "" {
			k.Secret = a.cfg.Key
		}
		key, err := newRingKey(k)
		if err != nil {
			return err
		}
		ring.keys = append(ring.keys, key)
	}
	a.ring.Store(ring)
	return nil
}

// currentKeys returns the keys of the current policy. After an error, it also returns the last keys that were read.
func (a *Authority) currentKeys() (_ *keyRing, err error) {
	if a.cfg.TokenKeys != nil {
		_, err = a.currentPolicy()
	}
	return a.ring.Load(), err
}
