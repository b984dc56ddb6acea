package api

import (
	"context"
	"errors"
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
	KeyCA     = "ca"
	KeyCentre = "centre"

	KeyNodePrefix = "node/" // the name of a node follows
)

// The phases of a key.
const (
	KeyInUse     = "InUse"     // no rotation runs
	KeyPublished = "Published" // the next key is known, but not used yet
	KeyHandover  = "Handover"  // some sites still trust an earlier key
	KeyExposed   = "Exposed"   // some sites still trust a compromised key

	KeySwitching  = "Switching"  // the new CA is in use, and the former one is still published
	KeyLockingOut = "LockingOut" // the rotation after a compromise runs
	KeyMissing    = "Missing"    // the key of a node is not recorded
)

// A Key is the state of one key of the registry. It has no secret.
type Key struct {
	Name        string    `json:"name"`                  // token, ca, centre or node/NAME
	Fingerprint string    `json:"fingerprint,omitempty"` // identifies the present key
	Rotated     time.Time `json:"rotated,omitzero"`      // absent if the key was never replaced
	// Phase is InUse if no rotation runs. Otherwise it is Published, Handover, Exposed, Switching or LockingOut. It is
	// Missing if the key of a node is not recorded.
	Phase   string   `json:"phase"`
	Awaited []string `json:"awaited,omitempty"` // the nodes or the sites for which the phase waits
	Notes   []string `json:"notes,omitempty"`   // sentences about the rotation and its next step
}

// A KeyRotation names the key to replace.
type KeyRotation struct {
	Key    string `json:"key,omitempty"`    // the name of the key, such as token, ca or centre
	Finish bool   `json:"finish,omitempty"` // for the CA: switch to the CA that was published earlier

	// Compromised replaces all keys at once, and revokes all that the former keys have signed. Key must be empty.
	Compromised bool `json:"compromised,omitempty"`
	// Remove has the names or server IDs of the nodes to remove. Each node that does not respond must be in Remove or
	// in Keep.
	Remove []string `json:"remove,omitempty"`
	Keep   []string `json:"keep,omitempty"` // the names or server IDs of unresponsive nodes that stay
	// Members are the server IDs of the nodes that may get the new keys. They are required if several nodes stay.
	Members []string `json:"members,omitempty"`
}

// Check returns an error if the fields contradict each other.
func (q KeyRotation) Check() error {
	switch {
	case q.Compromised && (q.Key != "" || q.Finish):
		return errors.New("--compromised replaces all keys at once, so give neither a key nor --finish")
	case !q.Compromised && len(q.Remove)+len(q.Keep) > 0:
		return errors.New("--remove and --keep need --compromised")
	case q.Finish && q.Key != KeyCA:
		return errors.New("--finish is only for the key ca")
	}
	return nil
}

// object returns the object of the request in the audit log.
func (q KeyRotation) object() string {
	switch {
	case q.Compromised:
		return "key/compromised"
	case q.Finish:
		return "key/" + q.Key + "/finish"
	}
	return "key/" + q.Key
}

// KeyRotated is the result of a [KeyRotation].
type KeyRotated struct {
	Keys []Key `json:"keys"` // the state of the keys after the request
	// Remains lists what the rotation has not done, with the remedies.
	Remains []string `json:"remains,omitempty"`
	// Notes says what to check after a compromise.
	Notes []string `json:"notes,omitempty"`
	// Password is the new password of admin after a compromise.
	Password string `json:"password,omitempty"`
}

const (
	keysPath         = Prefix + "/keys"
	keyRotationsPath = Prefix + "/keyrotations"
)

func (h *handler) keyRoutes() []route {
	return []route{
		h.forAdmins("GET "+keysPath, "List the keys of the registry",
			answer(func(r *http.Request, _ string, _ noBody) ([]Key, error) { return h.Operator.Keys(r.Context()) })),
		h.forAdmins("POST "+keyRotationsPath, "Replace a key of the registry",
			answer(func(r *http.Request, actor string, q KeyRotation) (KeyRotated, error) {
				return h.Operator.RotateKey(r.Context(), q, actor)
			})),
	}
}

// Keys is [KeysOperator.Keys].
func (c *Client) Keys(ctx context.Context) ([]Key, error) {
	return fetch[[]Key](ctx, c, http.MethodGet, keysPath, nil)
}

// RotateKey is [KeysOperator.RotateKey].
func (c *Client) RotateKey(ctx context.Context, q KeyRotation) (KeyRotated, error) {
	return fetch[KeyRotated](ctx, c, http.MethodPost, keyRotationsPath, q)
}
