package auth

import (
	"time"

	"skerry.dev/skerry/meta"
)

// This file has what a restore needs to keep revocations (ADR 307).

const (
	// AdminName is the name of the account that the first start creates.
	AdminName = "admin"
	// SigningKeySecret is the name of the secret with [Config.Key].
	SigningKeySecret = "token-signing"
	// EpochPrefix begins the names of the empty secrets that end the logins of users.
	EpochPrefix = epochName

	// everybody stands for all users in a sign-out. No hash of a name is so short.
	everybody = "everybody"
)

// Fingerprint returns a keyed hash of the stored hash of a password or a token. It stays the same if the FIPS mode
// hashes the password again. key is [Config.Key].
func Fingerprint(key []byte, hash string) string { return hashKey{key}.fingerprint(hash) }

// RevealsNothing reports whether the stored hash of an account or a token is useless for guessing its secret.
func RevealsNothing(hash string) bool {
	_, hash = cutOwner(hash)
	return IsGenerated(hash) || isMember(meta.Account{Secret: hash})
}

// WithoutSecret returns the hash with which t keeps its owner, but accepts no secret.
func WithoutSecret(t meta.Token) string {
	if owner := OwnerOf(t); owner != "" {
		return Owned(UnusableHash(t.Name), owner)
	}
	return UnusableHash(t.Name)
}

// SignOutOfAll returns the name of an empty secret that ends the sessions of all users that began before the second
// of now.
func SignOutOfAll(now time.Time) string {
	return signOut{everybody, now.Unix() - 1, allSessions}.name()
}
