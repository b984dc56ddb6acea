package peer

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/plain"
)

var (
	// ErrSecretWrong means that the other node has another cluster secret.
	ErrSecretWrong = errors.New("cluster secret wrong")

	// ErrSecretNone means that the other node has no cluster secret.
	ErrSecretNone = errors.New("no cluster secret")
)

// A Secret is a text that all nodes of a cluster share. Like a [Token], it lets a node become a member. It does not
// expire, and it is never sent. Instead, both sides prove that they know it.
//
//	asking node      TLS, without a certificate ──────────────▶ any certificate
//	                 HMAC(secret, "asks"    + binding) ───────▶ refuses unless it is right
//	ignores the      ◀─────── HMAC(secret, "answers" + binding)
//	answer unless it is right                    and the answer
//
// The binding is a value that only the two ends of a TLS connection know (RFC 9266). An attacker in the middle has two
// connections with different bindings, so a proof for one is useless for the other. The attacker can only try secrets
// offline against a proof. Therefore package config refuses weak secrets.
//
// A Secret may have the marks of the editor that saved it, such as a byte order mark or UTF-16. A node proves and
// accepts the secret both with and without these marks, because another node may have it in either form.
type Secret string

// These texts distinguish the two proofs, so that one cannot be used as the other.
const (
	proofAsks    = "skerry-join/1 asks"
	proofAnswers = "skerry-join/1 answers"
)

// proofSeen replaces the proof if a member has checked it and forwards the request.
const proofSeen = "seen"

// bareMin is the least length of a secret without its marks. A shorter rest could be guessed.
const bareMin = 32

// forms returns the secret as it was saved, and then without the marks of an editor if it has any.
func (s Secret) forms() []Secret {
	marked := strings.TrimSpace(string(s))
	bare := plain.Secret([]byte(s))
	if bare == marked || len(bare) < bareMin {
		return []Secret{Secret(marked)}
	}
	return []Secret{Secret(marked), Secret(bare)}
}

// proof returns a proof that this side knows s, for a connection with this binding.
func (s Secret) proof(says string, binding []byte) string {
	mac := hmac.New(sha256.New, []byte(s))
	_, _ = mac.Write(append([]byte(says+"\x00"), binding...)) // never fails
	return hex.EncodeToString(mac.Sum(nil))
}

// proven returns the form of s for which a proof in h is right, or "" if there is none.
func (s Secret) proven(says string, binding []byte, h http.Header) Secret {
	proofs := h.Values(headerProof)
	for _, form := range s.forms() {
		want := []byte(form.proof(says, binding))
		for _, proof := range proofs[:min(len(proofs), 2)] { // one for each form
			if hmac.Equal(want, []byte(proof)) {
				return form
			}
		}
	}
	return ""
}

// A channelBinder is a connection with a binding that only its two ends know.
type channelBinder interface{ Binding() ([]byte, error) }

// Sum returns the hash by which a revoked secret is recorded. It ignores the marks of an editor.
func (s Secret) Sum() string {
	forms := s.forms()
	sum := sha256.Sum256([]byte("skerry revoked secret\x00" + forms[len(forms)-1]))
	return hex.EncodeToString(sum[:])
}

// prove returns the secret if the sender proves that it knows it, and adds this node's own proof. The secret is read
// again before it admits a node, and if it does not fit, because the operator may have replaced it.
func (h *handler) prove(w http.ResponseWriter, r *http.Request) (Secret, error) {
	if h.cfg.Secret() == "" {
		return "", fmt.Errorf("%w: set cluster-secret on this node", ErrSecretNone)
	}
	c := identityOf(r).conn
	if c == nil {
		return "", fmt.Errorf("%w: the connection has no binding", ErrRequest)
	}
	binding, err := c.Binding()
	if err != nil {
		return "", err
	}
	shared := h.cfg.Secret().proven(proofAsks, binding, r.Header)
	admits := shared != "" && r.URL.Path == pathJoin
	if h.cfg.RereadSecret != nil && (admits || shared == "" && h.rereads.allow(time.Now())) {
		if err := h.cfg.RereadSecret(r.Context()); err != nil && admits {
			return "", err
		}
		shared = h.cfg.Secret().proven(proofAsks, binding, r.Header)
	}
	if shared == "" {
		err := fmt.Errorf("%w: this node has another one", ErrSecretWrong)
		if h.secrets.allow(time.Now()) {
			h.cfg.Log.WarnContext(r.Context(), "node rejected: it has another cluster secret", "remote", r.RemoteAddr)
			if r.URL.Path != pathJoin { // which has its own record; a node that fails here never gets so far
				h.cfg.Audit(r.Context(), JoinRecord{By: bySecret, From: r.RemoteAddr, Err: err})
			}
		}
		return "", err
	}
	w.Header().Set(headerProof, shared.proof(proofAnswers, binding))
	return shared, nil
}
