package peer

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"

	"skerry.dev/skerry/appliance/cluster/history"
)

// A Hello describes a node to others that know the cluster secret. If the node has no cluster yet, Hello also has what
// it needs to found one together with them.
type Hello struct {
	Server  string `json:"server"`
	Name    string `json:"name"`
	Cluster string `json:"cluster,omitempty"` // the cluster ID; empty if the node has no cluster and no data
	Origin  Origin `json:"origin,omitzero"`   // zero if the node has no cluster, or an older version
	// History tells the registry from its clones, which have the same Origin.
	History history.History `json:"history,omitzero"`
	Images  *int64          `json:"images,omitempty"` // the number of manifests; nil if the node does not report it

	// Unused is set by a single node whose registry was never used. Its Origin is [Origin.Postdated].
	Unused bool `json:"unused,omitempty"`
	// Stays is set if such a node cannot join another unused one, because it has no peers, or owns the bucket.
	Stays bool `json:"stays,omitempty"`

	Witness bool     `json:"witness,omitempty"` // whether the node is a witness, which cannot found a cluster
	Expect  int      `json:"expect,omitempty"`  // how many nodes it waits for
	Sees    []string `json:"sees,omitempty"`    // all servers that it sees, sorted; empty while one cannot be asked
}

// Differs reports whether two nodes are known to be of different registries.
func (h Hello) Differs(other Hello) bool {
	return h.Origin.Differs(other.Origin) || h.History.Forked(other.History)
}

// Precedes reports whether the registry of h serves the clients if it meets the different registry of other.
func (h Hello) Precedes(other Hello) bool {
	if h.Origin.Differs(other.Origin) {
		return h.Origin.Precedes(other.Origin)
	}
	if h.Unused != other.Unused { // an unused clone waits, so it cannot serve
		return other.Unused
	}
	return h.History.Precedes(other.History)
}

// hello answers a node that knows the cluster secret.
func (h *handler) hello(w http.ResponseWriter, r *http.Request) error {
	if h.cfg.Hello == nil {
		return fmt.Errorf("%w: this node does not look for a cluster", ErrUnknownCall)
	}
	if _, err := h.prove(w, r); err != nil {
		return err
	}
	hello, err := h.cfg.Hello(r.Context())
	if err != nil {
		return err
	}
	return writeJSON(w, hello)
}

// Meet asks a node for its Hello. If the secrets differ, it returns [ErrSecretWrong] or [ErrSecretNone], and neither
// side learns anything about the other. dial comes from tls.DialBound.
func Meet(ctx context.Context, dial Dial, secret Secret, known ...Sentinel) (hello Hello, err error) {
	b, err := singleRequest{dial: dial, path: pathHello, secret: secret, known: known}.do(ctx)
	if err != nil {
		return hello, err
	}
	if err := json.Unmarshal(b, &hello); err != nil {
		return hello, fmt.Errorf("%w: hello: %w", ErrAnswer, err)
	}
	if hello.Server == "" {
		return hello, fmt.Errorf("%w: hello without a server ID", ErrAnswer)
	}
	return hello, nil
}
