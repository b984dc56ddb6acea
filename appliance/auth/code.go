package auth

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	codeLife     = time.Minute
	codeAheadMax = time.Hour // a code that ends later is from a clock that was ahead
	useCode      = "code"

	// Each used code is a record in the metadata. Its name is usedcode/END/HASH (ADR 98).
	usedName   = "usedcode/"
	usedKept   = 5 * clockSkew // after the end of a code, for nodes whose clocks are behind
	usedMax    = 1000          // records; further codes are known only to the node that has exchanged them
	usedTidied = 4             // old records that one exchange removes
	usedWait   = 2 * time.Second
)

// An authorizationCode is an authorization code of OAuth 2, which a client exchanges for a token. The code contains the
// encrypted token, so that any node can exchange it.
type authorizationCode struct {
	Token     string    `json:"token"`
	Expires   time.Time `json:"expires"` // of the token
	Until     time.Time `json:"until"`   // of the code
	Challenge string    `json:"challenge"`
}

// LoginCode returns a code that [Authority.Redeem] exchanges for a token with all permissions of the user who sent r.
// challenge is the S256 challenge of the client (RFC 7636). The code works once, within a minute. LoginCode returns
// the errors of [Authority.SessionToken].
func (a *Authority) LoginCode(r *http.Request, challenge string) (string, error) {
	token, life, err := a.SessionToken(r)
	if err != nil {
		return "", err
	}
	now := a.cfg.Now()
	plain, err := json.Marshal(authorizationCode{token, now.Add(life), now.Add(codeLife), challenge})
	if err != nil {
		return "", err
	}
	return a.Seal(useCode, plain), nil
}

// Redeem returns the token for a code, and how long the token is valid. It returns [ErrBadCredentials] if the code is
// wrong, too old or used, or if verifier does not belong to the challenge of the client.
func (a *Authority) Redeem(ctx context.Context, sealed, verifier string) (token string, life time.Duration, err error) {
	var c authorizationCode
	plain, err := a.Unseal(useCode, sealed)
	if err != nil || json.Unmarshal(plain, &c) != nil {
		return "", 0, ErrBadCredentials
	}
	sum := sha256.Sum256([]byte(verifier))
	now := a.cfg.Now()
	if now.After(c.Until) || c.Until.Sub(now) > codeAheadMax ||
		base64.RawURLEncoding.EncodeToString(sum[:]) != c.Challenge {
		return "", 0, ErrBadCredentials
	}
	// The name is made from the content, because base64 has several spellings for the same bytes.
	if name := fmt.Sprintf("%s%d/%s", usedName, c.Until.Unix(), hashed(string(plain))); !a.firstUse(ctx, name) {
		return "", 0, ErrBadCredentials
	}
	return c.Token, c.Expires.Sub(now), nil
}

// firstUse records the use of a code, and reports whether it is the first one. If the record cannot be saved, only this
// node knows about the use, because a login must work without a majority and on a full disk.
func (a *Authority) firstUse(ctx context.Context, name string) bool {
	a.mu.Lock()
	_, used := a.codes.get(name)
	a.codes.put(name, struct{}{})
	a.mu.Unlock()
	if used || a.cfg.Records == nil {
		return !used
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), usedWait)
	defer cancel()
	names, _ := a.cfg.Records.Secrets(usedName) // after an error, a later exchange removes the old records
	defer a.tidyCodes(ctx, names)
	if len(names) >= usedMax {
		return !slices.Contains(names, name)
	}
	own := rand.Text()
	first, err := a.cfg.Records.InitSecret(ctx, name, []byte(own))
	return err != nil || string(first) == own
}

// tidyCodes removes some records of codes that are no longer valid.
func (a *Authority) tidyCodes(ctx context.Context, names []string) {
	now := a.cfg.Now()
	old := slices.DeleteFunc(names, func(name string) bool {
		text, _, _ := strings.Cut(strings.TrimPrefix(name, usedName), "/")
		end, _ := strconv.ParseInt(text, 10, 64) // a damaged name counts as old
		return now.Sub(time.Unix(end, 0)) < usedKept && time.Unix(end, 0).Sub(now) <= codeAheadMax
	})
	for _, name := range old[:min(len(old), usedTidied)] {
		_ = a.cfg.Records.DeleteSecret(ctx, name) // after an error, a later exchange tries again
	}
}
