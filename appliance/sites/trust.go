package sites

import "fmt"

// A TrustRequest asks a centre which certificates identify it. It has no secret, because the site sends it over a
// connection that it cannot verify.
type TrustRequest struct {
	Host  string `json:"host"`  // by which the site calls the centre, without a port
	Nonce string `json:"nonce"` // random, so that an earlier answer does not count
	// Key is the [KeyHash.ID] of the key that the site trusts.
	Key string `json:"key,omitempty"`
}

// Trust is the answer to a [TrustRequest].
type Trust struct {
	CA        string `json:"ca"`        // certificates in PEM; empty if the centre itself speaks plain HTTP
	PublicKey string `json:"publicKey"` // of the centre, in PEM; the token of the site has its hash
	Signature []byte `json:"signature"` // of [Trust.Text]
	// Keys leads from the key of the request to PublicKey, if these differ.
	Keys Chain `json:"keys,omitempty"`
}

// Text returns what the centre signs. It is not JSON, so it cannot count as a state.
func (t Trust) Text(q TrustRequest) []byte {
	return fmt.Appendf(nil, "skerry centre trust 1 %q %q %q", q.Host, q.Nonce, t.CA)
}

// CAMark returns a short hash of certificates in PEM, or "" if there are none. It proves nothing.
func CAMark(ca string) string {
	if ca == "" {
		return ""
	}
	return HashKey(ca).ID()
}
