package auth

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"golang.org/x/crypto/bcrypt"
)

const (
	schemeBcrypt = "bcrypt"
	schemeSHA256 = "sha256"
	saltBytes    = 16
	bcryptMax    = 72 // bytes of a password; bcrypt ignores the rest

	// nobodys is a bcrypt hash whose password is unknown. A comparison with it takes as long as one with a hash of
	// HashPassword.
	nobodys = "$2a$10$nWggbh.j/ICf/vWg9xlbrebxh3jY/6EBWzBNC2a0JSlide0ISXRAC"
)

// TokenPrefix is the prefix of every robot's secret, so that people and secret scanners can recognize a leaked secret.
const TokenPrefix = "skr_"

// NewToken generates a robot's secret with 130 random bits, and returns it with the hash to store. The hash has no
// salt, because the token is looked up by its hash, and the secret is too long to guess.
func NewToken() (plain, hash string) {
	plain = TokenPrefix + rand.Text()
	return plain, sha256Hash(nil, plain)
}

// UnusableHash returns the hash for a token that has no secret yet. Files contain the result, so it must never change.
func UnusableHash(token string) string {
	sum := sha256.Sum256([]byte(token))
	clear(sum[:sha256.Size/2]) // otherwise the name would be the secret
	return schemeSHA256 + "$$" + base64.RawStdEncoding.EncodeToString(sum[:])
}

// NewSecret generates a secret of 26 characters with 130 random bits, and returns it with the hash to store.
func NewSecret() (plain, hash string) {
	plain = rand.Text()
	salt := make([]byte, saltBytes)
	_, _ = rand.Read(salt) // never fails: crypto/rand ends the process instead
	return plain, sha256Hash(salt, plain)
}

// HashPassword returns the hash to store for a password that a person chose. It deliberately takes tens of milliseconds
// of CPU. It refuses a password of more than 72 bytes, because bcrypt would ignore the rest. It also refuses an empty
// password, and one that a login would mistake for a token.
func HashPassword(plain string) (string, error) {
	if err := checkPassword(plain); err != nil {
		return "", err
	}
	h, err := bcrypt.GenerateFromPassword([]byte(plain), bcrypt.DefaultCost)
	if err != nil {
		return "", fmt.Errorf("hash password: %w", err)
	}
	return schemeBcrypt + string(h), nil // bcrypt's own form begins with "$"
}

// checkPassword returns an error for a password that cannot be chosen.
func checkPassword(plain string) error {
	if plain == "" {
		return errors.New("password is empty: choose one")
	}
	for _, prefix := range []string{TokenPrefix, openshiftToken} {
		if strings.HasPrefix(plain, prefix) {
			return fmt.Errorf("password starts with %s, as tokens do: choose another one", prefix)
		}
	}
	if len(plain) > bcryptMax {
		return errors.New("password is longer than 72 bytes: choose a shorter one")
	}
	return nil
}

// IsBcrypt reports whether the secret of an account is a bcrypt hash.
func IsBcrypt(hash string) bool { return strings.HasPrefix(hash, schemeBcrypt) }

// shortPassword is the number of characters below which a new password gets a warning.
const shortPassword = 8

// PasswordWarning returns a warning if a chosen password is very short. Otherwise, and for no password, it returns "".
func PasswordWarning(plain string) string {
	if plain == "" || utf8.RuneCountInString(plain) >= shortPassword {
		return ""
	}
	return fmt.Sprintf("The password has fewer than %d characters, so it is easy to guess.", shortPassword)
}

// HasGenerated reports whether the account or the token with this name has a secret that the registry has generated.
// This is no login, and has no limit, so the secret must not come from a client.
func (a *Authority) HasGenerated(name, secret string) (bool, error) {
	p, err := a.currentPolicy()
	if err != nil {
		return false, err
	}
	if account, is := p.accounts.get(name); is && matchesFast(account.Secret, secret) {
		return true, nil
	}
	return matchesFast(p.tokens[name].Secret, secret), nil
}

// matchesFast reports whether hash is a SHA-256 hash of plain.
func matchesFast(hash, plain string) bool {
	rest, ok := strings.CutPrefix(hash, schemeSHA256+"$")
	salt64, _, parts := strings.Cut(rest, "$")
	salt, err := base64.RawStdEncoding.DecodeString(salt64)
	return ok && parts && err == nil && subtle.ConstantTimeCompare([]byte(hash), []byte(sha256Hash(salt, plain))) == 1
}

// matchesBcrypt reports whether hash is a bcrypt hash of plain. If hash has another form, matchesBcrypt compares with
// the dummy hash nobody and returns false. So the time does not reveal whether an account exists.
func matchesBcrypt(hash, plain, nobody string) bool {
	compared, ok := strings.CutPrefix(hash, schemeBcrypt)
	if !ok {
		compared = nobody
	}
	err := bcrypt.CompareHashAndPassword([]byte(compared), []byte(plain))
	if err != nil && cheaper(compared, nobody) { // an imported hash; a fast refusal would reveal the account
		_ = bcrypt.CompareHashAndPassword([]byte(nobody), []byte(plain))
	}
	return err == nil && ok && len(plain) <= bcryptMax
}

func sha256Hash(salt []byte, plain string) string {
	sum := sha256.Sum256(append(salt[:len(salt):len(salt)], plain...))
	e := base64.RawStdEncoding
	return schemeSHA256 + "$" + e.EncodeToString(salt) + "$" + e.EncodeToString(sum[:])
}
