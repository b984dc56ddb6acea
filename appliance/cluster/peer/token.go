package peer

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"
)

var (
	// ErrToken means that a text is not a token.
	ErrToken = errors.New("the join token is missing or not valid")

	// ErrTokenUnknown means that the cluster has no such invitation, for example because it was revoked.
	ErrTokenUnknown = errors.New("join token unknown or revoked")

	// ErrTokenWrong means that the secret does not match the invitation.
	ErrTokenWrong = errors.New("join token wrong")

	// ErrTokenExpired means that the invitation has expired.
	ErrTokenExpired = errors.New("join token expired")
)

const (
	tokenMark  = "skj1"
	tokenIDLen = 8
	secretLen  = 26 // 130 bits
	letters    = "abcdefghijklmnopqrstuvwxyz234567"
)

// A Token lets a node join a cluster. It must be kept secret, because any node that has it can become a member. Its
// text is skj1.<id>.<secret>.<CA hash>.
type Token struct {
	ID     string // of the invitation
	Secret string
	CAHash string // hash of the CA's public key, in the form of tls.Peers
}

// An Invitation is what the cluster stores about a token. The secret cannot be derived from it.
type Invitation struct {
	Secret  []byte    `json:"secret"` // the SHA-256 of the secret
	Expires time.Time `json:"expires"`
	Created time.Time `json:"created,omitzero"` // zero if an older version has made it
	By      string    `json:"by"`               // who created the token
}

// NewToken returns a token and its invitation. The caller must store the invitation under the token's ID.
func NewToken(caHash, by string, expires time.Time) (Token, Invitation) {
	t := Token{
		ID: strings.ToLower(rand.Text())[:tokenIDLen], Secret: strings.ToLower(rand.Text())[:secretLen], CAHash: caHash,
	}
	sum := sha256.Sum256([]byte(t.Secret))
	return t, Invitation{Secret: sum[:], Expires: expires, By: by}
}

// String returns the text of the token for an operator. It must not be logged.
func (t Token) String() string {
	return strings.Join([]string{tokenMark, t.ID, t.Secret, t.CAHash}, ".")
}

// ParseToken parses the text of a token, which may have space around it. Its errors wrap [ErrToken], and do not contain
// the text.
func ParseToken(text string) (Token, error) {
	parts := strings.Split(strings.TrimSpace(text), ".")
	if len(parts) != 4 {
		return Token{}, fmt.Errorf("%w: it must have 4 parts with dots between them, but has %d", ErrToken, len(parts))
	}
	t := Token{ID: parts[1], Secret: parts[2], CAHash: parts[3]}
	sum, err := hex.DecodeString(t.CAHash)
	switch {
	case parts[0] != tokenMark:
		return Token{}, fmt.Errorf("%w: it does not start with %s; perhaps it is from a newer version", ErrToken, tokenMark)
	case !tokenID(t.ID):
		return Token{}, fmt.Errorf("%w: its id is corrupt; copy it again", ErrToken)
	case len(t.Secret) != secretLen || strings.Trim(t.Secret, letters) != "":
		return Token{}, fmt.Errorf("%w: its secret is corrupt; copy it again", ErrToken)
	case err != nil || len(sum) != sha256.Size || t.CAHash != strings.ToLower(t.CAHash):
		return Token{}, fmt.Errorf("%w: its hash is corrupt; perhaps the end is missing", ErrToken)
	}
	return t, nil
}

// tokenID reports whether s has the form of a token's ID.
func tokenID(s string) bool { return len(s) == tokenIDLen && strings.Trim(s, letters) == "" }

// ParseInvitation parses the result of [Invitation.Encode].
func ParseInvitation(b []byte) (i Invitation, err error) {
	if err := json.Unmarshal(b, &i); err != nil {
		return i, fmt.Errorf("read invitation: %w", err)
	}
	return i, nil
}

// Encode returns the invitation in the form in which it is stored.
func (i Invitation) Encode() ([]byte, error) { return json.Marshal(i) }

// Check returns an error if secret is not that of the invitation, or if the invitation has expired at the time now.
func (i Invitation) Check(secret string, now time.Time) error {
	sum := sha256.Sum256([]byte(secret))
	if subtle.ConstantTimeCompare(sum[:], i.Secret) != 1 {
		return fmt.Errorf("%w: its secret does not match; copy the token again", ErrTokenWrong)
	}
	if i.Created.After(now.Add(time.Minute)) {
		return fmt.Errorf("%w, because the clock was set back: create a new one", ErrTokenExpired)
	}
	if now.After(i.Expires) {
		return fmt.Errorf("%w on %s: create a new one", ErrTokenExpired, i.Expires.UTC().Format(time.RFC3339))
	}
	return nil
}
