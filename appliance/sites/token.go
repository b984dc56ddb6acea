package sites

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
)

// SecretPrefix begins the bearer token of a site. The name of the site and a random text follow.
const SecretPrefix = "sks_"

const (
	tokenPrefix = "sks1."
	// A token has two hashes and a seed, then the name, and at last a checksum that finds a token that was cut.
	tokenHead     = 2*sha256.Size + ed25519.SeedSize
	tokenChecksum = 4
)

// A Hash is a SHA-256.
type Hash = [sha256.Size]byte

// A Token lets one registry join a centre as a site.
type Token struct {
	Site string
	CA   Hash // of the fingerprint of the centre's CA; zero if the centre has no CA of its own
	Key  Hash // of the centre's public key in PEM
	// Once signs the request to join. The centre stores only its public half.
	Once ed25519.PrivateKey
}

// NewToken returns a token with a new one-time key. fingerprint may be empty.
func NewToken(site, fingerprint string, centreKey []byte) Token {
	seed := make([]byte, ed25519.SeedSize)
	_, _ = rand.Read(seed) // never fails: crypto/rand ends the process instead
	t := Token{Site: site, Key: sha256.Sum256(centreKey), Once: ed25519.NewKeyFromSeed(seed)}
	if fingerprint != "" {
		t.CA = sha256.Sum256([]byte(fingerprint))
	}
	return t
}

// Text returns the token as people copy it. It is a secret.
func (t Token) Text() string {
	b := bytes.Join([][]byte{t.CA[:], t.Key[:], t.Once.Seed(), []byte(t.Site)}, nil)
	sum := sha256.Sum256(b)
	return tokenPrefix + base64.RawURLEncoding.EncodeToString(append(b, sum[:tokenChecksum]...))
}

// ParseToken is the reverse of [Token.Text]. It ignores white space, because mail programs break long lines.
func ParseToken(text string) (t Token, err error) {
	rest, is := strings.CutPrefix(strings.Join(strings.Fields(text), ""), tokenPrefix)
	if !is {
		return t, errors.New("the token does not start with " + tokenPrefix + "; run skerry site token at the centre")
	}
	b, err := base64.RawURLEncoding.DecodeString(rest)
	end := max(len(b)-tokenChecksum, 0)
	if sum := sha256.Sum256(b[:end]); err != nil || end <= tokenHead || !bytes.Equal(sum[:tokenChecksum], b[end:]) {
		return t, errors.New("the token is incomplete or has a typo; copy the entire token again")
	}
	return Token{
		Site: string(b[tokenHead:end]), CA: Hash(b), Key: Hash(b[sha256.Size:]),
		Once: ed25519.NewKeyFromSeed(b[2*sha256.Size : tokenHead]),
	}, nil
}

// KeyHash returns the key of the centre that has made the token.
func (t Token) KeyHash() KeyHash { return KeyHash(hex.EncodeToString(t.Key[:])) }

// Public returns the public half of the one-time key.
func (t Token) Public() ed25519.PublicKey { return ed25519.PublicKey(t.Once[ed25519.SeedSize:]) }

// A Join is the request with which a site uses its token. It has no secret.
type Join struct {
	Site       string `json:"site"`
	SecretHash string `json:"secretHash"` // by [HashSecret]
	PublicKey  string `json:"publicKey"`  // in PEM; it verifies reports that do not come by line
	Signature  []byte `json:"signature"`  // by the one-time key
}

// Joined is the answer to a [Join].
type Joined struct {
	PublicKey string `json:"publicKey"` // of the centre, in PEM
}

// Join returns the signed request for a secret and a public key of the site.
func (t Token) Join(secret string, publicKey []byte) Join {
	j := Join{Site: t.Site, SecretHash: HashSecret(secret), PublicKey: string(publicKey)}
	j.Signature = ed25519.Sign(t.Once, j.signed())
	return j
}

// SignedBy reports whether the one-time key with this public half has signed the request.
func (j Join) SignedBy(once ed25519.PublicKey) bool {
	return len(once) == ed25519.PublicKeySize && ed25519.Verify(once, j.signed(), j.Signature)
}

func (j Join) signed() []byte {
	return fmt.Appendf(nil, "skerry site join 1 %q %q %q", j.Site, j.SecretHash, j.PublicKey)
}

// NewSecret returns a random bearer token for a site.
func NewSecret(site string) string { return SecretPrefix + site + "_" + rand.Text() }

// SiteOf returns the site that a bearer token claims to be of, or "" if it is not the token of a site.
func SiteOf(secret string) string {
	rest, is := strings.CutPrefix(secret, SecretPrefix)
	if site, _, found := strings.Cut(rest, "_"); is && found {
		return site
	}
	return ""
}

// HashSecret returns the SHA-256 of a secret in hexadecimal.
func HashSecret(secret string) string {
	sum := sha256.Sum256([]byte(secret))
	return hex.EncodeToString(sum[:])
}
