package auth

import (
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"fmt"
	"strconv"
	"strings"
)

const (
	schemePBKDF2 = "pbkdf2-sha256"
	pbkdf2Rounds = 600_000 // as OWASP recommends
)

// A derivedKey is a password hash of the FIPS mode. Its stored form is pbkdf2-sha256$rounds$salt$key$inherited.
type derivedKey struct {
	rounds    int
	salt, key []byte
	// inherited is the fingerprint of the bcrypt hash that this hash has replaced, or "". It keeps the sessions and the
	// tokens of the account valid. Without the old salt, it reveals nothing about the password.
	inherited string
}

// HashPasswordFIPS is [HashPassword] with PBKDF2.
func HashPasswordFIPS(plain string) (string, error) {
	if err := checkPassword(plain); err != nil {
		return "", err
	}
	return derive(plain, pbkdf2Rounds, "")
}

// derive returns the stored form of a new hash.
func derive(plain string, rounds int, inherited string) (string, error) {
	salt := make([]byte, saltBytes)
	_, _ = rand.Read(salt) // never fails: crypto/rand ends the process instead
	key, err := pbkdf2.Key(sha256.New, plain, salt, rounds, sha256.Size)
	if err != nil {
		return "", fmt.Errorf("hash password: %w", err)
	}
	encode := base64.RawStdEncoding.EncodeToString
	return strings.Join([]string{schemePBKDF2, strconv.Itoa(rounds), encode(salt), encode(key), inherited}, "$"), nil
}

func isPBKDF2(hash string) bool { return strings.HasPrefix(hash, schemePBKDF2) }

// parseDerived parses a stored hash. It returns false for any other form.
func parseDerived(hash string) (derivedKey, bool) {
	const fields = 5
	if !isPBKDF2(hash) || strings.Count(hash, "$") != fields-1 {
		return derivedKey{}, false
	}
	parts := strings.Split(hash, "$")
	rounds, roundsErr := strconv.Atoi(parts[1])
	salt, saltErr := base64.RawStdEncoding.DecodeString(parts[2])
	key, keyErr := base64.RawStdEncoding.DecodeString(parts[3])
	return derivedKey{rounds, salt, key, parts[4]}, roundsErr == nil && saltErr == nil && keyErr == nil
}

// matches reports whether k was derived from plain.
func (k derivedKey) matches(plain string) bool {
	key, err := pbkdf2.Key(sha256.New, plain, k.salt, k.rounds, sha256.Size)
	return err == nil && subtle.ConstantTimeCompare(key, k.key) == 1
}
