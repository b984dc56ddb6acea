package tls

import (
	cryptotls "crypto/tls"
	"encoding/pem"
)

// Anchors returns the certificates in PEM that a client must trust to reach this node by a host name. These are the own
// authority if clients can see it, and the last certificate of the chain of another authority.
func (p *Public) Anchors(name string) []byte {
	all := p.CA()
	shown, err := p.certificate(&cryptotls.ClientHelloInfo{ServerName: name})
	if err != nil || p.localCA != nil && shown == p.localCA.currentLeaf(nil) {
		return all
	}
	last := shown.Certificate[len(shown.Certificate)-1]
	return append(all, pem.EncodeToMemory(&pem.Block{Type: typeCert, Bytes: last})...)
}

// Explain turns the refusal of the certificate of host into an error that wraps [ErrCertificate] and names the remedy.
// It returns all other errors unchanged. remedy is for a certificate of an unknown authority.
func Explain(err error, host, remedy string) error {
	return (&Client{remedy: remedy}).explain(err, host)
}
