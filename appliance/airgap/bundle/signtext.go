package bundle

import (
	"encoding/base64"

	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/trust"
)

// SignText returns the content of the signature file for text. The private key is in PEM.
func SignText(private string, text []byte) ([]byte, error) {
	key, err := ParseKey([]byte(private))
	if err != nil {
		return nil, err
	}
	return sign(key, text)
}

// SignedBy reports whether signature is the result of [SignText] for text. The public key is in PEM.
func SignedBy(public string, text, signature []byte) bool {
	keys, err := ParseKeys([]byte(public))
	if err != nil {
		return false
	}
	raw, err := base64.StdEncoding.DecodeString(plain.Secret(signature))
	return err == nil && trust.Made(keys[0], text, raw)
}
