package tls

import (
	"slices"
	"testing"

	"skerry.dev/skerry/tls/tlstest"
)

// A key reads back as it was written.
func FuzzPEM(f *testing.F) {
	pair := tlstest.SelfSigned(f, tlstest.Template("seed"))
	keyPEM, err := encodeKey(pair.Key)
	if err != nil {
		f.Fatal(err)
	}
	cert := pair.CertPEM
	for _, seed := range [][]byte{cert, keyPEM, slices.Concat(cert, cert[:100]), slices.Concat(cert, keyPEM), nil} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		if key, err := parseKey(text); err == nil {
			written, _ := encodeKey(key)
			if again, err := parseKey(written); err != nil || !again.Equal(key) {
				t.Errorf("the key has changed: %v", err)
			}
		}
	})
}
