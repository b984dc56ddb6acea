package api

import (
	"context"
	"net/http"
	"time"
)

// A KeysOperator lists and replaces the keys of the registry. Any node can answer.
type KeysOperator interface {
	// Keys lists the keys that the registry has.
	Keys(ctx context.Context) ([]Key, error)
	// RotateKey begins a rotation, or continues the unfinished one. It waits for the other nodes, but not for sites.
	RotateKey(ctx context.Context, q KeyRotation, actor string) (KeyRotated, error)
}

// The names of the keys.
const (
	KeyToken  = "token"
	KeyCentre = "centre"
)

// The phases of a key.
const (
	KeyInUse     = "InUse"     // no rotation runs
	KeyPublished = "Published" // the next key is known, but not used yet
	KeyHandover  = "Handover"  // some sites still trust an earlier key
	KeyExposed   = "Exposed"   // some sites still trust a compromised key
)

// A Key is the state of one key of the registry. It has no secret.
type Key struct {
	Name        string    `json:"name"`
	Fingerprint string    `json:"fingerprint,omitempty"`
	Rotated     time.Time `json:"rotated,omitzero"` // absent if the key was never replaced
	Phase       string    `json:"phase"`
	Awaited     []string  `json:"awaited,omitempty"` // the nodes or the sites for which the phase waits
	Notes       []string  `json:"notes,omitempty"`
}

// A KeyRotation names the key to replace.
type KeyRotation struct {
	Key string `json:"key"`
}

// object returns the object of the request in the audit log.
func (q KeyRotation) object() string { return "key/" + q.Key }

// KeyRotated is the result of a [KeyRotation].
type KeyRotated struct {
	Keys []Key `json:"keys"`
	// Remains says what the rotation has not done, with the remedies (I12).
	Remains []string `json:"remains,omitempty"`
}

const (
	keysPath         = Prefix + "/keys"
	keyRotationsPath = Prefix + "/keyrotations"
)

func (h *handler) keyRoutes() []route {
	return []route{
		h.forAdmins("GET "+keysPath, "List the keys of the registry",
			answer(func(r *http.Request, _ string, _ none) ([]Key, error) { return h.Operator.Keys(r.Context()) })),
		h.forAdmins("POST "+keyRotationsPath, "Replace a key of the registry",
			answer(func(r *http.Request, actor string, q KeyRotation) (KeyRotated, error) {
				return h.Operator.RotateKey(r.Context(), q, actor)
			})),
	}
}

// Keys is [KeysOperator.Keys].
func (c *Client) Keys(ctx context.Context) (all []Key, err error) {
	return all, c.call(ctx, http.MethodGet, keysPath, nil, &all)
}

// RotateKey is [KeysOperator.RotateKey].
func (c *Client) RotateKey(ctx context.Context, q KeyRotation) (r KeyRotated, err error) {
	return r, c.call(ctx, http.MethodPost, keyRotationsPath, q, &r)
}
