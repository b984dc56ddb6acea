package sites

import "fmt"

// A TrustRequest asks a centre which certificates identify it. It has no secret, because the site sends it over a
// connection that it cannot verify.
type TrustRequest struct {
	Host  string `json:"host"`  // by which the site calls the centre, without a port
	Nonce string `json:"nonce"` // random, so that an earlier answer does not count
}

// Trust is the answer to a [TrustRequest].
type Trust struct {
	CA        string `json:"ca"`        // certificates in PEM; empty if the centre itself speaks plain HTTP
	PublicKey string `json:"publicKey"` // of the centre, in PEM; the token of the site has its hash
	Signature []byte `json:"signature"` // of [Trust.Text]
}

// Text returns what the centre signs. It is not JSON, so it cannot count as a state.
func (t Trust) Text(q TrustRequest) []byte {
	return fmt.Appendf(nil, "skerry centre trust 1 %q %q %q", q.Host, q.Nonce, t.CA)
}
